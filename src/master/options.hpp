// The options of a master, and the limits for its sessions.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "api/model/task_key.hpp"
#include "base/bytes/secret_box.hpp"
#include "cluster/allocator.hpp"
#include "cluster/log.hpp"
#include "cluster/task.hpp"
#include "cluster/types.hpp"
#include "master/delegations.hpp"

namespace cluster::master {

// The limits for a leader's sessions. Whatever exceeds a limit is refused with `overloaded` or
// `too_large`, and never queued.
struct MasterLimits {
  // Sessions of agents and schedulers; further ones are closed immediately.
  std::size_t sessions_max = 20'000;
  // Maximum size of a status's reason and message; longer ones are truncated.
  std::size_t status_text_max = 4u << 10;
  // Maximum size of the data in a task's last status, which must fit an entry of the log. A task
  // with more has failed.
  std::size_t status_data_max = 960u << 10;
  std::size_t offers_max = 10'000;    // Outstanding offers of one framework.
  std::size_t launches_max = 10'000;  // Uncommitted launches of one framework.
  std::size_t task_steps_max = 16;    // Stored status changes of a living task.
  // Queued updates of one task; the oldest non-terminal ones are dropped.
  std::size_t updates_max = 16;
  Duration refuse_max = std::chrono::hours(24 * 365);  // Maximum refusal time of a declined offer.
};

struct MasterOptions {
  NodeId self;
  ClusterUid cluster;
  std::vector<Peer>
      members;  // All masters, including `self`, with the endpoints that redirects use.
  Duration ping_interval = std::chrono::seconds(1);   // Also the interval of checking timeouts.
  Duration agent_timeout = std::chrono::seconds(15);  // Silent or away for longer: unreachable.
  Duration agent_gone_after{};                        // Unreachable for longer: gone; 0: never.
  Duration partition_timeout{};                       // See `NodeOptions`.
  std::uint32_t agent_loss_burst_percent = 5;         // See `NodeOptions`.
  // Minimum time between two losses beyond a burst; longer after an agent with many tasks.
  Duration agent_loss_interval = std::chrono::seconds(1);
  Duration scheduler_timeout = std::chrono::seconds(15);  // Silent for longer: disconnected.
  Duration offer_timeout{};  // Offers are rescinded after this time; 0: never.
  // Minimum time between two rounds of offers.
  Duration allocation_interval = std::chrono::milliseconds(5);
  // The leader of a new cluster waits this long for its masters to agree on their newest format,
  // before it begins with `format_oldest_served`.
  Duration format_agreement_max{};
  bool serves_tasks = true;            // False: refuses agents and schedulers.
  std::shared_ptr<SecretBox> secrets;  // Null: tasks that use secrets are refused.
  // Proves that a request comes from this process, on clusters without TLS too. Random, and told to
  // nobody else. Empty: there is no such proof.
  std::string own_token{};
  Endpoint own_endpoint{};  // Where this process reaches its own listener.
  std::shared_ptr<Delegations> delegations = std::make_shared<Delegations>();  // Shared by copies.
  AllocatorOptions allocator;
  // Called on the node thread with each new status that an agent reports of a living task.
  std::function<void(const TaskKey&, const TaskStatus&)> on_report{};
  MasterLimits limits;
};

}  // namespace cluster::master
