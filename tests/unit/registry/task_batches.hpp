// Makes launches and ends of the tasks of an array, for tests of `LaunchTasks` and `EndTasks`.
#pragma once

#include <string>
#include <vector>

#include "api/model/format.hpp"
#include "api/wire/spec_codec.hpp"
#include "formats/state_rules.hpp"
#include "tests/unit/registry/commands.hpp"

namespace cluster::test {

// Returns the commands after which a new state accepts `array_task`s.
inline std::vector<ClusterCommand> array_setup(
    std::uint32_t tasks, std::uint32_t format = registry::format_of_task_batches) {
  StageSpec main = stage("main", tasks, 2);
  main.settings.array = "1-" + std::to_string(tasks);
  main.settings.keep_going = true;
  return {RaiseFormat{.format = format, .by = "a test"}, RegisterAgent{agent_record("even")},
          RegisterAgent{agent_record("odd")},
          RegisterFramework{framework_record(jobs_framework().value())},
          SubmitJob{.job = job_spec("array", {main}), .at = wall(2)}};
}

inline TaskRecord array_task(std::uint32_t index, std::uint32_t attempt = 1,
                             const std::string& script = std::string(1000, 'x')) {
  TaskSpec spec;
  spec.id = TaskId("array.main." + std::to_string(index) + "." + std::to_string(attempt));
  spec.job = JobRef{JobId("array"), 0, index, attempt};
  spec.command.shell = script;
  spec.command.environment["CLUSTER_INDEX"] = std::to_string(index);
  TaskRecord task =
      launch({jobs_framework(), spec.id}, index % 2 == 0 ? "even" : "odd", spec.job).task;
  task.status = {.task = spec.id, .state = TaskState::staging, .agent = task.agent};
  task.spec = wire::encode(spec);
  return task;
}

inline LaunchTasks array_launches(std::uint32_t count) {
  LaunchTasks batch;
  for (std::uint32_t i = 0; i < count; ++i) batch.tasks.push_back(array_task(i));
  return batch;
}

// Makes a batch for a state with `array_setup`. Some of its tasks do not fit the state.
template <class Below>
ClusterCommand make_task_batch(const ClusterState& state, Below below) {
  const JobTasks& instances = state.find(JobId("array"))->tasks.front();
  LaunchTasks launches;
  EndTasks ends;
  for (auto left = 1 + below(12); left > 0; --left) {
    const auto index = static_cast<std::uint32_t>(below(instances.size()));
    launches.tasks.push_back(array_task(index, instances[index].attempt + 1));
    if (below(3) == 0) launches.tasks.back().resources = disk(index + 1);
    constexpr TaskState states[] = {TaskState::finished, TaskState::failed, TaskState::dropped};
    ends.ends.push_back(end_of(array_task(index, instances[index].attempt).key, states[below(3)]));
  }
  return below(2) == 0 ? ClusterCommand(launches) : ClusterCommand(ends);
}

}  // namespace cluster::test
