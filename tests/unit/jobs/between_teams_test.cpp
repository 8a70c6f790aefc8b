// Tests that one team's priorities, ports and offers take nothing from another team.
#include "api/model/service.hpp"
#include "base/task/task_ports.hpp"
#include "master/state/teams.hpp"
#include "tests/unit/jobs/eviction_world.hpp"

namespace cluster::jobs {
namespace {

struct TwoTeamWorld : EvictionWorld {
  TwoTeamWorld() {
    for (const char* name : {"shop", "lab"}) set_team(name);
    add("a", "cpus:4;ports:[31000-31999]");
  }

  void set_team(const std::string& name, bool outranks_others = false) {
    TeamRecord team;
    team.name = team.role = name;
    team.outranks_others = outranks_others;
    apply(documents::teams.write(name, team, documents::teams.find(state, name).revision()));
    REQUIRE(registry::team_of_role(state.tables(), name) == name);
  }
  void submit_ranked(const std::string& id, const std::string& role, std::uint32_t priority,
                     TaskClass task_class = TaskClass::batch) {
    JobSpec job = job_in(id, 4, task_class, role);
    job.stages[0].settings.priority = priority;
    submit(job);
  }
  void submit_ports(const std::string& id, const std::string& role, const std::string& ports,
                    JobKind kind = JobKind::batch) {
    submit(job_in(id, 1, TaskClass::standard, role, kind, "cpus:0.1;ports:" + ports));
    go_on();
  }
};

}  // namespace

TEST_CASE("a team preempts another only if an administrator allows it", "[jobs][teams]") {
  TwoTeamWorld world;
  world.submit_ranked("night", "shop", 0);
  world.go_on();

  world.submit_ranked("rush", "lab", 1'000'000, GENERATE(TaskClass::batch, TaskClass::production));
  CHECK(world.go_on().empty());

  world.set_team("lab", true);
  world.pass(std::chrono::seconds(5));
  CHECK(world.effects.evictions.at(0).why == "for a task of another job, which is more important");
  world.go_on();
  CHECK(world.running("rush") == 4);
}

TEST_CASE("a team preempts its own tasks and best-effort ones, and yields to other roles",
          "[jobs][teams]") {
  TwoTeamWorld world;
  world.submit_ranked("idle", "shop", 9, TaskClass::best_effort);
  world.go_on();

  world.submit_ranked("low", "lab/a", 1);
  CHECK(world.go_on().size() == 4);
  world.submit_ranked("high", "lab/b", 9);
  CHECK(world.go_on().size() == 4);
  world.submit_ranked("admin", "ops", 1);
  CHECK(world.go_on().size() == 4);
  CHECK(world.running("admin") == 4);
}

TEST_CASE("priorities order a team's waiting jobs within its share", "[jobs][teams]") {
  TwoTeamWorld world;
  world.submit_ranked("low", GENERATE("lab", "lab/a"), 1);
  world.submit_ranked("high", "lab", 5);
  world.submit_ranked("plain", "shop", 0);

  CHECK(world.go_on().empty());

  CHECK(world.running("high") == 2);
  CHECK(world.running("plain") == 2);
}

TEST_CASE("a team's job that fits nowhere does not hold back its others", "[jobs][teams]") {
  TwoTeamWorld world;
  world.submit(job_in("huge", 1, TaskClass::production, "lab", JobKind::batch, "cpus:99"));
  world.submit_ranked("low", "lab", 0);
  world.go_on();
  CHECK(world.running("low") == 4);
}

TEST_CASE("a team holds machines only against roles with a larger share", "[jobs][teams]") {
  TwoTeamWorld world;
  JobSpec timed = job_in("timed", 1, TaskClass::standard, "shop");
  timed.stages[0].settings.time_max = std::chrono::hours(24);
  world.set_free("a", amount("cpus:4"), {"time_max"});
  world.submit(timed);
  world.go_on();
  world.submit(job_in("large", 1, TaskClass::batch, "lab", JobKind::batch, "cpus:4"));
  world.go_on();
  CHECK(world.why().ends_with("when a task of another role ends on a"));

  world.submit(job_in("more", 1, TaskClass::standard, "shop"));
  world.submit(job_in("first", 1, TaskClass::standard, "ops"));
  world.go_on();

  CHECK(world.running("more") == 0);
  CHECK(world.running("first") == 1);
}

TEST_CASE("a role's tasks wait at its limit for ports", "[jobs][teams]") {
  TwoTeamWorld world;
  world.apply(SetQuota{.role = "ops", .guarantee = {}, .limit = {{"ports", Scalar::whole(10)}}});
  world.submit_ports("first", "ops/a", "[31000-31005]");

  world.submit_ports("second", "ops/b", "[31010-31014]");
  CHECK(world.why().starts_with(
      "role ops would exceed its limit of 10 ports: it uses 6 and asks for 5"));

  world.finish("first.main.0.1");
  world.go_on();
  CHECK(world.running("second") == 1);
}

TEST_CASE("a team grows to half of all ports, and keeps what it had before", "[jobs][teams]") {
  TwoTeamWorld world;
  world.submit_ports("old", "ops", "[31000-31799]", JobKind::service);
  world.set_team("ops");

  world.submit_ports("new", "ops", "[31900-31900]");
  CHECK(world.why().starts_with("role ops would exceed its limit of 500 ports"));

  world.fail("old.main.0.1");
  world.pass(std::chrono::minutes(1));
  world.go_on();
  CHECK(world.running("old") == 1);
}

TEST_CASE("a team leaves half of each agent's ports to others", "[jobs][teams]") {
  TwoTeamWorld world;
  world.add("b", "cpus:1;ports:[31000-31999]");

  world.submit_ports("all", "lab", "[31000-31999]");
  CHECK(world.why().starts_with("role lab would exceed its limit of 500 ports on agent a"));

  world.submit_ports("first", "lab", "[31000-31399]");
  world.submit_ports("second", "lab", "[31400-31799]");
  for (const char* agent : {"a", "b"})
    CHECK(world.allocator->ports_of("lab", AgentId(agent)) == 400);
}

TEST_CASE("a task does not get the port of another team's TCP route", "[jobs][teams]") {
  TwoTeamWorld world;
  ServiceRecord routed;
  routed.name = "db";
  routed.versions.emplace_back().settings.expose = ExposeSettings{.tcp = 31000};
  world.apply(documents::services.write("db", routed, 0));
  JobSpec job = job_in("web", 1, TaskClass::standard, "lab");
  job.stages[0].settings.network.ports = {{.name = "http"}};

  world.submit(job);
  world.offer("a", "cpus:4;ports:[31000-31999]", needs_of(job.stages[0].settings));

  CHECK(first_ports(world.placed().at(0).resources, 2) == std::vector<std::uint64_t>{31001});
}

TEST_CASE("an overdue offer yields to a job that it holds back, before other frameworks",
          "[jobs][teams]") {
  TwoTeamWorld world;
  world.submit_ports("busy", "shop", "[31001-31001]");
  const FrameworkId hung("hung");
  world.apply(RegisterFramework{{.id = hung, .name = "hung", .role = "lab"}});
  world.allocator->add_framework(hung, "lab");
  const std::vector<Grant> offers = world.allocator->allocate(world.now);
  const auto claimed = [&] {
    world.now += std::chrono::seconds(1);
    return world.core->claim_overdue_offers(
        world.now,
        {.allocator = *world.allocator, .facts_of = {}, .overdue_offers = [&] { return offers; }});
  };
  world.submit_ports("never", "shop", "[80-80]");
  CHECK(claimed().empty());

  world.submit_ports("web", "shop", "[31000-31000]");
  REQUIRE(claimed() == std::vector{AgentId("a")});
  world.allocator->recover(hung, AgentId("a"), offers.at(0).resources);
  CHECK(world.allocator->allocate(world.now).empty());
  world.go_on();

  CHECK(world.running("web") == 1);
  CHECK(claimed().empty());
  CHECK(world.allocator->allocate(world.now).size() == 1);
}

}  // namespace cluster::jobs
