#include "master/operator/changes/change_reader.hpp"

#include <algorithm>
#include <set>
#include <string_view>
#include <utility>

#include "master/history/trouble.hpp"
#include "master/operator/queries/service_standing.hpp"
#include "master/operator/queries/tasks_of_view.hpp"
#include "master/shared_problems.hpp"
#include "master/state/access_objects.hpp"
#include "master/state/reservation_access.hpp"

namespace cluster::operators {
namespace {

// The limits of one batch, so that the node thread is busy for about a millisecond.
constexpr std::size_t rows_max = 1000;
constexpr std::size_t scanned_max = 20'000;  // Includes rows that the client may not see.
constexpr std::uint64_t changes_max = 500;

// No row has this id, and it is less than all others.
const RowId before_all = AgentId();

JobSummary summary_of(const JobRecord& job) {
  JobSummary summary{
      .job = {.spec = {.id = job.spec.id, .name = job.spec.name, .kind = job.spec.kind},
              .state = job.state,
              .message = job.message,
              .submitted_at = job.submitted_at,
              .ended_at = job.ended_at},
      .count = count_tasks(job)};
  // A row shows only the roles, the classes and the highest priority of the stages.
  std::vector<StageSpec>& kept = summary.job.spec.stages;
  std::set<std::pair<std::string_view, TaskClass>> standings;
  for (const StageSpec& stage : job.spec.stages) {
    const TaskSettings& settings = stage.settings;
    if (standings.emplace(settings.role, settings.task_class).second)
      kept.push_back({.settings = only_standing(settings)});
    kept.front().settings.priority = std::max(kept.front().settings.priority, settings.priority);
  }
  summary.job.is_stopped = job.is_stopped;
  summary.job.is_skipped = job.is_skipped;
  summary.job.is_held = job.is_held;
  return summary;
}

}  // namespace

// Copies rows into a batch, except those that the client may not see.
class ChangeReader::Rows {
 public:
  Rows(ChangeReader& reader, master::Timestamp at, const master::Core& core,
       const registry::CallerRights& rights, ChangeBatch& batch)
      : reader_(reader),
        state_(reader.state_),
        at_(at),
        core_(core),
        rights_(rights),
        sees_all_(rights.allows(Right::view, {})),
        batch_(batch) {}

  // Each row is added once. `change` is the number of the change that touched it.
  void touch(RowId id, std::uint64_t change) {
    if (seen_.insert(id).second) touched_.push_back({std::move(id), change});
  }
  // The use of a role also counts for those around it.
  void touch_roles(std::string_view role, std::uint64_t change) {
    for (; !role.empty(); role = rules::role_around(role)) {
      touch(RoleName(std::string(role)), change);
    }
  }
  void touch_roles(const FrameworkId& framework, std::uint64_t change) {
    if (const FrameworkRecord* record = state_.find(framework)) touch_roles(record->role, change);
  }
  // Adds the touched rows as they are now.
  void finish() {
    find_ended_tasks();
    for (const auto& [id, change] : touched_) {
      change_ = change;
      std::visit([this](const auto& key) { add(key); }, id);
    }
  }

  void add(const AgentId& id) {
    const AgentRecord* agent = state_.find(id);
    if (agent == nullptr) return remove(id);
    Holdings held;
    if (const TasksOfAgent* its = state_.tasks_of(id)) {
      for (const HeldResources& one : its->held) held.add(one.resources, one.tasks);
    }
    const ResourceUtilization utilization = core_.utilization_of(id);
    const auto problems = core_.problems_of(id, at_.now);
    put(id, wire::AgentRow{.record = registry::without_hidden_reservations(*agent, rights_),
                           .connected = core_.is_connected(id),
                           .used = held.used() - utilization.reclaimed,
                           .tasks = held.tasks(),
                           .problems = sees_all_ ? problems : master::shared_problems(problems),
                           .version = core_.process_of(id).version,
                           .utilization = utilization,
                           .fence_wait = core_.fence_of(id, at_.now).wait,
                           .clock_offset_seconds = core_.process_of(id).clock_offset_seconds});
  }

