// Changes of schedules: operators change a schedule's record, and the engine
// (src/master/controllers/schedules) follows.
#include "master/controllers/schedules/requests/schedule_requests.hpp"

#include <utility>

#include "api/calendar/times.hpp"
#include "api/wire/schedule_messages.hpp"
#include "base/reasons/reasons.hpp"
#include "master/controllers/schedules/changes.hpp"
#include "master/controllers/schedules/followers.hpp"
#include "master/controllers/schedules/requests/schedule_queries.hpp"
#include "master/operator/requests/request_kinds.hpp"
#include "master/state/access_objects.hpp"
#include "master/state/host_policy.hpp"

namespace cluster::operators {
namespace {

Result<ScheduleRecord> schedule_in(const DocumentRecord& document) {
  auto record = documents::schedules.read(&document).copy();
  if (!record || record->newer.empty()) return record;
  return Error{Errc::failed,
               "a newer version manages schedule " + record->name + "; start all masters with it"};
}

ChangedDocument document_with(schedules::ChangedSchedule changed) {
  return {.value = Bytes(to_json(changed.record)), .jobs = std::move(changed.jobs)};
}

// Removes the document, unless the caller can change followers first. Those of other users do not
// prevent it; the engine pauses them.
Result<ChangedDocument> remove_schedule(const ClusterState& state, const std::string& name,
                                        const Caller& caller) {
  const std::vector<std::string> followers = schedules::followers_of(state, name);
  const registry::AccessControl access(state);
  std::string seen;
  for (const std::string& other : followers) {
    if (!access.allows(caller, Right::run, registry::object_of_schedule(state, other))) continue;
    seen += (seen.empty() ? "" : ", ") + other;
  }
  if (seen.empty()) return ChangedDocument();
  return Error{Errc::invalid_argument, "other schedules run after " + name + ": " + seen +
                                           "; remove or change those first"};
}

std::string audit_text(const wire::ChangeScheduleRequest& change) {
  return std::string(word_of(change.action)) + " schedule " + change.name;
}

RequestNeeds needs_for(const Context& context, const wire::ChangeScheduleRequest& change) {
  return needs(audit_text(change), Right::run,
               registry::object_of_schedule(context.state, change.name));
}

void change_schedule(const Call& call, const wire::ChangeScheduleRequest& change) {
  if (!call.has_room()) return;
  call.change_document(
      document_of_schedule(change.name), audit_text(change),
      [&state = call.state, change, caller = call.request.caller,
       at = call.at.wall](const DocumentRecord* document) -> Result<ChangedDocument> {
        if (document == nullptr) {
          return reasons::not_found("schedule", change.name);
        }
        if (change.action == wire::ScheduleAction::remove) {
          return remove_schedule(state, change.name, caller);
        }
        auto known = schedule_in(*document);
        if (!known) return std::move(known).error();
        auto changed = schedules::change(state, *std::move(known), change.action, at);
        if (!changed) return std::move(changed).error();
        const ScheduleRecord with_run{.name = change.name, .runs = {changed->run}};
        ChangedDocument result = document_with(*std::move(changed));
        if (change.wants_run) result.response = wire::ScheduleRows{{{.record = with_run}}};
        return result;
      });
}

void started_jobs(const ClusterState& state, const wire::ChangeScheduleRequest& request,
                  const OnStartedJob& each) {
  if (request.action != wire::ScheduleAction::run && request.action != wire::ScheduleAction::resume)
    return;
  if (const auto schedule = documents::schedules.find(state, request.name))
    each({registry::scheduled_job_of(*schedule), request.name, StartedJob::Origin::active});
}

}  // namespace

void create_schedule(const Call& call, const wire::DeployRequest& deploy) {
  call.change_document(document_of_schedule(deploy.job.name), "schedule " + deploy.job.name,
                       [&state = call.state, deploy, by = call.request.who, at = call.at.wall](
                           const DocumentRecord* document) -> Result<ChangedDocument> {
                         std::optional<ScheduleRecord> known;
                         if (document != nullptr) {
                           auto stored = schedule_in(*document);
                           if (!stored) return std::move(stored).error();
                           known = *std::move(stored);
                         }
                         auto changed =
                             schedules::create(known ? &*known : nullptr, deploy, by, at);
                         if (!changed) return std::move(changed).error();
                         if (auto followed = schedules::follow(state, changed->record); !followed) {
                           return std::move(followed).error();
                         }
                         return document_with(*std::move(changed));
                       });
}

RequestKind handle_with(Handler<wire::ChangeScheduleRequest> handler) {
  return handler.starts<started_jobs>().needs<needs_for>().performs<change_schedule>();
}
RequestKind handle_with(Handler<wire::GetSchedules> handler) {
  return handler.answers<schedule_rows>();
}

}  // namespace cluster::operators
