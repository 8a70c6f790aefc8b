// Serves one request of an optional API on its own thread.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <atomic>
#include <exception>
#include <map>
#include <utility>

#include "adapters/hosting/enabled_api.hpp"
#include "adapters/hosting/key_records.hpp"
#include "adapters/hosting/project_access.hpp"
#include "adapters/hosting/transfer.hpp"
#include "api/model/aws_access_key.hpp"
#include "api/model/caller.hpp"
#include "api/model/task_token.hpp"
#include "base/files/client_socket.hpp"
#include "cluster/text.hpp"
#include "master/driver.hpp"
#include "master/operator/service.hpp"
#include "master/replica/driver.hpp"
#include "master/state/access_control.hpp"
#include "master/state/project_gate.hpp"
#include "node/gateway/agent_address.hpp"
#include "node/gateway/authentication.hpp"

namespace cluster::hosting {
namespace {

using gateway::MasterParts;

class ServedRequest final : public Exchange {
 public:
  ServedRequest(EnabledApi& enabled, http::HttpRequest request,
                std::shared_ptr<http::HttpReply> reply)
      : enabled_(enabled),
        master_(enabled.master),
        request_(std::move(request)),
        transfer_(std::make_shared<Transfer>(
            gateway::observe_stream(std::move(reply),
                                    [this](const auto& stream) { guard(stream); }),
            request_.incoming, stop_)) {}

  void run() {
    const std::stop_callback on_disabled(enabled_.stop.get_token(), [&] { stop_.request_stop(); });
    try {
      if (const auto served = serve(); !served) {
        const bool needs_login = served.error().code == Errc::permission && !is_authenticated_;
        fail(needs_login ? 401 : http_status_of(served.error()), served.error());
      }
    } catch (const std::exception& error) {
      master_.logger().warning("a request failed", "api", enabled_.name, "why", error.what());
      fail(500,
           {Errc::failed, "the request has caused an internal error; the master's log has it"});
    }
    transfer_->finish();
    if (is_stream_) --enabled_.streams;
  }

  const http::HttpRequest& request() const override { return request_; }
  const ApiSetting& setting() const override { return enabled_.setting; }
  Result<void> require(Right right) const override { return require_for(project_, right); }

  bool has_right(Right right) const override {
    const auto check = [&](const MasterParts& parts) -> Result<void> {
      const auto caller = parts.master.identify(sender_);
      if (!caller) return caller.error();
      for (const ProjectRecord& project : opened_projects_) {
        auto allowed = check_project_right(parts.registry.state(), *caller, right, project);
        if (!allowed) return allowed;
      }
      return {};
    };
    return master_.with_master(check).has_value();
  }

  Result<void> require_local_admin() const override {
    const bool is_owner = is_from_owner();
    return master_.with_master([&](const MasterParts& parts) -> Result<void> {
      const auto is_local = [](const Peer& member) { return is_loopback(member.endpoint); };
      if (!is_loopback(Endpoint{request_.address, 0}) ||
          !is_loopback(parts.master.own_endpoint()) ||
          !std::ranges::all_of(parts.master.members(), is_local))
        return Error{Errc::unsupported, "this cluster is not local"};
      const auto caller = parts.master.identify(sender_);
      if (!caller) return caller.error();
      for (const Right right : {Right::members, Right::host}) {
        const auto denial =
            registry::AccessControl(parts.registry.state()).denial(*caller, right, {});
        if (!denial.empty()) return audited(parts, *caller, denial.as(Errc::permission));
      }
      if (is_owner) return {};
      return audited(parts, *caller,
                     {Errc::permission, "the caller is another user, or in a container"});
    });
  }

  bool is_from_owner() const override {
    return !is_task_token(sender_.token) &&
           agentlib::is_own_client(request_.client_end, request_.server_end);
  }

  Result<std::shared_ptr<Records>> records_of(const std::string& name) override {
    const auto select = [&](const MasterParts& parts) -> Result<ProjectRecord> {
      const auto caller = parts.master.identify(sender_);
      if (!caller) return caller.error();
      return select_project(parts.registry.state(), *caller, name);
    };
    auto project = master_.with_master(select);
    if (!project && master_.catch_up(stop_.get_token())) project = master_.with_master(select);
    if (!project) return project.error();
    opened_projects_.push_back(*project);
    return open_records(*project);
  }

