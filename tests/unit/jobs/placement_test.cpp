// Tests placement rules: which agents they allow, and where the job scheduler places tasks by them.
#include <algorithm>
#include <map>
#include <set>

#include "base/random.hpp"
#include "master/jobs/fit/instance_places.hpp"
#include "tests/unit/jobs/world.hpp"

namespace cluster::jobs {
namespace {

using Catch::Contains;
using std::chrono::seconds;
using Operator = PlacementOperator;

AgentRecord agent_with(const std::string& id, std::map<std::string, std::string> attributes,
                       std::string_view total = "cpus:4") {
  return {.id = AgentId(id),
          .hostname = "host-" + id,
          .total = amount(total),
          .attributes = std::move(attributes)};
}

JobSpec placed_job(std::string id, std::uint32_t instances, std::vector<PlacementRule> rules,
                   JobKind kind = JobKind::service) {
  StageSpec stage = stage_of("main", instances);
  stage.settings.placement = std::move(rules);
  return job_of(std::move(id), kind, {stage});
}

JobSpec version_of(JobSpec job, const std::string& service, std::uint32_t version) {
  job.id = JobId(service + "." + std::to_string(version));
  job.name = job.service = service;
  job.version = version;
  return job;
}

// Offers everything that is free, and commits what is placed on it.
struct PlacementWorld : JobWorld {
  void add(const AgentRecord& agent) { apply(RegisterAgent{agent}); }

  void submit_version(JobSpec job) {
    wall += std::chrono::milliseconds(1);
    apply(SubmitJob{std::move(job), wall});
  }

  // Places until nothing more is placed at this time.
  void fill() {
    while (true) {
      for (const auto& [id, agent] : state.agents()) {
        Resources free = agent.total;
        for (const auto& [key, task] : state.tasks()) {
          if (task.agent == id && !is_terminal(task.status.state)) free -= task.resources;
        }
        set_free(id.value(), agent.state == AgentRecord::State::registered ? free : Resources());
      }
      place();
      const std::vector<JobLaunch> launches = std::exchange(effects.launches, {});
      for (const JobLaunch& launch : launches) {
        REQUIRE(commit_launch(launch.task, launch.agent.value()));
      }
      if (launches.empty()) return;
    }
  }

  // Also waits for better agents as long as the scheduler does.
  void settle() {
    fill();
    pass(JobTuning().spread_wait);
    fill();
  }

