// Tests what each agent learns of instances and of the task network, and what that costs the
// leader.
#include "base/task/process_model.hpp"
#include "master/state/job_lookup.hpp"
#include "master/state/projects.hpp"
#include "tests/unit/operator/discovery_world.hpp"

namespace cluster::operators {
namespace {

using namespace std::chrono_literals;
using Followed = std::set<std::string>;

void publish_a_port(TaskSettings& settings) {
  settings.network.publish = {{.port = 3000, .target = 80}};
}
void serve_on_host(TaskSettings& settings) {
  settings.network = {.mode = NetworkMode::host, .ports = {{.name = "http", .service_port = 80}}};
}
void resolve_on_host(TaskSettings& settings) {
  settings.network = {.mode = NetworkMode::host, .names = true};
}
void allow_blog_web(TaskSettings& settings) { settings.allow_from = {"blog~web"}; }

// Agent 0 has shop, agent 1 blog, and agent 2 nothing.
struct TwoProjects : DiscoveryWorld {
  TwoProjects() : DiscoveryWorld(3) {
    start("shop~db", {0, 0});
    start("blog~web", {1});
    run();
    reset_counts();
  }
  // Returns the numbers of the agents that know the service, once it has had time to spread.
  std::string who_knows(const std::string& service) {
    run();
    std::string numbers;
    for (std::size_t i = 0; i < agents.size(); ++i) {
      if (agents[i].known.groups.contains(service)) numbers += std::to_string(i);
    }
    return numbers;
  }
};

TEST_CASE("an agent gets what its tasks and published ports can reach", "[operator][discovery]") {
  TwoProjects world;
  CHECK(world.who_knows("shop~db") == "0");
  CHECK(world.agents[0].known.addressed() == Followed{"shop~db"});
  CHECK(world.agents[2].known.addressed().empty());
  CHECK(world.agents[2].known.network.size() == 3);  // It has a route to each peer.

  SECTION("a project that admits its tasks") {
    world.allow("shop", {"blog"});
    CHECK(world.who_knows("shop~db") == "01");
    CHECK(world.agents[1].known.network.contains("/shop"));
    CHECK(world.who_knows("blog~web") == "1");
    world.allow("shop", {"*"});
    CHECK(world.who_knows("shop~db") == "012");
  }
  SECTION("a service that names them") {
    world.start("shop~vault", {0}, allow_blog_web);
    CHECK(world.who_knows("shop~vault") == "01");
    CHECK(world.who_knows("shop~db") == "0");
    CHECK(world.agents[2].known.addressed() == Followed{"shop~vault"});
  }
  SECTION("services that are open on machines, and the default project") {
    world.start("shop~front", {0}, publish_a_port);
    world.start("shop~plain", {0}, serve_on_host);
    world.start("common", {0});
    for (const char* name : {"shop~front", "shop~plain", "common"})
      CHECK(world.who_knows(name) == "012");
    CHECK(world.who_knows("blog~web") == "1");
  }
  SECTION("everything, for a task that resolves names on the machine's network") {
    world.start("tool", {2}, resolve_on_host);
    CHECK(world.who_knows("shop~db") == "02");
  }
  SECTION("its project, for the templates of a task without a network") {
    world.start("shop~report", {2}, [](TaskSettings& settings) {
      settings.network.mode = NetworkMode::none;
      settings.templates = {{.path = "/a", .text = "{{#services.db}}x{{/services.db}}"}};
      CHECK(uses_discovery(settings));
    });
    CHECK(world.who_knows("shop~db") == "02");
    CHECK(world.who_knows("blog~web") == "1");
  }
}

TEST_CASE("all agents know the tasks of an absent one", "[operator][discovery]") {
  TwoProjects world;
  world.run(world.limits.return_max);
  world.set_connected(0, false);
  world.run();
  CHECK(world.agents[2].known.addressed() == Followed{"shop~db"});
  world.set_connected(0, true);
  world.run();
  CHECK(world.agents[2].known.addressed().empty());
}

TEST_CASE("an agent follows a project for a while after its last task", "[operator][discovery]") {
  TwoProjects world;
  world.start("shop~client", {2});
  world.run();
  world.end("shop~client.main.0.1");
  if (GENERATE(false, true)) world.lead();
  world.start("shop~later", {0});
  CHECK(world.who_knows("shop~later") == "02");
  world.run(world.limits.linger + 30s);
  CHECK(world.who_knows("shop~db") == "0");
}

TEST_CASE("a task waits until its agent knows its project", "[operator][discovery]") {
  TwoProjects world;
  world.limits.pause = 1s;
  world.limits.turn_cost_max = 1;
  world.lead();
  // The launch meets the new leader at each step of its first pass, and between rounds.
  world.run(GENERATE(range(50, 80)) * 10ms);
  world.start("shop~client", {1});
  Followed at_start;
  world.agents[1].follower->catch_up([&] { at_start = world.agents[1].known.services(); });
  world.run(800ms);
  CHECK(at_start == Followed{"blog~web", "shop~client", "shop~db"});
}

TEST_CASE("a new leader sends only the difference", "[operator][discovery]") {
  TwoProjects world;
  world.lead();
  world.start("shop~cache", {0});
  world.reset_counts();

  CHECK(world.who_knows("shop~cache") == "0");
  CHECK(world.agents[0].instances_sent == 1);
  CHECK(world.agents[0].whole_lists == 0);
  CHECK(world.agents[1].responses == 0);
}

TEST_CASE("a new leader sends no changes until agents have reported", "[operator][discovery]") {
  TwoProjects world;
  world.lead();
  world.set_connected(0, false);
  world.start("blog~cache", {1});
  CHECK(world.who_knows("blog~cache").empty());
  SECTION("the agent returns") { world.set_connected(0, true); }
  SECTION("it stays away") { world.run(5s); }
  CHECK(world.who_knows("blog~cache") == "1");
}

TEST_CASE("a new leader waits longer while many agents are returning", "[operator][discovery]") {
  TwoProjects world;
  for (std::uint32_t agent = 10; agent < 1'000; ++agent) world.join(agent);
  world.lead();
  world.set_connected(0, false);
  for (std::uint32_t agent = 10; agent < 40; ++agent) {
    world.set_connected(agent, true);
    world.run(400ms);
  }
  CHECK(world.agents[2].known.addressed().empty());
  world.run();
  CHECK(world.agents[2].known.addressed() == Followed{"shop~db"});
}

TEST_CASE("a change costs the same beside 10 and 1,000 services", "[operator][discovery]") {
  const auto cost_beside = [](std::uint32_t services) {
    DiscoveryWorld world(2 + services / 10);
    for (std::uint32_t i = 0; i < services; ++i)
      world.start("p" + std::to_string(i / 10) + "~s" + std::to_string(i), {2 + i / 10});
    world.start("shop~db", {0, 1});
    world.run();
    CHECK(std::cmp_less(world.turn_visits_max, world.limits.turn_cost_max + 100));
    world.reset_counts();
    const std::uint64_t before = world.waits->agents().visits();

    world.start("shop~web", {0, 0, 0, 0, 0});
    world.run();

    CHECK(world.agents[1].instances_sent == 5);
    for (std::size_t i = 0; i < world.agents.size(); ++i)
      CHECK(world.agents[i].responses == (i < 2 ? 1 : 0));
    return world.waits->agents().visits() - before;
  };
  CHECK(cost_beside(1000) == cost_beside(10));
}

TEST_CASE("malformed digests are refused with their place", "[operator][discovery]") {
  for (const char* text : {"x", "/1", "/1=", "/2=1/1=1", "/1=1,100=1", "/1=1,2"}) {
    const auto known = wire::parse_known_topics(text);
    REQUIRE_FALSE(known);
    CHECK(known.error().context.starts_with("known is invalid at byte "));
  }
  CHECK_FALSE(dns::DiscoveryCursor().on({.digest = 1}));
}

// True if a task of the agent may connect to this one, by the rules of
// docs/operations/task-network.md.
bool may_be_reached(const ClusterState& state, const AgentId& from,
                    const wire::NetworkTask& server) {
  const auto project = registry::find_project(state.tables(), server.project);
  for (const auto& [key, task] : state.tasks()) {
    if (task.agent != from || is_terminal(task.status.state)) continue;
    const TaskSettings& client = registry::stage_of(state.tables(), task.job)->settings;
    const std::string& name = task.job->job.value();
    if (name == server.name || std::ranges::count(server.allow_from, name) > 0) return true;
    if (server.allow_from.empty() && (client.network.names || client.project == server.project ||
                                      (project && allows_connections(*project, client.project))))
      return true;
  }
  return false;
}

// Compares each agent with the whole list, made from scratch.
void check_followers(DiscoveryWorld& world) {
  InstanceTable table(world.state, 0);
  table.refresh(world.sources());
  KnownRows all;
  all.apply(table.since(""));
  for (std::uint32_t i = 0; i < world.agents.size(); ++i) {
    INFO("agent " << i);
    KnownRows known = world.agents[i].known;
    for (const auto& [name, rows] : known.groups) REQUIRE((rows == all.groups.at(name)));
    for (const auto& [key, row] : all.network) {
      if (row.agent.empty()) continue;
      wire::NetworkRow expected = row;
      std::erase_if(expected.tasks, [&](const wire::NetworkTask& task) {
        if (!may_be_reached(world.state, DiscoveryWorld::id_of(i), task))
          return std::ranges::count(known.network[key].tasks, task) == 0;
        REQUIRE(known.groups.contains(task.name));
        return false;
      });
      REQUIRE(wire::to_json(known.network[key]) == wire::to_json(expected));
    }
  }
}

TEST_CASE("rows that change one by one equal those of a new list", "[operator][discovery]") {
  const std::uint64_t seed = GENERATE(range(1U, 7U));
  INFO("seed " << seed);
  DiscoveryWorld world(4, seed);
  world.start("db", {0, 1, 2, 3, 0, 1, 2, 3, 0, 1}, seed % 2 == 0 ? allow_blog_web : nullptr);
  world.run(world.limits.return_max);
  for (int step = 0; step < 40; ++step) {
    const auto index = static_cast<std::uint32_t>(world.random.below(10));
    const TaskKey key{jobs_framework(), TaskId("db.main." + std::to_string(index) + ".1")};
    if (world.state.find(key) == nullptr) continue;
    switch (world.random.below(6)) {
      case 0: world.end(key.task.value()); break;
      case 1: world.apply(KillTask{key}); break;
      case 2: world.set_connected(index % 4, world.random.chance(1, 2)); break;
      default:
        if (world.unready.erase(key.task) == 0) world.unready.insert(key.task);
        world.waits->on_report(key);
    }
    world.run(500ms);
    check_followers(world);
  }
}

void disturb_discovery(DiscoveryWorld& world, int step, bool has_restarts) {
  Random& random = world.random;
  const auto agent = static_cast<std::uint32_t>(random.below(world.agents.size()));
  const char* const projects[] = {"shop", "blog", "mail", "wiki", "default", "*"};
  const std::string project = projects[random.below(5)];
  void (*const kinds[])(TaskSettings&) = {publish_a_port, serve_on_host, resolve_on_host,
                                          allow_blog_web};
  switch (random.below(12)) {
    case 0: world.is_old_leader = has_restarts && random.chance(1, 3); return world.lead();
    case 1: return has_restarts ? world.restart(agent) : void();
    case 2: return world.allow(project, {projects[random.below(6)]});
    case 3: return world.agents[agent].follower->catch_up([] {});
    case 4:
      world.set_connected(agent, false);
      if (random.chance(1, 2)) world.apply(LoseAgent{.agent = DiscoveryWorld::id_of(agent)});
      world.run(300ms);
      return world.join(agent);
    case 5:
    case 6:
    case 7:
      for (const auto& [key, task] : world.state.tasks()) {
        if (!is_terminal(task.status.state) && random.chance(1, 4))
          return world.end(key.task.value());
      }
      return;
    default:
      world.start(qualified_name(project, "s" + std::to_string(step)), {agent, agent / 2},
                  random.chance(1, 4) ? kinds[random.below(4)] : nullptr);
  }
}

std::uint64_t discovery_seeds() {
  const char* wanted = std::getenv("CLUSTER_DISCOVERY_SEEDS");  // The number of seeds to run.
  return wanted == nullptr ? 20 : std::strtoull(wanted, nullptr, 10);
}

TEST_CASE("agents converge despite lost messages, failovers and older leaders",
          "[operator][discovery]") {
  for (std::uint64_t seed = 1; seed <= discovery_seeds(); ++seed) {
    INFO("seed " << seed);
    DiscoveryWorld world(6, seed);
    const bool has_restarts = seed % 2 == 0;
    world.limits.linger = 1s;
    world.limits.turn_cost_max = seed % 3 == 0 ? 2000 : 5;
    world.lead();
    world.start("blog~web", {5});
    for (int step = 1; step <= 100; ++step) {
      world.has_faults = true;
      disturb_discovery(world, step, has_restarts);
      world.run(std::chrono::milliseconds(world.random.below(200)));
      if (step % 20 != 0) continue;
      world.has_faults = false;
      world.run(5s);
      check_followers(world);
    }
    // A follower would hide a wrong update by starting again.
    for (const auto& agent : world.agents) REQUIRE((has_restarts || agent.whole_lists == 1));
  }
}

void disturb_homes(DiscoveryWorld& world) {
  Random& random = world.random;
  DiscoveryWorld::Home& home = world.homes.at(random.below(2));
  DiscoveryWorld::Agent& agent = world.agents[random.below(world.agents.size())];
  switch (random.below(8)) {
    case 0: home.is_cut_off = !home.is_cut_off; break;
    case 1: home.lag = std::chrono::milliseconds(random.below(1500)); break;
    case 2:
      if (home.mirror) std::exchange(home.mirror, nullptr)->stop(wire::AdminRedirect{});
      break;
    case 3: agent.home.reset(); break;
    case 4: return world.run(random.chance(1, 4) ? home_hold_max : 1s);
    default: agent.home = random.below(2);
  }
}

TEST_CASE("through faulty mirrors, the barrier holds, no agent goes back, and all converge",
          "[operator][discovery][mirror]") {
  std::size_t barriers = 0;
  for (std::uint64_t seed = 1; seed <= discovery_seeds(); ++seed) {
    INFO("seed " << seed);
    DiscoveryWorld world(6, seed);
    world.limits.linger = 1s;
    world.limits.turn_cost_max = seed % 3 == 0 ? 25 : 2000;
    world.loses_messages = seed % 2 == 0;
    world.lead();
    world.start("blog~web", {5});
    // All agents get the subnets of machines, whose number only grows here.
    const std::uint32_t first_machine = 100;
    std::uint32_t next_machine = first_machine;
    for (auto& agent : world.agents) {
      agent.on_rows = [&agent, most = std::ptrdiff_t(0)]() mutable {
        const auto machines = std::ranges::count_if(
            agent.known.network, [](const auto& one) { return one.second.agent.size() > 2; });
        CHECK(machines >= most);
        most = machines;
      };
    }
    for (int step = 1; step <= 60; ++step) {
      world.has_faults = true;
      disturb_discovery(world, step, false);
      disturb_homes(world);
      world.join(next_machine++);
      const auto number = static_cast<std::uint32_t>(world.random.below(6));
      const std::string job = "own" + std::to_string(step) + "~job";
      world.start(job, {number});
      auto& agent = world.agents[number];
      // A task starts without the barrier if a request fails.
      agent.follower->catch_up([&world, &agent, &barriers, job, before = agent.failures] {
        const TaskRecord* task =
            world.state.find(TaskKey{jobs_framework(), TaskId(job + ".main.0.1")});
        if (world.loses_messages || agent.failures != before) return;
        if (task == nullptr || is_terminal(task->status.state)) return;
        ++barriers;
        CHECK(agent.known.addressed().contains(job));
      });
      world.run(std::chrono::milliseconds(world.random.below(600)));
      if (step % 20 != 0) continue;
      world.has_faults = false;
      for (auto& home : world.homes) {
        home.is_cut_off = false;
        home.lag = {};
      }
      world.run(10s);
      check_followers(world);
    }
    for (const auto& agent : world.agents) REQUIRE(agent.whole_lists == 1);
  }
  CHECK(barriers > 5 * discovery_seeds());
}

}  // namespace
}  // namespace cluster::operators
