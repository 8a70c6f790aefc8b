#include "node/master_surroundings.hpp"

#include <utility>
#include <vector>

#include "client/backups/stored_backups.hpp"
#include "client/network_backend.hpp"
#include "master/controllers/pools/fleet.hpp"
#include "replog/open.hpp"
#include "runtime/net/tls/signing.hpp"

namespace cluster::node {
namespace {

constexpr Duration backup_time_max = std::chrono::hours(1);

Result<ProviderOutput> ask_provider(MachineProvider* provider, const pools::ProviderCall& call,
                                    const std::stop_token& stop) {
  if (provider == nullptr) {
    return Error{Errc::invalid_argument,
                 "the provider " + call.provider + " is not installed on the leading master"};
  }
  if (call.verb == pools::ProviderCall::Verb::create) {
    auto id = provider->create(call.request, stop);
    if (!id) return std::move(id).error();
    return ProviderOutput{.provider_id = *std::move(id)};
  }
  if (call.verb == pools::ProviderCall::Verb::list) {
    auto machines = provider->list(call.request, stop);
    if (!machines) return std::move(machines).error();
    return ProviderOutput{.machines = *std::move(machines)};
  }
  if (auto done = provider->remove(call.request, stop); !done) return std::move(done).error();
  return ProviderOutput();
}

}  // namespace

MasterSurroundings::MasterSurroundings(master::ControllerParts parts, Providers providers)
    : parts_(parts),
      providers_(std::move(providers)),
      agents_(parts.host, {parts.master.own_endpoint()}) {}

master::Surroundings MasterSurroundings::functions() {
  return {.ask_agent = std::bind_front(&MasterSurroundings::ask_agent, this),
          .call_provider = std::bind_front(&MasterSurroundings::call_provider, this),
          .write_backup = std::bind_front(&MasterSurroundings::write_backup, this),
          .compute = std::bind_front(&MasterSurroundings::compute, this),
          .random_bytes = net::random_bytes};
}

void MasterSurroundings::ask_agent(admin::Envelope request, Done<wire::AdminBody> done) {
  agents_.send(std::move(request)).then(std::move(done));
}

void MasterSurroundings::call_provider(const pools::ProviderCall& call, std::stop_token stop,
                                       Done<ProviderOutput> done) {
  workers_.start([this, call, stop = std::move(stop), done = std::move(done)] {
    const auto provider = providers_ ? providers_(call.provider) : nullptr;
    parts_.host.post([done, result = ask_provider(provider.get(), call, stop)] { done(result); });
  });
}

void MasterSurroundings::write_backup(const master::BackupOrder& order, Done<BackupSchedule> done) {
  const calls::ScheduledBackup backup{order.schedule, parts_.master.own_endpoint(),
                                      replog::cluster_of(parts_.log), order.s3_variables};
  auto connection =
      std::make_shared<calls::Connection>(parts_.host, ClientOptions(), [&](runtime::Host& host) {
        return std::make_unique<calls::NetworkBackend>(host, std::vector{backup.master},
                                                       std::nullopt);
      });
  const calls::Call call(connection, {.timeout = backup_time_max}, parts_.master.own_token());
  calls::write_scheduled_backup(call, backup).then(std::move(done));
  close_backup_.emplace(order.stop,
                        [connection]() mutable { std::exchange(connection, nullptr)->close(); });
}

void MasterSurroundings::compute(std::function<void()> work, std::function<void()> done) {
  workers_.start([this, work = std::move(work), done = std::move(done)] {
    work();
    parts_.host.post(done);
  });
}

}  // namespace cluster::node
