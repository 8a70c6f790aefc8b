#include "bench/trace/held_room.hpp"

#include <algorithm>
#include <cstdio>
#include <map>
#include <string>

#include "base/random.hpp"
#include "bench/job_leader.hpp"

namespace bench {
namespace {

using namespace cluster;

constexpr std::uint32_t replay_agents = 25;
constexpr std::uint32_t replay_cpus = 20;
constexpr std::size_t large_task_cpus = 8;

// The trace has no sizes of tasks. The same work is divided into tasks of 1, 2, 4 or 8 CPUs, which
// take 30 to 90 seconds.
class TraceReplay {
 public:
  explicit TraceReplay(const jobs::JobTuning& tuning)
      : leader_(replay_agents, "cpus:" + std::to_string(replay_cpus), tuning) {}

  void run(const std::vector<HadoopJob>& trace, int seconds) {
    std::size_t next = 0;
    for (; second_ < seconds; ++second_) {
      while (!ends_.empty() && ends_.begin()->first <= second_)
        finish(ends_.extract(ends_.begin()).mapped());
      for (; next < trace.size() && trace[next].submitted <= second_; ++next)
        submit(next, trace[next]);
      place();
      cpu_seconds_ += used_;
      leader_.now += std::chrono::seconds(1);
      leader_.wall += std::chrono::seconds(1);
    }
    for (const auto& [job, since] : unstarted_) waits_.push_back(second_ - since);
    std::ranges::sort(waits_);
  }

  double utilization() const { return cpu_seconds_ / second_ / (replay_agents * replay_cpus); }
  // Returns a percentile of the time until the first task of a job with large tasks starts.
  int wait(std::size_t percent) const {
    return waits_.empty() ? 0 : waits_[(waits_.size() - 1) * percent / 100];
  }

 private:
  static double cpus_in(const Resources& resources) {
    return static_cast<double>(resources.cpus().in_thousandths()) / 1000;
  }
  void submit(std::size_t number, const HadoopJob& job) {
    std::size_t cpus = large_task_cpus >> sizes_.below(4);
    while (cpus > job.tasks) cpus /= 2;
    TaskSettings settings;
    settings.role = "role" + std::to_string(job.role);
    const std::string id = "j" + std::to_string(number);
    leader_.submit(id, static_cast<std::uint32_t>((job.tasks + cpus / 2) / cpus), settings,
                   "cpus:" + std::to_string(cpus));
    if (cpus == large_task_cpus) unstarted_[JobId(id)] = second_;
  }
  void place() {
    do {
      leader_.place();
      for (const jobs::JobLaunch& one : leader_.effects.launches) {
        const JobRef& ref = *one.task.job;
        Random length(std::stoull(ref.job.value().substr(1)) * 1000 + ref.index);
        ends_.emplace(second_ + 30 + static_cast<int>(length.below(61)), one.task.id);
        used_ += cpus_in(one.task.resources);
        if (const auto first = unstarted_.extract(ref.job))
          waits_.push_back(second_ - first.mapped());
      }
      leader_.launch();
      leader_.core->on_time(leader_.now, leader_.effects);
    } while (leader_.core->wants_places());
  }
  void finish(const TaskId& task) {
    const TaskKey key{jobs_framework(), task};
    used_ -= cpus_in(leader_.state.find(key)->resources);
    const TaskStatus status{.task = task,
                            .state = TaskState::finished,
                            .sequence = 2,
                            .exit = TaskExit{0, 0},
                            .at = leader_.wall};
    leader_.apply(EndTask{key, status});
    if (leader_.state.find(key) != nullptr) leader_.apply(AcknowledgeTask{key});
  }

  JobLeader leader_;
  Random sizes_{1};
  std::multimap<int, TaskId> ends_;
  std::map<JobId, int> unstarted_;
  std::vector<int> waits_;
  int second_ = 0;
  double used_ = 0;
  double cpu_seconds_ = 0;
};

}  // namespace

void compare_held_room(const std::vector<HadoopJob>& trace, int hours) {
  double without = 0;
  for (const bool is_held : {false, true}) {
    TraceReplay replay(is_held ? jobs::JobTuning() : jobs::JobTuning{.gathering_max = 0});
    replay.run(trace, hours * 3600);
    if (!is_held) without = replay.utilization();
    std::printf(
        "{\"bench\":\"trace_held_room\",\"held\":%s,\"hours\":%d,\"utilization\":%.4f,"
        "\"ratio\":%.4f,\"large_wait_s\":{\"p50\":%d,\"p99\":%d,\"max\":%d},"
        "\"target\":{\"ratio\":0.97}}\n",
        is_held ? "true" : "false", hours, replay.utilization(), replay.utilization() / without,
        replay.wait(50), replay.wait(99), replay.wait(100));
    std::fflush(stdout);
  }
}

}  // namespace bench
