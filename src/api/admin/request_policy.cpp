#include "api/admin/request_policy.hpp"

#include <algorithm>
#include <string>

#include "api/admin/client.hpp"
#include "api/wire/access_messages.hpp"
#include "api/wire/exec_messages.hpp"
#include "api/wire/file_messages.hpp"
#include "api/wire/image_messages.hpp"
#include "api/wire/input_messages.hpp"
#include "api/wire/member_messages.hpp"
#include "api/wire/monitor_messages.hpp"
#include "api/wire/service_messages.hpp"
#include "api/wire/task_messages.hpp"

namespace cluster::admin {
namespace {

// A master that has not responded after this time is replaced by the next one.
constexpr Duration attempt_max = std::chrono::seconds(3);
constexpr Duration attempt_min = std::chrono::milliseconds(500);
constexpr Duration long_silence_max = std::chrono::seconds(2);  // If the request itself may wait.
constexpr Duration extension_max = std::chrono::seconds(30);
constexpr Duration agent_patience = std::chrono::seconds(3);
// An agent watches its home on another connection, and names a new one if it hangs. So the pings of
// discovery only have to find a connection that has died alone.
constexpr Duration home_poll_silence_max = std::chrono::seconds(20);
constexpr Duration home_probe_silence_max = std::chrono::seconds(4);
constexpr Duration home_patience = std::chrono::seconds(10);

// Returns how long a live peer may wait before it responds, beyond the time that any request may
// take.
Duration wait_of(const wire::AdminBody& request) {
  const wire::RequestDescriptor descriptor = wire::describe_request(request);
  return descriptor.wait + descriptor.work_max;
}

}  // namespace

bool is_agent_discovery(const wire::AdminBody& request) {
  const auto* discovery = request.get_if<wire::GetInstances>();
  return discovery != nullptr && !discovery->agent.empty();
}

bool is_served_by_home(const wire::AdminBody& request) {
  return prefers_home(request) || request.is<wire::LocateImages, wire::ReadTaskInput>();
}

bool prefers_home(const wire::AdminBody& request) {
  if (const auto* get = request.get_if<wire::GetInstances>()) return !get->mirror;
  return request.is<wire::GetSecrets, wire::GetAcmeSecret>();  // An ingress polls its certificates.
}

Result<void> check_request(const wire::AdminBody& request) {
  const bool is_bytes = request.is<wire::AskKeys, wire::WriteExec>();
  // Agents poll all the time, with requests that no user has written.
  if (is_bytes || is_agent_discovery(request)) return {};
  const Bytes bytes = wire::encode(wire::AdminMessage{.id = 1, .body = request});
  if (auto decoded = wire::decode_admin_message(bytes.view()); !decoded) {
    // "message on the admin lane: the id of the task is ..."
    const std::string& problem = decoded.error().context;
    return Error{Errc::invalid_argument, problem.substr(problem.find(": ") + 2)};
  }
  return {};
}

Duration attempt_of(const wire::AdminBody& request, Duration left) {
  // A new leader holds a probe until its agents are back. Another connection would not help.
  if (is_agent_discovery(request) && requested_wait(request) <= Duration::zero()) return left;
  if (!request.is<wire::AskKeys>()) return attempt_max + wait_of(request);
  if (is_large_command(request)) return left;
  return std::clamp<Duration>(left / 2, attempt_min, attempt_max + wire::forwarded_commit_max);
}

Duration extension_of(const wire::AdminBody& request, Duration left) {
  // A follower answers these itself, and may be cut off from the leader.
  if (request.is<wire::AskKeys, wire::GetMetrics>() || !wire::is_read_only(request)) return {};
  return is_agent_discovery(request) ? left : std::min(left / 2, extension_max);
}

Duration silence_of(const wire::AdminBody& request, bool is_at_home) {
  if (!is_agent_discovery(request))
    return wait_of(request) > Duration{} ? long_silence_max : silence_max;
  if (!is_at_home) return long_silence_max;
  return requested_wait(request) > Duration{} ? home_poll_silence_max : home_probe_silence_max;
}

Duration patience_of(const wire::AdminBody& request, bool is_at_home) {
  if (is_agent_discovery(request)) return is_at_home ? home_patience : agent_patience;
  return is_at_home ? agent_patience : silence_max;
}

bool is_large_command(const wire::AdminBody& request) {
  constexpr std::size_t size_min = 16u << 10;
  const auto* keys = request.get_if<wire::AskKeys>();
  return keys != nullptr && keys->command.size() >= size_min;
}

bool is_transient(Errc code) {
  return code == Errc::no_leader || code == Errc::fenced || code == Errc::closed ||
         code == Errc::overloaded || code == Errc::timed_out || code == Errc::unreachable;
}

Duration requested_wait(const wire::AdminBody& request) {
  return wire::describe_request(request).wait;
}

Duration answer_time_max(const wire::AdminBody& request) {
  return attempt_max + wire::forwarded_commit_max + wait_of(request);
}

}  // namespace cluster::admin