  void add(const FrameworkId& id) {
    const FrameworkRecord* framework = state_.find(id);
    if (framework == nullptr) return sees_all_ ? remove(id) : give_up();
    if (!may_see(registry::object_of(*framework))) return;
    wire::FrameworkRow row{.record = *framework, .connected = core_.is_connected(id)};
    const HeldByRole& all = *reader_.holdings_;
    for (auto held = all.lower_bound({id, ""}); held != all.end() && held->first.first == id;
         ++held) {
      row.tasks += held->second.tasks();
      const Resources& used = held->second.used();
      if (row.used.compatible(used)) row.used += used;
    }
    put(id, std::move(row));
  }

  void add(const RoleName& name) {
    if (!rights_.sees_role(name.value())) return;
    const auto row = roles().find(name);
    if (row == roles().end()) return remove(name);
    put(name, row->second);
  }

  void add(const JobId& id) {
    if (!may_see(object_of_job(id))) return;
    const JobRecord* job = state_.find(id);
    if (job == nullptr) return remove(id);
    put(id, summary_of(*job));
  }

  void add(const TaskKey& key) {
    const TaskRecord* record = state_.find(key);
    const bool is_gone = record == nullptr;
    if (is_gone) {
      const auto ended = ended_.find(key);
      if (ended != ended_.end()) record = ended->second;
    }
    if (record == nullptr) return sees_all_ ? remove(key) : give_up();
    const FrameworkRecord* framework = state_.find(key.framework);
    if (!may_see(record->job ? object_of_job(record->job->job)
                             : registry::object_of(record->job, framework))) {
      return;
    }
    // The client gets the task's last state before the row disappears.
    const TaskStatus status = is_gone ? record->status : core_.status_of(*record);
    wire::TaskRow row = task_row({.record = record, .status = &status}, state_.find(record->agent));
    row.standing = standing_of(registry::stage_of(state_.tables(), record->job));
    row.input = visible_input(registry::stage_of(state_.tables(), record->job), row.job, [&] {
      return rights_.allows(Right::exec, object_of_job(record->job->job));
    });
    if (row.standing.role.empty() && framework != nullptr) row.standing.role = framework->role;
    put(key, std::move(row));
    if (is_gone) remove(key);
  }

  void add(const ServiceName& name) {
    const auto record = documents::services.find(state_, name.value());
    if (!record.exists()) {
      return may_see(registry::object_in_project(state_.tables(), name.value())) ? remove(name)
                                                                                 : give_up();
    }
    if (!record) return;
    if (!may_see(registry::object_of(state_.tables(), *record))) {
      // The client has seen the service if an earlier version had another role.
      const bool was_seen = std::ranges::any_of(record->versions, [&](const ServiceVersion& one) {
        const JobRecord* job = state_.find(JobId(one.job));
        return job != nullptr && may_see(registry::object_of(job->spec));
      });
      return was_seen ? remove(name) : void();
    }
    wire::ServiceRow row{.record = *record, .revision = record.revision()};
    row.standing = standing_of(state_.tables(), row.record);
    row.restarts = registry::restarts_of(state_.tables(), row.record);
    row.problem = trouble::crash_loop_of(state_.tables(), row.record);
    if (reader_.count_service_) row.counts = reader_.count_service_(name.value());
    put(name, std::move(row));
  }

  std::map<ServiceName, bool> services() const {
    std::map<ServiceName, bool> all;
    for (std::string& name : documents::services.keys(state_)) all.emplace(std::move(name), true);
    return all;
  }

  const std::map<RoleName, wire::RoleRow>& roles() {
    if (roles_) return *roles_;
    auto& rows = roles_.emplace();
    for (auto& [name, row] : reader_.roles()) rows.emplace(RoleName(name), std::move(row));
    return rows;
  }

  // Remembers the role of a job that may be forgotten by now.
  void note_role(const JobId& job, const RoleName& role) { roles_of_jobs_[job] = role; }

