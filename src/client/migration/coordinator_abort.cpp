// Aborts a migration. Before its release the source decides alone; after it, the target must first
// commit that it will never start.
#include <utility>

#include "client/migration/coordinator.hpp"

namespace cluster::calls {

Result<bool> MigrationCoordinator::abort() {
  using enum MigrationState;
  const Result<void> reached =
      order_.has_target ? read(target_, true) : Error{Errc::unreachable, "no target is named"};
  Result<void> known = read(source_);
  if (known) known = check_peer();
  if (!known) return known.error();
  const MigrationState state = source_.state();
  if (!id_.empty() && source_.record.info.id != id_ && !source_.record.is_return)
    return Error{Errc::fenced, "another operator has begun a new migration"};
  id_ = source_.record.info.id;
  if (!reached) say(reached.error().context, true);
  const bool is_fenced = gate_of(source_.record) == ProjectGate::fenced;
  if (state >= copying && state < released && !has_target_started()) return enter(source_, aborted);
  if (order_.options.force && source_.record.has_data &&
      (is_fenced || (state >= copying && state <= aborted)))
    return abort_by_force();
  if (state == aborted && !has_target_started()) return clean_up();
  const bool is_returning = state >= receiving && state <= arrived && source_.record.is_return;
  if ((state == released || is_returning) && !reached) {
    return Error{Errc::fenced,
                 "the target may have started the project; wait for it, or force the abort if you "
                 "know that it runs nothing"};
  }
  if (is_returning || (state == released && has_target_started())) return turn_back();
  if (state == released) return revoke_release();
  if (state == none || state >= receiving)
    return Error{Errc::invalid_argument,
                 "project " + order_.project + " is not migrating from this cluster"};
  return Error{Errc::invalid_argument,
               "the target has taken over the project; migrate it back from there, or force the "
               "abort and lose the target's writes"};
}

Result<bool> MigrationCoordinator::revoke_release() {
  if (!is_paired())
    return Error{Errc::fenced,
                 "the target has no record of this migration; only a forced abort is possible"};
  if (target_.record.has_started)
    return Error{Errc::fenced, "a forced abort has begun; repeat that"};
  if (target_.state() == MigrationState::receiving)
    return enter(target_, MigrationState::discarded);
  return enter(source_, MigrationState::aborted);
}

Result<bool> MigrationCoordinator::abort_by_force() {
  using enum MigrationState;
  const MigrationRecord& there = target_.record;
  if (there.lineage == source_.record.lineage && !there.is_purged) {
    if ((target_.state() == released || target_.state() == migrated) &&
        there.info.peer != source_.cluster)
      return Error{Errc::invalid_argument,
                   "the project has migrated on to cluster " + there.info.peer};
    if (target_.state() != discarded) {
      // The target must keep running if the source could not take over.
      if (const auto own = describe(source_); !own) return own.error();
      return enter(target_, discarded, {.is_forced = true});
    }
    const auto report = there.has_started ? describe(target_) : wire::ProjectReport();
    if (!report && report.error().code != Errc::not_found) return report.error();
    if (report && !report->task.empty())
      return wait("task " + report->task + " has not ended in the target");
  }
  if (source_.state() == aborted) return clean_up();
  if (target_.cluster.empty()) {
    say("cluster " + source_.record.info.peer + " is not stopped: unless it is down, it " +
            (source_.state() == migrated ? "keeps running" : "may run") +
            " the project as a second writer; repeat this command with --to to stop it there",
        true);
  }
  if (source_.state() > released) {
    if (auto revived = mark_old_copies(source_, false); !revived) return revived.error();
  }
  return enter(source_, aborted, {.is_forced = true});
}

Result<bool> MigrationCoordinator::clean_up() {
  say("the migration is aborted, and project " + order_.project + " runs in the source");
  if (target_.cluster.empty())
    say("repeat the abort when the target responds, to clean it up", true);
  if (!is_paired() || target_.record.is_purged) return true;
  if (target_.state() == MigrationState::receiving)
    return enter(target_, MigrationState::discarded);
  if (!target_.record.has_started) {
    if (auto removed = continue_move(); !removed) return removed;
  }
  // After a release, agents may have adopted volumes, for which the project's name stays reserved.
  if (target_.record.is_new && !target_.record.has_started && source_.record.checksum.empty()) {
    const auto report = describe(target_);
    const auto removed = report ? copy_records(report->contents) : report.error();
    if (!removed && removed.error().code != Errc::not_found)
      say("records of Docker or ECS may stay in the target: " + removed.error().context, true);
    return enter(target_, MigrationState::discarded, {.purges = true});
  }
  say("the target keeps a stopped copy; `cluster projects remove --volumes " + order_.project +
      "` there deletes it");
  return true;
}

// The project has run here with whatever the plan would object to, so the way back is forced.
Result<bool> MigrationCoordinator::turn_back() {
  say("the target has started the project, so it migrates back with its new data");
  std::swap(source_, target_);
  order_ = {.project = order_.project, .options = {.force = true}};
  is_return_ = true;
  source_state_ = source_.state();
  id_.clear();
  return false;
}

}  // namespace cluster::calls
