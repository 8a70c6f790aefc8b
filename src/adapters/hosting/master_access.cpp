#include "adapters/hosting/master_access.hpp"

#include <chrono>
#include <functional>

#include "adapters/hosting/project_access.hpp"
#include "api/model/caller.hpp"
#include "api/wire/access_messages.hpp"
#include "client/network_backend.hpp"
#include "client/start.hpp"
#include "master/driver.hpp"
#include "master/replica/driver.hpp"
#include "master/state/access_control.hpp"
#include "node/gateway/web/calls/caller_backend.hpp"
#include "runtime/transport.hpp"

namespace cluster::hosting {
namespace {

constexpr Duration client_idle_max = std::chrono::seconds(30);
constexpr std::size_t idle_clients_max = 64;
constexpr Duration barrier_timeout = std::chrono::seconds(2);
constexpr Duration barrier_retry_pause = std::chrono::milliseconds(50);

// Passes on only the requests that its filter accepts.
class FilteredBackend final : public calls::Backend {
 public:
  using Filter = std::function<Result<void>(const wire::AdminBody&)>;
  FilteredBackend(std::unique_ptr<calls::Backend> inner, Filter filter)
      : inner_(std::move(inner)), filter_(std::move(filter)) {}

  Op<wire::AdminBody> send(admin::Envelope envelope) override {
    const auto accepted = filter_(envelope.body);
    return accepted ? inner_->send(std::move(envelope))
                    : Op<wire::AdminBody>::ready(accepted.error());
  }
  std::vector<Endpoint> masters() const override { return inner_->masters(); }

 private:
  const std::unique_ptr<calls::Backend> inner_;
  const Filter filter_;
};

}  // namespace

MasterAccess::MasterAccess(const gateway::MasterParts& parts, gateway::AdmissionRules rules,
                           std::optional<Tls> tls)
    : host_(parts.host),
      rules_(rules),
      tls_(std::move(tls)),
      logger_(parts.host.logger().with_part("apis")),
      parts_(parts),
      streams_(std::make_unique<gateway::MasterStreamGuard>(parts)),
      keys_(connect({}, [this](runtime::Host&) { return trusted_backend(); })) {}

void MasterAccess::leave() {
  for (const auto& weak : std::exchange(connections_, {})) {
    if (const auto connection = weak.lock()) connection->close();
  }
  clients_.clear();
  streams_.reset();
  parts_.reset();
}

void MasterAccess::close_idle_clients() {
  const bool has_too_many = clients_.size() > idle_clients_max;
  std::erase_if(clients_, [&](const auto& entry) {
    const CachedClient& cached = entry.second;
    return cached.client.use_count() == 1 &&
           (has_too_many || cached.used_at + client_idle_max <= host_.now());
  });
  std::erase_if(connections_, [](const auto& weak) { return weak.expired(); });
}

Result<std::shared_ptr<Client>> MasterAccess::client_for(const Caller& sender, bool is_plain) {
  const bool uses_tls = host_.transport().uses_tls();
  ClientOptions options{.token = uses_tls ? token_over_tls(sender) : sender.token};
  if (!uses_tls && options.token.empty() && !sender.name.empty() &&
      registry::AccessControl(parts_->registry.state()).has_grants()) {
    return Error{Errc::permission,
                 "the masters use no TLS among themselves, so they cannot act for a certificate; "
                 "send an access token"};
  }
  CachedClient& cached = clients_[{options.token, is_plain}];
  cached.used_at = host_.now();
  if (cached.client) return cached.client;
  for (const Peer& member : parts_->master.members()) options.masters.push_back(member.endpoint);
  if (options.masters.size() <= 1) options.masters = {parts_->master.own_endpoint()};
  const auto filter = [is_plain](const wire::AdminBody& request) -> Result<void> {
    if (!is_plain || !wire::describe_request(request).has_secret) return {};
    return Error{Errc::invalid_argument,
                 "the secret has passed a network in plain text, and was not stored; use HTTPS"};
  };
  cached.client =
      std::make_shared<Client>(ClientAccess::make(connect(options, [&](runtime::Host& host) {
        return std::make_unique<FilteredBackend>(
            std::make_unique<calls::NetworkBackend>(host, options.masters, std::nullopt), filter);
      })));
  return cached.client;
}

Client MasterAccess::clean_up_client(const std::string& project) {
  const auto filter = [project](const wire::AdminBody& request) -> Result<void> {
    if (is_clean_up(request, project)) return {};
    return Error{Errc::permission,
                 "a cleanup may only stop and remove things of project " + project};
  };
  const auto make = [&](runtime::Host&) {
    return std::make_unique<FilteredBackend>(trusted_backend(), filter);
  };
  return ClientAccess::make(connect({}, make)).with_project(project);
}

Result<void> MasterAccess::catch_up(const std::stop_token& stop) const {
  const calls::Call call = keys().until(stop);
  const Time deadline = host_.now() + call.timeout();
  while (host_.now() < deadline) {
    auto barrier = with_master([&](const gateway::MasterParts& parts) {
      return Result<Op<Position>>(
          parts.log.read_barrier({.timeout = barrier_timeout, .cancel = stop}));
    });
    if (!barrier) return barrier.error();
    if (barrier->get()) return {};
    if (auto slept = call.sleep(barrier_retry_pause).get(); !slept) return slept;
  }
  return Error{Errc::no_leader, "no master leads the cluster; `cluster doctor` says why"};
}

std::shared_ptr<calls::Connection> MasterAccess::connect(
    ClientOptions options, const calls::Connection::MakeBackend& make) {
  runtime::Host& outer = parts_->runtime_host != nullptr ? *parts_->runtime_host : host_;
  auto connection = std::make_shared<calls::Connection>(outer, std::move(options), make);
  connections_.push_back(connection);
  return connection;
}

std::unique_ptr<calls::Backend> MasterAccess::trusted_backend() const {
  return std::make_unique<gateway::CallerBackend>(
      *parts_, Caller{.name = "master", .is_trusted = true}, gateway::CallerBackend::Options(),
      [](const Error&) {});
}

std::string token_over_tls(const Caller& sender) {
  return sender.token.empty() && !sender.is_trusted ? impersonation_token(sender) : sender.token;
}

}  // namespace cluster::hosting
