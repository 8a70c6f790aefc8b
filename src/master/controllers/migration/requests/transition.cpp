#include "master/controllers/migration/requests/transition.hpp"

#include <algorithm>
#include <utility>

#include "api/rules/workloads.hpp"
#include "base/check.hpp"
#include "base/task/spec_rules.hpp"
#include "master/state/projects.hpp"
#include "master/state/task_inputs.hpp"

namespace cluster::operators {
namespace {

Error overtaken_transition() { return {Errc::conflict, "the migration has changed meanwhile"}; }

bool may_enter(const MigrationRecord& record, const wire::ChangeMigration& request) {
  using enum MigrationState;
  const MigrationState now = record.info.state;
  const bool is_leaving = now >= copying && now <= released;
  switch (request.state) {
    case copying: return now != copying && gate_of(record) == ProjectGate::open;
    case draining: return now == copying;
    case stopping: return now == draining || now == stopping;
    case released: return now == stopping;
    case migrated: return is_leaving;  // Restored masters may have forgotten the release.
    case aborted:
      return is_leaving ||
             (request.is_forced && gate_of(record) == ProjectGate::fenced && record.has_data);
    case receiving: return now == receiving || record.info.id != request.id;
    case starting:
      return now == receiving && !record.checksum.empty() &&
             std::ranges::count(record.volumes, "", &MigratedVolume::to) == 0;
    case arrived: return now == starting;
    case discarded:
      return !record.is_purged &&
             (now == receiving || now == discarded || (request.is_forced && now != none));
    case none: break;
  }
  return false;
}

// True if a volume was restored or replaced in the source after the target has planned its copy.
bool has_newer_volume(const std::vector<MigratedVolume>& known,
                      const std::vector<MigratedVolume>& present) {
  return std::ranges::find_first_of(known, present, [](const auto& before, const auto& now) {
           return before.name == now.name && before.from == now.from &&
                  before.generation < now.generation;
         }) != known.end();
}

struct TransitionBuilder {
  Result<void> build() {
    using enum MigrationState;
    if (request.state == copying || request.state == receiving) {
      if (!rules::is_id(request.id) || !rules::is_id(request.peer))
        return Error{Errc::invalid_argument,
                     "a migration needs its id and that of the other cluster"};
      return request.state == copying ? begin() : receive();
    }
    if (request.state == stopping || request.state == released) return stop_or_release();
    const auto project = registry::find_project(state.tables(), request.project);
    if ((request.state == starting || request.state == aborted) &&
        (!project || project->is_removed))
      return Error{Errc::invalid_argument,
                   "project " + request.project + " cannot start, because it was removed"};
    if (request.state == starting || request.state == aborted) {
      record.has_stopped = false;
      record.old_copies.clear();
    }
    if (request.state == starting) {
      add(edits_to_bind(state, facts.volumes, request.project, record.volumes));
      record.has_started = record.has_data = true;
    }
    if (request.state == aborted && request.is_forced) add(edits_to_revive(state, request.project));
    if (request.state == discarded) return discard();
    save();
    return {};
  }

  MigrationRecord new_record(const std::string& lineage) const {
    return {.info = {.project = request.project,
                     .id = request.id,
                     .peer = request.peer,
                     .by = origin.by},
            .lineage = lineage,
            .is_return = request.is_return,
            .has_data = record.has_data,
            .old_copies = record.old_copies};
  }

  void note_old_copies(const std::vector<MigratedVolume>& volumes) {
    for (const MigratedVolume& volume : volumes) {
      const VolumeCopy& copy = facts.volumes.at(AgentId(volume.from))->copies.at(volume.name);
      const OldVolumeCopy old{volume.name, volume.from, copy.identity.id};
      if (volume.generation == 0 && !old.id.empty() &&
          std::ranges::count(record.old_copies, old) == 0)
        record.old_copies.push_back(old);
    }
  }

  // Agents compare their copies again, even complete ones.
  void begin_move() {
    record.move = std::max(record.move + 1, state.applied().value());
    for (const auto& [agent, report] : facts.volumes)
      record.move = std::max(record.move, report->last_move + 1);
  }

  Result<void> begin() {
    if (auto found = describe_project(state, facts, request.project); !found) return found.error();
    const MigrationRecord before = record.is_purged ? MigrationRecord() : record;
    record = new_record(before.lineage.empty() ? request.id : before.lineage);
    record.arrived_by =
        before.info.state == MigrationState::aborted ? before.arrived_by : before.info.id;
    record.has_started = record.has_data = true;
    save();
    return {};
  }

