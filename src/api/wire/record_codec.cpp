// Encodes the records of tasks and jobs. The fields of the others say how they are encoded.
#include "api/wire/common_codec.hpp"
#include "api/wire/field_codec.hpp"
#include "api/wire/job_list_codec.hpp"
#include "base/task/spec_rules.hpp"

namespace cluster::wire {
namespace {

namespace registry = schema::registry;

void write_job_task(registry::JobTask::Builder out, const JobTask& value) {
  out.setState(static_cast<registry::JobTask::State>(value.state));
  out.setAttempt(value.attempt);
  out.setFailures(value.failures);
  out.setLosses(value.losses);
  out.setTask(to_text(value.task.value()));
  if (value.exit) write(out.initExit(), *value.exit);
  out.setEndedAt(to_wire(value.ended_at));
  out.setLostRuns(value.lost_runs);
  out.setRetiredAt(to_wire(value.retired_at));
  out.setIsOutdated(value.is_outdated);
  if (!value.output) return;
  out.setDigest(value.output->digest);
  out.setAgent(to_text(value.output->agent.value()));
  out.setResult(to_data(value.output->result.view()));
  if (value.output->earlier.empty()) return;
  auto earlier = out.initEarlier(list_size(value.output->earlier));
  for (unsigned i = 0; i < earlier.size(); ++i)
    earlier.set(i, to_text(value.output->earlier[i].value()));
}

JobTask read_job_task(Decoding& decoding, registry::JobTask::Reader in) {
  JobTask task{.state = read_enum(decoding, in.getState(), JobTask::State::failed, "state"),
               .is_outdated = in.getIsOutdated(),
               .attempt = in.getAttempt(),
               .failures = in.getFailures(),
               .losses = in.getLosses(),
               .task = read_optional_id<TaskId>(decoding, in.getTask(), "task"),
               .exit = std::nullopt,
               .ended_at = read_wall_time(decoding, in.getEndedAt()),
               .lost_runs = in.getLostRuns(),
               .retired_at = read_wall_time(decoding, in.getRetiredAt()),
               .output = {}};
  if (in.hasExit()) task.exit = read(decoding, in.getExit());
  if (in.hasAgent() || in.hasResult() || in.getDigest() != 0) {
    StageOutput output{.agent = read_optional_id<AgentId>(decoding, in.getAgent(), "agent"),
                       .result = from_data(in.getResult()),
                       .digest = in.getDigest()};
    for (auto agent : in.getEarlier())
      output.earlier.push_back(read_id<AgentId>(decoding, agent, "agent"));
    task.output = std::move(output);
  }
  return task;
}

void write_tasks(registry::JobRecord::Stage::Builder out, const JobTasks& value,
                 std::size_t listed_max) {
  if (value.size() <= listed_max) {
    auto tasks = out.initTasks(list_size(value));
    for (unsigned i = 0; i < tasks.size(); ++i) write_job_task(tasks[i], value[i]);
    return;
  }
  unsigned count = 0;
  value.for_each_run([&](std::size_t, std::size_t, const JobTask&) { ++count; });
  auto runs = out.initRuns(count);
  unsigned next = 0;
  value.for_each_run([&](std::size_t, std::size_t size, const JobTask& task) {
    runs[next].setCount(static_cast<std::uint32_t>(size));
    write_job_task(runs[next++].initTask(), task);
  });
}

JobTasks read_tasks(Decoding& decoding, registry::JobRecord::Stage::Reader in) {
  JobTasks tasks;
  for (auto task : in.getTasks()) tasks.push_back(read_job_task(decoding, task));
  for (auto run : in.getRuns()) {
    if (tasks.size() + run.getCount() > rules::array_tasks_max) {
      decoding.fail("a job has too many tasks");
      return {};
    }
    tasks.append(run.getCount(), read_job_task(decoding, run.getTask()));
  }
  return tasks;
}

bool is_same(ResourceList::Reader in, const Resources& known) {
  if (in.size() != known.values().size()) return false;
  auto at = known.values().begin();
  for (auto resource : in) {
    const auto* amount = std::get_if<Scalar>(&at->second);
    const auto name = resource.getName();
    const bool is_one = amount && resource.isScalar() &&
                        resource.getScalar() == amount->in_thousandths() &&
                        std::string_view(name.begin(), name.size()) == at->first;
    if (!is_one) return false;
    ++at;
  }
  return true;
}

Shared<Resources> read_shared(Decoding& decoding, ResourceList::Reader in) {
  if (!decoding.known) return read(decoding, in);
  Shared<Resources>& last = decoding.known->resources;
  if (!is_same(in, last)) last = read(decoding, in);
  return last;
}

}  // namespace

void write(StepList::Builder out, const std::vector<TaskDetails::Step>& value) {
  for (unsigned i = 0; i < out.size(); ++i) {
    out[i].setState(static_cast<schema::spec::TaskState>(value[i].state));
    out[i].setAt(to_wire(value[i].at));
  }
}

std::vector<TaskDetails::Step> read(Decoding& decoding, StepList::Reader in) {
  std::vector<TaskDetails::Step> steps;
  for (auto step : in) {
    steps.push_back({.state = read_enum(decoding, step.getState(), TaskState::dropped, "state"),
                     .at = read_wall_time(decoding, step.getAt())});
  }
  return steps;
}

void write(registry::TaskDetails::Builder out, const TaskDetails& value) {
  if (!value.steps.empty()) write(out.initSteps(list_size(value.steps)), value.steps);
  auto reserved = out.initReserved(list_size(value.reserved));
  for (unsigned i = 0; i < reserved.size(); ++i) write_fields(reserved[i], value.reserved[i]);
  auto volumes = out.initVolumes(list_size(value.volumes));
  for (unsigned i = 0; i < volumes.size(); ++i) volumes.set(i, to_text(value.volumes[i].value()));
  if (value.stop) write_fields(out.initStop(), *value.stop);
  out.setUnreachableMax(to_wire(value.unreachable_max));
  out.setAddress(value.address);
}

TaskDetails read(Decoding& decoding, registry::TaskDetails::Reader in) {
  TaskDetails details{.steps = read(decoding, in.getSteps())};
  for (auto one : in.getReserved()) {
    details.reserved.push_back(read_fields<Reservation>(decoding, one));
  }
  for (auto id : in.getVolumes()) {
    details.volumes.push_back(read_id<VolumeId>(decoding, id, "volume"));
  }
  details.unreachable_max = read_duration(decoding, in.getUnreachableMax(), "unreachable_max");
  details.address = in.getAddress();
  if (in.hasStop()) details.stop = read_fields<StopCause>(decoding, in.getStop());
  return details;
}

void write(registry::TaskKey::Builder out, const TaskKey& value) {
  out.setFramework(to_text(value.framework.value()));
  out.setTask(to_text(value.task.value()));
}

// Either part may be empty: a request may omit the framework, and an instance that waits has no
// task yet.
TaskKey read(Decoding& decoding, registry::TaskKey::Reader in) {
  return {.framework = read_optional_id<FrameworkId>(decoding, in.getFramework(), "framework"),
          .task = read_optional_id<TaskId>(decoding, in.getTask(), "task")};
}

void write(registry::TaskRecord::Builder out, const TaskRecord& value) {
  write(out.initKey(), value.key);
  out.setAgent(to_text(value.agent.value()));
  out.setName(to_text(value.name));
  write_resources(value.resources, [&](unsigned n) { return out.initResources(n); });
  if (value.job) write(out.initJob(), *value.job);
  out.setSpec(to_data(value.own_spec().view()));
  write(out.initStatus(), value.status);
  out.setAcknowledged(value.acknowledged);
  out.setKillRequested(value.kill_requested);
  out.setLaunchedAt(to_wire(value.launched_at));
  if (value.details) write(out.initDetails(), *value.details);
}

TaskRecord read(Decoding& decoding, registry::TaskRecord::Reader in) {
  TaskRecord record{.key = read(decoding, in.getKey()),
                    .agent = read_optional_id<AgentId>(decoding, in.getAgent(), "agent"),
                    .name = from_text(in.getName()),
                    .resources = read_shared(decoding, in.getResources()),
                    .job = std::nullopt,
                    .spec = from_data(in.getSpec()),
                    .status = {},
                    .acknowledged = in.getAcknowledged(),
                    .kill_requested = in.getKillRequested(),
                    .launched_at = read_wall_time(decoding, in.getLaunchedAt())};
  record.status = read(decoding, in.getStatus(), record.key.task, record.agent);
  if (in.hasJob()) record.job = read(decoding, in.getJob());
  if (in.hasDetails()) record.details = read(decoding, in.getDetails());
  return record;
}

void write(registry::JobRecord::Builder out, const JobRecord& value) {
  write_job(out, value, rules::instances_max);  // Only arrays have more.
}

void write_job(registry::JobRecord::Builder out, const JobRecord& value, std::size_t listed_max) {
  write(out.initSpec(), value.spec);
  out.setState(static_cast<registry::JobRecord::State>(value.state));
  out.setMessage(to_text(value.message));
  auto stages = out.initTasks(list_size(value.tasks));
  for (unsigned i = 0; i < stages.size(); ++i) {
    write_tasks(stages[i], value.tasks[i], listed_max);
  }
  out.setSubmittedAt(to_wire(value.submitted_at));
  out.setEndedAt(to_wire(value.ended_at));
  out.setIsStopped(value.is_stopped);
  out.setIsSkipped(value.is_skipped);
  out.setHasSafeDefaults(value.has_safe_defaults);
  out.setRevision(value.revision);
  if (!value.stages.empty()) {
    auto records = out.initStages(list_size(value.stages));
    for (unsigned i = 0; i < records.size(); ++i) write_fields(records[i], value.stages[i]);
  }
  if (!value.failures.empty()) {
    auto failures = out.initFailures(list_size(value.failures));
    for (unsigned i = 0; i < failures.size(); ++i) write_fields(failures[i], value.failures[i]);
  }
  out.setEndedRevision(value.ended_revision);
  out.setAttemptBase(value.attempt_base);
  out.setRetriedAt(to_wire(value.retried_at));
  out.setIsHeld(value.is_held);
  if (!value.images.empty()) {
    auto images = out.initImages(list_size(value.images));
    unsigned next = 0;
    for (const auto& [name, digest] : value.images) {
      images[next].setKey(to_text(name));
      images[next++].setValue(to_text(digest));
    }
  }
  if (value.waits_for.empty()) return;
  auto waits = out.initWaitsFor(list_size(value.waits_for));
  for (unsigned i = 0; i < waits.size(); ++i) waits.set(i, to_text(value.waits_for[i].value()));
}

JobRecord read(Decoding& decoding, registry::JobRecord::Reader in) {
  JobRecord record{.spec = read(decoding, in.getSpec()),
                   .state = read_enum(decoding, in.getState(), JobState::stopped, "job state"),
                   .message = from_text(in.getMessage()),
                   .tasks = {},
                   .submitted_at = read_wall_time(decoding, in.getSubmittedAt()),
                   .ended_at = read_wall_time(decoding, in.getEndedAt()),
                   .revision = in.getRevision(),
                   .stages = {},
                   .waits_for = {},
                   .retried_at = read_wall_time(decoding, in.getRetriedAt())};
  record.is_held = in.getIsHeld();
  record.attempt_base = in.getAttemptBase();
  for (auto stage : in.getTasks()) record.tasks.push_back(read_tasks(decoding, stage));
  for (auto stage : in.getStages()) {
    record.stages.push_back(read_fields<StageRecord>(decoding, stage));
  }
  for (auto failure : in.getFailures())
    record.failures.push_back(read_fields<FailedAttempt>(decoding, failure));
  record.ended_revision = in.getEndedRevision();
  record.is_stopped = in.getIsStopped();
  record.is_skipped = in.getIsSkipped();
  for (auto image : in.getImages())
    record.images.emplace(from_text(image.getKey()), from_text(image.getValue()));
  record.has_safe_defaults = in.getHasSafeDefaults();
  for (auto job : in.getWaitsFor()) {
    record.waits_for.push_back(read_id<JobId>(decoding, job, "job"));
  }
  bool fits = record.tasks.size() == record.spec.stages.size();
  for (std::size_t i = 0; fits && i < record.tasks.size(); ++i) {
    const std::size_t known = record.tasks[i].size(), first = record.spec.stages[i].instances;
    // A service can get further instances.
    fits = known == first ||
           (record.spec.kind == JobKind::service && known > first && known <= rules::instances_max);
  }
  if (!fits) decoding.fail("a job's progress does not match its stages");
  return record;
}

}  // namespace cluster::wire
