// The coordinator's requests to the two clusters, and its messages to the user.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "api/admin/client.hpp"
#include "api/model/project.hpp"
#include "api/wire/member_messages.hpp"
#include "base/reasons/statement.hpp"
#include "client/migration/api_records.hpp"
#include "client/migration/coordinator.hpp"
#include "cluster/text.hpp"

namespace cluster::calls {

std::string mebibytes_text(std::uint64_t bytes) {
  return fmt::format("{:.1f} MiB", static_cast<double>(bytes) / (1 << 20));
}

// After a failure, nothing is known of that cluster.
Result<void> MigrationCoordinator::read(Side& side, bool is_urgent) {
  const auto failure = [&](const Error& error) {
    side = {.site = side.site};
    return reasons::reworded(error, name_of(side) + ": " + error.context);
  };
  if (side.cluster.empty()) {
    const auto status =
        admin::expect<wire::MasterStatus>(side.site->ask(wire::GetStatus(), is_urgent));
    if (!status) return failure(status.error());
    side.cluster = to_hex(status->cluster);
  }
  auto found = admin::expect<wire::MigrationRows>(
      side.site->ask(wire::GetMigrations{order_.project}, is_urgent));
  if (!found) return failure(found.error());
  found->rows.resize(1);
  side.record = std::move(found->rows.front().record);
  side.revision = found->rows.front().revision;
  if (&side == &source_) source_state_ = side.state();
  return {};
}

Result<void> MigrationCoordinator::check_peer() const {
  if (source_.cluster == target_.cluster)
    return Error{Errc::invalid_argument, "the source and the target are the same cluster"};
  const MigrationRecord& record = source_.record;
  const bool is_bound =
      source_.state() == MigrationState::copying || gate_of(record) != ProjectGate::open;
  // Restored masters may have another id, but they still have the migration's record.
  if (!is_bound || target_.cluster.empty() || target_.cluster == record.info.peer ||
      (is_paired() && target_.state() >= MigrationState::receiving))
    return {};
  return Error{Errc::invalid_argument,
               fmt::format("the migration of project {} is with cluster {}, but the target is {}",
                           order_.project, record.info.peer, target_.cluster)};
}

bool MigrationCoordinator::has_target_started() const {
  return target_.record.has_started && target_.state() != MigrationState::discarded &&
         (is_paired() || target_.record.arrived_by == source_.record.info.id);
}

Result<wire::ProjectReport> MigrationCoordinator::describe(Side& side, bool with_secrets) {
  auto report = admin::expect<wire::ProjectReport>(
      side.site->ask(wire::DescribeProject{order_.project, with_secrets}, false));
  if (!report)
    return reasons::reworded(report.error(), name_of(side) + ": " + report.error().context);
  if (report->migration.revision != side.revision)
    return Error{Errc::conflict, "the migration has changed meanwhile"};
  if (report->absent.empty()) return report;
  return Error{
      Errc::conflict,
      fmt::format("agent {0} is silent or has tasks that were given up, so it may run a writer; "
                  "if its machine is off for good, use `cluster agents gone {0}`",
                  report->absent)};
}

Result<wire::ProjectReport> MigrationCoordinator::plan(const wire::ProjectContents& contents) {
  if (auto permitted = check_permissions(contents); !permitted) return permitted.error();
  const std::string lineage = source_.record.is_purged ? "" : source_.record.lineage;
  const wire::PlanMigration request{
      .project = order_.project, .lineage = lineage, .contents = contents, .awaits_pools = true};
  auto planned = admin::expect<wire::ProjectReport>(target_.site->ask(request, false));
  if (!planned) {
    // The target also rejects a project that another operator has just started there.
    const std::uint64_t revision = target_.revision;
    if (read(target_) && target_.revision != revision)
      return Error{Errc::conflict, "the migration has changed meanwhile"};
    return planned;
  }
  if (planned->absent.empty() || (planned->problems.empty() && planned->risks.empty()))
    return planned;
  return Error{Errc::conflict, "agent " + planned->absent + " of the target is not connected"};
}

Result<void> MigrationCoordinator::accept(const wire::ProjectReport& report) {
  for (const std::string& warning : report.warnings) say(warning, true);
  if (!report.problems.empty())
    return Error{Errc::invalid_argument, fmt::format("{}", fmt::join(report.problems, "; "))};
  if (!report.risks.empty() && !order_.options.force)
    return Error{Errc::invalid_argument,
                 fmt::format("{}; --force migrates anyway", fmt::join(report.risks, "; "))};
  for (const std::string& risk : report.risks) say(risk, true);
  return {};
}

Result<bool> MigrationCoordinator::enter(Side& side, MigrationState state,
                                         wire::ChangeMigration details) {
  details.project = order_.project;
  details.revision = side.revision;
  details.state = state;
  const auto done = side.site->ask(std::move(details), false);
  if (&side == &source_ &&
      (done || (state == MigrationState::stopping && done.error().outcome == Outcome::maybe)))
    source_state_ = state;
  if (!done) return done.error();
  return false;
}

Result<void> MigrationCoordinator::change_volume(Side& side, const std::string& agent,
                                                 const wire::ChangeVolume& request) {
  for (;;) {
    const auto response = side.site->ask_agent(agent, request);
    if (!response) {
      return reasons::reworded(
          response.error(),
          fmt::format("volume {} on agent {}: {}", request.name, agent, response.error().context));
    }
    const auto* progress = response->get_if<wire::VolumeProgress>();
    if (progress == nullptr || progress->is_done) return {};
  }
}

std::vector<Result<void>> MigrationCoordinator::change_volumes(
    Side& side, const std::vector<admin::MoveRequest>& requests) {
  std::vector<Result<void>> results(requests.size());
  static_cast<void>(side.site->in_parallel(requests.size(), [&](std::size_t i) {
    results[i] = change_volume(side, requests[i].agent.value(), requests[i].change);
    return Result<void>();
  }));
  return results;
}

Result<void> MigrationCoordinator::mark_old_copies(Side& side, bool is_stale) {
  const auto action = is_stale ? wire::VolumeAction::supersede : wire::VolumeAction::identify;
  std::vector<admin::MoveRequest> requests;
  for (const OldVolumeCopy& copy : side.record.old_copies) {
    requests.push_back(
        {AgentId(copy.agent),
         {.name = copy.name, .action = action, .other = to_json(VolumeIdentity{.id = copy.id})}});
  }
  for (const Result<void>& result : change_volumes(side, requests)) {
    if (!result && result.error().code != Errc::not_found) return result;
  }
  return {};
}

Result<std::uint64_t> MigrationCoordinator::pass(bool is_last) {
  const Time began = host_.now();
  const auto totals = source_.site->send_volumes(target_.record, is_last);
  if (!totals) return totals.error();
  for (const std::string& warning : totals->warnings) say(warning, true);
  host_.report(
      {.step = step_,
       .text = fmt::format("read {} and copied {} in {}", mebibytes_text(totals->read_bytes),
                           mebibytes_text(totals->changed_bytes), age_text(host_.now() - began)),
       .read_bytes = totals->read_bytes,
       .changed_bytes = totals->changed_bytes});
  return totals->changed_bytes;
}

Result<void> MigrationCoordinator::copy_records(const wire::ProjectContents& contents) {
  const auto project = parse_project_record(contents.project);
  if (!project) return project.error();
  const auto is_unchanged = [this]() -> Result<void> {
    Side now = target_;
    if (auto known = read(now); !known || now.revision == target_.revision) return known;
    return Error{Errc::conflict, "the migration has changed meanwhile"};
  };
  MigrationSite* from = target_.state() == MigrationState::discarded ? nullptr : source_.site;
  return copy_api_records(from, *target_.site, *project, is_unchanged);
}

Result<bool> MigrationCoordinator::wait(const std::string& what, Duration patience) {
  return steps_.wait(what, {.patience = patience});
}

bool MigrationCoordinator::reaches(MigrationStep step, const std::string& text) {
  if (step > order_.options.until) return false;
  step_ = step;
  say(text);
  return true;
}

void MigrationCoordinator::say(const std::string& text, bool is_warning) {
  if (said_.insert(text).second)
    host_.report({.step = step_, .text = text, .is_warning = is_warning});
}

}  // namespace cluster::calls
