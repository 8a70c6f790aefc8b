#include "adapters/mesos_gateway/master_api.hpp"

#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "adapters/mesos/codec.hpp"
#include "adapters/mesos_gateway/admission.hpp"
#include "adapters/operator_api/compressed_body.hpp"
#include "adapters/operator_api/master/master_endpoints.hpp"
#include "adapters/operator_api/master/master_info.hpp"
#include "adapters/operator_api/page_response.hpp"
#include "adapters/scheduler_api/api.hpp"
#include "adapters/scheduler_api/stream_id.hpp"
#include "adapters/scheduler_api/task_groups.hpp"
#include "adapters/zookeeper/masters.hpp"
#include "agentlib/limits/machine.hpp"
#include "cluster/text.hpp"
#include "master/replica/driver.hpp"
#include "master/state/access_control.hpp"
#include "node/gateway/authentication.hpp"
#include "node/gateway/on_server.hpp"
#include "node/gateway/stream_guard.hpp"

namespace cluster::gateway {
namespace {

class MesosMasterApi final : public HttpApi {
 public:
  Result<void> open(const ApiContext& context) override {
    context_ = &context;
    const GatewayOptions& options = context.options;
    facts_ = {.id = make_stream_id(),
              .http = context.http,
              .hostname = options.advertise.host.empty() ? agentlib::system_hostname()
                                                         : options.advertise.host,
              .cluster = options.cluster_name,
              .flags = {},
              .started = context.host.wall_now(),
              .elected = {}};
    if (!options.zookeeper.empty()) {
      mesos::MasterInfo info;
      write(facts_, info);
      auto registration = zookeeper::MasterRegistration::open(
          options.zookeeper, mesos::encode(info, mesos::Format::json), context.host.logger());
      if (!registration) return std::move(registration).error();
      registration_ = *std::move(registration);
    }
    context.server.executor()->execute([this] {
      scheduler_ = std::make_unique<SchedulerApi>(SchedulerApi::Parts{
          .node = context_->node,
          .loop = context_->server.executor(),
          .is_private = context_->options.tls || is_loopback(context_->options.listen),
          .make_alarm =
              [this](auto on_wake) { return context_->server.make_alarm(std::move(on_wake)); },
          .facts = [this] { return facts_; },
          .redirect =
              [this](const HttpRequest& request) { return redirect(news_, request.target); }});
    });
    return {};
  }

  void close() override {
    registration_.reset();
    if (context_ == nullptr) return;
    run_on_server(context_->server, [this] { scheduler_.reset(); });
  }

  bool serves(const HttpRequest&) const override { return true; }
  bool shows_redirect(const HttpRequest& request) const override {
    const std::string_view path = without_master_prefix(request.path);
    return path == "/api/v1/scheduler" || path == "/redirect";
  }

  void handle(HttpRequest request, std::shared_ptr<HttpReply> reply) override {
    const bool is_owner = request.is_from_owner || !context_->admission.needs_proof;
    const bool is_open = (news_.has_no_grants && is_owner) || is_open_endpoint(request.path);
    if (is_open && caller_of(request).token.empty()) {
      return answer(std::move(request), std::move(reply));
    }
    context_->node->run([this, request = std::move(request), reply = std::move(reply),
                         rules = context_->admission,
                         loop = context_->server.executor()](const MasterParts* parts) mutable {
      if (parts == nullptr) return reply->respond(refusal(503, "The master is starting"));
      auto refused = refuse_mesos(request, rules, parts->registry.state(), parts->host.wall_now(),
                                  parts->master.token_keys());
      if (refused) return reply->respond(*std::move(refused));
      loop->execute([this, request = std::move(request), reply = std::move(reply)]() mutable {
        answer(std::move(request), std::move(reply));
      });
    });
  }

