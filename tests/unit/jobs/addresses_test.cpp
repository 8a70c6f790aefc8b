// Tests the subnets of agents and the addresses of tasks.
#include "base/task/check_label.hpp"
#include "base/task/extra_ports.hpp"
#include "base/task/task_ports.hpp"
#include "master/state/digest.hpp"
#include "tests/unit/jobs/world.hpp"

namespace cluster::jobs {
namespace {

struct AddressWorld : JobWorld {
  explicit AddressWorld(std::uint32_t format = registry::format_oldest_served) : JobWorld(format) {}

  // The range has two subnets. Returns the granted one.
  std::string join(const std::string& id, const std::string& wanted = "10.112.1.0/24") {
    const AgentNetwork network{.subnet = parse_subnet_address(wanted)->address,
                               .subnet_bits = 24,
                               .range_bits = 23,
                               .vxlan_port = 4789,
                               .site = site};
    apply(RegisterAgent{
        {.id = AgentId(id), .hostname = id, .total = amount(machine), .network = network}});
    set_free(id, amount(machine), all_needs());
    return task_address_text(state.find(AgentId(id))->network.subnet);
  }
  static StageSpec stage(std::uint32_t count) {
    StageSpec made = stage_of("m", count);
    made.settings.network.mode = NetworkMode::cluster;
    return made;
  }
  std::vector<TaskSpec> run(const std::string& job, const StageSpec& spec) {
    submit(job_of(job, JobKind::batch, {spec}));
    place();
    return placed();
  }
  bool commit(const TaskSpec& task, const TaskSpec& with_address_of) {
    TaskRecord record{.key = {jobs_framework(), task.id},
                      .agent = AgentId("a"),
                      .resources = task.resources,
                      .job = task.job,
                      .launched_at = wall};
    record.details = TaskDetails{.address = address_of_task(with_address_of).value().address};
    return apply(LaunchTask{record}).front().kind == ClusterEvent::Kind::task_launched;
  }
  // Launches one task, and returns its address.
  std::string launch(const std::string& job) {
    const TaskSpec task = run(job, stage(1)).at(0);
    REQUIRE(commit(task, task));
    CHECK(state.digest() == registry::recompute_digest(state));
    return task.command.environment.at("CLUSTER_ADDRESS");
  }

