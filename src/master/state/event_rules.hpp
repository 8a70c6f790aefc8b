// Decides which events are repeats of each other, and which are evicted from a full history.
// `apply` uses these rules, so a change of them needs a new format of the state.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "api/model/event_record.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::registry {

// These return an event that names its subject, and has no kind yet.
EventFacts event_about(const JobSpec&);
EventFacts event_about(const AgentRecord&);
EventFacts event_about(const ClusterState&, const TaskRecord&, const TaskStatus&);

// True for events of agents and masters, which belong to no role or project.
bool is_cluster_event(const EventFacts&);
std::string_view project_of_event(const EventFacts&);  // Empty: the default project, or none.

// Returns a hash of what repeats have in common. `detail` is a further part of that.
std::string event_signature(const EventFacts&, std::string_view detail);
// Keys sort by signature and then from the newest to the oldest, so repeats need no index.
std::string event_key(const std::string& signature, Position, std::uint32_t index);

struct EventPlace {
  const EventRecord* repeated = nullptr;  // Null: the event needs a row of its own.
  bool is_widespread = false;  // So many agents have such a row that all others share one.
};
EventPlace place_of_event(const ClusterState::Events&, const std::string& signature,
                          const EventFacts&);

// Returns the keys of at least one and at most `count` rows. It reads all rows.
std::vector<std::string> events_to_evict(const ClusterState::Events&, std::size_t count);

// True if the task was given up with its agent, and the agent's report says that it has failed.
bool explains_lost_task(const TaskRecord&, const TaskStatus& report);
// Returns the latest task with this key, also from the history, or null.
const TaskRecord* find_latest_task(const ClusterState&, const TaskKey&);

}  // namespace cluster::registry