  void serve(const MasterParts& parts) override {
    streams_.emplace(parts);
    tools_ = std::make_unique<MasterEndpoints>(
        MasterEndpointParts{
            .host = parts.host,
            .registry = parts.registry,
            .master = parts.master,
            .operators = parts.operators,
            .metrics = parts.metrics,
            .redirect =
                [this](const std::string& target) {
                  return redirect(latest_news_, target).value_or(refusal(503, "No leader elected"));
                },
            .on_agent_lost =
                [this](const AgentId& agent) {
                  context_->server.executor()->execute([this, agent] {
                    if (scheduler_) scheduler_->on_agent_lost(agent);
                  });
                },
            .log = &parts.log},
        facts_);
    groups_ = std::make_unique<TaskGroups>(parts.registry, parts.master);
    context_->server.executor()->execute([this, tools = tools_.get()] { used_tools_ = tools; });
    maintenance_ = std::make_unique<MaintenanceWatch>(
        parts.host, parts.registry, [this](std::shared_ptr<const MaintenancePlan> plan) {
          context_->server.executor()->execute([this, plan = std::move(plan)] {
            if (scheduler_) scheduler_->on_maintenance(plan);
          });
        });
  }

  void leave() override {
    latest_news_ = {};
    maintenance_.reset();
    groups_.reset();
    run_on_server(context_->server, [this] { used_tools_ = nullptr; });
    tools_.reset();
    streams_.reset();
  }

  void on_leader(const LeaderNews& news) override {
    latest_news_ = news;
    if (registration_) registration_->set_leading(news.is_self);
    context_->server.executor()->execute([this, news] { news_ = news; });
  }

  void on_report(const TaskKey& task, const TaskStatus& status) override {
    tools_->on_report(task, status);
  }

 private:
  // The sender is admitted, except at the open endpoints, which need no body.
  void answer(HttpRequest request, std::shared_ptr<HttpReply> reply) {
    if (!is_open_endpoint(request.path)) {
      if (auto refused = decompress_body(request)) return reply->respond(*std::move(refused));
    }
    const std::string_view path = without_master_prefix(request.path);
    if (path == "/api/v1/scheduler") {
      if (!scheduler_) return reply->respond(refusal(503, "The master is starting"));
      return scheduler_->handle(std::move(request), std::move(reply));
    }
    reply = guarded(std::move(reply), caller_of(request));
    if (used_tools_ != nullptr && used_tools_->handle(request, reply)) return;
    if (path == "/version") {
      return reply->respond({.content_type = "application/json", .body = version_page()});
    }
    reply->respond(used_tools_ == nullptr ? refusal(503, "The master is starting")
                                          : refusal(404, "No such endpoint"));
  }

  // Schedulers need no guard: they are sessions of the master, which ends them with an error.
  std::shared_ptr<HttpReply> guarded(std::shared_ptr<HttpReply> reply, Caller sender) {
    return observe_stream(std::move(reply), [this, sender = std::move(sender)](const auto& stream) {
      context_->node->run([this, sender, stream](const MasterParts* parts) {
        if (parts == nullptr) return;
        streams_->add(stream, sender, [&replica = parts->registry](const Caller& caller) {
          return registry::AccessControl(replica.state())
              .rights_of(caller)
              .allows_some(Right::view);
        });
      });
    });
  }

  const ApiContext* context_ = nullptr;
  MasterFacts facts_;  // Does not change once the server runs.

  // These are used on the node thread.
  std::unique_ptr<zookeeper::MasterRegistration> registration_;  // None without ZooKeeper.
  LeaderNews latest_news_;
  std::optional<MasterStreamGuard> streams_;
  std::unique_ptr<MasterEndpoints> tools_;
  std::unique_ptr<TaskGroups> groups_;
  std::unique_ptr<MaintenanceWatch> maintenance_;

  // These are used on the server's thread.
  std::unique_ptr<SchedulerApi> scheduler_;
  MasterEndpoints* used_tools_ = nullptr;  // `tools_`, while it may be used.
  LeaderNews news_;
};

}  // namespace

std::unique_ptr<HttpApi> make_mesos_master_api() { return std::make_unique<MesosMasterApi>(); }

}  // namespace cluster::gateway
