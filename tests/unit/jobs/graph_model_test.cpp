// Compares the state and the job scheduler with a simple model of docs/applications/conditions.md,
// on random graphs with failures, time limits, stops and retries.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/random.hpp"
#include "tests/unit/jobs/world.hpp"

namespace cluster::jobs {
namespace {

// Each stage has one task, and comes only after stages with lower numbers.
struct GraphModel {
  enum Phase : std::uint8_t { waiting, running, succeeded, failed, stopped, prevented, unneeded };
  enum Rank : std::uint8_t { work, handler, cleanup };
  struct Stage {
    StageCondition when = StageCondition::succeeded;
    bool keeps_going = false;
    std::vector<std::size_t> after{};
    Phase phase = waiting;
    std::string task{};  // It is set while the task runs or is being killed.
    int attempts = 0;
  };

  bool follows(const Stage& stage, auto test) const {
    return std::ranges::any_of(stage.after, [&](std::size_t i) { return test(stages[i]); });
  }
  bool follows_any(const Stage& stage, const std::vector<Phase>& phases) const {
    return follows(stage,
                   [&](const Stage& one) { return std::ranges::count(phases, one.phase) > 0; });
  }
  Rank rank(const Stage& stage) const {
    if (stage.when == StageCondition::ended) return cleanup;
    const auto handles = [&](const Stage& one) {
      return one.phase < prevented && rank(one) == handler;
    };
    return stage.when == StageCondition::failed || follows(stage, handles) ? handler : work;
  }
  bool is_blocked(const Stage& stage) const {
    return follows(stage, [&](const Stage& one) { return is_busy(one) || is_blocked(one); });
  }
  static bool is_busy(const Stage& stage) { return stage.phase == waiting || !stage.task.empty(); }

  // Returns false if there was nothing to interrupt.
  bool interrupt(Rank last, Phase of_running) {
    bool is_changed = false;
    for (Stage& stage : stages) {
      if (stage.phase > running || rank(stage) > last) continue;
      stage.phase = stage.phase == running ? of_running : prevented;
      is_changed = true;
    }
    return is_changed;
  }
  void skip_impossible() {
    for (Stage& stage : stages) {
      if (stage.phase != waiting || stage.when == StageCondition::ended) continue;
      const bool is_handler = stage.when == StageCondition::failed;
      if (is_handler && follows_any(stage, {waiting, running, failed})) continue;
      if (follows_any(stage, {failed, stopped, prevented})) {
        stage.phase = prevented;
      } else if (is_handler ||
                 (stage.when == StageCondition::succeeded && follows_any(stage, {unneeded}))) {
        stage.phase = unneeded;
      }
    }
  }
  void retry() {
    for (Stage& stage : stages) {
      const bool is_done = stage.phase == succeeded || stage.phase == unneeded;
      if (!is_done || follows_any(stage, {waiting})) stage.phase = waiting;
    }
    end = JobState::succeeded;
  }

  std::vector<Stage> stages;
  JobState end = JobState::succeeded;
};

class ModelledGraph : JobWorld {
 public:
  explicit ModelledGraph(std::uint64_t seed) : dice_(seed) {
    add_agent("a1", "cpus:1000;mem:100000");
    lead();
    set_free("a1", amount("cpus:1000;mem:100000"), all_needs());
    std::vector<StageSpec> specs;
    for (std::size_t i = 0, count = 2 + dice_.below(7); i < count; ++i) {
      GraphModel::Stage& stage = model_.stages.emplace_back();
      StageSpec spec = stage_of(name_of_stage(i), 1);
      for (std::size_t before = 0; before < i; ++before) {
        if (!dice_.chance(1, before + 1 == i ? 2 : 5)) continue;
        stage.after.push_back(before);
        spec.after.push_back(name_of_stage(before));
      }
      if (!stage.after.empty()) stage.when = static_cast<StageCondition>(dice_.below(6) % 4);
      spec.settings.when = stage.when;
      spec.settings.keep_going = stage.keeps_going = dice_.chance(1, 4);
      // The order in the file must not matter.
      specs.insert(specs.begin() + static_cast<std::ptrdiff_t>(dice_.below(i + 1)), spec);
    }
    submit(job_of("j", JobKind::batch, specs));
  }

