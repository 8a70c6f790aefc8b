#include "master/state/task_batch_codec.hpp"

#include <map>
#include <tuple>
#include <utility>
#include <vector>

#include "base/bytes/word_patch.hpp"
#include "master/state/command_codec.hpp"

namespace cluster::registry {
namespace {

using StoredLaunch = cluster::schema::registry::LaunchTasks::Launch;

// Returns the record of another instance of the same stage.
TaskRecord sibling_of(const TaskRecord& base, const TaskId& task, const AgentId& agent,
                      std::uint32_t index) {
  TaskRecord record = base;
  record.status.task = record.key.task = task;
  record.status.agent = record.agent = agent;
  if (record.job) record.job->index = index;
  return record;
}

void write_difference(StoredLaunch::Builder out, const TaskRecord& base, const TaskRecord& task) {
  const std::uint32_t index = task.job ? task.job->index : 0;
  TaskRecord other = sibling_of(base, task.key.task, task.agent, index);
  other.spec = task.spec;
  other.spec_patch = task.spec_patch;
  if (other == task) {
    out.setTask(wire::to_text(task.key.task.value()));
    out.setAgent(wire::to_text(task.agent.value()));
    return out.setIndex(index);
  }
  other = task;
  other.spec = other.spec_patch = Bytes();
  wire::write(out.initRecord(), other);
}

TaskRecord read_batched_launch(wire::Decoding& decoding, StoredLaunch::Reader in,
                               const std::vector<TaskRecord>& earlier) {
  if (in.getBase() == 0) {
    TaskRecord whole = wire::read(decoding, in.getRecord());
    // Keys that share this text are compared without reading it.
    if (whole.key.framework == jobs_framework()) whole.key.framework = jobs_framework();
    return whole;
  }
  if (in.getBase() > earlier.size()) {
    decoding.fail("a launch is based on one that does not precede it");
    return {};
  }
  const TaskRecord& base = earlier[in.getBase() - 1];
  const auto chars = in.getSpecPatch().asChars();
  const ByteView patch(chars.begin(), chars.size());
  if (!is_word_patch(patch, base.spec.size())) {
    decoding.fail("the patch of a launch does not fit the spec of its base");
    return {};
  }
  TaskRecord task;
  if (in.hasRecord()) {
    task = wire::read(decoding, in.getRecord());
  } else {
    const auto id = wire::read_id<TaskId>(decoding, in.getTask(), "task");
    const auto agent = wire::read_shared_id(decoding, in.getAgent(), "agent", earlier.back().agent);
    task = sibling_of(base, id, agent, in.getIndex());
  }
  task.spec = apply_word_patch(base.spec, patch);
  return task;
}

// Ids that equal those of `before` share its memory.
EndTask read_end_after(wire::Decoding& decoding, cluster::schema::registry::EndTask::Reader in,
                       const EndTask& before) {
  const auto stored_key = in.getKey();
  const TaskKey key{
      wire::read_shared_id(decoding, stored_key.getFramework(), "framework", before.key.framework),
      wire::read_optional_id<TaskId>(decoding, stored_key.getTask(), "task")};
  return {.key = key,
          .status = wire::read(decoding, in.getStatus(), key.task, before.status.agent),
          .steps = wire::read(decoding, in.getSteps())};
}

bool fits_batch(wire::Decoding& decoding, std::size_t tasks) {
  if (tasks > batched_tasks_max) decoding.fail("it has too many tasks for one entry");
  return tasks <= batched_tasks_max;
}

}  // namespace

void write_launches(cluster::schema::registry::LaunchTasks::Builder out,
                    const LaunchTasks& command) {
  auto list = out.initTasks(wire::list_size(command.tasks));
  // The last complete task of each stage and size of spec.
  std::map<std::tuple<JobId, std::uint32_t, std::size_t>, std::uint32_t> bases;
  for (std::uint32_t i = 0; i < list.size(); ++i) {
    const TaskRecord& task = command.tasks[i];
    const JobRef ref = task.job.value_or(JobRef());
    std::uint32_t& base = bases[{ref.job, ref.stage, task.spec.size()}];
    const auto patch = base == 0 ? std::nullopt
                                 : make_word_patch(command.tasks[base - 1].own_spec().view(),
                                                   task.own_spec().view());
    if (patch) {
      list[i].setBase(base);
      list[i].setSpecPatch(wire::to_data(patch->view()));
      write_difference(list[i], command.tasks[base - 1], task);
    } else {
      wire::write(list[i].initRecord(), task);
      base = i + 1;
    }
  }
}

LaunchTasks read_launches(wire::Decoding& decoding,
                          cluster::schema::registry::LaunchTasks::Reader in) {
  const auto list = in.getTasks();
  if (!fits_batch(decoding, list.size())) return {};
  LaunchTasks command;
  command.tasks.reserve(list.size());
  std::size_t size = 0;
  for (const auto one : list) {
    command.tasks.push_back(read_batched_launch(decoding, one, command.tasks));
    size += command.tasks.back().spec.size();
    if (size > batched_specs_size_max) decoding.fail("its specs are too large for one entry");
    if (!decoding.problem().empty()) return {};
  }
  return command;
}

void write_end(cluster::schema::registry::EndTask::Builder out, const EndTask& command) {
  wire::write(out.initKey(), command.key);
  wire::write(out.initStatus(), command.status);
  if (!command.steps.empty()) {
    wire::write(out.initSteps(wire::list_size(command.steps)), command.steps);
  }
}

EndTask read_end(wire::Decoding& decoding, cluster::schema::registry::EndTask::Reader in) {
  return read_end_after(decoding, in, {});
}

void write_ends(cluster::schema::registry::EndTasks::Builder out, const EndTasks& command) {
  auto keys = out.initAcknowledged(wire::list_size(command.acknowledged));
  for (unsigned i = 0; i < keys.size(); ++i) wire::write(keys[i], command.acknowledged[i]);
  auto ends = out.initEnds(wire::list_size(command.ends));
  for (unsigned i = 0; i < ends.size(); ++i) write_end(ends[i], command.ends[i]);
}

EndTasks read_ends(wire::Decoding& decoding, cluster::schema::registry::EndTasks::Reader in) {
  const auto keys = in.getAcknowledged();
  const auto ends = in.getEnds();
  if (!fits_batch(decoding, std::size_t{keys.size()} + ends.size())) return {};
  EndTasks command;
  for (const auto key : keys) command.acknowledged.push_back(wire::read(decoding, key));
  command.ends.reserve(ends.size());
  const EndTask first{.key = {.framework = jobs_framework()}};
  for (const auto one : ends) {
    command.ends.push_back(
        read_end_after(decoding, one, command.ends.empty() ? first : command.ends.back()));
  }
  return command;
}

}  // namespace cluster::registry