  // The number of the job's tasks for each value of an attribute.
  std::map<std::string, int> count(const std::string& job, const std::string& attribute) const {
    std::map<std::string, int> counts;
    for (const auto& [key, task] : state.tasks()) {
      if (is_terminal(task.status.state) || task.job->job != JobId(job)) continue;
      const std::string* value = attribute_of(*state.find(task.agent), attribute);
      ++counts[value == nullptr ? "none" : *value];
    }
    return counts;
  }
  int running(const std::string& job) const {
    int sum = 0;
    for (const auto& [value, number] : count(job, "agent")) sum += number;
    return sum;
  }
};

using Counts = std::map<std::string, int>;

struct RuleCase {
  PlacementRule rule;
  std::string allowed;  // The agents that may get a further task.
};

}  // namespace

TEST_CASE("each placement rule allows certain agents", "[jobs][placement]") {
  // Two tasks of the job run on a1, one on b1 and none on the others. "db" runs on b2.
  const std::vector<AgentRecord> agents = {agent_with("a1", {{"rack", "a"}}),
                                           agent_with("a2", {{"rack", "a"}}),
                                           agent_with("b1", {{"rack", "b"}, {"hostname", "m1"}}),
                                           agent_with("b2", {{"rack", "b"}}),
                                           agent_with("c1", {{"rack", "c"}}),
                                           agent_with("x", {})};
  const RuleCase rule = GENERATE(values<RuleCase>({
      {{"rack", Operator::is, "a"}, "a1 a2"},
      {{"agent", Operator::is, "x"}, "x"},
      {{"rack", Operator::is, "A"}, ""},
      {{"rack", Operator::like, "a|c"}, "a1 a2 c1"},
      {{"hostname", Operator::like, "host-.\\d"}, "a1 a2 b1 b2 c1"},
      {{"hostname", Operator::like, "host"}, ""},
      {{"hostname", Operator::is, "m1"}, "b1"},  // As Mesos' clients know it.
      {{"hostname", Operator::is, "host-b1"}, "b1"},
      {{"hostname", Operator::like, "m\\d"}, "b1"},
      {{"hostname", Operator::unlike, "m1"}, "a1 a2 b2 c1 x"},
      {{"hostname", Operator::unlike, "host-b1"}, "a1 a2 b2 c1 x"},
      {{"rack", Operator::unlike, "a|c"}, "b1 b2 x"},
      {{"hostname", Operator::unique, ""}, "a2 b2 c1 x"},
      {{"rack", Operator::unique, ""}, "c1"},
      {{"rack", Operator::same, ""}, "a1 a2 b1 b2"},
      {{"rack", Operator::at_most, "2"}, "b1 b2 c1"},
      {{"hostname", Operator::at_most, "2"}, "a2 b1 b2 c1 x"},
      {{"rack", Operator::spread, ""}, "c1"},
      {{"hostname", Operator::spread, ""}, "a2 b2 c1 x"},
      {{"hostname", Operator::near, "db"}, "b2"},
      {{"rack", Operator::near, "db"}, "b1 b2"},
      {{"rack", Operator::near, "nothing"}, ""},
      {{"hostname", Operator::apart, "db"}, "a1 a2 b1 c1 x"},
      {{"rack", Operator::apart, "db"}, "a1 a2 c1 x"},
      {{"rack", Operator::apart, "nothing"}, "a1 a2 b1 b2 c1 x"},
      {{"rack", Operator::unique, "", 5}, "a1 a2 b1 b2 c1 x"},
  }));
  INFO(rule.rule.attribute << " " << static_cast<int>(rule.rule.rule) << " " << rule.rule.value);
  const JobSpec job = placed_job("web", 9, {rule.rule});
  const JobSpec db = placed_job("db", 1, {});
  REQUIRE(problem_of(job).empty());

  StageAgents stage(job, 0);
  for (const AgentRecord& agent : agents) {
    REQUIRE(stage.add(agent, nullptr, nullptr).fits());
  }
  stage.add_tasks(agents[0], job, 0, 2);
  stage.add_tasks(agents[2], job, 0, 1);
  stage.add_tasks(agents[3], db, 0, 1);

  std::string allowed;
  for (const AgentRecord& agent : agents) {
    const Obstacle obstacle = stage.obstacle_of(agent.id);
    CHECK((obstacle == Obstacle::rule || obstacle == Obstacle::room));
    if (obstacle != Obstacle::rule) allowed += (allowed.empty() ? "" : " ") + agent.id.value();
  }
  CHECK(allowed == rule.allowed);
}

TEST_CASE("tasks are spread evenly over zones, whatever the number of their agents",
          "[jobs][placement]") {
  PlacementWorld world;
  world.add(agent_with("a", {{"zone", "a"}}, "cpus:8"));
  for (int i = 0; i < 4; ++i) world.add(agent_with("b" + std::to_string(i), {{"zone", "b"}}));
  const auto kind = GENERATE(JobKind::service, JobKind::batch);
  world.submit(placed_job("web", 9, {{"zone", Operator::spread, ""}}, kind));
  world.settle();
  const Counts counts = world.count("web", "zone");
  CHECK(world.running("web") == 9);
  CHECK(std::abs(counts.at("a") - counts.at("b")) == 1);
}

TEST_CASE("a zone that is too small or lost does not stop the others", "[jobs][placement]") {
  PlacementWorld world;
  world.add(agent_with("a", {{"zone", "a"}}, "cpus:2"));
  world.add(agent_with("b", {{"zone", "b"}}, "cpus:8"));
  world.add(agent_with("c", {{"zone", "c"}}, "cpus:8"));
  world.submit(placed_job("web", 8, {{"zone", Operator::spread, ""}}));
  world.settle();
  CHECK(world.count("web", "zone") == Counts{{"a", 2}, {"b", 3}, {"c", 3}});
  world.apply(LoseAgent{AgentId("b"), "silent", world.wall});
  world.pass(seconds(10));
  world.settle();
  CHECK(world.count("web", "zone") == Counts{{"a", 2}, {"c", 6}});
}

TEST_CASE("a preference is followed where possible, and never prevents a task",
          "[jobs][placement]") {
  PlacementWorld world;
  world.add(agent_with("hdd", {{"disk", "hdd"}}, "cpus:8"));
  world.add(agent_with("ssd", {{"disk", "ssd"}}, "cpus:8"));
  world.submit(placed_job("other", 5, {{"disk", Operator::is, "ssd"}}));
  world.settle();
  world.submit(placed_job("web", 5, {{"disk", Operator::is, "ssd", 1}}));
  world.fill();
  CHECK(world.count("web", "disk") == Counts{{"ssd", 3}});
  world.settle();
  CHECK(world.count("web", "disk") == Counts{{"hdd", 2}, {"ssd", 3}});
}

TEST_CASE("preferences with more weight together win", "[jobs][placement]") {
  PlacementWorld world;
  world.add(agent_with("a", {{"disk", "ssd"}, {"cpu", "old"}}));
  world.add(agent_with("b", {{"disk", "hdd"}, {"cpu", "new"}, {"net", "fast"}}));
  const std::uint32_t weight = GENERATE(4u, 6u);
  world.submit(placed_job("web", 1,
                          {{"disk", Operator::is, "ssd", weight},
                           {"cpu", Operator::is, "new", 2},
                           {"net", Operator::is, "fast", 3}}));
  world.settle();
  CHECK(world.count("web", "agent") == Counts{{weight > 5 ? "a" : "b", 1}});
}

TEST_CASE("a new version can use the machines of the old one, although each runs one instance",
          "[jobs][placement]") {
  PlacementWorld world;
  for (const char* id : {"a", "b", "c"}) world.add(agent_with(id, {}));
  const JobSpec job = placed_job("web", 3, {{"hostname", Operator::unique, ""}});
  const bool has_free_machine = GENERATE(true, false);
  if (has_free_machine) world.add(agent_with("d", {}));
  world.submit_version(version_of(job, "web", 1));
  world.settle();
  REQUIRE(world.running("web.1") == 3);

  const Counts old = world.count("web.1", "agent");
  world.submit_version(version_of(job, "web", 2));
  world.settle();
  CHECK(world.running("web.2") == 3);
  const Counts fresh = world.count("web.2", "agent");
  CHECK(fresh.size() == 3);
  for (const char* id : {"a", "b", "c", "d"}) {
    const bool was_free = has_free_machine && !old.contains(id);
    if (was_free) CHECK(fresh.contains(id));
  }
}

TEST_CASE("tasks that belong together go where all of them have room", "[jobs][placement]") {
  PlacementWorld world;
  world.add(agent_with("a", {{"rack", "a"}}, "cpus:6"));
  for (int i = 0; i < 3; ++i) world.add(agent_with("b" + std::to_string(i), {{"rack", "b"}}));
  world.submit(placed_job("web", 10, {{"rack", Operator::same, ""}}));
  world.settle();
  CHECK(world.count("web", "rack") == Counts{{"b", 10}});
}

TEST_CASE("services run near or apart from others, whichever starts first", "[jobs][placement]") {
  PlacementWorld world;
  for (const char* id : {"a", "b"}) world.add(agent_with(id, {}));
  world.submit(placed_job("cache", 1, {{"hostname", Operator::near, "db"}}));
  world.settle();
  CHECK(world.running("cache") == 0);
  CHECK(world.why() ==
        "its placement rules allow no agent: no task of db runs on an agent with the same hostname "
        "(2 of 2 agents)");
  world.pass(seconds(1));
  world.submit(placed_job("db", 1, {{"agent", Operator::is, "b", 1}}));
  world.fill();
  world.pass(seconds(1));
  world.settle();
  CHECK(world.count("cache", "agent") == Counts{{"b", 1}});

  world.submit(placed_job("web", 1, {{"hostname", Operator::apart, "db"}}));
  world.settle();
  CHECK(world.count("web", "agent") == Counts{{"a", 1}});
  // The rule also holds for tasks of db that start later.
  world.pass(seconds(20));
  world.end("db.main.0.1", TaskState::killed);
  world.apply(SetService{AgentId("b"), AgentRecord::Service::deactivated, world.wall});
  world.settle();
  CHECK(world.running("db") == 0);
  // Everybody who sees db reads this, and some of them may not know web.
  CHECK_THAT(world.why(), Catch::Contains("a task of another service, which must run apart"));
}

TEST_CASE("rules hold for random clusters, and nothing waits without a reason",
          "[jobs][placement]") {
  for (std::uint64_t seed = 1; seed <= 60; ++seed) {
    INFO("seed " << seed);
    Random random(seed);
    PlacementWorld world;
    const std::uint64_t racks = random.between(1, 4);
    for (std::uint64_t i = 0; i < random.between(2, 12); ++i) {
      const std::string rack(1, static_cast<char>('a' + random.below(racks)));
      world.add(agent_with("agent" + std::to_string(i), {{"rack", rack}},
                           "cpus:" + std::to_string(random.between(1, 6))));
    }
    const std::string most = std::to_string(random.between(1, 3));
    const std::vector<PlacementRule> all = {
        {"hostname", Operator::unique, ""}, {"rack", Operator::at_most, most},
        {"rack", Operator::spread, ""},     {"hostname", Operator::at_most, most},
        {"rack", Operator::same, ""},       {"hostname", Operator::spread, "", 3}};
    std::vector<PlacementRule> rules;
    for (const PlacementRule& rule : all) {
      if (random.chance(1, 3)) rules.push_back(rule);
    }
    const auto instances = static_cast<std::uint32_t>(random.between(1, 12));
    world.submit(placed_job("web", instances, rules));
    for (int i = 0; i < 3; ++i) world.settle();

    const Counts by_host = world.count("web", "hostname");
    const Counts by_rack = world.count("web", "rack");
    const auto largest = [](const Counts& counts) {
      int most_tasks = 0;
      for (const auto& [value, number] : counts) most_tasks = std::max(most_tasks, number);
      return most_tasks;
    };
    for (const PlacementRule& rule : rules) {
      const Counts& counts = rule.attribute == "rack" ? by_rack : by_host;
      if (rule.rule == Operator::unique) CHECK(largest(counts) <= 1);
      if (rule.rule == Operator::at_most) CHECK(largest(counts) <= std::stoi(rule.value));
      if (rule.rule == Operator::same) CHECK(counts.size() <= 1);
    }
    // Whatever waits would find no agent if it were asked one by one.
    if (world.running("web") == static_cast<int>(instances)) continue;
    const JobSpec& spec = world.state.find(JobId("web"))->spec;
    StageAgents stage(spec, 0);
    std::map<AgentId, AgentRoom> rooms;
    std::vector<AgentId> possible;
    for (const auto& [id, agent] : world.state.agents()) {
      rooms[id].free = agent.total;
      for (const auto& [key, task] : world.state.tasks()) {
        if (task.agent == id) rooms[id].free -= task.resources;
      }
      if (stage.add(agent, nullptr, &rooms[id]).fits()) possible.push_back(id);
    }
    for (const auto& [id, number] : world.count("web", "agent")) {
      stage.add_tasks(*world.state.find(AgentId(id)), spec, 0, number);
    }
    for (const AgentId& id : possible) CHECK(stage.obstacle_of(id) != Obstacle::none);
  }
}

TEST_CASE("the rules of a gang hold when its tasks avoid the agents where they failed",
          "[jobs][placement][gangs]") {
  PlacementWorld world;
  world.add(agent_with("a", {}, "cpus:8"));
  world.add(agent_with("b", {}, "cpus:16"));
  world.add(agent_with("c", {}, "cpus:4"));
  JobSpec job = placed_job("gang", 3, {{"hostname", Operator::unique, ""}}, JobKind::batch);
  job.stages.front().settings.gang = true;
  job.stages.front().attempts_max = 3;
  world.submit(job);
  world.fill();
  const Counts one_each = {{"a", 1}, {"b", 1}, {"c", 1}};
  REQUIRE(world.count("gang", "agent") == one_each);

  for (const char* task : {"gang.main.0.1", "gang.main.1.1", "gang.main.2.1"}) world.fail(task);
  world.pass(std::chrono::minutes(10));
  world.fill();

  CHECK(world.count("gang", "agent") == one_each);
}

TEST_CASE("the tasks of many stages go to the agents that suit each of them", "[jobs][placement]") {
  JobWorld world;
  for (const std::string id : {"a1", "a2", "a3"}) world.add_agent(id, "cpus:200;mem:100000");
  world.lead();
  for (const std::string id : {"a1", "a2"}) world.set_free(id, amount("cpus:200;mem:100000"));
  world.set_free("a3", amount("cpus:200;mem:100000"), {"user"});

  std::vector<StageSpec> stages;
  for (int i = 0; i < 300; ++i) stages.push_back(stage_of("s" + std::to_string(i), 1, "cpus:1"));
  for (int i = 0; i < 30; ++i) stages[i * 10].settings.user = "nobody";
  for (int i = 0; i < 30; ++i) stages[i * 10 + 5].resources = amount("cpus:2");
  world.submit(job_of("graph", JobKind::batch, stages));
  world.place();

  std::map<std::string, Resources> used;
  for (const JobLaunch& launch : world.effects.launches) {
    used[launch.agent.value()] += launch.task.resources;
    if (!launch.task.settings.user.empty()) CHECK(launch.agent == AgentId("a3"));
  }
  CHECK(world.effects.launches.size() == 300);
  for (const std::string id : {"a1", "a2", "a3"}) {
    CHECK(used[id].cpus() >= Scalar::whole(109));  // 330 in all.
    CHECK(used[id].cpus() <= Scalar::whole(111));
  }
}

TEST_CASE("small GPU tasks leave whole machines to large ones", "[jobs][placement]") {
  PlacementWorld world;
  for (const char* id : {"a", "b"}) world.add(agent_with(id, {}, "cpus:8;gpus:4"));
  world.add(agent_with("c", {}, "cpus:2"));
  world.submit(job_of("plain", JobKind::batch, {stage_of("main", 2, "cpus:1")}));
  world.submit(job_of("small", JobKind::batch, {stage_of("main", 3, "cpus:1;gpus:1")}));
  world.submit(job_of("parts", JobKind::batch, {stage_of("main", 2, "cpus:1;gpus:0.5")}));
  world.fill();
  CHECK(world.count("plain", "agent") == Counts{{"c", 2}});
  REQUIRE(world.count("small", "agent").size() == 1);
  CHECK(world.count("parts", "agent").begin()->first ==
        world.count("small", "agent").begin()->first);
  world.submit(job_of("large", JobKind::batch, {stage_of("main", 1, "cpus:1;gpus:4")}));
  world.fill();
  CHECK(world.running("large") == 1);
}

TEST_CASE("instances move only to agents that suit them better", "[jobs][placement]") {
  PlacementWorld world;
  world.add(agent_with("a", {{"zone", "1"}}));
  world.add(agent_with("b", {{"zone", "1"}}));
  world.submit(placed_job("web", 4, {{"zone", Operator::spread, ""}}));
  world.settle();
  REQUIRE(world.count("web", "agent") == Counts{{"a", 2}, {"b", 2}});
  world.add(agent_with("c", {{"zone", "2"}}));
  InstancePlaces places(world.state, *world.state.find(JobId("web")));
  const AgentId a("a"), b("b"), c("c");
  CHECK_FALSE(places.rank_of(a, a));  // Zone 2 has fewer, so it could not stay by this rule.
  CHECK(places.rank_of(c, a));
  CHECK_FALSE(places.rank_of(b, a));
  CHECK_FALSE(places.rank_of(AgentId("unknown"), a));

  world.submit(placed_job("plain", 3, {{"agent", Operator::unlike, "c", 7}}));
  world.settle();
  InstancePlaces of_plain(world.state, *world.state.find(JobId("plain")));
  CHECK(of_plain.rank_of(a, b) < of_plain.rank_of(c, b));
}

}  // namespace cluster::jobs
