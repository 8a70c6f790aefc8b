#include "client/migration/coordinator.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "api/model/image_pins.hpp"
#include "base/reasons/statement.hpp"

namespace cluster::calls {
namespace {

constexpr Duration pool_growth_max = std::chrono::minutes(15);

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
    auto is_done = order_.is_takeover ? take_over() : order_.is_abort ? abort() : advance();
    steps_.set_begun(!id_.empty());
    steps_.advise(advice());
    return is_done;
  };
  return {.round = round, .retry = StepRetry::transient};
}

// Says where the project is if the command ends now.
std::string MigrationCoordinator::advice() const {
  using enum MigrationState;
  const MigrationState state = source_state_;
  if (state >= copying && state <= migrated && has_target_started())
    return "the project has started in " + name_of(target_);
  if (state == copying || (is_return_ && (state == starting || state == arrived)))
    return "the project still runs in " + name_of(source_);
  if (state < draining || state > released) return {};
  const std::string where = state == draining   ? "the project's schedules are suspended"
                            : state == stopping ? "the project is down"
                                                : name_of(source_) + " stays stopped";
  if (is_return_) return where + " until you repeat the abort";
  if (state == draining) return where + " until you repeat the migration or abort it";
  if (state == stopping)
    return where + ": repeat the migration, or restart it in the source with --abort";
  return where + ": repeat the migration, or abort it";
}

Result<bool> MigrationCoordinator::advance() {
  using enum MigrationState;
  Result<void> known = read(target_);
  if (known) known = read(source_);
  if (!known && target_.state() == receiving && !is_return_) {
    return reasons::reworded(
        known.error(), known.error().context + "; if the source is lost, `cluster migrate " +
                           order_.project + " --take-over` in the target starts the project there");
  }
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
  Result<void> accepted = show_plan(report->contents, *planned);
  if (accepted) accepted = accept(joined_findings(*report, *planned));
  if (!accepted) return accepted.error();
  if (order_.options.until == MigrationStep::plan) return true;
  return enter(source_, MigrationState::copying,
               {.id = host_.new_id(), .peer = target_.cluster, .is_return = is_return_});
}

// The move continues as if the source had released what the target has installed. Agents adopt only
// complete copies, which no task of the source has changed since.
Result<bool> MigrationCoordinator::take_over() {
  using enum MigrationState;
  if (auto known = read(target_); !known) return known.error();
  const MigrationRecord& record = target_.record;
  if (target_.state() < receiving || target_.state() == discarded) {
    return Error{
        Errc::invalid_argument,
        "project " + order_.project + " is not migrating to this cluster; run this in the target"};
  }
  if (record.checksum.empty() || std::ranges::count(record.volumes, "", &MigratedVolume::to) > 0)
    return Error{Errc::invalid_argument, "the target has not received the whole project"};
  id_ = record.info.id;
  source_.record = {.info = {.id = id_, .state = released}, .checksum = record.checksum};
  return continue_move();
}

// The report must have been made after the target's record was read.
Result<bool> MigrationCoordinator::install(const wire::ProjectReport& report) {
  const bool is_stopped = source_.state() >= MigrationState::stopping;
  const bool is_current = is_paired() && target_.record.checksum == report.contents.checksum;
  const bool is_placed = std::ranges::count(target_.record.volumes, "", &MigratedVolume::to) == 0;
  if (is_stopped && is_current && is_placed) return true;
  if (auto accepted = accept(report); !accepted) return accepted.error();
  auto planned = plan(report.contents);
  if (!planned) return planned.error();
  const bool has_room = planned->growth.empty();
  Result<void> done = accept(*planned);
  if (done) done = source_.site->send_uploads(report.contents);
  if (done && has_room) done = source_.site->send_built_images(report.contents);
  if (done && !is_stopped) done = send_certificates(report.contents, false);
  if (done && !is_stopped) done = pull_images(planned->images);
  if (done && (!is_current || target_.record.volumes != planned->contents.volumes))
    done = store_contents(report, std::move(planned->contents.volumes));
  if (!done) return done.error();
  if (has_room) return true;
  return steps_.wait(
      planned->growth + " needs another machine; see `cluster pools` in " + name_of(target_),
      {.patience = pool_growth_max, .interval = std::chrono::seconds(1)});
}

Result<void> MigrationCoordinator::store_contents(const wire::ProjectReport& report,
                                                  std::vector<MigratedVolume> placed) {
  auto whole = describe(source_, true);
  if (!whole) return whole.error();
  // Schedules may have run meanwhile, but the plan must still fit.
  if (whole->contents.volumes != report.contents.volumes)
    return Error{Errc::conflict, "the project's volumes have changed"};
  whole->contents.volumes = std::move(placed);
  const auto entered = enter(target_, MigrationState::receiving,
                             {.id = id_,
                              .peer = source_.cluster,
                              .lineage = source_.record.lineage,
                              .is_return = source_.record.is_return,
                              .contents = whole->contents});
  Result<void> done = entered ? read(target_) : entered.error();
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
