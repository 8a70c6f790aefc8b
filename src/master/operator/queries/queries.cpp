#include "master/operator/queries/queries.hpp"

#include <algorithm>
#include <utility>

#include "api/lists/job_search.hpp"
#include "api/lists/standing.hpp"
#include "api/model/hidden_values.hpp"
#include "api/wire/access_messages.hpp"
#include "base/task/spec_rules.hpp"
#include "master/operator/queries/agents_of_view.hpp"
#include "master/operator/queries/event_query.hpp"
#include "master/operator/queries/host_privilege_query.hpp"
#include "master/operator/queries/offer_holders.hpp"
#include "master/operator/queries/role_queries.hpp"
#include "master/operator/queries/tasks_of_view.hpp"
#include "master/operator/queries/view_counts.hpp"
#include "master/operator/request.hpp"
#include "master/operator/requests/backlog.hpp"
#include "master/operator/requests/request_kinds.hpp"
#include "master/planner/explanation.hpp"
#include "master/state/access_objects.hpp"
#include "master/state/reservation_access.hpp"

namespace cluster::operators {
namespace {

using registry::CallerRights;
using registry::object_of;

template <class Name>
bool contains(const std::vector<Name>& sorted, const Name& name) {
  return std::binary_search(sorted.begin(), sorted.end(), name);
}

wire::AgentRows agent_rows(const View& view, const CallerRights& rights) {
  const AgentsOfView agents(view, rights);
  wire::AgentRows response;
  response.rows.reserve(agents.all().size());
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

// Omits commands and the ids of tasks, which lists do not show.
wire::JobRows abridged_jobs(const std::vector<const JobRecord*>& jobs) {
  wire::JobRows response;
  response.jobs.reserve(jobs.size());
  for (const JobRecord* job : jobs) {
    const JobRecord& record = *job;
    JobRecord& row = response.jobs.emplace_back();
    row.spec = {.id = record.spec.id,
                .name = record.spec.name,
                .kind = record.spec.kind,
                .stages = {},
                .service = record.spec.service,
                .version = record.spec.version};
    row.state = record.state;
    row.is_stopped = record.is_stopped;
    row.is_skipped = record.is_skipped;
    row.spec.settings.after_jobs = record.spec.settings.after_jobs;
    row.message = record.message;
    row.submitted_at = record.submitted_at;
    row.ended_at = record.ended_at;
    row.revision = record.revision;
    row.is_held = record.is_held;
    row.has_safe_defaults = record.has_safe_defaults;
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

wire::JobRows job_rows(const View& view, const CallerRights& rights) {
  return abridged_jobs(jobs_visible_in(view, rights));
}

std::size_t estimated_abridged_size(const JobRecord& job) {
  constexpr std::size_t part_size = 400;  // The job takes this, and so does its first stage.
  constexpr std::size_t run_size = 20;
  // Further stages count with their size in memory, so that a page has few jobs with many.
  constexpr std::size_t further_stage_size = 2000;
  std::size_t size = 2 * part_size + job.message.size();
  if (job.tasks.size() > 1) size += further_stage_size * (job.tasks.size() - 1);
  for (const auto& tasks : job.tasks)
    tasks.for_each_run([&](std::size_t, std::size_t, const JobTask&) { size += run_size; });
  return size;
}

// Returns the visible jobs that decide what is on the page, and where the next one begins.
std::vector<const JobRecord*> jobs_to_search(const View& view, const wire::SearchJobs& request,
                                             const CallerRights& rights) {
  const JobSearchOptions& filter = request.filter;
  if (!filter.name.empty() || filter.limit || filter.ended_max) {
    const std::string of_name(project_of_name(filter.name));
    return jobs_visible_in(view, rights, of_name.empty() ? request.project : of_name);
  }
  const bool sees_all = rights.allows(Right::view, {});
  const auto passes = job_filter_of(request);
  const std::string prefix = id_prefix_of_project(request.project);
  std::vector<const JobRecord*> jobs;
  std::size_t size = 0;
  for (auto at = view.state.jobs.lower_bound(JobId(std::max(prefix, request.first)));
       at != view.state.jobs.end(); ++at) {
    const JobRecord& job = (*at).second;
    if (!job.spec.id.value().starts_with(prefix)) break;
    if (!passes(job)) continue;
    if (!sees_all && !rights.allows(Right::view, object_of(job.spec))) continue;
    jobs.push_back(&job);
    if (size >= wire::list_page_size) break;
    size += estimated_abridged_size(job);
  }
  return jobs;
}

wire::FoundJobs found_jobs(const View& view, const wire::SearchJobs& request,
                           const CallerRights& rights) {
  auto jobs = jobs_to_search(view, request, rights);
  std::vector<const JobRecord*> matching = jobs;
  wire::FoundJobs page{.omitted = keep_matching_jobs(matching, request)};
  std::ranges::sort(matching);
  std::size_t size = 0;
  std::erase_if(jobs, [&](const JobRecord* job) {
    if (!page.next.empty() || !std::ranges::binary_search(matching, job)) return true;
    if (job->spec.id.value() < request.first) return true;
    if (size >= wire::list_page_size) page.next = job->spec.id.value();
    size += estimated_abridged_size(*job);
    return !page.next.empty();
  });
  page.jobs = abridged_jobs(jobs).jobs;
  return page;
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

wire::BookingRows booking_rows(const View& view, const wire::GetBookings& request,
                               const CallerRights& rights) {
  wire::BookingRows response{.rows = bookings_in(view.state.documents)};
  std::erase_if(response.rows, [&](const BookingRecord& booking) {
    return !rules::is_role_within(booking.role, request.role) ||
           !registry::sees_reservations_of(booking.role, rights);
  });
  return response;
}

wire::AuditRows audit_rows(const View& view, const wire::GetAudit& request, const CallerRights&) {
  const AuditTrail& trail = view.state.audit;
  wire::AuditRows response;
  const std::size_t first = trail.size() - std::min<std::size_t>(trail.size(), request.limit);
  for (std::size_t i = first; i < trail.size(); ++i) {
    AuditRecord& row = response.rows.emplace_back(trail[i]);
    row.receipt.reset();
    row.what = audit_text_without_arguments(row.what);  // Release 1.1 has stored them.
  }
  // The first row also reports the gaps between the omitted ones.
  for (std::size_t i = first; i-- > 0 && request.limit > 0 && response.rows[0].last_evicted == 0;)
    response.rows[0].last_evicted = trail[i].last_evicted;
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

}  // namespace

wire::AdminBody answer(const wire::AdminBody& query, const View& view, const CallerRights& rights,
                       const RequestTable& table) {
  const auto rows = request_kind_of(query, table).answer;
  if (rows == nullptr) return failure(Errc::invalid_argument, "this is no query");
  return rows(query, view, rights);
}

void respond_to_query(const Query& query, const View& view, const RequestTable& table) {
  query.reply(query.cancel.stop_requested() ? failure(Errc::cancelled, "the query was abandoned")
                                            : answer(query.body, view, query.rights, table));
}

RequestKind handle_with(Handler<wire::GetAgents> handler) { return handler.answers<agent_rows>(); }
RequestKind handle_with(Handler<wire::GetFrameworks> handler) {
  return handler.answers<framework_rows>();
}
RequestKind handle_with(Handler<wire::GetTasks> handler) { return handler.answers<task_rows>(); }
RequestKind handle_with(Handler<wire::GetJobs> handler) { return handler.answers<job_rows>(); }
RequestKind handle_with(Handler<wire::SearchJobs> handler) { return handler.answers<found_jobs>(); }
RequestKind handle_with(Handler<wire::GetSummary> handler) {
  return handler.answers<cluster_summary>();
}
RequestKind handle_with(Handler<wire::GetRoles> handler) { return handler.answers<role_rows>(); }
RequestKind handle_with(Handler<wire::GetBookings> handler) {
  return handler.answers<booking_rows>();
}
RequestKind handle_with(Handler<wire::GetExplanation> handler) {
  return handler.answers<explanation>();
}
RequestKind handle_with(Handler<wire::GetEventHistory> handler) {
  return handler.answers<event_history>();
}
RequestKind handle_with(Handler<wire::GetHostPrivileges> handler) {
  return handler.answers<host_privilege_rows>();
}
RequestKind handle_with(Handler<wire::GetAccess> handler) { return handler.answers<access_rows>(); }
RequestKind handle_with(Handler<wire::GetAudit> handler) { return handler.answers<audit_rows>(); }

}  // namespace cluster::operators