  Result<GatewayAccess> gateway_of(const std::string& agent) const override {
    return master_.with_master([&](const MasterParts& parts) -> Result<GatewayAccess> {
      // Without a token, the request would count as this master's own.
      GatewayAccess access{
          .tls = master_.tls(),
          .token = master_.rules().needs_proof ? token_over_tls(sender_) : sender_.token};
      if (agent.empty()) {
        const auto http = parse_endpoint(parts.operators.http_of(parts.log.leadership().leader));
        if (!http) return Error{Errc::no_leader, "no leading master serves HTTP"};
        access.endpoint = *http;
        return access;
      }
      const AgentRecord* record = parts.registry.state().find(AgentId(agent));
      if (record == nullptr) return Error{Errc::not_found, "there is no agent " + agent};
      access.endpoint = gateway::http_address(*record);
      if (access.endpoint.port != 0) return access;
      return Error{Errc::unreachable, "agent " + agent + " serves no HTTP; start it with --http"};
    });
  }

  void respond(http::HttpResponse response) override { transfer_->respond(std::move(response)); }
  void begin_stream(http::HttpResponse head) override { begin(std::move(head), false); }
  void upgrade(http::HttpResponse head) override { begin(std::move(head), true); }
  bool write(std::string_view data) override { return transfer_->write(data); }
  Result<std::string> read(std::stop_token cancel) override { return transfer_->read(cancel); }
  void abort() override { transfer_->abort(); }
  void end_stream() override { transfer_->finish(); }

 private:
  Result<void> serve() {
    const std::string named = take_project(request_);
    if (auto response = enabled_.api.respond_to_anyone(request_)) {
      respond(*std::move(response));
      return {};
    }
    if (auto current = master_.catch_up(stop_.get_token()); !current) return current;
    auto identity =
        enabled_.api.identify(request_, [this](const std::string& id) { return token_of_key(id); });
    if (!identity) return identity.error();
    if (identity->project.empty()) identity->project = named;
    const auto client =
        master_.with_master([&](const MasterParts& parts) { return admit(parts, *identity); });
    if (!client) return client.error();
    const auto records = open_records(project_);
    enabled_.api.handle(*this,
                        {(*client)->with_project(project_.name).with({.cancel = stop_.get_token()}),
                         *records, project_.name, stop_.get_token()});
    return {};
  }

  // A stopping master must not call a key invalid, because clients would not retry.
  Result<std::string> token_of_key(const std::string& key_id) const {
    return master_.with_master([&](const MasterParts& parts) -> Result<std::string> {
      Caller holder;
      holder.token = token_of_aws_key(parts.operators.secrets(), key_id);
      return parts.master.identify(holder) ? holder.token : std::string();
    });
  }

  Result<std::shared_ptr<Client>> admit(const MasterParts& parts, const RequestIdentity& identity) {
    // Browsers send the web UI's cookie to all ports of a host, so it does not count here.
    http::HttpRequest shown{.address = request_.address,
                            .names = request_.names,
                            .is_from_owner = request_.is_from_owner};
    shown.headers.emplace_back("authorization",
                               identity.token ? "Bearer " + *identity.token
                                              : std::string(request_.header("authorization")));
    const ClusterState& state = parts.registry.state();
    auto caller = gateway::admit(shown, master_.rules(), state, parts.host.wall_now(),
                                 parts.master.token_keys());
    sender_ = gateway::caller_of(shown);
    if (caller) caller = parts.master.identify(sender_);  // This rejects removed masters.
    if (!caller) return audited(parts, sender_, caller.error());
    is_authenticated_ = !caller->name.empty();
    author_ = gateway::audit_name(*caller);
    if (const auto token = registry::parse_token(sender_.token); token && is_authenticated_)
      author_ += " (token " + std::string(token->id) + ")";
    const auto share = parts.operators.take_share(
        *caller, {.limit = registry::SharedLimit::api_requests, .place = enabled_.name});
    if (!share) return share.error();
    share_ = *share;
    if (!identity.is_unscoped) {
      auto project = select_project(state, *caller, identity.project);
      if (!project) return audited(parts, *caller, project.error());
      project_ = *std::move(project);
      opened_projects_.push_back(project_);
    }
    return master_.client_for(sender_,
                              !master_.tls() && !is_loopback(Endpoint{request_.address, 0}));
  }

  // A stream ends with the token, or with any right that its request has needed.
  void guard(const std::weak_ptr<http::HttpStream>& stream) const {
    static_cast<void>(master_.with_master([&](const MasterParts& parts) {
      const auto has_rights = [&replica = parts.registry,
                               used = used_rights_](const Caller& caller) {
        return std::ranges::all_of(*used, [&](const auto& one) {
          return check_project_right(replica.state(), caller, one.first, one.second).has_value();
        });
      };
      master_.streams().add(stream, sender_, has_rights);
      return Result<void>();
    }));
  }

