// Tests which tasks end to make room for others, and that gangs start together.
#include <set>

#include "tests/unit/jobs/eviction_world.hpp"

namespace cluster::jobs {
namespace {

using std::chrono::seconds;

}  // namespace

TEST_CASE("a production job takes the place of batch tasks, and gives it back",
          "[jobs][eviction]") {
  EvictionWorld world;
  world.add("a", "cpus:4");
  world.submit(job_in("night", 4, TaskClass::standard));
  CHECK(world.go_on().empty());
  REQUIRE(world.running("night") == 4);

  world.submit(job_in("web", 2, TaskClass::production, "", JobKind::service));
  CHECK(world.go_on().size() == 2);
  CHECK(world.running("web") == 2);
  CHECK(world.running("night") == 2);
  // It is no failed attempt: the job allows only one.
  CHECK(world.state_of("night") == JobState::active);

  world.apply(StopJob{JobId("web"), "", world.wall});
  for (const char* task : {"web.main.0.1", "web.main.1.1"}) world.end(task, TaskState::killed);
  world.pass(seconds(10));
  CHECK(world.go_on().empty());
  CHECK(world.running("night") == 4);
}

TEST_CASE("instances of a service take places on different agents", "[jobs][eviction]") {
  EvictionWorld world;
  for (const char* agent : {"a", "b"}) world.add(agent, "cpus:2");
  world.submit(job_in("night", 4, TaskClass::standard));
  world.go_on();
  world.submit(job_in("web", 2, TaskClass::production, "", JobKind::service));
  CHECK(world.go_on().size() == 2);
  CHECK(world.state.tasks_of(AgentId("a"))->held.size() == 2);
  CHECK(world.state.tasks_of(AgentId("b"))->held.size() == 2);
  CHECK(world.running("web") == 2);
}

TEST_CASE("an instance uses the room that was made for it, although another agent were better",
          "[jobs][eviction]") {
  EvictionWorld world;
  for (const char* agent : {"a", "b"}) world.add(agent, "cpus:2");
  world.submit(job_in("fixed", 1, TaskClass::production, "", JobKind::batch, "cpus:2"));
  world.go_on();
  world.submit(job_in("night", 2, TaskClass::standard));
  world.go_on();
  world.submit(job_in("web", 2, TaskClass::production, "", JobKind::service));
  world.go_on();
  world.pass(seconds(1));
  world.go_on();
  CHECK(world.running("web") == 2);
}

TEST_CASE("a job without a class or priority waits for room", "[jobs][eviction]") {
  EvictionWorld world;
  world.add("a", "cpus:4");
  const bool is_service = GENERATE(true, false);
  world.submit(job_in("night", 4, is_service ? TaskClass::batch : TaskClass::best_effort));
  world.go_on();
  world.submit(
      job_in("web", 1, TaskClass::standard, "", is_service ? JobKind::service : JobKind::batch));
  CHECK(world.go_on().empty());
  CHECK(world.running("web") == 0);
}

TEST_CASE("the least important tasks end, and no more than necessary", "[jobs][eviction]") {
  EvictionWorld world;
  world.add("a", "cpus:4");
  world.add("b", "cpus:4");
  world.submit(job_in("large", 1, TaskClass::batch, "", JobKind::batch, "cpus:4"));
  world.go_on();
  world.submit(job_in("free", 2, TaskClass::best_effort));
  world.go_on();
  world.submit(job_in("batch", 2, TaskClass::batch));
  world.go_on();
  REQUIRE(world.running("batch") + world.running("free") == 4);
  world.submit(job_in("web", 1, TaskClass::production, "", JobKind::service, "cpus:2"));
  const std::vector<std::string> evicted = world.go_on();
  CHECK(std::set<std::string>(evicted.begin(), evicted.end()) ==
        std::set<std::string>{"free.main.0.1", "free.main.1.1"});
  CHECK(world.running("web") == 1);
}

TEST_CASE("a role takes back what it is guaranteed, and nobody pushes it out again",
          "[jobs][eviction][quota]") {
  EvictionWorld world;
  world.allocator->set_quota("eng", {.guarantee = {{"cpus", Scalar::whole(2)}}, .limit = {}});
  if (GENERATE(true, false)) {
    world.allocator->set_quota("ads", {.guarantee = {{"cpus", Scalar::whole(2)}}, .limit = {}});
  }
  world.add("a", "cpus:4");
  world.submit(job_in("ads-job", 8, TaskClass::standard, "ads"));
  world.go_on();
  REQUIRE(world.running("ads-job") == 4);  // It also uses what eng does not need.

  world.submit(job_in("eng-job", 8, TaskClass::standard, "eng"));
  CHECK(world.go_on().size() == 2);
  CHECK(world.running("eng-job") == 2);
  CHECK(world.running("ads-job") == 2);
  for (int i = 0; i < 20; ++i) {
    world.pass(seconds(10));
    CHECK(world.go_on().empty());
  }
}

TEST_CASE("a role takes no more than it is guaranteed from roles without a guarantee",
          "[jobs][eviction][quota]") {
  EvictionWorld world;
  world.allocator->set_quota("eng", {.guarantee = {{"cpus", Scalar::whole(2)}}, .limit = {}});
  world.add("a", "cpus:2");
  world.add("b", "cpus:2");
  world.submit(job_in("ads-job", 8, TaskClass::standard, "ads"));
  world.go_on();
  REQUIRE(world.running("ads-job") == 4);
  world.submit(job_in("eng-job", 8, TaskClass::standard, "eng"));
  CHECK(world.go_on().size() == 2);
  CHECK(world.running("eng-job") == 2);
}

TEST_CASE("more important tasks of another role leave a role what it is guaranteed",
          "[jobs][eviction][quota]") {
  EvictionWorld world;
  const int guarantee = GENERATE(2, 3);
  world.allocator->set_quota("ads",
                             {.guarantee = {{"cpus", Scalar::whole(guarantee)}}, .limit = {}});
  world.add("a", "cpus:4");
  world.submit(job_in("ads-job", 4, TaskClass::standard, "ads"));
  world.go_on();
  REQUIRE(world.running("ads-job") == 4);
  // The cluster has enough for both roles, but the new task fits only on the first agent.
  world.add("b", "cpus:1");
  world.add("c", "cpus:1");

  world.submit(job_in("large", 1, TaskClass::production, "eng", JobKind::batch, "cpus:2"));

  CHECK(world.go_on().size() == (guarantee == 2 ? 2 : 0));
  CHECK(world.running("large") == (guarantee == 2 ? 1 : 0));
}

TEST_CASE("no role exceeds its limit, and the waiting tasks say so", "[jobs][quota]") {
  EvictionWorld world;
  world.allocator->set_quota("eng", {.guarantee = {}, .limit = {{"cpus", Scalar::whole(3)}}});
  world.add("a", "cpus:8");
  world.submit(job_in("j", 5, TaskClass::production, "eng/search"));
  world.go_on();
  CHECK(world.running("j") == 3);
  CHECK_THAT(world.why(), Catch::Contains("role eng") && Catch::Contains("limit of 3 cpus"));
}

TEST_CASE("nobody ends for tasks that the limit of their role forbids",
          "[jobs][eviction][gangs][quota]") {
  EvictionWorld world;
  world.allocator->set_quota("eng", {.guarantee = {}, .limit = {{"cpus", Scalar::whole(2)}}});
  world.add("a", "cpus:4");
  world.submit(job_in("night", 4, TaskClass::best_effort));
  world.go_on();
  JobSpec job = job_in("web", 4, TaskClass::production, "eng");
  const bool is_gang = GENERATE(true, false);
  job.stages.front().settings.gang = is_gang;
  world.submit(job);
  world.place();
  world.place();  // The tasks have not ended yet.
  CHECK(world.go_on().size() == (is_gang ? 0 : 2));
  CHECK(world.running("web") == (is_gang ? 0 : 2));
  CHECK(world.running("night") == (is_gang ? 4 : 2));
}

TEST_CASE("what is left of the room that was made for a task is for others", "[jobs][eviction]") {
  EvictionWorld world;
  world.add("a", "cpus:2");
  world.submit(job_in("night", 1, TaskClass::best_effort, "", JobKind::batch, "cpus:2"));
  world.go_on();
  world.submit(job_in("small", 1, TaskClass::standard));
  world.submit(job_in("web", 1, TaskClass::batch));
  world.place();
  REQUIRE(world.effects.evictions.size() == 1);
  world.end("night.main.0.1", TaskState::failed, TaskExit{0, 15}, "evicted");
  world.place();
  CHECK(world.commit_placed("a") == Ids{"web.main.0.1"});
  world.pass(std::chrono::milliseconds(1));
  CHECK(world.commit_placed("a") == Ids{"small.main.0.1"});
}

TEST_CASE("room that was made for a task is offered if the task runs elsewhere",
          "[jobs][eviction]") {
  EvictionWorld world;
  world.add("a", "cpus:1");
  world.add("b", "cpus:2");
  world.submit(job_in("large", 1, TaskClass::production, "", JobKind::batch, "cpus:2"));
  world.go_on();
  world.submit(job_in("night", 1, TaskClass::best_effort));
  world.go_on();
  world.submit(job_in("web", 1, TaskClass::production));
  world.place();
  REQUIRE(world.effects.evictions.size() == 1);
  // Both agents become free at the same moment, and b is better.
  world.finish("large.main.0.1");
  world.end("night.main.0.1", TaskState::failed, TaskExit{0, 15}, "evicted");
  world.place();
  REQUIRE(world.commit_placed("b") == Ids{"web.main.0.1", "night.main.0.2"});

  world.pass(seconds(30));
  world.allocator->add_framework(FrameworkId("f"), "*");
  const std::vector<Grant> grants = world.allocator->allocate(world.now);
  REQUIRE(grants.size() == 1);
  CHECK(grants.front().agent == AgentId("a"));
}

TEST_CASE("an instance of a service ends for others only while enough of them stay",
          "[jobs][eviction]") {
  EvictionWorld world;
  world.add("a", "cpus:4");
  const auto its_class = GENERATE(TaskClass::batch, TaskClass::best_effort);
  world.submit(job_in("old", 4, its_class, "", JobKind::service));
  world.go_on();
  world.submit(job_in("web", 1, TaskClass::production, "", JobKind::service));
  // Without other settings, all instances of a service stay healthy.
  CHECK(world.go_on().size() == (its_class == TaskClass::batch ? 0 : 1));
}

TEST_CASE("a role at its limit ends its own less important tasks, and those of nobody else",
          "[jobs][eviction][quota]") {
  EvictionWorld world;
  const std::map<std::string, Scalar> limit{{"cpus", Scalar::whole(2)}};
  world.apply(SetQuota{.role = "eng", .guarantee = {}, .limit = limit});
  world.allocator->set_quota("eng", {.guarantee = {}, .limit = limit});
  world.add("a", "cpus:6");
  world.submit(job_in("ads-night", 2, TaskClass::best_effort, "ads"));
  world.submit(job_in("eng-night", 4, TaskClass::batch, "eng/search"));
  world.go_on();
  REQUIRE(world.running("eng-night") == 2);

  world.submit(job_in("eng-web", 1, TaskClass::production, "eng"));
  const std::vector<std::string> evicted = world.go_on();
  REQUIRE(evicted.size() == 1);
  CHECK_THAT(evicted.front(), Catch::StartsWith("eng-night."));
  for (int i = 0; i < 20; ++i) {
    world.pass(seconds(5));
    CHECK(world.go_on().empty());
  }
  CHECK(world.running("eng-web") == 1);
  CHECK(world.running("eng-night") == 1);
  CHECK(world.running("ads-night") == 2);
}

TEST_CASE("a job without a class at its role's limit causes no searches",
          "[jobs][eviction][quota]") {
  EvictionWorld world;
  const RoleQuota quota{.guarantee = {{"cpus", Scalar::whole(4)}},
                        .limit = {{"mem", Scalar::whole(2)}}};
  world.apply(SetQuota{.role = "eng", .guarantee = quota.guarantee, .limit = quota.limit});
  world.allocator->set_quota("eng", quota);
  world.add("a", "cpus:6;mem:6");
  world.submit(job_in("night", 4, TaskClass::standard, "eng", JobKind::batch, "cpus:1;mem:1"));
  CHECK(world.go_on().empty());
  CHECK(world.running("night") == 2);
  CHECK(world.core->deadline() > world.now + seconds(60));
}

TEST_CASE("a gang starts as a whole or not at all", "[jobs][gangs]") {
  EvictionWorld world;
  world.add("a", "cpus:2");
  world.add("b", "cpus:1");
  JobSpec gang = job_in("gang", 4, TaskClass::standard);
  gang.stages.front().settings.gang = true;
  world.submit(gang);
  world.go_on();
  CHECK(world.running("gang") == 0);
  // Others can use the room.
  world.submit(job_in("small", 3, TaskClass::standard));
  world.go_on();
  CHECK(world.running("small") == 3);
  for (int i = 0; i < 3; ++i) world.finish("small.main." + std::to_string(i) + ".1");
  world.add("c", "cpus:1");
  world.go_on();
  CHECK(world.running("gang") == 4);
}

TEST_CASE("a gang that finds too little room leaves it to a smaller one", "[jobs][gangs]") {
  EvictionWorld world;
  world.add("a", "cpus:2");
  world.add("b", "cpus:2");
  // Nothing but the number of tasks is different.
  for (const std::uint32_t instances : {5u, 4u}) {
    JobSpec gang = job_in("gang-" + std::to_string(instances), instances, TaskClass::standard);
    gang.stages.front().settings.gang = true;
    world.submit(gang);
  }
  world.place();  // Both have their turn in the same round.
  CHECK(world.placed_ids() ==
        Ids{"gang-4.main.0.1", "gang-4.main.1.1", "gang-4.main.2.1", "gang-4.main.3.1"});
}

TEST_CASE("a gang evicts others only if all of it finds room", "[jobs][gangs][eviction]") {
  EvictionWorld world;
  world.add("a", "cpus:2");
  world.add("b", "cpus:2");
  world.submit(job_in("night", 4, TaskClass::best_effort));
  world.go_on();
  REQUIRE(world.running("night") == 4);
  JobSpec gang = job_in("gang", GENERATE(4u, 5u), TaskClass::production);
  gang.stages.front().settings.gang = true;
  world.submit(gang);
  const std::size_t instances = gang.stages.front().instances;
  CHECK(world.go_on().size() == (instances == 4 ? 4 : 0));
  CHECK(world.running("gang") == (instances == 4 ? 4 : 0));
}

}  // namespace cluster::jobs
