// Adds the feature "backups" to a node.
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <utility>

#include "client/backups/stored_backups.hpp"
#include "client/connection.hpp"
#include "node/composition.hpp"
#include "node/master_node.hpp"
#include "node/master_surroundings.hpp"
#include "replog/open.hpp"

namespace cluster::node {
namespace {

constexpr Duration backup_time_max = std::chrono::hours(1);

void connect_backup_store(master::Surroundings& outside, MasterSurroundings& own,
                          const MasterNodeOptions&) {
  const auto close = std::make_shared<std::optional<std::stop_callback<std::function<void()>>>>();
  outside.write_backup = [&own, close](const master::BackupOrder& order,
                                       master::Surroundings::Done<BackupSchedule> done) {
    const master::ControllerParts& parts = own.parts();
    const calls::ScheduledBackup backup{order.schedule, parts.master.own_endpoint(),
                                        replog::cluster_of(parts.log), order.s3_variables};
    auto connection = own.connect();
    const calls::Call call(connection, {.timeout = backup_time_max}, parts.master.own_token());
    calls::write_scheduled_backup(call, backup).then(std::move(done));
    close->emplace(order.stop,
                   [connection]() mutable { std::exchange(connection, nullptr)->close(); });
  };
}

}  // namespace
}  // namespace cluster::node

namespace cluster {

NodeFeature NodeFeature::backups() {
  return NodeFeature([](NodeComposition& parts) {
    operators::add_backups(parts.master);
    parts.connectors.push_back(node::connect_backup_store);
  });
}

}  // namespace cluster