  bool sees_all() const { return sees_all_; }
  // It is not known whether the client has seen a row that is gone now: it must get all rows again.
  void give_up() { has_given_up_ = true; }
  bool has_given_up() const { return has_given_up_; }

 private:
  bool may_see(const AccessObject& object) const {
    return sees_all_ || rights_.allows(Right::view, object);
  }

  AccessObject object_of_job(const JobId& id) const {
    if (const JobRecord* job = state_.find(id)) return registry::object_of(job->spec);
    const auto role = roles_of_jobs_.find(id);
    return {.role = role == roles_of_jobs_.end() ? "" : role->second.value(),
            .job = id.value(),
            .is_job = true};
  }

  template <class Row>
  void put(RowId id, Row row) {
    batch_.rows.push_back({.id = std::move(id), .row = std::move(row), .change = change_});
  }
  void remove(RowId id) { put(std::move(id), std::monostate()); }

  // Finds the last records of tasks that have moved to the history since the client's cursor.
  void find_ended_tasks() {
    for (const auto& [id, change] : touched_) {
      const auto* key = std::get_if<TaskKey>(&id);
      if (key != nullptr && state_.find(*key) == nullptr) ended_[*key] = nullptr;
    }
    std::size_t open = ended_.size();
    std::uint64_t left = reader_.log_.end() - batch_.from.next;  // Each move is a change.
    const TaskHistory& history = state_.history();
    for (auto row = history.rbegin(); row != history.rend() && open > 0 && left > 0; ++row) {
      --left;
      const auto ended = ended_.find(row->key);
      if (ended == ended_.end() || ended->second != nullptr) continue;
      ended->second = &*row;
      --open;
    }
  }

  struct Touched {
    RowId id;
    std::uint64_t change;
  };

