// The whole leader, from the request to the agents' reports, visits about as many objects for one
// change in a large cluster as in a small one. Visits are rows of the state and steps through any
// ordered container, so a new scan is counted without any code of its own.
#include <cstdint>
#include <set>
#include <string>

#include "api/model/project_scope.hpp"
#include "api/wire/admin_messages.hpp"
#include "cluster/project_names.hpp"
#include "sim/combined/scene.hpp"
#include "tests/catch.hpp"

namespace cluster::sim {
namespace {

std::uint64_t& tree_steps() {
  static thread_local std::uint64_t steps = 0;
  return steps;
}

}  // namespace

// See CMakeLists.txt.
void* real_tree_step(void*) asm("__real__ZSt18_Rb_tree_incrementPSt18_Rb_tree_node_base");
void* counted_step(void*) asm("__wrap__ZSt18_Rb_tree_incrementPSt18_Rb_tree_node_base");
void* counted_const_step(void*) asm("__wrap__ZSt18_Rb_tree_incrementPKSt18_Rb_tree_node_base");

[[gnu::used]] void* counted_step(void* node) {
  ++tree_steps();
  return real_tree_step(node);
}
[[gnu::used]] void* counted_const_step(void* node) { return counted_step(node); }

namespace {

using namespace std::chrono_literals;

std::uint64_t all_visits() { return StateReadCounts::of_this_thread().rows + tree_steps(); }

class CountedCluster {
 public:
  CountedCluster() {
    cluster_.start_all();
    pass(60s);
    REQUIRE(cluster_.leader() != nullptr);
    add_project("own");
  }
  ~CountedCluster() {
    cluster_.crash_all();
    world_.end();
  }

  void grow(const std::string& kind, std::size_t count) {
    const std::size_t tasks = state().open_tasks();
    for (std::size_t i = 0; i < count; ++i) {
      const std::string project = kind == "groups" ? "own" : "p" + std::to_string(made_);
      if (kind != "groups") add_project(project);
      if (kind == "services") {
        deploy(project);
      } else {
        submit(project, kind == "waiting" ? std::to_string(1001 + 3 * i) : "0.1",
               kind == "groups" || i % 2 == 0);
      }
      pass(50ms);
    }
    pass(60s);
    REQUIRE(state().open_tasks() == tasks + (kind == "waiting" ? 0 : count));
  }

  // Returns the mean visits of a deployment or a small job. The first ones build the indexes.
  std::int64_t cost_of(JobKind kind) {
    constexpr std::int64_t changes = 16;
    std::int64_t sum = 0;
    for (std::int64_t i = -2; i < changes; ++i) {
      const std::uint64_t before = all_visits();
      const JobId job =
          kind == JobKind::service ? deploy("own") : submit("own", "0.1", true, "short");
      const std::uint64_t request = all_visits() - before;
      const auto visits = static_cast<std::int64_t>(request + pass(2s));
      if (i >= 0) sum += visits;
      INFO(scene_.why_waiting(job.value()));
      REQUIRE(state().find(job) != nullptr);
      REQUIRE(state().find(job)->tasks.front().front().state ==
              (kind == JobKind::service ? JobTask::State::launched : JobTask::State::succeeded));
    }
    return sum / changes;
  }

 private:
  static TaskClusterOptions options() {
    TaskClusterOptions chosen;
    chosen.masters = 1;
    chosen.agents = 4;
    chosen.zones = 2;
    chosen.pace = 10;
    chosen.network = {
        .subnet = 0x0a700000, .subnet_bits = 20, .range_bits = 16, .vxlan_port = 4789};
    chosen.checks_entries = false;
    chosen.snapshots.after_entries = 1'000'000;
    chosen.services.healthy_for = 100ms;
    chosen.resources = Resources::parse("cpus:1000;mem:1000000;ports:[31000-32000]").value();
    for (const std::string& need : all_needs()) chosen.features.push_back({need});
    chosen.plan = [](const TaskKey& key, const Bytes&, std::uint32_t) {
      return key.task.value().starts_with("own~short") ? TaskPlan{.runs = 10ms} : TaskPlan();
    };
    return chosen;
  }
  const ClusterState& state() { return cluster_.leader()->registry->state(); }

