#include "master/operator/queries/queries.hpp"

#include <algorithm>
#include <array>
#include <type_traits>
#include <utility>

#include "api/lists/standing.hpp"
#include "api/wire/access_messages.hpp"
#include "base/task/spec_rules.hpp"
#include "master/controllers/pki/requests/authority_query.hpp"
#include "master/controllers/pools/requests/pool_query.hpp"
#include "master/controllers/schedules/requests/schedule_queries.hpp"
#include "master/controllers/services/requests/service_queries.hpp"
#include "master/operator/migration/arrival_plan.hpp"
#include "master/operator/queries/agents_of_view.hpp"
#include "master/operator/queries/diff_query.hpp"
#include "master/operator/queries/event_query.hpp"
#include "master/operator/queries/host_privilege_query.hpp"
#include "master/operator/queries/image_query.hpp"
#include "master/operator/queries/offer_holders.hpp"
#include "master/operator/queries/project_queries.hpp"
#include "master/operator/queries/role_queries.hpp"
#include "master/operator/queries/task_query.hpp"
#include "master/operator/queries/tasks_of_view.hpp"
#include "master/operator/request.hpp"
#include "master/planner/explanation.hpp"
#include "master/planner/plan.hpp"
#include "master/state/access_objects.hpp"

namespace cluster::operators {
namespace {

using registry::CallerRights;
using registry::object_of;

template <class Name>
bool contains(const std::vector<Name>& sorted, const Name& name) {
  return std::binary_search(sorted.begin(), sorted.end(), name);
}

wire::AgentRows agent_rows(const View& view, const CallerRights&) {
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
    row.attempt_base = record.attempt_base;
    for (const StageSpec& stage : record.spec.stages) {
      row.spec.stages.push_back({.name = stage.name,
                                 .after = stage.after,
                                 .instances = stage.instances,
                                 .resources = stage.resources,
                                 .attempts_max = stage.attempts_max,
                                 .kill_grace = stage.kill_grace,
                                 .settings = only_standing(stage.settings)});
      // They tell completed instances from waiting ones.
      row.spec.stages.back().settings.restart_when = stage.settings.restart_when;
      row.spec.stages.back().settings.restart_limit = stage.settings.restart_limit;
    }
    for (const auto& tasks : record.tasks) {
      auto& its = row.tasks.emplace_back();
      tasks.for_each_run([&](std::size_t, std::size_t count, const JobTask& task) {
        its.append(count, {.state = task.state,
                           .attempt = task.attempt,
                           .failures = task.failures,
                           .losses = task.losses,
                           .exit = record.spec.kind == JobKind::service ? task.exit : std::nullopt,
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

wire::AdminBody explanation(const View& view, const wire::GetExplanation& request,
                            const CallerRights& rights) {
  const OfferHolders holders(view, rights);
  std::vector<wire::TaskRow> waiting;
  waiting.reserve(view.waiting.size());
  for (const wire::TaskRow& row : view.waiting) waiting.push_back(holders.explained(row));
  auto explained = planner::explain({view.state, view.live, waiting, rights}, request.name);
  if (!explained) return wire::Failure{std::move(explained).error()};
  return *std::move(explained);
}

// The right to see agents includes why they take no other tasks.
wire::BookingRows booking_rows(const View& view, const wire::GetBookings& request,
                               const CallerRights&) {
  wire::BookingRows response{.rows = bookings_in(view.state.documents)};
  std::erase_if(response.rows, [&](const BookingRecord& booking) {
    return !rules::is_role_within(booking.role, request.role);
  });
  return response;
}

wire::AuditRows audit_rows(const View& view, const wire::GetAudit& request, const CallerRights&) {
  const AuditTrail& trail = view.state.audit;
  wire::AuditRows response;
  for (std::size_t i = trail.size() - std::min<std::size_t>(trail.size(), request.limit);
       i < trail.size(); ++i) {
    response.rows.emplace_back(trail[i]).receipt.reset();
  }
  return response;
}

wire::SecretRows secret_rows(const View& view, const CallerRights& rights) {
  wire::SecretRows response;
  for (const auto& [name, secret] : view.state.secrets) {
    const bool is_shared =
        name.starts_with(wire::acme_secrets) && rights.allows(Right::ingress, {});
    if (!is_shared && !rights.allows(Right::secrets, registry::object_of_secret(view.state, name)))
      continue;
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

wire::AdminBody job_row(const View& view, const wire::GetJob& request, const CallerRights& rights) {
  const JobRecord* record = view.state.jobs.get(request.job);
  if (record == nullptr) return no_job(request.job);
  wire::JobAnswer response{*record};
  if (rights.allows(Right::output, object_of(record->spec))) return response;
  for (JobTasks& tasks : response.job.tasks) {
    JobTasks without_results;
    tasks.for_each_run([&](std::size_t, std::size_t count, JobTask task) {
      task.output = StageOutput{.agent = task.output->agent, .result = {}};
      without_results.append(count, task);
    });
    tasks = std::move(without_results);
  }
  return response;
}

wire::AdminBody task_row(const View& view, const wire::GetTask& request,
                         const CallerRights& rights) {
  return answer(request, view, rights);
}

wire::AdminBody plan_of(const View& view, const wire::PlanRequest& request,
                        const CallerRights& rights) {
  auto planned = planner::plan(view.state, view.live, request, rights);
  if (!planned) return wire::Failure{std::move(planned).error()};
  if (request.deploy) planned->changes = planned_changes(view.state, *request.deploy, rights);
  return *std::move(planned);
}

wire::AdminBody arrival_plan_of(const View& view, const wire::PlanMigration& request,
                                const CallerRights&) {
  auto planned = plan_arrival(view.state, view.live, request, view.live.at);
  if (!planned) return wire::Failure{std::move(planned).error()};
  return *std::move(planned);
}

struct QueryKind {
  QueryAccess access;
  bool (*matches)(const wire::AdminBody&);
  wire::AdminBody (*answer)(const wire::AdminBody&, const View&, const CallerRights&);
};

// `rows` takes the view, the request if it has fields, and the caller's rights.
template <class Get, auto rows>
constexpr QueryKind query_kind(std::string_view what = {}, Right right = Right::view) {
  return {{what, right},
          [](const wire::AdminBody& body) { return body.is<Get>(); },
          []([[maybe_unused]] const wire::AdminBody& body, const View& view,
             const CallerRights& rights) {
            if constexpr (std::is_empty_v<Get>) {
              return wire::AdminBody(rows(view, rights));
            } else {
              return wire::AdminBody(rows(view, body.get<Get>(), rights));
            }
          }};
}

constexpr std::array query_kinds = {
    query_kind<wire::GetAgents, agent_rows>("list agents"),
    query_kind<wire::GetFrameworks, framework_rows>("list frameworks"),
    query_kind<wire::GetTasks, task_rows>("list tasks"),
    query_kind<wire::GetTask, task_row>(),
    query_kind<wire::GetJobs, job_rows>("list jobs"),
    query_kind<wire::GetJob, job_row>(),
    query_kind<wire::GetProjects, project_rows>("list projects"),
    query_kind<wire::GetPools, pool_rows>(),
    query_kind<wire::GetRoles, role_rows>("list roles"),
    query_kind<wire::GetBookings, booking_rows>("list reservations"),
    query_kind<wire::GetServices, service_rows>(),
    query_kind<wire::GetExplanation, explanation>("see services"),
    query_kind<wire::PlanRequest, plan_of>(),
    query_kind<wire::PlanMigration, arrival_plan_of>(),
    query_kind<wire::GetVersionDiff, version_diff>("see services"),
    query_kind<wire::GetEventHistory, event_history>("list events"),
    query_kind<wire::GetSchedules, schedule_rows>("list schedules"),
    query_kind<wire::GetSecrets, secret_rows>("list secrets", Right::secrets),
    query_kind<wire::LocateImages, image_locations>(),
    query_kind<wire::GetAuthority, authority_answer>(),
    query_kind<wire::GetHostPrivileges, host_privilege_rows>("list host privileges"),
    query_kind<wire::GetAccess, access_rows>(),
    query_kind<wire::GetAudit, audit_rows>()};

const QueryKind* kind_of_query(const wire::AdminBody& body) {
  for (const QueryKind& kind : query_kinds) {
    if (kind.matches(body)) return &kind;
  }
  return nullptr;
}

}  // namespace

const QueryAccess* find_query(const wire::AdminBody& body) {
  const QueryKind* kind = kind_of_query(body);
  return kind != nullptr ? &kind->access : nullptr;
}

wire::AdminBody answer(const wire::AdminBody& query, const View& view, const CallerRights& rights) {
  const QueryKind* kind = kind_of_query(query);
  if (kind == nullptr) return failure(Errc::invalid_argument, "this is no query");
  return kind->answer(query, view, rights);
}

}  // namespace cluster::operators
