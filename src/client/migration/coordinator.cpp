#include "client/migration/coordinator.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "api/model/image_pins.hpp"

namespace cluster::calls {
namespace {

const char* advice_in_state(MigrationState source) {
  using enum MigrationState;
  if (source == copying) return "the project still runs in the source";
  if (source == draining)
    return "the project's schedules are suspended until you repeat the migration or abort it";
  if (source == stopping)
    return "the project is down: repeat the migration, or restart it in the source with --abort";
  return source == released ? "the source stays stopped: repeat the migration, or abort it" : "";
}

// The user has to see the risks of both clusters before deciding to force the migration.
wire::ProjectReport joined_findings(wire::ProjectReport all, const wire::ProjectReport& more) {
  using Report = wire::ProjectReport;
  for (const auto list : {&Report::problems, &Report::risks, &Report::warnings})
    (all.*list).insert((all.*list).end(), (more.*list).begin(), (more.*list).end());
  return all;
}

}  // namespace

MigrationCoordinator::MigrationCoordinator(MigrationHost& host, MigrationSite& source,
                                           MigrationSite& target, MigrationOrder order)
    : host_(host), source_{.site = &source}, target_{.site = &target}, order_(std::move(order)) {}

Result<void> MigrationCoordinator::run() { return steps_.run({rounds()}); }

Result<bool> MigrationCoordinator::run_round() { return steps_.advance(rounds()); }

OperationStep MigrationCoordinator::rounds() {
  const auto round = [this] {
    auto is_done = order_.is_abort ? abort() : advance();
    steps_.set_begun(!id_.empty());
    steps_.advise(advice_in_state(source_.state()));
    return is_done;
  };
  return {.round = round, .retry = StepRetry::transient};
}

Result<bool> MigrationCoordinator::advance() {
  using enum MigrationState;
  Result<void> known = read(target_);
  if (known) known = read(source_);
  if (known) known = check_peer();
  if (!known) return known.error();
  const MigrationState state = source_.state();
  const bool is_leaving = state >= copying && state <= migrated;
  if (!id_.empty() && (!is_leaving || source_.record.info.id != id_))
    return Error{Errc::fenced, "another operator has aborted the migration"};
  if (!is_leaving) return begin();
  id_ = source_.record.info.id;
  if (order_.options.until == MigrationStep::plan) {
    say(state == migrated ? "the project has migrated already"
                          : "the migration has begun already, and is in the state " +
                                std::string(word_of(state)));
    return true;
  }
  if (is_paired() && target_.state() == discarded)
    return Error{Errc::fenced, "an abort of the migration has begun; repeat that"};
  return continue_move();
}

Result<bool> MigrationCoordinator::begin() {
  if (gate_of(source_.record) != ProjectGate::open)
    return Error{Errc::invalid_argument,
                 "project " + order_.project + " runs in cluster " + source_.record.info.peer};
  const auto report = describe(source_);
  if (!report) return report.error();
  const auto planned = plan(report->contents);
  if (!planned) return planned.error();
  Result<void> accepted = show_plan(report->contents, planned->contents.volumes);
  if (accepted) accepted = accept(joined_findings(*report, *planned));
  if (!accepted) return accepted.error();
  if (order_.options.until == MigrationStep::plan) return true;
  return enter(source_, MigrationState::copying,
               {.id = host_.new_id(), .peer = target_.cluster, .is_return = is_return_});
}

// The report must have been made after the target's record was read.
Result<void> MigrationCoordinator::install(const wire::ProjectReport& report) {
  const bool is_stopped = source_.state() >= MigrationState::stopping;
  const bool is_current = is_paired() && target_.record.checksum == report.contents.checksum;
  if (is_stopped && is_current) return {};
  if (auto accepted = accept(report); !accepted) return accepted;
  auto planned = plan(report.contents);
  if (!planned) return planned.error();
  Result<void> done = accept(*planned);
  if (done) done = source_.site->send_inputs(report.contents);
  if (done && !is_stopped) done = pull_images(planned->images);
  if (!done || (is_current && target_.record.volumes == planned->contents.volumes)) return done;
  auto whole = describe(source_, true);
  if (!whole) return whole.error();
  // Schedules may have run meanwhile, but the plan must still fit.
  if (whole->contents.volumes != report.contents.volumes)
    return Error{Errc::conflict, "the project's volumes have changed"};
  whole->contents.volumes = std::move(planned->contents.volumes);
  const auto entered = enter(target_, MigrationState::receiving,
                             {.id = id_,
                              .peer = source_.cluster,
                              .lineage = source_.record.lineage,
                              .is_return = source_.record.is_return,
                              .contents = whole->contents});
  done = entered ? read(target_) : entered.error();
  if (done && (!is_paired() || target_.record.checksum != whole->contents.checksum))
    return Error{Errc::conflict, "another operator has changed the target"};
  return done;
}

// A pull would prolong the outage, and a missing image would show only then.
Result<void> MigrationCoordinator::pull_images(const std::vector<wire::PlannedImage>& images) {
  for (const auto& [agent, image] : images) {
    const std::string what = "agent " + agent + " pulls " + image;
    if (pulled_.contains(what)) continue;
    say(what);
    const auto pulled =
        target_.site->ask_agent(agent, wire::ResolveImage{.image = image, .pulls = true});
    if (!pulled) {
      const std::string why =
          "agent " + agent + " cannot pull " + image + ": " + pulled.error().context;
      // Only tasks get the cluster's credentials for registries.
      const bool needs_login = pulled.error().code == Errc::permission && !is_local_image(image);
      if (needs_login) say(why, true);
      if (auto accepted = accept({.risks = {why}}); !accepted && !needs_login) return accepted;
    }
    pulled_.insert(what);
  }
  return {};
}

}  // namespace cluster::calls
