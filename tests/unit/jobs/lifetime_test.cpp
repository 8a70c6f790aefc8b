// Tests how long the state keeps ended jobs and the records of their failures.
#include <random>

#include "api/model/job_ages.hpp"
#include "api/model/job_task_ids.hpp"
#include "api/model/schedule.hpp"
#include "api/model/size_limits.hpp"
#include "api/model/team.hpp"
#include "base/random.hpp"
#include "cluster/project_names.hpp"
#include "master/state/digest.hpp"
#include "master/state/event_rules.hpp"
#include "master/state/job_files.hpp"
#include "tests/snapshot_text.hpp"
#include "tests/unit/jobs/world.hpp"

namespace cluster::jobs {
namespace {

struct LifetimeWorld {
  explicit LifetimeWorld(RegistryLimits chosen = {.ended_tasks_kept = 5, .ended_jobs_kept = 2},
                         std::uint32_t format = 12)
      : limits(chosen), state(chosen) {
    apply(RaiseFormat{format, "test"});
    apply(RegisterFramework{{.id = jobs_framework(), .name = "jobs"}});
    apply(RegisterAgent{{.id = AgentId("a"), .hostname = "a", .total = amount("cpus:4")}});
  }
  void apply(const ClusterCommand& command) {
    const auto events = state.apply(state.applied().next(), command);
    if (events.front().kind == ClusterEvent::Kind::refused) FAIL(events.front().message);
  }
  void submit(const std::string& id, const std::string& role, std::uint32_t tasks = 1,
              std::uint32_t attempts = 1) {
    StageSpec stage = stage_of("main", tasks);
    stage.attempts_max = attempts;
    stage.settings.role = role;
    stage.settings.project = project_of_name(id);
    stage.settings.keep_going = true;
    apply(SubmitJob{job_of(id, JobKind::batch, {stage}), wall});
  }
  void run(const std::string& id, std::uint32_t index, TaskState end, std::uint32_t attempt = 1) {
    const JobRef ref{JobId(id), 0, index, attempt};
    const TaskKey key{jobs_framework(), task_id_of(state.find(ref.job)->spec, ref)};
    apply(
        LaunchTask{{.key = key, .agent = AgentId("a"), .resources = amount("cpus:1"), .job = ref}});
    wall += std::chrono::seconds(1);
    apply(EndTask{key, {.task = key.task, .state = end, .at = wall}});
    apply(AcknowledgeTask{key});
  }
  void add(const std::string& id, const std::string& role, TaskState end = TaskState::finished,
           std::uint32_t tasks = 1) {
    submit(id, role, tasks);
    for (std::uint32_t i = 0; i < tasks; ++i) run(id, i, end);
  }
  void reload() {
    test::SnapshotText written;
    REQUIRE(state.begin_snapshot()(written));
    test::SnapshotText read(written.bytes);
    state = ClusterState::restore(read, limits).value();
  }
  bool has(const std::string& id) const { return state.find(JobId(id)) != nullptr; }
  bool has_task(const std::string& id) const {
    return registry::find_latest_task(state, {jobs_framework(), TaskId(id)}) != nullptr;
  }

