// A change reads as many rows, and decodes as many documents, in a large state as in a small one.
#include "base/random.hpp"
#include "master/jobs/colocations.hpp"
#include "master/jobs/published_ports.hpp"
#include "master/state/projects.hpp"
#include "master/state/task_network.hpp"
#include "tests/unit/planner/world.hpp"

namespace cluster::planner {
namespace {

struct CostWorld : PlannerWorld {
  void add_subnet(const std::string& id, const AgentNetwork& network) {
    AgentRecord agent;
    agent.id = AgentId(id);
    agent.network = network;
    apply(RegisterAgent{agent});
  }
};

std::pair<std::uint64_t, std::uint64_t> reads_of(const auto& action) {
  const StateReadCounts& counts = StateReadCounts::of_this_thread() = {};
  action();
  return {counts.rows, counts.decodes};
}

void check_constant_cost(const auto& step) {
  std::vector<std::pair<std::uint64_t, std::uint64_t>> costs;
  for (std::uint32_t i = 0; i < 100; ++i) costs.push_back(reads_of([&] { step(i); }));
  constexpr std::size_t early = 19;  // The first page of co-location groups is full by then.
  CHECK(costs[early].first > 0);
  CHECK(costs.back().first == costs[early].first);
  CHECK(costs.back().second == costs[early].second);
}

AgentNetwork subnet_in_range(std::uint32_t offset, std::uint32_t bits) {
  return {.subnet = SubnetAddress{0x0a000000 + offset, bits}.first(),
          .subnet_bits = bits,
          .range_bits = 16,
          .vxlan_port = 4789};
}

JobSpec member_of_group(const std::string& name) {
  JobSpec job = service_job(name, 1);
  job.kind = JobKind::batch;
  job.stages.front().settings.colocate = name;
  return job;
}

TEST_CASE("a deployment reads no unrelated routes, ports or aliases", "[documents]") {
  CostWorld world;
  check_constant_cost([&](std::uint32_t i) {
    const std::string name = "web" + std::to_string(i);
    wire::DeployRequest request{.job = service_job(name, 1)};
    NetworkSettings& network = request.job.stages.front().settings.network;
    network.mode = NetworkMode::cluster;
    network.ports = {{.name = "http", .port = 80}};
    network.publish = {{.port = static_cast<std::uint16_t>(8000 + i), .target = 80}};
    network.aliases = {{.name = "old-" + name}};
    add_ingress_route(request.settings, {.hosts = {name + ".example.org"}});
    const auto changed = services::deploy(world.state, nullptr, request, {"alice", world.now});
    if (!changed) FAIL(changed.error().context);
    SetDocument command = documents::services.write(name, changed->record, 0, world.now);
    command.jobs = changed->jobs;
    world.apply(command);
    CHECK(jobs::all_published_ports(world.state) ==
          some("ports:[8000-" + std::to_string(8000 + i) + "]"));
  });
}

TEST_CASE("a new subnet reads no other agents", "[documents]") {
  CostWorld world;
  check_constant_cost([&](std::uint32_t i) {
    const AgentNetwork wanted = subnet_in_range(i << 8, 24);
    world.add_subnet(std::to_string(i), wanted);
    CHECK(world.state.find(AgentId(std::to_string(i)))->network == wanted);
  });
}

TEST_CASE("an agent gets the first free subnet among those of mixed sizes", "[documents]") {
  CostWorld world;
  Random random(2);
  for (int step = 0; step < 400; ++step) {
    const AgentId id(std::to_string(random.below(60)));
    const auto bits = static_cast<std::uint32_t>(20 + random.below(5));
    const auto offset = static_cast<std::uint32_t>(random.below(1 << 16));
    std::uint32_t expected = 0;
    for (std::uint32_t more = 0; more < 1 << 16 && expected == 0; more += 1U << (32 - bits)) {
      const SubnetAddress subnet = subnet_of(subnet_in_range((offset + more) % (1 << 16), bits));
      const bool is_taken = std::ranges::any_of(world.state.agents(), [&](const auto& agent) {
        const AgentNetwork& its = agent.second.network;
        return agent.first != id && its.subnet != 0 && subnet_of(its).overlaps(subnet);
      });
      if (!is_taken) expected = subnet.address;
    }

    world.add_subnet(id.value(), subnet_in_range(offset, bits));

    REQUIRE(world.state.find(id)->network.subnet == expected);
  }
}

TEST_CASE("evacuations, homes and projects read no unrelated agents or documents", "[documents]") {
  CostWorld world;
  const jobs::Homes homes(world.state);
  world.apply(documents::projects.write("shop", {.name = "shop"}, 0));
  check_constant_cost([&](std::uint32_t i) {
    const std::string name = "n" + std::to_string(i);
    world.add(name);
    world.apply(homes.add(name, {{.volume = name, .agent = name}}));
    CHECK(homes.evacuations().all().empty());
    CHECK(homes.evacuations().unlisted().empty());
    CHECK(homes.services_on(AgentId(name)) == std::vector{name});
    CHECK(registry::all_projects(world.state.tables()).size() == 1);
  });
}

TEST_CASE("a new temporary group reads no other jobs", "[documents]") {
  CostWorld world;
  world.add("a");
  check_constant_cost([&](std::uint32_t i) {
    JobSpec job = member_of_group("g" + std::to_string(i));
    TaskSettings& settings = job.stages.front().settings;
    settings.colocate.insert(0, temporary_group_prefix);
    world.apply(SubmitJob{job, world.now});
    world.apply(jobs::record_group_home(world.state, settings, AgentId("a")).value());
    CHECK_FALSE(jobs::lacks_group_home(world.state, settings));
  });
}

TEST_CASE("placement decodes each revision of the groups once, and skips running groups",
          "[documents]") {
  const auto cost_beside = [](std::uint64_t groups) {
    CostWorld world;
    world.add("a", "cpus:100;mem:100000");
    for (std::uint64_t i = 0; i < groups; ++i)
      world.apply(SubmitJob{member_of_group("g" + std::to_string(i)), world.now});
    const auto placing = reads_of([&] { world.run(); });
    REQUIRE(world.state.open_tasks() == groups);
    CHECK(placing.second == groups);

    world.apply(SubmitJob{member_of_group("late"), world.now});
    const jobs::JobCore core(world.state, Time(), world.now, Logger());
    const auto round = [&] { CHECK(core.groups().incomplete_groups(world.now).size() == 1); };
    round();  // Builds the indexes.
    return reads_of(round).first;
  };

  CHECK(cost_beside(30) == cost_beside(3));
}

}  // namespace
}  // namespace cluster::planner