  Result<void> stop_or_release() {
    auto report = describe_project(state, facts, request.project);
    if (!report) return report.error();
    const bool is_release = request.state == MigrationState::released;
    const bool is_fenced = record.info.state == MigrationState::stopping;
    if (!report->absent.empty() || !(is_fenced ? report->task : report->batch).empty())
      return Error{Errc::conflict, "tasks of the project may still run"};
    if (is_release) {
      if (report->contents.checksum != request.contents.checksum)
        return Error{Errc::conflict, "the project has changed since it was copied"};
      record.checksum = report->contents.checksum;
      note_old_copies(report->contents.volumes);
    }
    if (is_fenced) {
      record.volumes = std::move(report->contents.volumes);
      record.has_stopped = true;
    }
    save();
    return {};
  }

  Result<void> receive() {
    if (auto free = check_can_receive(state, request.project, request.lineage); !free) return free;
    auto installation = edits_to_install(state, request.project, request.contents, origin, secrets);
    if (!installation) return installation.error();
    const auto workloads = decode_workloads(request.project, request.contents);
    for (const Workload& one : workloads->all) {
      if (auto stored = registry::check_uploads(state, one.job); !stored) return stored;
    }
    if (record.info.id != request.id) {
      const bool is_new = !state.documents().contains(document_of_project(request.project)) ||
                          (record.info.state == MigrationState::receiving && record.is_new);
      record = new_record(request.lineage);
      record.is_new = is_new;
      if (const auto earlier = describe_project(state, facts, request.project))
        note_old_copies(earlier->contents.volumes);
      begin_move();
    } else if (has_newer_volume(record.volumes, request.contents.volumes)) {
      begin_move();
    }
    record.volumes = request.contents.volumes;
    record.checksum.clear();
    save();  // The fence is committed before the project has anything to start.
    add(*installation);
    record.checksum = request.contents.checksum;
    save();
    return {};
  }

  Result<void> discard() {
    save();
    if (!request.purges || !record.is_new || record.has_started) return {};
    add(edits_to_purge(state, request.project, origin.at));
    record.is_purged = true;
    save();
    return {};
  }

  void add(const StateEdits& more) { edits.insert(edits.end(), more.begin(), more.end()); }
  // The time always grows, so that each save makes a new revision.
  void save() {
    record.info.state = request.state;
    record.info.changed_at = std::max(origin.at, record.info.changed_at + WallTime::duration(1));
    edits.push_back(document_edit(migration_documents + request.project, encode_migration(record)));
  }

  const ClusterState& state;
  const MigrationFacts& facts;
  const wire::ChangeMigration& request;
  const services::ChangeOrigin& origin;
  SecretBox* secrets;
  MigrationRecord record;
  StateEdits edits{};
};

}  // namespace

std::string migration_audit_text(const wire::ChangeMigration& request) {
  return "migrate project " + request.project + ": " + std::string(word_of(request.state)) +
         (request.is_forced ? " (forced)" : "");
}

Result<MigrationTransition> MigrationTransition::prepare(const ClusterState& state,
                                                         const MigrationFacts& facts,
                                                         const wire::ChangeMigration& request,
                                                         const services::ChangeOrigin& origin,
                                                         SecretBox* secrets) {
  CLUSTER_CHECK(secrets != nullptr || request.contents.secrets.empty(), "secrets are encrypted");
  const auto known = find_migration(state, request.project);
  if (!known) return known.error();
  if (known->revision != request.revision) return overtaken_transition();
  if (!may_enter(known->record, request)) {
    return Error{Errc::invalid_argument, "the migration cannot go from " +
                                             std::string(word_of(known->record.info.state)) +
                                             " to " + std::string(word_of(request.state))};
  }
  TransitionBuilder builder{state, facts, request, origin, secrets, known->record};
  if (auto built = builder.build(); !built) return built.error();
  MigrationTransition transition;
  transition.edits_ = std::move(builder.edits);
  transition.envelope_ = audited(origin.by, migration_audit_text(request), origin.at, NoChange());
  transition.envelope_.expected = ExpectedRevision{.table = ExpectedRevision::Table::documents,
                                                   .name = migration_documents + request.project,
                                                   .revision = request.revision};
  return transition;
}

Result<std::optional<Audited>> MigrationTransition::next(const ClusterState& state) {
  ExpectedRevision& expected = *envelope_.expected;
  if (!written_.empty()) {
    const DocumentRecord* record = state.documents().get(expected.name);
    if (record == nullptr || record->value != std::exchange(written_, {}))
      return overtaken_transition();
    expected.revision = record->revision;
  }
  while (next_ < edits_.size()) {
    auto command = edits_[next_++](state);
    if (!command) return command.error();
    if (!*command) continue;
    const auto* set = std::get_if<SetDocument>(&**command);
    if (set != nullptr && set->name == expected.name) written_ = set->value;
    Audited guarded = audited(envelope_.who, envelope_.what, envelope_.at, **std::move(command));
    guarded.expected = expected;
    return std::optional(std::move(guarded));
  }
  return std::optional<Audited>();
}

}  // namespace cluster::operators
