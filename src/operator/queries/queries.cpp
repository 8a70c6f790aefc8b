#include "operator/queries/queries.hpp"

#include <algorithm>
#include <utility>

#include "base/task/spec_rules.hpp"
#include "operator/queries/agents_of_view.hpp"
#include "operator/queries/offer_holders.hpp"
#include "operator/queries/role_queries.hpp"
#include "operator/queries/schedule_queries.hpp"
#include "operator/queries/service_queries.hpp"
#include "operator/queries/standing.hpp"
#include "operator/queries/task_query.hpp"
#include "operator/queries/tasks_of_view.hpp"
#include "operator/request.hpp"
#include "planner/explanation.hpp"
#include "planner/plan.hpp"
#include "registry/state/access_objects.hpp"
#include "wire/access_messages.hpp"

namespace cluster::operators {
namespace {

using registry::CallerRights;
using registry::object_of;

template <class Name>
bool contains(const std::vector<Name>& sorted, const Name& name) {
  return std::binary_search(sorted.begin(), sorted.end(), name);
}

wire::AgentRows agent_rows(const View& view) {
  const AgentsOfView agents(view);
  wire::AgentRows response;
  for (const AgentOfView& agent : agents.all()) response.rows.push_back(agents.row(agent));
  return response;
}

wire::FrameworkRows framework_rows(const View& view, const CallerRights& rights) {
  HoldingsById<FrameworkId> held;
  for_each_holder(view, [&](const FrameworkId& framework, const AgentId&, const auto& resources) {
    held.add(framework, resources);
  });
  wire::FrameworkRows response;
  for (const auto& [id, record] : view.state.frameworks) {
    if (!rights.allows(Right::view, object_of(record))) continue;
    const Holdings& its = held[id];
    response.rows.push_back({.record = record,
                             .connected = contains(view.live.frameworks, id),
                             .tasks = its.tasks(),
                             .used = its.used()});
  }
  return response;
}

// Omits commands and the ids of tasks, so that all stored jobs fit into one message.
wire::JobRows job_rows(const View& view, const CallerRights& rights) {
  wire::JobRows response;
  for (const auto& [id, record] : view.state.jobs) {
    if (!rights.allows(Right::view, object_of(record.spec))) continue;
    JobRecord& row = response.jobs.emplace_back();
    row.spec = {.id = record.spec.id,
                .name = record.spec.name,
                .kind = record.spec.kind,
                .stages = {},
                .service = record.spec.service,
                .version = record.spec.version};
    row.state = record.state;
    row.message = record.message;
    row.submitted_at = record.submitted_at;
    row.ended_at = record.ended_at;
    row.revision = record.revision;
    row.stages = record.stages;
    row.waits_for = record.waits_for;
    for (const StageSpec& stage : record.spec.stages) {
      row.spec.stages.push_back({.name = stage.name,
                                 .after = stage.after,
                                 .instances = stage.instances,
                                 .resources = stage.resources,
                                 .attempts_max = stage.attempts_max,
                                 .kill_grace = stage.kill_grace,
                                 .settings = only_standing(stage.settings)});
    }
    for (const auto& tasks : record.tasks) {
      auto& its = row.tasks.emplace_back();
      tasks.for_each_run([&](std::size_t, std::size_t count, const JobTask& task) {
        its.append(count, {.state = task.state,
                           .attempt = task.attempt,
                           .failures = task.failures,
                           .losses = task.losses,
                           .ended_at = task.ended_at,
                           .lost_runs = task.lost_runs,
                           .retired_at = task.retired_at});
      });
    }
  }
  return response;
}

wire::TaskRows task_rows(const View& view, const wire::GetTasks& request,
                         const CallerRights& rights) {
  const TasksOfView tasks(view, rights);
  wire::TaskRows response;
  tasks.each({.job = request.job,
              .ended = request.ended,
              .history_max = request.ended ? request.limit : 0},
             [&](const KnownTask& task) {
               response.rows.push_back(tasks.row(task));
               return true;
             });
  return response;
}

wire::AdminBody explanation(const View& view, const std::string& name, const CallerRights& rights) {
  const OfferHolders holders(view, rights);
  std::vector<wire::TaskRow> waiting;
  waiting.reserve(view.waiting.size());
  for (const wire::TaskRow& row : view.waiting) waiting.push_back(holders.explained(row));
  auto explained = planner::explain({view.state, view.live, waiting, rights}, name);
  if (!explained) return wire::Failure{std::move(explained).error()};
  return *std::move(explained);
}

// The right to see agents includes why they take no other tasks.
wire::BookingRows booking_rows(const View& view, const wire::GetBookings& request) {
  wire::BookingRows response{.rows = bookings_in(view.state.documents)};
  std::erase_if(response.rows, [&](const BookingRecord& booking) {
    return !rules::is_role_within(booking.role, request.role);
  });
  return response;
}

wire::AuditRows audit_rows(const AuditTrail& trail, const wire::GetAudit& request) {
  wire::AuditRows response;
  for (std::size_t i = trail.size() - std::min<std::size_t>(trail.size(), request.limit);
       i < trail.size(); ++i) {
    response.rows.push_back(trail[i]);
  }
  return response;
}

wire::SecretRows secret_rows(const View& view, const CallerRights& rights) {
  wire::SecretRows response;
  for (const auto& [name, secret] : view.state.secrets) {
    if (!rights.allows(Right::secrets, registry::object_of_secret(name))) continue;
    response.rows.push_back({.name = name,
                             .value = {.key = secret.value.key, .data = {}},
                             .size = secret.size,
                             .set_at = secret.set_at,
                             .set_by = secret.set_by,
                             .revision = secret.revision});
  }
  return response;
}

// Everybody sees the grants that concern them, and their own tokens.
wire::AccessRows access_rows(const View& view, const CallerRights& rights) {
  const bool sees_all = rights.allows(Right::permissions, {});
  const Caller& caller = rights.caller();
  wire::AccessRows response;
  for (const auto& [id, grant] : view.state.grants) {
    if (sees_all || registry::AccessControl::concerns(grant, caller)) {
      response.grants.push_back(grant);
    }
  }
  for (const auto& [id, token] : view.state.tokens) {
    if (!sees_all && token.principal != caller.name) continue;
    response.tokens.push_back(token);
    response.tokens.back().hash = {};
  }
  return response;
}

wire::AdminBody job_row(const View& view, const JobId& job) {
  if (const JobRecord* record = view.state.jobs.get(job)) return wire::JobAnswer{*record};
  return failure(Errc::not_found, "no job " + job.value());
}

}  // namespace

bool is_query(const wire::AdminBody& body) {
  return body
      .is<wire::GetAgents, wire::GetFrameworks, wire::GetTasks, wire::GetJobs, wire::GetJob,
          wire::GetRoles, wire::GetSecrets, wire::GetAudit, wire::GetAccess, wire::GetServices,
          wire::GetSchedules, wire::GetBookings, wire::GetExplanation, wire::PlanRequest>();
}

wire::AdminBody answer(const wire::AdminBody& query, const View& view, const CallerRights& rights) {
  if (query.is<wire::GetAgents>()) return agent_rows(view);
  if (query.is<wire::GetFrameworks>()) return framework_rows(view, rights);
  if (query.is<wire::GetJobs>()) return job_rows(view, rights);
  if (query.is<wire::GetRoles>()) return role_rows(view, rights);
  if (query.is<wire::GetSecrets>()) return secret_rows(view, rights);
  if (query.is<wire::GetAccess>()) return access_rows(view, rights);
  if (const auto* tasks = query.get_if<wire::GetTasks>()) {
    return task_rows(view, *tasks, rights);
  }
  if (const auto* job = query.get_if<wire::GetJob>()) return job_row(view, job->job);
  if (const auto* task = query.get_if<wire::GetTask>()) return answer(*task, view, rights);
  if (const auto* services = query.get_if<wire::GetServices>()) {
    return service_rows(view, *services, rights);
  }
  if (const auto* bookings = query.get_if<wire::GetBookings>()) {
    return booking_rows(view, *bookings);
  }
  if (const auto* schedules = query.get_if<wire::GetSchedules>()) {
    return schedule_rows(view, *schedules, rights);
  }
  if (const auto* why = query.get_if<wire::GetExplanation>()) {
    return explanation(view, why->name, rights);
  }
  if (const auto* request = query.get_if<wire::PlanRequest>()) {
    auto planned = planner::plan(view.state, view.live, *request, rights);
    if (!planned) return wire::Failure{std::move(planned).error()};
    return *std::move(planned);
  }
  if (const auto* audit = query.get_if<wire::GetAudit>()) {
    return audit_rows(view.state.audit, *audit);
  }
  return failure(Errc::invalid_argument, "this is no query");
}

}  // namespace cluster::operators
