// Stores the phases of a migration's `admin::MoveMachine` in the records of both clusters, and
// carries the project's other contents along with its volumes.
//
// The target's gate keeps tasks away from adopted copies, so the move commits with the switch, in
// which the target enters `starting`.
#include <algorithm>
#include <chrono>
#include <utility>

#include "api/admin/moves/move_machine.hpp"
#include "client/migration/coordinator.hpp"

namespace cluster::calls {
namespace {

constexpr Duration migration_readiness_max = std::chrono::minutes(10);
// One pass covers all volumes.
constexpr admin::MoveLimits migration_move_limits{.passes_max = 8, .open_requests_max = SIZE_MAX};

}  // namespace

// Lasts for one round. Its requests block, and their errors end the round, because only an
// operator gives a migration up.
class MigrationCoordinator::ProjectMove final : private admin::MoveOwner {
 public:
  explicit ProjectMove(MigrationCoordinator& coordinator)
      : coordinator_(coordinator),
        source_(coordinator.source_),
        target_(coordinator.target_),
        phase_(stored_phase()) {}

  Result<bool> run() {
    machine_.advance(*this, migration_move_limits, {});
    return outcome_;
  }

 private:
  using Phase = admin::MovePhase;
  using State = MigrationState;

  Phase stored_phase() const {
    if (coordinator_.has_target_started()) return Phase::retiring;
    if (source_.state() == State::aborted) return Phase::discarding;
    if (source_.state() <= State::draining) return Phase::copying;
    return source_.state() == State::stopping ? Phase::stopping : Phase::adopting;
  }

  admin::Move describe() const override {
    admin::Move move{.number = target_.record.move, .phase = phase_};
    for (const MigratedVolume& volume : asked_side().record.volumes) {
      if (phase_ == Phase::discarding && volume.to.empty()) continue;
      // Tracked volumes get their roles from their instances' claims. Once stale, they refuse tasks
      // even if the source's masters are restored from an older backup.
      const bool is_tracked = volume.generation != 0;
      move.volumes.push_back({.name = volume.name,
                              .from = AgentId(volume.from),
                              .to = AgentId(volume.to),
                              .role = is_tracked ? "" : volume.role,
                              .generation = is_tracked ? volume.generation + 1 : 0});
    }
    return move;
  }

  bool prepare(Phase phase) override {
    if (phase == Phase::copying)
      return source_.state() == State::copying ? prepare_copy() : prepare_drain();
    if (phase == Phase::stopping)
      return reaches(MigrationStep::stop, "stopping the services in the source") && read_report();
    if (phase == Phase::finishing) return prepare_last_pass();
    if (phase == Phase::adopting) return prepare_adoption();
    return phase != Phase::retiring || await_services();
  }

  bool prepare_copy() {
    coordinator_.reaches(MigrationStep::copy, "copying while the project runs");
    return read_report() && install();
  }

  bool prepare_drain() {
    if (!reaches(MigrationStep::drain, "schedules and changes are suspended") || !read_report())
      return false;
    if (!report_.batch.empty())
      return end_round(
          coordinator_.wait("job " + report_.batch + " has not ended; `cluster kill` stops it"));
    return install() && succeeds(coordinator_.copy_records(report_.contents)) &&
           goes_beyond(MigrationStep::drain);
  }

  bool prepare_last_pass() {
    if (!reaches(MigrationStep::sync, "copying the last difference")) return false;
    for (const MigratedVolume& volume : target_.record.volumes) {
      if (coordinator_.is_paired() && !coordinator_.order_.options.force &&
          std::ranges::count(report_.contents.volumes, volume.name, &MigratedVolume::name) == 0)
        return end_round(
            Error{Errc::invalid_argument, "the source has lost the volume " + volume.name});
    }
    return install();
  }

  bool prepare_adoption() {
    if (!reaches(MigrationStep::start, "starting the project in the target")) return false;
    if (!coordinator_.is_paired()) {
      return end_round(Error{Errc::fenced,
                             "the target has no record of this migration; a forced abort restarts "
                             "the source on its own data"});
    }
    if (target_.record.checksum == source_.record.checksum) {
      // The migration that took the project away from the target may not have finished.
      warn_if_unmarked(coordinator_.mark_old_copies(target_, true));
      return true;
    }
    if (!read_report()) return false;  // A late installation was interrupted.
    if (report_.contents.checksum != source_.record.checksum)
      return end_round(
          Error{Errc::fenced, "the project has changed since its release; abort the migration"});
    return install() && end_round(false);
  }

  bool await_services() {
    // Only masters that were restored from a backup have not released it yet.
    if (source_.state() < State::released) return store(source_, State::migrated);
    if (!reaches(MigrationStep::finish, "waiting until its services are ready")) return false;
    if (source_.state() == State::released) {
      const auto unready =
          coordinator_.is_paired() ? target_.site->find_unready_service() : std::string();
      if (!succeeds(unready)) return false;
      if (!unready->empty()) return end_round(coordinator_.wait(*unready, migration_readiness_max));
      return coordinator_.order_.is_takeover || store(source_, State::migrated);
    }
    warn_if_unmarked(coordinator_.mark_old_copies(source_, true));
    return true;
  }

