#include "gateway/web/native_requests.hpp"

#include <string>

#include "wire/access_messages.hpp"
#include "wire/member_messages.hpp"
#include "wire/resource_messages.hpp"
#include "wire/schedule_messages.hpp"
#include "wire/service_messages.hpp"
#include "wire/task_messages.hpp"

namespace cluster::gateway {

std::optional<wire::AdminBody> native_request(const WebCall& call) {
  if (call.is({"tasks", "*", "*"})) {
    return wire::GetTask{{FrameworkId(call.path[1]), TaskId(call.path[2])}};
  }
  if (call.is({"jobs", "*"})) return wire::GetJob{.job = JobId(call.path[1])};
  if (call.is({"why", "*"})) return wire::GetExplanation{.name = call.path[1]};
  if (call.is({"metrics", "history"})) return wire::GetMetrics{};
  if (call.is({"services", "*", "instances"})) return wire::GetInstances{.service = call.path[1]};
  if (call.is({"services", "*"})) return wire::GetServices{.name = call.path[1]};
  if (call.is({"agents", "*"})) return wire::GetAgents{};
  if (call.is({"frameworks", "*"})) return wire::GetFrameworks{};
  if (call.path.size() != 1) return std::nullopt;
  const std::string& name = call.path.front();
  // The overview is made of the lists of agents, frameworks, jobs and tasks.
  if (name == "agents" || name == "overview") return wire::GetAgents{};
  if (name == "tasks" || name == "demand") return wire::GetTasks{};
  if (name == "frameworks") return wire::GetFrameworks{};
  if (name == "jobs") return wire::GetJobs{};
  if (name == "services" || name == "traffic") return wire::GetServices{};
  if (name == "schedules") return wire::GetSchedules{};
  if (name == "roles") return wire::GetRoles{};
  if (name == "reservations") return wire::GetBookings{};
  if (name == "audit") return wire::GetAudit{};
  if (name == "grants" || name == "tokens") return wire::GetAccess{};
  if (name == "access") return wire::CheckAccess{};
  if (name == "changes" || name == "events") return wire::GetChanges{};
  return std::nullopt;
}

}  // namespace cluster::gateway