  void run_to_end() {
    while (std::ranges::any_of(model_.stages, GraphModel::is_busy)) {
      REQUIRE_FALSE(is_terminal(state_of("j")));
      switch (dice_.below(30)) {
        case 0:
        case 1: stop_job(dice_.chance(1, 3)); break;
        case 2: exceed_time(); break;
        default: dice_.chance(1, 2) ? launch_ready() : end_task();
      }
      compare();
    }
    REQUIRE(state_of("j") == model_.end);
  }

  void retry() {
    if (model_.end == JobState::succeeded) return;
    apply(RetryJob{.job = JobId("j"), .at = wall});
    model_.retry();
    compare();
  }

 private:
  static std::string name_of_stage(std::size_t number) { return {static_cast<char>('a' + number)}; }

  void launch_ready() {
    Ids expected;
    for (std::size_t i = 0; i < model_.stages.size(); ++i) {
      GraphModel::Stage& stage = model_.stages[i];
      if (stage.phase != GraphModel::waiting || model_.is_blocked(stage)) continue;
      stage.phase = GraphModel::running;
      stage.task = "j." + name_of_stage(i) + ".0." + std::to_string(++stage.attempts);
      expected.push_back(stage.task);
    }
    place();
    Ids launched = commit_placed("a1");
    std::ranges::sort(launched);
    REQUIRE(launched == expected);
  }

  void end_task() {
    std::vector<GraphModel::Stage*> busy;
    for (GraphModel::Stage& stage : model_.stages) {
      if (!stage.task.empty()) busy.push_back(&stage);
    }
    if (busy.empty()) return;
    GraphModel::Stage& stage = *busy[dice_.below(busy.size())];
    const std::string task = std::exchange(stage.task, "");
    if (stage.phase != GraphModel::running) {
      end(task, TaskState::killed);
    } else if (dice_.chance(2, 3)) {
      finish(task);
      stage.phase = GraphModel::succeeded;
    } else {
      fail(task);
      stage.phase = GraphModel::failed;
      model_.end = JobState::failed;
      if (!stage.keeps_going) model_.interrupt(GraphModel::work, GraphModel::failed);
    }
  }

  void stop_job(bool skips_cleanup) {
    apply(StopJob{.job = JobId("j"), .at = wall, .skips_cleanup = skips_cleanup});
    const bool has_begun = std::ranges::any_of(model_.stages, [](const GraphModel::Stage& stage) {
      return stage.phase != GraphModel::waiting && stage.phase < GraphModel::prevented;
    });
    model_.interrupt(has_begun && !skips_cleanup ? GraphModel::handler : GraphModel::cleanup,
                     GraphModel::stopped);
    if (model_.end != JobState::failed) model_.end = JobState::stopped;
  }

  void exceed_time() {
    if (!model_.interrupt(GraphModel::work, GraphModel::failed)) return;
    apply(FailJob{.job = JobId("j"), .reason = "too late", .at = wall});
    model_.end = JobState::failed;
  }

  void compare() {
    using Is = StageRecord::Outcome;
    constexpr Is outcomes[] = {Is::open,   Is::open,    Is::succeeded, Is::failed,
                               Is::failed, Is::skipped, Is::skipped};
    model_.skip_impossible();
    const JobRecord& job = *state.find(JobId("j"));
    for (std::size_t i = 0; i < job.stages.size(); ++i) {
      const std::string& name = job.spec.stages[i].name;
      const GraphModel::Phase phase = model_.stages[static_cast<std::size_t>(name[0] - 'a')].phase;
      INFO("stage " << name);
      REQUIRE(job.stages[i].outcome == outcomes[phase]);
      REQUIRE(is_unneeded(job.stages[i]) == (phase == GraphModel::unneeded));
    }
  }

  Random dice_;
  GraphModel model_;
};

}  // namespace

TEST_CASE("random graphs run the stages that their model runs", "[jobs][batch]") {
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    INFO("seed " << seed);
    ModelledGraph graph(seed);
    graph.run_to_end();
    graph.retry();
    graph.run_to_end();
  }
}

}  // namespace cluster::jobs