  RegistryLimits limits;
  ClusterState state;
  WallTime wall{std::chrono::hours(10'000)};
};

TEST_CASE("a deleted team takes only its own history along, on a restarted master too",
          "[jobs][lifetime][teams]") {
  const unsigned seed = GENERATE(range(1U, 11U));
  CAPTURE(seed);
  const auto digest_with = [&](bool restarts) {
    LifetimeWorld world({.ended_tasks_kept = 5, .ended_jobs_kept = 100});
    std::mt19937 random(seed);
    std::vector<std::string> others;
    const auto set_team = [&](TeamState next) {
      world.apply(documents::teams.write("shop", {.role = "shop", .state = next},
                                         documents::teams.find(world.state, "shop").revision()));
    };
    for (std::size_t i = 0; i < 30; ++i) {
      const bool is_own = i < 15 && random() % 2 == 0;
      const std::string id = (is_own ? "own" : "other") + std::to_string(i);
      world.add(id, is_own ? "shop/a" : "shopping",
                random() % 2 == 0 ? TaskState::failed : TaskState::finished);
      if (!is_own) others.push_back(id);
      if (i == 14) {
        set_team(TeamState::removed);
        CHECK(world.state.jobs().size() == 15);
        set_team(TeamState::deleted);
        for (const TaskRecord& task : world.state.history())
          CHECK(task.key.task.value().starts_with("other"));
      }
      if (random() % 3 == 0 && restarts) world.reload();
    }
    CHECK(world.state.jobs().size() == others.size());
    for (const std::string& id : others) CHECK(world.has(id));
    for (const auto& [name, event] : world.state.events()) CHECK(event.first.role != "shop/a");
    return world.state.digest();
  };

  CHECK(digest_with(false) == digest_with(true));
}

TEST_CASE("a workflow of thousands of jobs is kept from format 12", "[lifetime]") {
  const std::uint32_t format = GENERATE(11U, 12U);
  LifetimeWorld world({}, format);
  for (int i = 0; i < 2100; ++i) world.add("rule-" + std::to_string(i), "lab");
  CHECK(world.state.jobs().size() == (format == 12 ? 2100 : 1000));
}

TEST_CASE("a large array leaves the ended tasks of a modest project", "[lifetime][shares]") {
  const std::uint32_t format = GENERATE(11U, 12U);
  LifetimeWorld world({.ended_tasks_kept = 40}, format);
  world.add("shop~report", "shop", TaskState::finished, 5);
  const std::string first = world.state.history().front().key.task.value();

  world.add("blog~sweep", "blog", TaskState::finished, 200);

  CHECK(world.has_task(first) == (format == 12));
  CHECK(world.state.history().size() == 40);
}

TEST_CASE("a master that restarts evicts the same ended tasks", "[lifetime][shares]") {
  const std::uint64_t seed = GENERATE(1U, 2U, 3U);
  CAPTURE(seed);
  Random random(seed);
  LifetimeWorld steady({.ended_tasks_kept = 40, .ended_jobs_kept = 2});
  LifetimeWorld restarted(steady.limits);
  for (int i = 0; i < 60; ++i) {
    const std::string project = "p" + std::to_string(random.below(5));
    const TaskState end = random.chance(1, 4) ? TaskState::failed : TaskState::finished;
    const auto tasks = static_cast<std::uint32_t>(1 + random.below(12));
    for (LifetimeWorld* world : {&steady, &restarted})
      world->add(project + "~j" + std::to_string(i), project, end, tasks);
    if (random.chance(1, 3)) restarted.reload();
    REQUIRE((steady.state.history() == restarted.state.history()));
  }
}

TEST_CASE("a flood erases neither the jobs nor the failures of a modest role", "[lifetime]") {
  const std::string modest = GENERATE("", "lab", "org", "org/lab");
  const bool has_subroles = GENERATE(false, true);
  LifetimeWorld world;
  for (const char* id : {"a", "b", "c"}) world.add(id, modest, TaskState::failed);
  for (int i = 0; i < 60; ++i) {
    const std::string id = "f" + std::to_string(i);
    world.add(id, has_subroles ? "org/flood/" + id : "org/flood", TaskState::failed);
    if (i == 30) world.reload();
  }
  for (const std::string id : {"a", "b", "c", "f43", "f59"}) {
    CHECK(world.has(id));
    CHECK(world.has_task(id + ".main.0.1"));
  }
  CHECK(world.state.jobs().size() == 20);
  CHECK(world.state.history().size() == 20);
  CHECK(world.state.digest() == registry::recompute_digest(world.state));
}

TEST_CASE("large jobs take more room, and no clock decides which goes first", "[lifetime]") {
  LifetimeWorld world;
  for (const char* id : {"a", "b", "c"}) {
    world.wall -= std::chrono::hours(100);
    world.add(id, "lab", TaskState::failed, 120);
  }
  CHECK_FALSE(world.has("a"));
  CHECK(world.state.jobs().size() == 2);
  CHECK(world.state.history().size() == 200);
  CHECK(world.has_task("b.main.0.1"));
  CHECK(world.has_task("b.main.119.1"));
}

// Each of these jobs takes between 0.4 and 0.5 MiB.
void end_large_job(LifetimeWorld& world, const std::string& id, const std::string& role) {
  world.submit(id, role, 2200);
  world.apply(StopJob{.job = JobId(id), .at = world.wall});
}

std::string stored_job_ids(const LifetimeWorld& world) {
  std::string ids;
  for (const auto& [id, job] : world.state.jobs()) ids += id.value() + " ";
  return ids;
}

TEST_CASE("a team loses only its own oldest large jobs at its share", "[lifetime][shares]") {
  const bool restarts = GENERATE(false, true);
  LifetimeWorld world({}, 13);
  for (const char* team : {"blog", "shop"})
    world.apply(documents::teams.write(team, {.role = team}, 0));
  world.apply(documents::shares.write("*", {.shares = {{"ended_job_mib", 1}}}, 0));
  world.add("small", "shop");
  end_large_job(world, "other", "blog");

  for (const std::string id : {"a", "b", "c", "d"}) {
    end_large_job(world, id, "shop/" + id);
    if (restarts) world.reload();
  }
  CHECK(stored_job_ids(world) == "c d other small ");

  world.submit("huge", "shop", 10'000);
  world.apply(StopJob{.job = JobId("huge")});
  world.add("later", "shop");
  CHECK(stored_job_ids(world) == "huge later other small ");
  CHECK(world.state.open_job_bytes() == RowSums());
  CHECK(world.state.digest() == registry::recompute_digest(world.state));
}

TEST_CASE("at the limit for large jobs, the role that uses most loses its oldest", "[lifetime]") {
  LifetimeWorld world({}, 13);
  world.apply(documents::size_limits.write({}, {.job_mib = 2}, 0));
  end_large_job(world, "modest", "lab");

  for (const std::string id : {"a", "b", "c", "d", "e", "f"}) end_large_job(world, id, "org/" + id);

  CHECK(stored_job_ids(world) == "c d e f modest ");
}

TEST_CASE("large jobs from before format 13 are kept beyond their limit", "[lifetime]") {
  LifetimeWorld world({}, 12);
  world.apply(documents::size_limits.write({}, {.job_mib = 1}, 0));
  for (const char* id : {"old1", "old2", "old3", "old4"}) end_large_job(world, id, "lab");
  world.apply(RaiseFormat{13, "test"});

  for (const char* id : {"a", "b", "c", "d"}) end_large_job(world, id, "lab");

  CHECK(stored_job_ids(world) == "b c d old1 old2 old3 old4 ");
}

TEST_CASE("failures that a later attempt has repaired displace no final one", "[lifetime]") {
  LifetimeWorld world;
  world.submit("j", "lab", 200, 2);
  for (std::uint32_t i = 0; i < 200; ++i) {
    world.run("j", i, TaskState::failed);
    world.run("j", i, i == 50 ? TaskState::failed : TaskState::finished, 2);
  }
  CHECK(world.has_task("j.main.50.2"));
  const wire::JobFilesQuery held{.outputs = {TaskId("j.main.7.2"), TaskId("gone.main.0.1")},
                                 .logs = {TaskId("j.main.50.2"), TaskId("j.main.60.1")}};
  CHECK(registry::unneeded_files(world.state, held).tasks ==
        std::vector{held.outputs[1], held.logs[1]});
}

TEST_CASE("age spares a retried job and the latest runs of a schedule", "[lifetime]") {
  LifetimeWorld world;
  world.apply(SetDocument{.name = document_of_schedule("s"), .value = Bytes("{}")});
  for (const char* id : {"old", "retried", "s.20260131T020000Z"})
    world.add(id, "lab", TaskState::failed);
  const JobAgesRecord ages{.expired_before = world.state.applied().next().value()};
  world.apply(RetryJob{.job = JobId("retried")});
  world.run("retried", 0, TaskState::finished, 2);
  world.add("young", "lab", TaskState::finished, 10);

  world.apply(documents::job_ages.write({}, ages, 0));

  CHECK_FALSE(world.has("old"));
  CHECK_FALSE(world.has_task("old.main.0.1"));
  CHECK(world.state.jobs().size() == 3);
  CHECK(world.has_task("retried.main.0.1"));
}

}  // namespace
}  // namespace cluster::jobs