  std::uint64_t pass(Duration time) {
    const StateReadCounts& counts = StateReadCounts::of_this_thread();
    const Time until = world_.now() + time;
    std::uint64_t visits = 0;
    while (true) {
      const std::uint64_t rows = counts.rows;
      const std::uint64_t before = all_visits();
      if (!world_.step(until)) return visits;
      // Events of agents and of the network read no state.
      if (counts.rows != rows) visits += all_visits() - before;
    }
  }

  void add_project(const std::string& name) {
    scene_.request(wire::ChangeProjectRequest{
        .name = name, .action = wire::ProjectAction::create, .role = name});
    scene_.request(wire::SetQuotaRequest{.role = name, .limit = {{"cpus", Scalar::whole(1500)}}});
    pass(200ms);
  }
  JobId deploy(const std::string& project) {
    const std::string name = "web" + std::to_string(++made_);
    JobSpec job = job_of_user(name, JobKind::service, 1, "0.1");
    TaskSettings& settings = job.stages.front().settings;
    settings.placement = {rule_for(project == "own")};
    settings.volumes = {{.kind = VolumeKind::persistent, .source = name, .target = "/data"}};
    settings.network.mode = NetworkMode::bridge;
    settings.network.ports = {{.name = "http", .port = 80}};
    settings.network.publish = {{.port = static_cast<std::uint16_t>(10'000 + made_), .target = 80}};
    wire::DeployRequest request{.job = qualified(job, project).value()};
    add_ingress_route(request.settings, {.hosts = {name + ".example.org"}});
    scene_.request(request);
    return JobId(request.job.name + ".1");
  }
  JobId submit(const std::string& project, const std::string& cpus, bool has_group,
               const std::string& prefix = "long") {
    JobSpec job = job_of_user(prefix + std::to_string(++made_), JobKind::batch, 1, cpus);
    job.stages.front().settings.placement = {rule_for(prefix == "short")};
    if (has_group) job.stages.front().settings.colocate = job.name;
    job = qualified(job, project).value();
    scene_.request(wire::SubmitJobRequest{job});
    return job.id;
  }
  // An agent's reports may cost in proportion to its own tasks, which real machines limit.
  PlacementRule rule_for(bool is_measured) {
    return {.attribute = "zone", .value = cluster_.agents()[is_measured ? 1 : 0].zone};
  }

  World world_{1};
  Network network_{world_};
  TaskCluster cluster_{world_, network_, options()};
  Coverage coverage_;
  Scene scene_{world_, cluster_, coverage_};
  std::size_t made_ = 0;
};

}  // namespace

TEST_CASE("a scan of an ordered container is counted", "[costs]") {
  std::set<std::uint64_t> numbers;
  for (std::uint64_t i = 0; i < 100; ++i) numbers.insert(i);
  // The compiler assumes that a step changes no memory.
  const volatile std::uint64_t& steps = tree_steps();
  const std::uint64_t before = steps;

  CHECK(std::distance(numbers.begin(), numbers.end()) == 100);

  const std::uint64_t after = steps;
  CHECK(after >= before + 100);
}

TEST_CASE("a deployment and a small job visit no unrelated objects", "[costs]") {
  const std::string kind = GENERATE("services", "waiting", "groups");
  constexpr std::int64_t many = 500;
  CountedCluster small;
  CountedCluster large;
  small.grow(kind, 100);
  large.grow(kind, 100 + many);

  for (const JobKind change : {JobKind::service, JobKind::batch}) {
    CAPTURE(kind, change);
    const std::int64_t usual = small.cost_of(change);
    CHECK(large.cost_of(change) < usual + many / 2);  // A single scan would add `many`.
  }
}

}  // namespace cluster::sim