  bool finish() {
    if (coordinator_.is_paired() && target_.state() != State::arrived &&
        !succeeds(coordinator_.enter(target_, State::arrived)))
      return false;
    const std::string& project = coordinator_.order_.project;
    if (coordinator_.order_.is_takeover) {
      coordinator_.say("project " + project + " runs in this cluster; if cluster " +
                       target_.record.info.peer +
                       " returns, repeat the migration there, which "
                       "marks its data as old");
    } else {
      coordinator_.say("project " + project + " has migrated to cluster " + target_.cluster +
                       "; `cluster projects remove --volumes " + project + "` in cluster " +
                       source_.cluster + " deletes the old data");
    }
    return end_round(true);
  }

  admin::StopPermission may_stop() override { return admin::StopPermission::after_small_pass; }

  // The source's gate stops them, and none is left once it has released the project.
  bool stop_tasks() override {
    if (!report_.task.empty())
      return end_round(coordinator_.wait("task " + report_.task + " has not ended"));
    const bool is_news = source_.state() == State::stopping && !source_.record.has_stopped;
    return !is_news || record_stop();
  }

  // From then on, an agent without volumes that falls silent holds up nothing.
  bool record_stop() {
    return succeeds(coordinator_.enter(source_, State::stopping)) &&
           succeeds(coordinator_.read(source_)) && source_.state() == State::stopping &&
           source_.record.info.id == coordinator_.id_;
  }

  bool switch_homes() override {
    return store(target_, State::starting, {.is_forced = coordinator_.order_.is_takeover});
  }

  bool enter(Phase phase) override {
    if (phase == Phase::stopping) {
      if (source_.state() == State::draining) return store(source_, State::stopping);
      // A long copy leaves time for a deployment, which could not be finished afterwards.
      return goes_beyond(MigrationStep::copy) && read_report() &&
             succeeds(coordinator_.accept(report_)) && store(source_, State::draining);
    }
    if (phase == Phase::adopting) {
      // These come last, because a write that an API has admitted before the fence may be late.
      return succeeds(coordinator_.copy_records(report_.contents)) &&
             reaches(MigrationStep::release, "the source gives up the project") &&
             store(source_, State::released, {.contents = {.checksum = report_.contents.checksum}});
    }
    return phase_ != Phase::retiring || finish();
  }

  void give_up(std::string why) override { end_round(Error{Errc::failed, std::move(why)}); }

  // The agents of two clusters cannot reach each other, so this client fetches for the target.
  void send(const std::vector<admin::MoveRequest>& requests) override {
    const bool is_last = requests.front().change.action == wire::VolumeAction::fetch_rest;
    const bool is_pass = is_last || requests.front().change.action == wire::VolumeAction::fetch;
    if (is_pass) {
      const auto changed = coordinator_.pass(is_last);
      if (!succeeds(changed)) return;
      machine_.on_pass(*changed);
    } else {
      for (const Result<void>& result : coordinator_.change_volumes(asked_side(), requests)) {
        if (!result && !tolerates(result.error())) return;
      }
    }
    for (const admin::MoveRequest& request : requests)
      machine_.on_response({}, request, wire::VolumeProgress{.is_done = true});
  }

  // An agent that is away does not hold up the cleanup.
  bool tolerates(const Error& error) {
    if (coordinator_.order_.is_takeover && error.code == Errc::not_found) {
      return end_round(Error{Errc::invalid_argument,
                             error.context + "; a takeover needs the step `sync`, so remove the "
                                             "project here, deploy it, and restore a backup"});
    }
    if (phase_ == Phase::adopting ||
        (phase_ == Phase::discarding && error.code == Errc::already_exists))
      return end_round(error);
    if (phase_ == Phase::discarding) {
      coordinator_.say("an unfinished copy stays in the target: " + error.context, true);
    } else if (error.code != Errc::not_found) {
      warn_if_unmarked(error);
    }
    return true;
  }

  void warn_if_unmarked(const Result<void>& marked) {
    if (!marked)
      coordinator_.say("the old copy is not marked as stale: " + marked.error().context, true);
  }

  Side& asked_side() const { return phase_ == Phase::retiring ? source_ : target_; }

  // The following return false if the round has ended.
  bool end_round(Result<bool> outcome) {
    outcome_ = std::move(outcome);
    return false;
  }
  template <class T>
  bool succeeds(const Result<T>& result) {
    return result.has_value() || end_round(result.error());
  }
  bool store(Side& side, State state, wire::ChangeMigration details = {}) {
    return end_round(coordinator_.enter(side, state, std::move(details)));
  }
  bool reaches(MigrationStep step, const std::string& text) {
    return coordinator_.reaches(step, text) || end_round(true);
  }
  bool goes_beyond(MigrationStep step) {
    return coordinator_.order_.options.until != step || end_round(true);
  }
  bool install() {
    const auto is_ready = coordinator_.install(report_);
    return succeeds(is_ready) && *is_ready;
  }
  bool read_report() {
    const auto report = coordinator_.describe(source_);
    if (report) report_ = *report;
    return succeeds(report);
  }

  MigrationCoordinator& coordinator_;
  Side& source_;
  Side& target_;
  const Phase phase_;  // As it was stored when the round began.
  admin::MoveMachine machine_;
  wire::ProjectReport report_;
  Result<bool> outcome_ = false;
};

Result<bool> MigrationCoordinator::continue_move() { return ProjectMove(*this).run(); }

}  // namespace cluster::calls