  std::string site;  // The agents that join next get this site.
  static constexpr std::string_view machine = "cpus:1000;ports:[31000-31099]";
};

}  // namespace

TEST_CASE("agents get different subnets until the range is exhausted", "[jobs][addresses]") {
  AddressWorld world;
  CHECK(world.join("a") == "10.112.1.0");
  CHECK(world.join("b") == "10.112.0.0");
  CHECK(world.join("b") == "10.112.0.0");
  CHECK(world.join("c").empty());

  world.apply(DeclareGone{.agent = AgentId("a")});
  CHECK(world.join("c") == "10.112.1.0");
}

TEST_CASE("an agent keeps its subnet while tasks use it", "[jobs][addresses]") {
  AddressWorld world;
  world.join("a");
  world.launch("j");
  CHECK(world.join("a", "10.200.0.0/24") == "10.112.1.0");

  world.finish("j.m.0.1");
  CHECK(world.join("a", "10.200.0.0/24") == "10.200.0.0");
}

TEST_CASE("tasks wait for a subnet instead of opening ports", "[jobs][addresses]") {
  AddressWorld world(9);
  CHECK(world.join("a").empty());
  CHECK(world.run("j", AddressWorld::stage(1)).empty());
  CHECK_THAT(world.why(), Catch::Contains("has no subnet"));
}

TEST_CASE("addresses rotate, also under a new leader", "[jobs][addresses]") {
  AddressWorld world;
  world.join("a");
  CHECK(world.launch("first") == "10.112.1.2");
  world.finish("first.m.0.1");
  CHECK(world.launch("second") == "10.112.1.3");

  world.lead();
  world.join("a");
  CHECK(world.launch("third") == "10.112.1.4");
}

TEST_CASE("a full subnet holds back only tasks that need an address", "[jobs][addresses]") {
  AddressWorld world;
  world.join("a");
  const std::vector<TaskSpec> tasks = world.run("j", AddressWorld::stage(255));
  REQUIRE(tasks.size() == 253);
  CHECK(world.run("plain", stage_of("m", 1)).size() == 1);
  for (const TaskSpec& task : tasks) REQUIRE(world.commit(task, task));
  CHECK_THAT(world.why(), Catch::Contains("no free address"));

  world.finish(tasks[7].id.value());
  world.place();
  const std::vector<TaskSpec> next = world.placed();
  REQUIRE(next.size() == 1);
  CHECK(address_of_task(next[0]) == address_of_task(tasks[7]));

  world.join("b");
  world.place();
  CHECK(world.placed_on() == std::map<std::string, int>{{"b", 1}});
}

TEST_CASE("the state refuses an address that is in use", "[jobs][addresses]") {
  AddressWorld world;
  world.join("a");
  const std::vector<TaskSpec> tasks = world.run("j", AddressWorld::stage(2));
  CHECK(world.commit(tasks.at(0), tasks.at(0)));
  CHECK_FALSE(world.commit(tasks.at(1), tasks.at(0)));
}

TEST_CASE("members of a gang get each other's task addresses", "[jobs][addresses]") {
  AddressWorld world;
  world.join("a");
  StageSpec stage = AddressWorld::stage(2);
  stage.settings.gang = true;
  const auto environment = world.run("g", stage).at(1).command.environment;
  CHECK(environment.at("CLUSTER_PEERS") == "10.112.1.2:31000,10.112.1.3:31001");
  CHECK(environment.at("MASTER_ADDR") == "10.112.1.2");
}

TEST_CASE("a rootless gang uses its addresses only behind one router", "[jobs][addresses]") {
  const bool shares_router = GENERATE(true, false);
  AddressWorld world;
  world.site = std::string(local_site_prefix) + "one";
  world.join("a");
  if (!shares_router) world.site += "-more";
  world.join("b");
  StageSpec stage = AddressWorld::stage(2);
  stage.settings.gang = true;
  stage.resources = amount("cpus:600");

  const std::vector<TaskSpec> tasks = world.run("g", stage);

  const auto& environment = tasks.at(0).command.environment;
  CHECK((environment.at("MASTER_ADDR") == environment.at("CLUSTER_ADDRESS")) == shares_router);
}

TEST_CASE("an earlier agent on the task network takes internal tasks", "[jobs][addresses]") {
  TaskSettings settings;
  settings.network = {.mode = NetworkMode::cluster, .internal = true};
  CHECK(unmet_need(needs_of(settings), {{"network.cluster", ""}, {"network.address", ""}}).empty());
  CHECK(!unmet_need(needs_of(settings), {{"network.cluster", ""}, {"network.address", "no root"}})
             .empty());
}

TEST_CASE("a dynamic port avoids the ports that jobs publish", "[jobs][addresses]") {
  AddressWorld world;
  world.join("a");
  StageSpec publisher = AddressWorld::stage(1);
  publisher.settings.network.publish = {{.port = 31000, .target = 80}};
  world.submit(job_of("publisher", GENERATE(JobKind::batch, JobKind::service), {publisher}));
  world.place();
  REQUIRE(world.placed().size() == 1);
  StageSpec other = stage_of("m", 1);
  other.settings.network.ports = {{.name = "http"}};

  const Resources given = world.run("other", other).at(0).resources;

  CHECK(given.contains(amount("ports:[31001-31001]")));
}

TEST_CASE("ports of EXPOSE are not mapped where nothing keeps other machines from them",
          "[jobs][addresses]") {
  const std::uint32_t format = GENERATE(12u, 13u);
  const std::string host = GENERATE("127.0.0.1", "10.0.0.7");
  AddressWorld world(format);
  AgentRecord agent{.id = AgentId("a"), .hostname = "a", .total = amount(AddressWorld::machine)};
  agent.endpoint = {host, 7002};
  world.apply(RegisterAgent{agent});
  std::vector<std::string> features = all_needs();
  std::erase(features, need_of_task_address);
  world.set_free("a", agent.total, features);
  StageSpec stage = AddressWorld::stage(1);
  stage.settings.image = "redis";

  world.submit(job_of("cache", JobKind::service, {stage}));
  world.place();

  const bool is_closed = format == 13 && host != "127.0.0.1";
  CHECK(count_ports(world.placed().at(0).resources) == (is_closed ? 0 : 8));
}

TEST_CASE("only jobs of the current format check the address of their clients",
          "[jobs][addresses]") {
  const std::uint32_t format = GENERATE(12u, 13u);
  AddressWorld world(format);
  world.join("a");
  StageSpec stage = AddressWorld::stage(1);
  stage.settings.checks = {{.kind = CheckKind::tcp, .port = 80}};
  CHECK(world.run("j", stage).at(0).labels.contains(check_host_label) == (format == 13));
}

TEST_CASE("extra ports leave out declared and malformed ones", "[jobs][addresses]") {
  NetworkSettings network{.ports = {{.port = 80}}};
  network.publish = {{.port = 8443, .target = 443}};
  CHECK(extra_ports_text(extra_ports(network, "80/tcp 80/udp 443 6379 0 70000 9/sctp x")) ==
        "443/tcp 80/udp 6379/tcp");
}

}  // namespace cluster::jobs
