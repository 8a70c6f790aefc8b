// A job core whose launches and evictions take effect at once.
#pragma once

#include "tests/unit/jobs/world.hpp"

namespace cluster::jobs {

inline JobSpec job_in(const std::string& id, std::uint32_t instances, TaskClass task_class,
                      const std::string& role = "", JobKind kind = JobKind::batch,
                      std::string_view need = "cpus:1") {
  StageSpec stage = stage_of("main", instances, need);
  stage.settings.task_class = task_class;
  stage.settings.role = role;
  return job_of(id, kind, {stage});
}

struct EvictionWorld : JobWorld {
  // Launches what has found a place, and ends what has to make room.
  std::vector<std::string> go_on() {
    std::vector<std::string> evicted;
    for (int i = 0; i < 10; ++i) {
      place();
      for (const JobLaunch& launch : std::exchange(effects.launches, {})) {
        REQUIRE(commit_launch(launch.task, launch.agent.value()));
      }
      for (const Eviction& one : std::exchange(effects.evictions, {})) {
        evicted.push_back(one.task.value());
        end(one.task.value(), TaskState::failed, TaskExit{0, 15}, "evicted");
      }
    }
    return evicted;
  }
  std::size_t running(const std::string& job) const { return state.launched_tasks(JobId(job)); }
  void add(const std::string& agent, std::string_view total) {
    add_agent(agent, total);
    set_free(agent, amount(total));
  }
};

}  // namespace cluster::jobs
