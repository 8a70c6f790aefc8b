#include "adapters/v1client/scheduler_messages.hpp"

#include <pwd.h>
#include <unistd.h>

#include <algorithm>

#include "adapters/v1client/protobuf.hpp"

namespace cluster::v1client {

namespace {

// Field numbers of mesos.v1.FrameworkInfo.
constexpr std::uint32_t info_user = 1;
constexpr std::uint32_t info_id = 3;
constexpr std::uint32_t info_role = 6;
constexpr std::uint32_t info_hostname = 7;
constexpr std::uint32_t info_capabilities = 10;
constexpr std::uint32_t info_roles = 12;

constexpr std::uint64_t capability_partition_aware = 5;

// Field numbers of mesos.v1.TaskStatus.
constexpr std::uint32_t status_task_id = 1;
constexpr std::uint32_t status_agent_id = 5;
constexpr std::uint32_t status_uuid = 11;

std::string user_name() {
  char buffer[4096];
  passwd entry{};
  passwd* found = nullptr;
  if (::getpwuid_r(::geteuid(), &entry, buffer, sizeof buffer, &found) != 0 || found == nullptr) {
    return std::to_string(::geteuid());
  }
  return found->pw_name;
}

std::string host_name() {
  char buffer[256] = {};
  return ::gethostname(buffer, sizeof buffer - 1) == 0 ? buffer : "localhost";
}

MessageWriter begin_call(const Framework& framework, CallType type) {
  MessageWriter call;
  if (!framework.id.empty()) call.bytes(1, framework.id);
  call.number(2, static_cast<std::uint64_t>(type));
  return call;
}

// The bodies of Subscribe and UpdateFramework have the same fields.
std::string framework_body(const Framework& framework) {
  MessageWriter body;
  body.bytes(1, framework.info_with_id()).all_bytes(2, framework.suppressed_roles);
  if (!framework.offer_constraints.empty()) body.bytes(3, framework.offer_constraints);
  return body.take();
}

}  // namespace

EventType event_type(std::string_view event) {
  const auto type = find_number(event, 1).value_or(0);
  return type <= static_cast<std::uint64_t>(EventType::heartbeat) ? static_cast<EventType>(type)
                                                                  : EventType::unknown;
}

// From SUBSCRIBED to ERROR, a body's field number is one more than the number of its type.
std::string_view event_body(std::string_view event) {
  return bytes_of(event, static_cast<std::uint32_t>(event_type(event)) + 1);
}

std::chrono::milliseconds silence_max_of(std::string_view event) {
  const double heartbeat = real_of(event_body(event), 2, 15);
  const bool is_plausible = heartbeat > 0 && heartbeat < 86400;
  return std::chrono::milliseconds(
      static_cast<std::int64_t>((is_plausible ? heartbeat : 15) * 5000));
}

std::string error_event(std::string_view text) {
  return MessageWriter()
      .number(1, static_cast<std::uint64_t>(EventType::error))
      .bytes(8, MessageWriter().bytes(1, text).take())
      .take();
}

CallType call_type(std::string_view call) {
  return static_cast<CallType>(find_number(call, 2).value_or(0));
}

std::string Framework::info_with_id() const {
  return id.empty() ? info : MessageWriter(info).bytes(info_id, id).take();
}

std::vector<std::string> Framework::roles() const {
  const auto names = all_bytes_of(info, info_roles);
  if (!names.empty()) return {names.begin(), names.end()};
  return {std::string(find_bytes(info, info_role).value_or("*"))};
}

Framework make_framework(std::string_view info, std::vector<std::string> suppressed_roles) {
  Framework framework{.info = without(info, info_id),
                      .id = std::string(bytes_of(info, info_id)),
                      .suppressed_roles = std::move(suppressed_roles)};
  if (bytes_of(framework.id, 1).empty()) framework.id.clear();
  if (bytes_of(info, info_user).empty()) {
    framework.info =
        MessageWriter(without(framework.info, info_user)).bytes(info_user, user_name()).take();
  }
  if (bytes_of(info, info_hostname).empty()) {
    framework.info = MessageWriter(without(framework.info, info_hostname))
                         .bytes(info_hostname, host_name())
                         .take();
  }
  return framework;
}

std::string subscribe_call(const Framework& framework) {
  return begin_call(framework, CallType::subscribe).bytes(3, framework_body(framework)).take();
}

std::string update_framework_call(const Framework& framework) {
  return begin_call(framework, CallType::update_framework)
      .bytes(19, framework_body(framework))
      .take();
}

std::string teardown_call(const Framework& framework) {
  return begin_call(framework, CallType::teardown).take();
}

std::string accept_call(const Framework& framework, const std::vector<std::string>& offer_ids,
                        const std::vector<std::string>& operations, std::string_view filters) {
  const std::string body =
      MessageWriter().all_bytes(1, offer_ids).all_bytes(2, operations).bytes(3, filters).take();
  return begin_call(framework, CallType::accept).bytes(4, body).take();
}

std::string decline_call(const Framework& framework, std::string_view offer_id,
                         std::string_view filters) {
  const std::string body = MessageWriter().bytes(1, offer_id).bytes(2, filters).take();
  return begin_call(framework, CallType::decline).bytes(5, body).take();
}

std::string kill_call(const Framework& framework, std::string_view task_id) {
  return begin_call(framework, CallType::kill)
      .bytes(6, MessageWriter().bytes(1, task_id).take())
      .take();
}

std::string roles_call(const Framework& framework, CallType type,
                       const std::vector<std::string>& roles) {
  auto call = begin_call(framework, type);
  if (!roles.empty()) {
    call.bytes(type == CallType::revive ? 15 : 16, MessageWriter().all_bytes(1, roles).take());
  }
  return call.take();
}

std::vector<std::string> changing_calls(const Framework& known, const Framework& now) {
  if (known.info != now.info || known.offer_constraints != now.offer_constraints) {
    return {update_framework_call(now)};  // It has the suppressed roles too.
  }
  std::vector<std::string> calls;
  const auto add = [&](CallType type, const Framework& with, const Framework& lacking) {
    std::vector<std::string> roles = with.suppressed_roles;
    std::erase_if(roles, [&](const std::string& role) {
      return std::ranges::count(lacking.suppressed_roles, role) > 0;
    });
    if (!roles.empty()) calls.push_back(roles_call(now, type, roles));
  };
  add(CallType::revive, known, now);
  add(CallType::suppress, now, known);
  return calls;
}

std::string acknowledge_call(const Framework& framework, std::string_view status) {
  const std::string body = MessageWriter()
                               .bytes(1, bytes_of(status, status_agent_id))
                               .bytes(2, bytes_of(status, status_task_id))
                               .bytes(3, bytes_of(status, status_uuid))
                               .take();
  return begin_call(framework, CallType::acknowledge).bytes(8, body).take();
}

std::string reconcile_call(const Framework& framework, const std::vector<std::string>& statuses) {
  MessageWriter body;
  for (const auto& status : statuses) {
    MessageWriter task;
    task.bytes(1, bytes_of(status, status_task_id));
    if (has_agent(status)) task.bytes(2, bytes_of(status, status_agent_id));
    body.bytes(1, task.take());
  }
  return begin_call(framework, CallType::reconcile).bytes(9, body.take()).take();
}

std::string message_call(const Framework& framework, std::string_view agent_id,
                         std::string_view executor_id, std::string_view data) {
  const std::string body =
      MessageWriter().bytes(1, agent_id).bytes(2, executor_id).bytes(3, data).take();
  return begin_call(framework, CallType::message).bytes(10, body).take();
}

std::string request_call(const Framework& framework, const std::vector<std::string>& requests) {
  return begin_call(framework, CallType::request)
      .bytes(11, MessageWriter().all_bytes(1, requests).take())
      .take();
}

std::string launch_operation(const std::vector<std::string>& tasks) {
  return MessageWriter().number(1, 1).bytes(2, MessageWriter().all_bytes(1, tasks).take()).take();
}

std::vector<std::string_view> launched_tasks(const std::vector<std::string>& operations) {
  std::vector<std::string_view> tasks;
  for (const auto& operation : operations) {
    const auto single = all_bytes_of(bytes_of(operation, 2), 1);              // Launch.
    const auto group = all_bytes_of(bytes_of(bytes_of(operation, 7), 2), 1);  // LaunchGroup.
    tasks.insert(tasks.end(), single.begin(), single.end());
    tasks.insert(tasks.end(), group.begin(), group.end());
  }
  return tasks;
}

std::string lost_status(const Framework& framework, std::string_view task) {
  constexpr std::uint64_t task_lost = 5;
  constexpr std::uint64_t task_dropped = 9;
  bool is_partition_aware = false;
  for (const auto capability : all_bytes_of(framework.info, info_capabilities)) {
    if (find_number(capability, 1) == capability_partition_aware) is_partition_aware = true;
  }
  const std::chrono::duration<double> now = std::chrono::system_clock::now().time_since_epoch();
  return MessageWriter()
      .bytes(status_task_id, bytes_of(task, 2))
      .number(2, is_partition_aware ? task_dropped : task_lost)
      .bytes(4, "There is no connection to a master")
      .bytes(status_agent_id, bytes_of(task, 3))
      .real(6, now.count())
      .number(9, 0)   // SOURCE_MASTER
      .number(10, 7)  // REASON_MASTER_DISCONNECTED
      .take();
}

bool has_uuid(std::string_view status) { return !bytes_of(status, status_uuid).empty(); }
bool has_agent(std::string_view status) { return find_bytes(status, status_agent_id).has_value(); }

}  // namespace cluster::v1client
