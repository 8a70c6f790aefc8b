#include "node/master_surroundings.hpp"

#include <utility>
#include <vector>

#include "client/backups/stored_backups.hpp"
#include "client/network_backend.hpp"
#include "client/volumes/volume_backup_tasks.hpp"
#include "master/agent_token.hpp"
#include "master/controllers/pools/fleet.hpp"
#include "replog/open.hpp"
#include "runtime/net/tls/signing.hpp"

namespace cluster::node {
namespace {

constexpr Duration backup_time_max = std::chrono::hours(1);
constexpr Duration volume_backup_time_max = std::chrono::hours(24);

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

MasterSurroundings::MasterSurroundings(master::ControllerParts parts, Providers providers,
                                       std::vector<std::string> blocked_ranges)
    : parts_(parts),
      providers_(std::move(providers)),
      blocked_ranges_(std::move(blocked_ranges)),
      agents_(parts.host, {parts.master.own_endpoint()}) {}

master::Surroundings MasterSurroundings::functions() {
  return {.ask_agent = std::bind_front(&MasterSurroundings::ask_agent, this),
          .call_provider = std::bind_front(&MasterSurroundings::call_provider, this),
          .write_backup = std::bind_front(&MasterSurroundings::write_backup, this),
          .run_backup_task = std::bind_front(&MasterSurroundings::run_backup_task, this),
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
  auto connection = connect();
  const calls::Call call(connection, {.timeout = backup_time_max}, parts_.master.own_token());
  calls::write_scheduled_backup(call, backup).then(std::move(done));
  close_backup_.emplace(order.stop,
                        [connection]() mutable { std::exchange(connection, nullptr)->close(); });
}

void MasterSurroundings::run_backup_task(const admin::VolumeBackupTask& task,
                                         const std::stop_token& stop,
                                         Done<std::vector<StoredVolumeBackup>> done) {
  backup_connections_.remove_if([](const BackupConnection& one) { return !one.connection; });
  BackupConnection& own = backup_connections_.emplace_back();
  own.connection = connect();
  const calls::Call call(own.connection, {.timeout = volume_backup_time_max},
                         master::token_for_agents(parts_.host, parts_.master));
  calls::run_volume_backup_task(call, task, blocked_ranges_)
      .then([&host = parts_.host,
             report = std::move(done)](const Result<std::vector<StoredVolumeBackup>>& result) {
        host.post([report, result] { report(result); });
      });
  own.close.emplace(stop, [&own] { std::exchange(own.connection, nullptr)->close(); });
}

std::shared_ptr<calls::Connection> MasterSurroundings::connect() const {
  return std::make_shared<calls::Connection>(
      parts_.host, ClientOptions(), [&](runtime::Host& host) {
        return std::make_unique<calls::NetworkBackend>(
            host, std::vector{parts_.master.own_endpoint()}, std::nullopt);
      });
}

void MasterSurroundings::compute(std::function<void()> work, std::function<void()> done) {
  workers_.start([this, work = std::move(work), done = std::move(done)] {
    work();
    parts_.host.post(done);
  });
}

}  // namespace cluster::node
