#include "api/rules/row_digests.hpp"

#include <cstddef>
#include <span>

#include "api/wire/shared_shapes.hpp"
#include "base/check.hpp"
#include "base/task/task_settings_json.hpp"

namespace cluster::registry {
namespace {

template <class E>
std::uint64_t number(E value) {
  return static_cast<std::uint64_t>(value);
}

void add_to(RowHash& hash, const ResourceValue& value) {
  hash.add(std::uint64_t{value.index()});
  if (const auto* scalar = std::get_if<Scalar>(&value)) {
    hash.add(std::int64_t{scalar->in_thousandths()});
  } else if (const auto* ranges = std::get_if<Ranges>(&value)) {
    hash.add(std::uint64_t{ranges->size()});
    for (const Interval& range : *ranges) hash.add(range.first).add(range.end);
  } else if (const auto* items = std::get_if<Items>(&value)) {
    hash.add(std::uint64_t{items->size()});
    for (const std::string& item : *items) hash.add(item);
  }
}

void add_to(RowHash& hash, const Resources& resources) {
  hash.add(std::uint64_t{resources.values().size()});
  for (const auto& [name, value] : resources.values()) {
    hash.add(name);
    add_to(hash, value);
  }
}

void add_to(RowHash& hash, const std::optional<JobRef>& ref) {
  hash.add(ref.has_value());
  if (!ref) return;
  hash.add(ref->job);
  hash.add(std::uint64_t{ref->stage})
      .add(std::uint64_t{ref->index})
      .add(std::uint64_t{ref->attempt});
}

void add_to(RowHash& hash, const std::optional<TaskExit>& exit) {
  hash.add(exit.has_value());
  if (exit) hash.add(std::int64_t{exit->code}).add(std::int64_t{exit->signal});
}

void add_to(RowHash& hash, const TaskStatus& status) {
  hash.add(status.task).add(number(status.state)).add(status.sequence);
  add_to(hash, status.exit);
  hash.add(status.reason).add(status.message).add(status.agent).add(status.at);
  if (!status.data.empty()) hash.add(status.data.view());
  if (status.totals) hash.add(status.totals->memory_peak_bytes).add(status.totals->cpu_time);
}

// Returns how many fields of a record are hashed: those of the first format, and of all later ones
// up to the last of which any field is set.
std::size_t hashed_fields(const Shape& shape, const void* record) {
  std::size_t count = shape.members.size();
  for (std::size_t i = count; i-- > 0;) {
    if (!shape.members[i].note.is_added) continue;
    for (const ShapeMember& member : std::span(shape.members).subspan(i, count - i)) {
      if (!equal(*member.shape, member.in(record), member.in(shape.plain))) {
        return count;
      }
    }
    count = i;
  }
  return count;
}

void add_fields(RowHash&, const Shape&, const void* value);

void add_entries(RowHash& hash, const Shape& map, const void* value) {
  for (const ShapeEntry& entry : map.entries(value)) {
    hash.add(*entry.key);
    add_fields(hash, *map.item, entry.item);
  }
}

// Adds the fields of a record in the order of their list.
void add_fields(RowHash& hash, const Shape& shape, const void* value) {
  using Kind = Shape::Kind;
  switch (shape.kind) {
    case Kind::text:
    case Kind::bytes:
    case Kind::name: hash.add(shape.text(value)); break;
    case Kind::record:
      for (const ShapeMember& member :
           std::span(shape.members).first(hashed_fields(shape, value))) {
        // Format 8 hashes the attributes of an agent without their number.
        const bool is_uncounted = &shape == &shape_of<AgentRecord>() && member.name == "attributes";
        (is_uncounted ? add_entries : add_fields)(hash, *member.shape, member.in(value));
      }
      break;
    case Kind::list:
    case Kind::optional: {
      const std::size_t count = shape.count(value);
      hash.add(std::uint64_t{count});
      for (std::size_t i = 0; i < count; ++i) {
        const auto* items = static_cast<const char*>(shape.content(value));
        add_fields(hash, *shape.item, items + i * shape.item->size);
      }
      break;
    }
    case Kind::map:
      hash.add(std::uint64_t{shape.count(value)});
      add_entries(hash, shape, value);
      break;
    case Kind::custom:
      if (&shape == &shape_of<Resources>()) {
        return add_to(hash, *static_cast<const Resources*>(value));
      }
      if (&shape == &shape_of<decltype(TokenRecord::hash)>()) {
        hash.add(std::string_view(static_cast<const char*>(value), shape.size));
        break;
      }
      [[fallthrough]];
    case Kind::variant: CLUSTER_CHECK(false, "such a row has a function of its own"); break;
    default: hash.add(load_number(value, shape.size)); break;
  }
}

template <class T>
void add_fields(RowHash& hash, const T& value) {
  add_fields(hash, shape_of<T>(), &value);
}

template <class Row>
Digest hash_of(RowKind kind, const Row& row) {
  RowHash hash(kind);
  add_fields(hash, row);
  return hash.finish();
}

void add_to(RowHash& hash, const TaskDetails& details) {
  hash.add(std::uint64_t{details.steps.size()});
  for (const TaskDetails::Step& step : details.steps) hash.add(number(step.state)).add(step.at);
  hash.add(std::uint64_t{details.reserved.size()});
  for (const Reservation& one : details.reserved) add_fields(hash, one);
  hash.add(std::uint64_t{details.volumes.size()});
  for (const VolumeId& id : details.volumes) hash.add(id);
  if (details.unreachable_max > Duration::zero()) hash.add(details.unreachable_max);
  if (details.address != 0) hash.add(true).add(std::uint64_t{details.address});
  if (details.stop) add_fields(hash, *details.stop);
}

void add_to(RowHash& hash, const TaskRecord& task) {
  hash.add(task.key.framework).add(task.key.task).add(task.agent).add(task.name);
  add_to(hash, task.resources);
  add_to(hash, task.job);
  hash.add(task.own_spec().view());
  add_to(hash, task.status);
  hash.add(task.acknowledged).add(task.kill_requested).add(task.launched_at);
  if (task.details) add_to(hash, *task.details);
}

void add_to(RowHash& hash, const Command& command) {
  hash.add(std::uint64_t{command.argv.size()});
  for (const std::string& argument : command.argv) hash.add(argument);
  hash.add(command.shell).add(std::uint64_t{command.environment.size()});
  for (const auto& [name, value] : command.environment) hash.add(name).add(value);
}

void add_to(RowHash& hash, const StageSpec& stage) {
  hash.add(stage.name).add(std::uint64_t{stage.after.size()});
  for (const std::string& name : stage.after) hash.add(name);
  add_to(hash, stage.command);
  hash.add(std::uint64_t{stage.commands.size()});
  for (const Command& command : stage.commands) add_to(hash, command);
  hash.add(std::uint64_t{stage.instances});
  add_to(hash, stage.resources);
  hash.add(std::uint64_t{stage.attempts_max}).add(stage.kill_grace);
  if (!is_default(stage.settings)) hash.add(to_json(stage.settings));
}

std::uint64_t revision_from(const Digest& hash) { return (hash[0] >> 12) + 1; }

}  // namespace

Digest row_of(const TaskRecord& task) {
  RowHash hash(RowKind::task);
  add_to(hash, task);
  return hash.finish();
}

Digest history_row_of(const TaskRecord& task) {
  RowHash hash(RowKind::history);
  add_to(hash, task);
  return hash.finish();
}

Digest row_of(const JobSpec& job) {
  RowHash hash(RowKind::job_spec);
  hash.add(job.id).add(job.name).add(number(job.kind)).add(std::uint64_t{job.stages.size()});
  for (const StageSpec& stage : job.stages) add_to(hash, stage);
  if (!job.service.empty()) hash.add(job.service).add(std::uint64_t{job.version});
  if (job.settings != JobSettings{}) hash.add(to_json(job.settings));
  return hash.finish();
}

Digest row_of(const JobRecord& job) {
  RowHash hash(RowKind::job);
  hash.add(job.spec.id).add(number(job.state)).add(job.message);
  hash.add(job.submitted_at).add(job.ended_at).add(job.revision);
  if (job.is_stopped || job.is_skipped) hash.add(job.is_stopped).add(job.is_skipped);
  for (const JobId& other : job.waits_for) hash.add(other);
  if (job.has_safe_defaults) hash.add(std::string_view("safe defaults"));
  if (job.is_held) hash.add(std::string_view("held"));
  if (job.retried_at != WallTime{}) hash.add(job.retried_at);
  if (job.attempt_base > 0) hash.add(std::uint64_t{job.attempt_base});
  for (const FailedAttempt& failure : job.failures) hash.add(failure.task).add(failure.agent);
  if (job.ended_revision > 0) hash.add(job.ended_revision);
  for (const auto& [image, digest] : job.images) hash.add(image).add(digest);
  return hash.finish();
}

Digest row_of(const JobRecord& job, std::size_t stage, std::size_t index) {
  const JobTask& task = job.tasks[stage][index];
  // Arrays have very many tasks that have not begun.
  if (!job.stages.empty() && task == JobTask()) return {};
  RowHash hash(RowKind::instance);
  hash.add(job.spec.id).add(std::uint64_t{stage}).add(std::uint64_t{index}).add(number(task.state));
  hash.add(std::uint64_t{task.attempt}).add(std::uint64_t{task.failures});
  hash.add(std::uint64_t{task.losses}).add(task.task);
  add_to(hash, task.exit);
  hash.add(task.ended_at);
  if (task.lost_runs > 0) hash.add(std::uint64_t{task.lost_runs});
  if (!is_wanted(task)) hash.add(true).add(task.retired_at);
  if (task.output) hash.add(task.output->agent).add(task.output->result.view());
  if (task.output->digest != 0) hash.add(task.output->digest);
  if (task.is_outdated) hash.add(std::string_view("outdated"));
  return hash.finish();
}

Digest row_of(const JobId& job, std::size_t stage, const StageRecord& record) {
  if (record == StageRecord()) return {};
  RowHash hash(RowKind::stage);
  hash.add(job).add(std::uint64_t{stage});
  add_fields(hash, record);
  return hash.finish();
}

std::uint64_t hash_of_fields(const Shape& shape, const void* record) {
  RowHash hash(RowKind::instance);
  add_fields(hash, shape, record);
  return hash.finish()[0];
}

Digest row_of(const AgentRecord& row) { return hash_of(RowKind::agent, row); }
Digest row_of(const FrameworkRecord& row) { return hash_of(RowKind::framework, row); }
Digest row_of(const RoleRecord& row) { return hash_of(RowKind::role, row); }
Digest row_of(const OperationRecord& row) { return hash_of(RowKind::operation, row); }
Digest row_of(const SecretRecord& row) { return hash_of(RowKind::secret, row); }
Digest row_of(const GrantRecord& row) { return hash_of(RowKind::grant, row); }
Digest row_of(const TokenRecord& row) { return hash_of(RowKind::token, row); }
Digest row_of(const DocumentRecord& row) { return hash_of(RowKind::document, row); }
Digest row_of(const EventRecord& row) { return hash_of(RowKind::event, row); }
Digest row_of(const ReceiptRecord& row) { return hash_of(RowKind::receipt, row); }
Digest row_of(const AuditRecord& row) { return hash_of(RowKind::audit, row); }

Digest frameworks_made_row_of(std::uint64_t count) {
  if (count == 0) return {};  // The initial state has the digest 0.
  return RowHash(RowKind::frameworks_made).add(count).finish();
}

Digest rows_of(const JobRecord& job) {
  Digest digest = row_of(job.spec);
  add(digest, row_of(job));
  for (std::size_t stage = 0; stage < job.tasks.size(); ++stage) {
    job.tasks[stage].for_each_run([&](std::size_t first, std::size_t count, const JobTask& task) {
      if (!job.stages.empty() && task == JobTask()) return;
      for (std::size_t i = first; i < first + count; ++i) add(digest, row_of(job, stage, i));
    });
  }
  for (std::size_t stage = 0; stage < job.stages.size(); ++stage) {
    add(digest, row_of(job.spec.id, stage, job.stages[stage]));
  }
  return digest;
}

std::uint64_t revision_of(const RoleRecord& role) { return revision_from(row_of(role)); }

std::uint64_t revision_of(const GrantRecord& grant) { return revision_from(row_of(grant)); }

std::uint64_t revision_of(const AgentRecord& agent) {
  AgentRecord settings;
  settings.id = agent.id;
  settings.state = agent.state;
  settings.service = agent.service;
  settings.drain_deadline = agent.drain_deadline;
  settings.reservations = agent.reservations;
  settings.volumes = agent.volumes;
  settings.maintenance = agent.maintenance;
  settings.labels = agent.labels;
  return revision_from(row_of(settings));
}

}  // namespace cluster::registry