  Result<void> require_for(const ProjectRecord& project, Right right) const {
    if (project.name.empty()) return Error{Errc::permission, "this request concerns no project"};
    return master_.with_master([&](const MasterParts& parts) -> Result<void> {
      const auto caller = parts.master.identify(sender_);
      if (!caller) return caller.error();
      const auto allowed = check_project_right(parts.registry.state(), *caller, right, project);
      if (!allowed) return audited(parts, *caller, allowed.error());
      used_rights_->try_emplace(right, project);
      return right == Right::run ? check_unfenced(parts, project.name) : Result<void>();
    });
  }

  // A record that is written after a migration's last copy would be lost.
  static Result<void> check_unfenced(const MasterParts& parts, const std::string& project) {
    if (registry::project_gate(parts.registry.state().tables(), project) != ProjectGate::fenced)
      return {};
    return Error{Errc::permission, registry::migration_notice(project)};
  }

  // The last copy follows the fence, so it has a write after which there is no fence yet.
  Result<void> confirm_write(const std::string& project) const {
    if (project == default_project) return {};
    if (auto current = master_.catch_up({}); !current) return current;
    return master_.with_master(
        [&](const MasterParts& parts) { return check_unfenced(parts, project); });
  }

  // Some changes, such as a new network, touch only records. A request gets one entry for them.
  void audit_write(const std::string& project, const std::vector<std::string>& keys) const {
    if (keys.empty() || request_.method == "GET" || is_write_audited_.exchange(true)) return;
    // Requests of AWS name their action in this header, and have no path.
    const std::string_view action = request_.header("x-amz-target");
    std::string what =
        fmt::format("{} API in project {}: {} {} ({})", enabled_.name, project, request_.method,
                    action.empty() ? request_.path : action, fmt::join(keys, ", "));
    std::ranges::replace_if(
        what, [](char c) { return c < ' ' || c > '~'; }, '?');
    static_cast<void>(master_.with_master([&](const MasterParts& parts) {
      parts.operators.record_change({.body = {}, .who = author_, .cancel = {}, .caller = sender_},
                                    what);
      return Result<void>();
    }));
  }

  Error audited(const MasterParts& parts, const Caller& caller, Error error) const {
    if (error.code == Errc::permission) {
      parts.operators.record_refusal(
          {.body = {}, .who = gateway::audit_name(caller), .cancel = {}, .caller = caller},
          "use the API " + enabled_.name, error.context);
    }
    return error;
  }

  std::shared_ptr<Records> open_records(const ProjectRecord& project) const {
    return std::make_shared<KeyRecords>(
        master_.keys(), records_namespace(enabled_.name, project),
        [this, project](Right right) { return require_for(project, right); }, stop_.get_token(),
        [this, name = project.name](const std::vector<std::string>& keys) {
          audit_write(name, keys);
          return confirm_write(name);
        });
  }

  void begin(http::HttpResponse head, bool is_raw) {
    if (std::exchange(is_stream_, true)) return;
    if (++enabled_.streams <= streams_max) return transfer_->begin_stream(std::move(head), is_raw);
    fail(503, {Errc::overloaded,
               "this master has too many open streams; use another one, or try later"});
    stop_.request_stop();
  }

  void fail(int status, const Error& error) { respond(enabled_.api.error_response(status, error)); }

  EnabledApi& enabled_;
  MasterAccess& master_;
  http::HttpRequest request_;
  std::stop_source stop_;
  const std::shared_ptr<Transfer> transfer_;
  Caller sender_;       // It still has its token.
  std::string author_;  // Its name in the audit trail.
  mutable std::atomic<bool> is_write_audited_ = false;
  ProjectRecord project_;
  std::vector<ProjectRecord> opened_projects_;
  registry::ShareHold share_;
  using UsedRights = std::map<Right, ProjectRecord>;  // Node thread only.
  const std::shared_ptr<UsedRights> used_rights_ = std::make_shared<UsedRights>();
  bool is_authenticated_ = false;
  bool is_stream_ = false;
};

}  // namespace

void serve_request(EnabledApi& enabled, http::HttpRequest request,
                   std::shared_ptr<http::HttpReply> reply) {
  ServedRequest(enabled, std::move(request), std::move(reply)).run();
}

int http_status_of(const Error& error) {
  switch (error.code) {
    case Errc::invalid_argument:
    case Errc::too_large: return 400;
    case Errc::permission: return 403;
    case Errc::not_found: return 404;
    case Errc::already_exists:
    case Errc::conflict: return 409;
    case Errc::failed: return 500;
    case Errc::unsupported: return 501;
    case Errc::unreachable: return 502;
    default: return 503;
  }
}

}  // namespace cluster::hosting