  ChangeReader& reader_;
  const ClusterState& state_;
  const master::Timestamp at_;
  const master::Core& core_;
  const registry::CallerRights& rights_;
  const bool sees_all_;
  ChangeBatch& batch_;
  std::set<RowId> seen_;
  std::vector<Touched> touched_;
  std::map<TaskKey, const TaskRecord*> ended_;  // Null: not found.
  std::optional<std::map<RoleName, wire::RoleRow>> roles_;
  std::map<JobId, RoleName> roles_of_jobs_;
  std::uint64_t change_ = 0;
  bool has_given_up_ = false;
};

void ChangeReader::on_applied(const std::vector<ClusterEvent>& events) {
  if (!holdings_) return;
  for (const ClusterEvent& event : events) {
    if (event.kind == ClusterEvent::Kind::task_launched) {
      (*holdings_)[{event.framework, event.account.role}].add(event.resources);
    } else if (event.kind == ClusterEvent::Kind::task_ended) {
      (*holdings_)[{event.framework, event.account.role}].remove(event.resources);
    }
  }
}

void ChangeReader::count_holdings() {
  if (holdings_) return;
  holdings_.emplace();
  for (const auto& [id, agent] : state_.agents()) {
    const TasksOfAgent* its = state_.tasks_of(id);
    if (its == nullptr) continue;
    for (const HeldResources& one : its->held) {
      (*holdings_)[{one.framework, one.account.role}].add(one.resources, one.tasks);
    }
  }
}

RolesByName ChangeReader::roles() {
  count_holdings();
  return roles_of(state_.tables(), *holdings_);
}

ChangeCursor ChangeReader::from_nothing(std::uint32_t rights) const {
  return {.cluster = cluster_,
          .term = term_,
          .next = log_.end(),
          .rights = rights,
          .is_partial = true,
          .listed = before_all};
}

ChangeCursor ChangeReader::from_now(std::uint32_t rights) const {
  return {.cluster = cluster_,
          .term = term_,
          .next = log_.end(),
          .position = log_.position(),
          .rights = rights};
}

ChangeCursor ChangeReader::continued(const ChangeCursor& cursor, std::uint32_t rights) const {
  if (cursor.cluster != cluster_ || cursor.rights != rights) return from_nothing(rights);
  if (cursor.term == term_) {
    const bool is_kept = cursor.next >= log_.first() && cursor.next <= log_.end();
    return is_kept ? cursor : from_nothing(rights);
  }
  // The changes after the last complete state are sent again. They include everything that agents
  // have reported to this leader.
  const auto next = cursor.position ? log_.first_after(cursor.position) : std::nullopt;
  if (!next || first_of_term_ < log_.first()) return from_nothing(rights);
  return {.cluster = cluster_,
          .term = term_,
          .next = std::min(*next, first_of_term_),
          .position = cursor.position,
          .rights = rights,
          .is_partial = cursor.is_partial};
}

ChangeBatch ChangeReader::read(master::Timestamp at, const master::Core& core,
                               const registry::CallerRights& rights, const ChangeCursor& from) {
  count_holdings();
  ChangeBatch batch{
      .from = from, .to = from, .position = log_.position(), .applied = state_.applied()};
  Rows rows(*this, at, core, rights, batch);
  if (from.listed) {
    batch.is_reset = *from.listed == before_all;
    read_everything(rows, batch);
  } else {
    read_changes(rows, batch);
    if (rows.has_given_up()) return read(at, core, rights, from_nothing(from.rights));
  }
  if (!batch.to.listed) batch.to.is_partial = batch.to.next < log_.end();
  if (!batch.to.is_partial) batch.to.position = batch.position;
  return batch;
}

void ChangeReader::read_changes(Rows& rows, ChangeBatch& batch) const {
  std::uint64_t& next = batch.to.next;
  const std::uint64_t end = std::min(log_.end(), next + changes_max);
  for (; next < end; ++next) {
    const StateChange& change = log_.at(next);
    const bool is_of_task = !change.task.task.empty();
    if (change.job && !change.role.empty()) rows.note_role(change.job, change.role);
    if (change.agent) rows.touch(change.agent, next);
    if (is_of_task) rows.touch(change.task, next);
    if (change.task.framework && (change.is_wide || !is_of_task)) {
      rows.touch(change.task.framework, next);
      rows.touch_roles(change.task.framework, next);
    }
    if (change.job && (change.is_wide || !is_of_task)) rows.touch(change.job, next);
    if (change.service) rows.touch(change.service, next);
    if (!change.role.empty()) {
      rows.touch_roles(change.role.value(), next);
      const bool has_moved = change.is_wide && !is_of_task;  // A framework has left the role.
      if (has_moved && !rows.sees_all()) return rows.give_up();
    }
    const TasksOfAgent* its =
        change.is_wide && !is_of_task && change.agent ? state_.tasks_of(change.agent) : nullptr;
    if (its == nullptr) continue;
    for (const TaskKey& key : its->keys) rows.touch(key, next);
  }
  rows.finish();
}

// Rows that change while a client gets all of them in parts are sent again after the last part.
void ChangeReader::read_everything(Rows& rows, ChangeBatch& batch) const {
  std::size_t scanned = 0;
  // Returns false if the batch is full. Else adds the rows of one table that follow the last one.
  const auto add_table = [&]<class Key>(const auto& table, const Key& first) {
    std::optional<RowId>& listed = batch.to.listed;
    if (listed->index() > RowId(first).index()) return true;
    const Key* last = std::get_if<Key>(&*listed);
    for (auto row = table.lower_bound(last == nullptr ? first : *last); row != table.end(); ++row) {
      const Key key = row->first;
      if (last != nullptr && key == *last) continue;
      if (batch.rows.size() >= rows_max || ++scanned > scanned_max) return false;
      rows.add(key);
      listed = key;
      last = std::get_if<Key>(&*listed);
    }
    return true;
  };
  const bool is_complete =
      add_table(state_.agents(), AgentId()) && add_table(state_.frameworks(), FrameworkId()) &&
      add_table(rows.roles(), RoleName()) && add_table(state_.jobs(), JobId()) &&
      add_table(state_.tasks(), TaskKey()) && add_table(rows.services(), ServiceName());
  if (is_complete) batch.to.listed.reset();
}

}  // namespace cluster::operators
