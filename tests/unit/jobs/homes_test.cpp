// Instances of services return to the agents with their persistent volumes.
#include "api/model/format.hpp"
#include "master/volume_reports.hpp"
#include "tests/unit/jobs/world.hpp"

namespace cluster::jobs {
namespace {

using Catch::Contains;
using Places = std::map<std::string, std::string>;  // The agents, by task.

struct HomeWorld : JobWorld {
  HomeWorld() {
    for (const char* agent : {"a1", "a2"}) add_agent(agent, all_of_agent);
  }

  // Starts a version of the service `db`, whose instances write to a volume.
  void deploy(std::uint32_t version, bool is_ordered, std::uint32_t instances = 1) {
    JobSpec job = job_of("db." + std::to_string(version), JobKind::service,
                         {stage_of("main", instances, "cpus:3")});
    job.service = "db";
    job.version = version;
    TaskSettings& settings = job.stages.front().settings;
    settings.ordered = is_ordered;
    settings.volumes = {{.kind = VolumeKind::persistent, .source = "data", .target = "/data"}};
    submit(std::move(job));
  }
  void submit_member(const std::string& name, const std::string& group,
                     const std::vector<std::string>& volumes) {
    JobSpec job = job_of(name, JobKind::batch, {stage_of("main", 1, "cpus:2")});
    TaskSettings& settings = job.stages.front().settings;
    settings.colocate = group;
    for (const std::string& one : volumes)
      settings.volumes.push_back(
          {.kind = VolumeKind::persistent, .source = one, .target = "/" + one});
    submit(std::move(job));
  }
  // The first round may only commit the group's agent.
  Places place_members_on(const std::vector<std::string>& agents) {
    Places places = place_on(agents);
    places.merge(place_on(agents));
    return places;
  }
  void stop(const std::string& job, const std::string& task) {
    apply(SetInstances{JobId(job), {{.first = 0, .is_wanted = false}}, wall});
    end(task, TaskState::killed);
  }

  // Says on which agents there is room, and carries out what the core wants.
  Places place_on(const std::vector<std::string>& agents) {
    for (const char* agent : {"a1", "a2"}) {
      const bool has_room = std::ranges::find(agents, agent) != agents.end();
      set_free(agent, has_room ? amount(all_of_agent) : amount("cpus:1"),
               {"volumes", "volumes.shared"});
    }
    pass(std::chrono::seconds(11));  // Nothing rests longer, or waits for a better agent.
    place();
    for (FirstLaunches& first : std::exchange(effects.first_launches, {})) {
      if (first.launches.empty()) {
        apply(first.homes);  // Each round proposes a group's agent, and the state accepts only one.
        continue;
      }
      REQUIRE(apply(first.homes).front().kind == ClusterEvent::Kind::document_changed);
      std::ranges::move(first.launches, std::back_inserter(effects.launches));
    }
    Places places;
    for (const JobLaunch& launch : std::exchange(effects.launches, {})) {
      REQUIRE(commit_launch(launch.task, launch.agent.value()));
      places[launch.task.id.value()] = launch.agent.value();
      volume = launch.task.settings.volumes.front().source;
    }
    return places;
  }

