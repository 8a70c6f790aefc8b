#include "master/operator/complete/demand.hpp"

#include "base/reasons/reasons.hpp"
#include "tests/catch.hpp"

namespace cluster::operators {
namespace {

using std::chrono::minutes;

const WallTime now(minutes(10'000));

Resources resources(const char* text) { return *Resources::parse(text); }

wire::AgentRow agent(const char* id, const char* used, std::uint32_t tasks) {
  return {.record = {.id = AgentId(id),
                     .total = resources("cpus:4;mem:1000"),
                     .since = now - minutes(60)},
          .connected = true,
          .used = resources(used),
          .tasks = tasks};
}

wire::TaskRow waiting(const char* need,
                      const reasons::Statement& why = reasons::no_free_resources() +
                                                      " free at present") {
  return {.resources = resources(need), .why = why.text, .why_typed = why.reason};
}

TEST_CASE("tasks that no agent has room for are counted by what they need", "[operator][demand]") {
  const wire::AgentRows agents{{agent("a", "cpus:3;mem:100", 2), agent("b", "cpus:2;mem:900", 1)}};

  const Demand demand =
      demand_of(agents,
                {waiting("cpus:3"), waiting("cpus:1"), waiting("cpus:3"), waiting("cpus:2;mem:500"),
                 waiting("cpus:8", reasons::stage_pending("map", 3, 4))},
                {}, now);

  REQUIRE(demand.waiting.size() == 2);
  CHECK(demand.waiting[0].count == 2);
  CHECK(demand.waiting[0].resources == resources("cpus:3"));
  CHECK(demand.waiting[1].resources == resources("cpus:2;mem:500"));
}

TEST_CASE("tasks without a row are counted once their stage may start", "[operator][demand]") {
  using Outcome = StageRecord::Outcome;
  JobRecord job;
  job.state = JobState::active;
  job.spec.stages = {{.name = "a"}, {.name = "b", .after = {"a"}}, {.name = "c", .after = {"b"}}};
  for (const std::size_t size : {1'000'000U, 20U, 3U})
    job.tasks.emplace_back().append(size, JobTask());
  job.stages.resize(3);
  const auto count = [&] { return demand_of({}, {}, {}, now, {&job}).waiting.at(0).count; };

  CHECK(count() == 1'000'000);
  job.stages[1].outcome = Outcome::skipped;
  CHECK(count() == 1'000'000);
  job.stages[0].outcome = Outcome::failed;
  CHECK(count() == 3);
}

TEST_CASE("agents that take no tasks have no room", "[operator][demand]") {
  wire::AgentRows agents{{agent("a", "", 0)}};
  CHECK(demand_of(agents, {waiting("cpus:1")}, {}, now).waiting.empty());

  agents.rows[0].record.service = AgentRecord::Service::draining;

  CHECK(demand_of(agents, {waiting("cpus:1")}, {}, now).waiting.size() == 1);
}

TEST_CASE("an agent is idle since its last task, or since it came", "[operator][demand]") {
  LatestEnds ends;
  const auto idle = [&](const char* id, std::uint32_t tasks) {
    return demand_of({{agent(id, "", tasks)}}, {}, ends, now).agents.at(0).idle;
  };

  CHECK(idle("a", 0) == minutes(60));
  ends.add(AgentId("a"), now - minutes(20));
  ends.add(AgentId("a"), now - minutes(5));
  ends.add(AgentId("b"), now - minutes(90));
  CHECK(idle("a", 0) == minutes(5));
  CHECK(idle("a", 1) == Duration::zero());
  CHECK(idle("b", 0) == minutes(60));
}

TEST_CASE("an agent whose last task is forgotten is idle since the history begins",
          "[operator][demand]") {
  LatestEnds ends;
  ends.add(AgentId("b"), now - minutes(10));

  const Demand demand = demand_of({{agent("a", "", 0)}}, {}, ends, now);

  CHECK(demand.agents.at(0).idle == minutes(10));
  CHECK(to_json(demand).find("\"idle_seconds\": 600") != std::string::npos);
}

}  // namespace
}  // namespace cluster::operators
