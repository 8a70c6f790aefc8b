// The calls and events of Mesos' v1 scheduler API, as far as a driver has to build or read them.
// Strings hold protobuf messages unless a comment says otherwise.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace cluster::v1client {

enum class EventType : std::uint8_t {
  unknown = 0,
  subscribed = 1,
  offers = 2,
  rescind = 3,
  update = 4,
  message = 5,
  failure = 6,
  error = 7,
  heartbeat = 8,
};
EventType event_type(std::string_view event);
// Returns the message that belongs to the event's type, such as Event.Offers.
std::string_view event_body(std::string_view event);

// Returns how long a subscription may be silent, from the event SUBSCRIBED: Mesos' own clients give
// up after five missed heartbeats.
std::chrono::milliseconds silence_max_of(std::string_view event);
std::string error_event(std::string_view text);

enum class CallType : std::uint8_t {
  subscribe = 1,
  teardown = 2,
  accept = 3,
  decline = 4,
  revive = 5,
  kill = 6,
  acknowledge = 8,
  reconcile = 9,
  message = 10,
  request = 11,
  suppress = 12,
  update_framework = 17,
};
CallType call_type(std::string_view call);

// The framework that a driver registers.
struct Framework {
  std::string info{};                           // FrameworkInfo without its id.
  std::string id{};                             // FrameworkID; empty: the master assigns one.
  std::vector<std::string> suppressed_roles{};  // Names.
  std::string offer_constraints{};              // OfferConstraints, or empty.

  std::string info_with_id() const;
  std::vector<std::string> roles() const;  // Names.
};

// Completes a FrameworkInfo as Mesos' own driver does: the user and the host name have defaults.
Framework make_framework(std::string_view info, std::vector<std::string> suppressed_roles);

// Return complete calls.
std::string subscribe_call(const Framework&);
std::string update_framework_call(const Framework&);
std::string teardown_call(const Framework&);
std::string accept_call(const Framework&, const std::vector<std::string>& offer_ids,
                        const std::vector<std::string>& operations, std::string_view filters);
std::string decline_call(const Framework&, std::string_view offer_id, std::string_view filters);
std::string kill_call(const Framework&, std::string_view task_id);
// `type` is `revive` or `suppress`; no roles means all.
std::string roles_call(const Framework&, CallType type, const std::vector<std::string>& roles);
// The update must have a UUID and an agent.
std::string acknowledge_call(const Framework&, std::string_view status);
std::string reconcile_call(const Framework&, const std::vector<std::string>& statuses);
std::string message_call(const Framework&, std::string_view agent_id, std::string_view executor_id,
                         std::string_view data);
std::string request_call(const Framework&, const std::vector<std::string>& requests);
// Returns the calls that make a master that knows `known` know `now`.
std::vector<std::string> changing_calls(const Framework& known, const Framework& now);

std::string launch_operation(const std::vector<std::string>& tasks);
// Returns the TaskInfos that operations would launch.
std::vector<std::string_view> launched_tasks(const std::vector<std::string>& operations);

// Returns the update for a task that could not be launched because there is no master.
std::string lost_status(const Framework&, std::string_view task);

bool has_uuid(std::string_view status);
bool has_agent(std::string_view status);

}  // namespace cluster::v1client
