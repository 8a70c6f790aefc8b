// Adds the feature "volumes" to a node.
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <stop_token>
#include <utility>
#include <vector>

#include "agentlib/volumes/module.hpp"
#include "client/connection.hpp"
#include "client/volumes/volume_backup_tasks.hpp"
#include "master/agent_token.hpp"
#include "node/composition.hpp"
#include "node/master_node.hpp"
#include "node/master_surroundings.hpp"

namespace cluster::node {
namespace {

constexpr Duration volume_backup_time_max = std::chrono::hours(24);

struct BackupConnection {
  std::shared_ptr<calls::Connection> connection;  // Null: it is closed.
  std::optional<std::stop_callback<std::function<void()>>> close;
};

// The S3 servers of confined jobs must not be in the blocked ranges.
void connect_volume_backups(master::Surroundings& outside, MasterSurroundings& own,
                            const MasterNodeOptions& options) {
  using Stored = std::vector<StoredVolumeBackup>;
  const auto all = std::make_shared<std::list<BackupConnection>>();
  outside.run_backup_task = [&own, all, blocked = options.blocked_ranges](
                                const admin::VolumeBackupTask& task, const std::stop_token& stop,
                                master::Surroundings::Done<Stored> done) {
    const master::ControllerParts& parts = own.parts();
    all->remove_if([](const BackupConnection& one) { return !one.connection; });
    BackupConnection& its = all->emplace_back();
    its.connection = own.connect();
    const calls::Call call(its.connection, {.timeout = volume_backup_time_max},
                           master::token_for_agents(parts.host, parts.master));
    calls::run_volume_backup_task(call, task, blocked)
        .then([&host = parts.host, report = std::move(done)](const Result<Stored>& result) {
          host.post([report, result] { report(result); });
        });
    its.close.emplace(stop, [&its] { std::exchange(its.connection, nullptr)->close(); });
  };
}

}  // namespace
}  // namespace cluster::node

namespace cluster {

NodeFeature NodeFeature::volumes() {
  return NodeFeature([](NodeComposition& parts) {
    parts.add({services(), backups()});
    operators::add_volumes(parts.master);
    agentlib::add_volumes(parts.agent);
    parts.connectors.push_back(node::connect_volume_backups);
  });
}

}  // namespace cluster
