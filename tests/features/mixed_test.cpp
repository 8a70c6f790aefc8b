// Simulates a cluster of whole nodes under faults. Each start gives a member other features.
#include <algorithm>
#include <array>
#include <map>
#include <memory>
#include <set>

#include "cluster/testing.hpp"
#include "tests/features/lean_node.hpp"

namespace cluster::test {
namespace {

using namespace std::chrono_literals;

enum class Build : std::uint8_t { core, services, schedules, complete };

std::vector<NodeFeature> features_of(Build build) {
  if (build == Build::services) return {NodeFeature::services()};
  if (build == Build::schedules) return {NodeFeature::schedules()};
  return build == Build::core ? std::vector<NodeFeature>() : NodeFeature::all();
}

class MixedCluster {
 public:
  explicit MixedCluster(std::uint64_t seed, const testing::Faults& faults)
      : sim({.seed = seed, .nodes = 4, .founders = 3, .faults = faults}) {
    const auto program = [this](testing::Node& machine) -> std::unique_ptr<Node> {
      Build& build = builds.at(machine.index());
      if (is_random) build = static_cast<Build>(sim.below(4));
      const LogOptions log = machine.log_options();
      const NodeOptions options{.directory = log.directory,
                                .listen = log.listen,
                                .log = log,
                                .opens_socket = false,
                                .digest_interval = 1s};
      auto node = Node::open_with(machine.runtime(), options, features_of(build));
      return node ? std::make_unique<Node>(*std::move(node)) : nullptr;
    };
    for (std::size_t i = 0; i < 3; ++i) sim.start(i, program);
  }

  Node& node(std::size_t i) const { return *sim.running<Node>(i); }

  void restart_as(std::size_t i, Build build) {
    is_random = false;
    builds.at(i) = build;
    sim.restart(i);
  }

  // Requires that the leadership comes to rest, and returns the leader.
  std::size_t settle() {
    sim.run_for(30s);
    const Leadership before = node(0).status().leadership;
    sim.run_for(15s);
    REQUIRE(before.leader);
    REQUIRE(node(0).status().leadership == before);
    return before.leader.value() - 1;
  }

  // Tries to create an object of some feature.
  void create(const std::string& name) {
    const std::string job = "name = '" + name + "'\nshell = 'true'\n";
    switch (sim.below(3)) {
      case 0:
        return record("services", name,
                      client.service_api().deploy(spec_of(job + "kind = 'service'")));
      case 1:
        return record("schedules", name,
                      client.schedule_api().set(spec_of(job + "schedule = '* * * * *'")));
      default: return record("teams", name, client.project_api().create(name));
    }
  }

  template <class T>
  T answer(Op<T> op) {
    return value_of(sim.wait(std::move(op)));
  }

  bool is_random = true;
  std::array<Build, 3> builds{};
  std::map<std::string, std::set<std::string>> created;  // Acknowledged names, by feature.
  testing::Cluster sim;
  // It is on the fourth machine, which never crashes.
  Client client = value_of(Client::connect(
      sim.runtime(3),
      {.masters = {sim.node(0).endpoint(), sim.node(1).endpoint(), sim.node(2).endpoint()}}));

 private:
  template <class T>
  void record(const std::string& feature, const std::string& name, Op<T> op) {
    const Result<T> result = sim.wait(std::move(op));
    if (result) {
      created[feature].insert(name);
    } else if (result.error().reason.name == "library_missing") {
      CHECK(result.error().reason.values.at("feature") == feature);
    }
  }
};

void check_leader_names_what_it_lacks(MixedCluster& members) {
  const std::size_t leader = members.settle();
  const Build build = members.builds.at(leader);
  if (std::ranges::count(members.builds, Build::complete) > 0) CHECK(build == Build::complete);
  const NodeStatus status = members.node(leader).status();
  for (const auto& [feature, names] : members.created) {
    const bool has_it = build == Build::complete ||
                        (build == Build::services && feature == "services") ||
                        (build == Build::schedules && feature == "schedules");
    CHECK(std::ranges::count(status.needed_features, feature) == (has_it ? 0 : 1));
  }
  CHECK(status.advice.empty() == status.needed_features.empty());
}

}  // namespace

TEST_CASE("members whose features change under faults lose no object, and name unmanaged ones",
          "[features][sim]") {
  const std::uint64_t seed = GENERATE(range(1U, 21U));
  INFO("seed " << seed);
  MixedCluster members(seed, testing::Faults::all());
  testing::Cluster& sim = members.sim;
  for (int i = 0; i < 30; ++i) {
    members.create("object-" + std::to_string(i));
    if (sim.chance(200)) sim.restart(sim.below(3));
    sim.run_for(1s);
  }
  sim.end_faults();
  check_leader_names_what_it_lacks(members);

  members.restart_as(0, Build::complete);
  members.settle();
  for (int i = 0; i < 3; ++i) members.create("late-" + std::to_string(i));
  REQUIRE_FALSE(members.created.empty());
  for (std::size_t i = 0; i < 3; ++i) members.restart_as(i, Build::core);
  check_leader_names_what_it_lacks(members);
  members.answer(members.node(0).registry().put("key", Bytes("the core still serves")));

  const std::size_t complete = sim.below(3);
  members.restart_as(complete, Build::complete);
  REQUIRE(members.settle() == complete);
  // Clocks differ, and a schedule is not due before the time of the member that created it.
  const Time latest = std::max({sim.node(0).now(), sim.node(1).now(), sim.node(2).now()});
  REQUIRE(sim.run_until([&] { return sim.node(complete).now() > latest; }, 2h));
  const Client& client = members.client;
  for (const std::string& name : members.created["teams"])
    CHECK(members.answer(client.project_api().get(name)).name == name);
  for (const std::string& name : members.created["schedules"])
    CHECK_FALSE(members.answer(client.schedule_api().get(name)).runs.empty());
  for (const std::string& name : members.created["services"])
    CHECK(members.answer(client.service_api().get(name)).instances == 1);
  // A member whose state differs from that of the others would have stopped.
  for (std::size_t i = 0; i < 3; ++i) CHECK(members.node(i).status().state == NodeState::serving);
  INFO(sim.report());
  CHECK_FALSE(sim.failure());
}

TEST_CASE("a request during an election waits for the member that has its feature",
          "[features][sim]") {
  const std::uint64_t seed = GENERATE(range(1U, 11U));
  INFO("seed " << seed);
  MixedCluster members(seed, testing::Faults::none());
  for (std::size_t i = 0; i < 3; ++i) members.restart_as(i, i == 2 ? Build::services : Build::core);

  CHECK(members.answer(members.client.service_api().list()).empty());
  CHECK(members.settle() == 2);
}

TEST_CASE("among members with different features, the one whose feature is in use leads",
          "[features][sim]") {
  MixedCluster members(1, testing::Faults::none());
  for (std::size_t i = 0; i < 3; ++i) members.restart_as(i, Build::schedules);
  members.settle();
  members.answer(members.client.schedule_api().set(spec_of(nightly_report)));
  for (std::size_t i = 0; i < 3; ++i) members.restart_as(i, Build::services);
  const std::size_t follower = (members.settle() + 1) % 3;

  members.restart_as(follower, Build::schedules);

  CHECK(members.settle() == follower);
}

}  // namespace cluster::test