  std::string volume;  // The last task uses it.
};

}  // namespace

TEST_CASE("an instance returns to its volume, whichever version and leader start it", "[jobs]") {
  HomeWorld world;
  const bool is_ordered = GENERATE(true, false);
  world.deploy(1, is_ordered);
  REQUIRE(world.place_on({"a1"}) == Places{{"db.1.main.0.1", "a1"}});
  CHECK(world.volume == (is_ordered ? "db.0.data" : "data"));

  world.fail("db.1.main.0.1");
  CHECK(world.place_on({"a2"}).empty());
  CHECK_THAT(world.why(), Contains("waits for agent a1, which has its volume " + world.volume));
  world.lead();
  CHECK(world.place_on({"a2"}).empty());
  REQUIRE(world.place_on({"a1", "a2"}) == Places{{"db.1.main.0.2", "a1"}});

  world.stop("db.1", "db.1.main.0.2");
  world.deploy(2, is_ordered);
  CHECK(world.place_on({"a2"}).empty());
  CHECK(world.place_on({"a1", "a2"}) == Places{{"db.2.main.0.1", "a1"}});
}

TEST_CASE("it is stored where a volume is before its instance starts", "[jobs]") {
  HomeWorld world;
  world.deploy(1, true, 2);
  for (const char* agent : {"a1", "a2"}) world.set_free(agent, amount(all_of_agent), {"volumes"});
  world.place();
  CHECK(world.effects.launches.empty());
  REQUIRE(world.effects.first_launches.size() == 1);
  const FirstLaunches& first = world.effects.first_launches.front();
  CHECK(first.launches.size() == 2);
  CHECK(first.homes.name == "volumes/db");
  const auto volumes = parse_service_volumes(first.homes.value.view());
  REQUIRE(volumes);
  CHECK(volumes->homes == std::vector<VolumeHome>{{0, "db.0.data", "a1"}, {1, "db.1.data", "a2"}});
}

TEST_CASE("an instance waits for the agent with its volume, even if that is gone", "[jobs]") {
  HomeWorld world;
  world.deploy(1, GENERATE(true, false));
  REQUIRE(world.place_on({"a1"}).size() == 1);
  world.apply(LoseAgent{.agent = AgentId("a1"), .reason = "agent_lost", .at = world.wall});
  CHECK(world.place_on({"a2"}).empty());
  CHECK_THAT(world.why(), Contains("has been unreachable since 20"));
  world.apply(DeclareGone{.agent = AgentId("a1"), .reason = "burnt", .at = world.wall});
  // The service's controller must first look for the volume elsewhere, or give it up.
  CHECK(world.place_on({"a2"}).empty());
}

TEST_CASE("a new instance does not take the place of one that is about to start again", "[jobs]") {
  HomeWorld world;
  world.deploy(1, true, 2);
  world.apply(SetInstances{JobId("db.1"), {{.first = 0, .is_wanted = false}}, world.wall});
  REQUIRE(world.place_on({"a1"}) == Places{{"db.1.main.1.1", "a1"}});

  world.fail("db.1.main.1.1");
  world.apply(SetInstances{JobId("db.1"), {{.first = 0, .is_wanted = true}}, world.wall});

  CHECK(world.place_on({"a1"}) == Places{{"db.1.main.1.2", "a1"}});
  CHECK(world.place_on({"a2"}) == Places{{"db.1.main.0.1", "a2"}});
}

TEST_CASE("the names of volumes say to whom they belong", "[jobs]") {
  CHECK(owner_of_volume("db.0.data") == "db");
  CHECK(owner_of_volume("my.db.12.data") == "my.db");
  for (const char* name : {"data", "db.data", "0.data", ".0.data", "db..data", "db.x.data"}) {
    CHECK_FALSE(owner_of_volume(name));
  }
}

TEST_CASE("a co-location group stays on one agent until that is gone", "[jobs][colocate]") {
  HomeWorld world;
  world.submit_member("a", "g", {"data"});
  world.submit_member("b", "g", {"data"});
  CHECK(world.place_on({"a2"}).empty());
  world.lead();
  REQUIRE(world.place_on({"a1", "a2"}) == Places{{"a.main.0.1", "a2"}, {"b.main.0.1", "a2"}});
  world.finish("a.main.0.1");
  world.finish("b.main.0.1");

  world.submit_member("c", "g", {"other"});
  CHECK(world.place_members_on({"a1"}).empty());
  CHECK_THAT(world.why(), Contains("waits for agent a2, which has its co-location group g"));
  world.apply(DeclareGone{.agent = AgentId("a2"), .reason = "burnt", .at = world.wall});
  CHECK(world.place_members_on({"a1"}) == Places{{"c.main.0.1", "a1"}});
}

TEST_CASE("a temporary co-location group is forgotten after its jobs", "[jobs][colocate]") {
  HomeWorld world;
  world.submit_member("a", "temporary.a", {"a"});
  REQUIRE(world.place_members_on({"a1"}).size() == 1);
  world.submit_member("b", "temporary.b", {"b"});
  REQUIRE(world.place_members_on({"a1"}).size() == 1);
  world.finish("a.main.0.1");
  world.submit_member("c", "temporary.c", {"c"});
  REQUIRE(world.place_members_on({"a1"}).size() == 1);

  world.submit_member("d", "temporary.a", {"d"});
  world.submit_member("e", "temporary.b", {"e"});
  CHECK(world.place_members_on({"a2"}) == Places{{"d.main.0.1", "a2"}});
}

TEST_CASE("a task that changes its co-location group never starts without its data",
          "[jobs][colocate]") {
  HomeWorld world;
  world.submit_member("a", "first", {"x"});
  REQUIRE(world.place_members_on({"a1"}) == Places{{"a.main.0.1", "a1"}});
  world.submit_member("b", "second", {"y"});
  REQUIRE(world.place_members_on({"a2"}) == Places{{"b.main.0.1", "a2"}});

  world.submit_member("c", "first", {"y"});
  CHECK(world.place_members_on({"a1", "a2"}) == Places{{"c.main.0.1", "a2"}});
  world.submit_member("d", "first", {"x", "y"});
  CHECK(world.place_members_on({"a1", "a2"}).empty());
  CHECK_THAT(world.why(), Contains("its volume x is on agent a1, but y is on agent a2"));
}

TEST_CASE_METHOD(HomeWorld, "a group finds a volume that no agent has reported yet", "[jobs]") {
  master::VolumeReports reports;
  for (const char* agent : {"a1", "a2"}) reports.set(AgentId(agent), "{}");
  volume_reports = &reports;
  deploy(1, false);
  REQUIRE(place_on({"a1"}).size() == 1);

  submit_member("backup", "group", {"data"});

  CHECK(place_members_on({"a2"}).empty());
  CHECK(place_members_on({"a1", "a2"}) == Places{{"backup.main.0.1", "a1"}});
}

TEST_CASE_METHOD(HomeWorld, "an instance gets no second copy of a shared volume", "[jobs]") {
  master::VolumeReports reports;
  for (const char* agent : {"a1", "a2"}) reports.set(AgentId(agent), "{}");
  volume_reports = &reports;
  deploy(1, false);
  REQUIRE(place_on({"a1"}).size() == 1);
  submit_member("writer", "group", {"logs"});
  REQUIRE(place_members_on({"a2"}).size() == 1);
  stop("db.1", "db.1.main.0.1");

  JobSpec next = state.find(JobId("db.1"))->spec;
  next.id = JobId("db.2");
  next.version = 2;
  next.stages[0].settings.colocate = "group";
  next.stages[0].settings.volumes.push_back(
      {.kind = VolumeKind::persistent, .source = "logs", .target = "/logs"});
  submit(next);

  CHECK(place_members_on({"a1", "a2"}).empty());
  CHECK_THAT(why(), Contains("but logs is on agent a2"));
}

TEST_CASE_METHOD(HomeWorld, "jobs without a group wait for the agent of their volume", "[jobs]") {
  master::VolumeReports reports;
  for (const char* agent : {"a1", "a2"}) reports.set(AgentId(agent), "{}");
  volume_reports = &reports;
  submit_member("first", "", {"data"});
  REQUIRE(place_members_on({"a1"}) == Places{{"first.main.0.1", "a1"}});
  finish("first.main.0.1");
  apply(LoseAgent{.agent = AgentId("a1"), .reason = "agent_lost", .at = wall});
  reports.remove(AgentId("a1"));
  lead();

  const std::string kind = GENERATE("batch", "submitted service", "service", "reader");
  CAPTURE(kind);
  JobSpec next = job_of("next", kind == "batch" ? JobKind::batch : JobKind::service,
                        {stage_of("main", 1, "cpus:1")});
  if (kind == "service" || kind == "reader") {
    next.service = "next";
    next.version = 1;
  }
  next.stages[0].settings.volumes = {{.kind = VolumeKind::persistent,
                                      .source = "data",
                                      .target = "/data",
                                      .read_only = kind == "reader"}};
  submit(next);

  CHECK(place_members_on({"a2"}).empty());
  CHECK_THAT(why(), Contains("waits for agent a1, which has its volume data"));
  apply(DeclareGone{.agent = AgentId("a1"), .reason = "burnt", .at = wall});
  CHECK(place_members_on({"a2"}) == Places{{"next.main.0.1", "a2"}});
}

TEST_CASE_METHOD(HomeWorld, "instances of a service share a volume only on request", "[jobs]") {
  const std::string wish = GENERATE("none", "shared", "per_instance", "colocate", "earlier job");
  CAPTURE(wish);
  const auto raise_format = [&] {
    apply(RaiseFormat{.format = registry::format_of_safe_defaults, .by = "test"});
  };
  if (wish != "earlier job") raise_format();
  JobSpec job = job_of("db.1", JobKind::service, {stage_of("main", 2, "cpus:2")});
  job.service = "db";
  job.version = 1;
  TaskSettings& settings = job.stages[0].settings;
  settings.colocate = wish == "colocate" ? "group" : "";
  settings.volumes = {{.kind = VolumeKind::persistent,
                       .source = "data",
                       .target = "/data",
                       .shared = wish == "shared",
                       .per_instance = wish == "per_instance"}};
  submit(job);
  if (wish == "earlier job") raise_format();

  REQUIRE(place_members_on({"a1"}).size() == (wish == "none" ? 1 : 2));
  if (wish != "none") return;
  CHECK_THAT(why(), Contains("another instance writes to its volume data on agent a1"));
  fail("db.1.main.0.1");
  CHECK(place_on({"a1"}) == Places{{"db.1.main.0.2", "a1"}});
  CHECK(place_on({"a1", "a2"}) == Places{{"db.1.main.1.1", "a2"}});
}

TEST_CASE_METHOD(HomeWorld, "jobs that write to one volume take turns", "[jobs]") {
  apply(RaiseFormat{.format = registry::format_of_safe_defaults, .by = "test"});
  master::VolumeReports reports;
  for (const char* agent : {"a1", "a2"}) reports.set(AgentId(agent), "{}");
  volume_reports = &reports;
  deploy(1, false);
  REQUIRE(place_on({"a1"}).size() == 1);

  submit_member("first", "", {"data"});
  CHECK(place_members_on({"a1", "a2"}).empty());
  CHECK_THAT(why(), Contains("service db writes to its volume data"));
  submit_member("second", "", {"data"});
  stop("db.1", "db.1.main.0.1");
  REQUIRE(place_members_on({"a1", "a2"}) == Places{{"first.main.0.1", "a1"}});
  finish("first.main.0.1");
  REQUIRE(place_members_on({"a1", "a2"}) == Places{{"second.main.0.1", "a1"}});

  deploy(2, false);
  CHECK(place_members_on({"a1", "a2"}).empty());
  CHECK_THAT(why(), Contains("job second writes to its volume data"));
  finish("second.main.0.1");
  CHECK(place_members_on({"a1", "a2"}) == Places{{"db.2.main.0.1", "a1"}});
}

TEST_CASE_METHOD(HomeWorld, "a task with a writable bind mount is not replaced while it may write",
                 "[jobs]") {
  apply(RaiseFormat{.format = registry::format_of_safe_defaults, .by = "test"});
  const bool is_read_only = GENERATE(false, true);
  JobSpec job = job_of("writer", JobKind::service, {stage_of("main", 1, "cpus:2")});
  job.stages[0].settings.volumes = {
      {.source = "/srv", .target = "/srv", .read_only = is_read_only}};
  submit(job);
  REQUIRE(place_on({"a1"}).size() == 1);

  apply(LoseAgent{.agent = AgentId("a1"), .reason = "agent_lost", .at = wall});

  CHECK(place_on({"a2"}).empty() == !is_read_only);
}

}  // namespace cluster::jobs
