// Tests best-effort tasks beside services: reclaimed capacity, and preemption by default.
#include "tests/unit/jobs/eviction_world.hpp"

namespace cluster::jobs {
namespace {

struct ReclaimWorld : EvictionWorld {
  ReclaimWorld() { add("a", "cpus:4"); }

  // Returns the number of preempted tasks.
  std::size_t serve(const std::string& name, std::string_view need, const std::string& role = "") {
    submit(job_in(name, 1, TaskClass::standard, role, JobKind::service, need));
    return settle();
  }
  void fill(std::uint32_t tasks, const std::string& role = "") {
    submit(job_in("filler", tasks, TaskClass::best_effort, role));
    go_on();
  }
  void report(std::string_view reserved, std::string_view idle) {
    allocator.value().set_idle(AgentId("a"), IdleEstimate{amount(reserved), amount(idle)});
    go_on();
  }
  std::size_t settle() {
    const std::size_t evicted = go_on().size();
    pass(std::chrono::seconds(31));
    return evicted + go_on().size();
  }
  void limit(const std::string& role, std::int64_t cpus) {
    const std::map<std::string, Scalar> most{{"cpus", Scalar::whole(cpus)}};
    apply(SetQuota{role, {}, most});
    allocator.value().set_quota(role, {.limit = most});
  }
};

}  // namespace

TEST_CASE_METHOD(ReclaimWorld, "a service without a class preempts best-effort tasks",
                 "[jobs][reclaim]") {
  fill(8);
  CHECK(serve("web", "cpus:2") == 2);
  CHECK(running("web") == 1);
  CHECK(state_of("filler") == JobState::active);
}

TEST_CASE_METHOD(ReclaimWorld, "a service preempts best-effort tasks that started while it waited",
                 "[jobs][reclaim]") {
  submit(job_in("first", 3, TaskClass::standard));
  go_on();
  serve("web", "cpus:2");
  fill(1);
  REQUIRE(running("filler") == 1);
  finish("first.main.0.1");
  CHECK(settle() == 1);
  CHECK(running("web") == 1);
}

TEST_CASE_METHOD(ReclaimWorld, "a service preempts its role's best-effort tasks at the limit",
                 "[jobs][reclaim]") {
  limit("team", 2);
  fill(8, "team");
  CHECK(serve("web", "cpus:1", "team") == 1);
  CHECK(running("web") == 1);
}

TEST_CASE_METHOD(ReclaimWorld, "only best-effort tasks get idle capacity", "[jobs][reclaim]") {
  serve("web", "cpus:4");
  submit(job_in("plain", 1, TaskClass::standard));
  fill(8);
  REQUIRE(running("filler") == 0);
  report("cpus:4", "cpus:3");
  CHECK(running("filler") == 3);
  CHECK(running("plain") == 0);
  finish("filler.main.0.1");
  go_on();
  CHECK(running("filler") == 3);
}

TEST_CASE_METHOD(ReclaimWorld, "a best-effort gang combines free and idle capacity",
                 "[jobs][reclaim]") {
  serve("web", "cpus:3");
  JobSpec gang = job_in("gang", 2, TaskClass::best_effort, "", JobKind::batch, "cpus:1.5");
  gang.stages[0].settings.gang = true;
  submit(gang);
  report("cpus:3", "cpus:1");
  REQUIRE(running("gang") == 0);
  report("cpus:3", "cpus:2");
  CHECK(running("gang") == 2);
}

TEST_CASE_METHOD(ReclaimWorld, "reclaimed capacity counts for the limit of a role",
                 "[jobs][reclaim]") {
  limit("team", 2);
  serve("web", "cpus:4");
  report("cpus:4", "cpus:4");
  fill(8, "team");
  CHECK(running("filler") == 2);
}

TEST_CASE_METHOD(ReclaimWorld, "tasks on reclaimed capacity are not preempted in vain",
                 "[jobs][reclaim]") {
  serve("web", "cpus:2");
  report("cpus:2", "cpus:2");
  fill(8);
  REQUIRE(running("filler") == 4);
  CHECK(serve("large", "cpus:3") == 0);
  CHECK(serve("small", "cpus:1") == 1);
  CHECK(running("small") == 1);
}

TEST_CASE_METHOD(ReclaimWorld, "a lender that restarts gets its room back without preemption",
                 "[jobs][reclaim]") {
  serve("web", "cpus:4");
  report("cpus:4", "cpus:4");
  fill(8);
  fail("web.main.0.1");
  CHECK(go_on().empty());
  report("", "");
  CHECK(settle() == 0);
  CHECK(running("web") == 1);
  CHECK(running("filler") == 4);
}

TEST_CASE_METHOD(ReclaimWorld, "a lower estimate leaves the room of a lender that has ended free",
                 "[jobs][reclaim]") {
  submit(job_in("first", 1, TaskClass::standard, "", JobKind::batch, "cpus:4"));
  go_on();
  report("cpus:4", "cpus:4");
  fill(4);
  finish("first.main.0.1");
  report("", "");
  CHECK(serve("web", "cpus:4") == 0);
  CHECK(running("web") == 1);
  CHECK(running("filler") == 4);
}

TEST_CASE_METHOD(ReclaimWorld, "the idle capacity of a task that has ended is not lent",
                 "[jobs][reclaim]") {
  submit(job_in("first", 1, TaskClass::standard, "", JobKind::batch, "cpus:4"));
  go_on();
  report("cpus:4", "cpus:3");
  finish("first.main.0.1");
  fill(8);
  CHECK(running("filler") == 4);
}

TEST_CASE_METHOD(ReclaimWorld, "an evicted task waits for idle capacity and keeps its attempt",
                 "[jobs][reclaim]") {
  serve("web", "cpus:4");
  report("cpus:4", "cpus:1");
  fill(1);
  report("", "");
  end("filler.main.0.1", TaskState::failed, TaskExit{0, 9}, "evicted");
  settle();
  CHECK(why() == "no agent has that much free or reclaimable at present");
  report("cpus:4", "cpus:1");
  CHECK(running("filler") == 1);
}

TEST_CASE_METHOD(ReclaimWorld, "a new leader counts what exceeds an agent as reclaimed",
                 "[jobs][reclaim]") {
  Allocator& next = allocator.value();
  next.add_agent(AgentId("b"), amount("cpus:4"),
                 {{jobs_framework(), amount("cpus:4")},
                  {jobs_framework(), amount("cpus:1"), 3, {.is_best_effort = true}}});
  next.set_idle(AgentId("b"), IdleEstimate());
  CHECK(next.reclaimed(AgentId("b")) == amount("cpus:3"));
  CHECK(next.available(AgentId("b")).empty());
}

}  // namespace cluster::jobs
