// Tests that volumes leave an evacuated agent together with the tasks that use them.
#include <cstdlib>
#include <sstream>

#include "api/model/schedule.hpp"
#include "api/wire/spec_codec.hpp"
#include "base/text/base64.hpp"
#include "master/jobs/held/volume_reservations.hpp"
#include "tests/unit/services/evacuation_world.hpp"

namespace cluster::services {
namespace {

using Catch::Contains;
using SetStep = VolumeSetStep;
using VolumeNames = std::set<std::string>;

void start_shop(EvacuationWorld& world, const std::string& project = "") {
  world.start(world.user("db", {"data"}, "app", project));
  world.start(world.user("web", {"shared"}, "app", project),
              {.depends_on = {qualified_name(project, "db")}});
  world.start(world.user("worker", {"shared"}, "app", project));
}

// Tasks without a group start without their data when an agent in service is lost.
void inject_evacuation_fault(EvacuationWorld& world, bool are_all_grouped) {
  const std::string name = "a" + std::to_string(world.random.below(4));
  const AgentId id(name);
  const AgentRecord agent = *world.state.find(id);
  JobSpec next = world.user("db", {"data"}, "app", "north");
  next.stages.front().command.shell = std::to_string(world.random.next());
  if (!world.is_up(id)) {
    world.silent.erase(id);
    return world.add_agent(name);
  }
  switch (world.random.below(8)) {
    case 0: world.silent.insert(id); break;
    case 1:
      if (are_all_grouped || is_evacuated(agent) || world.disks[name].empty()) world.lose(name);
      break;
    case 2: world.deploy(next); break;
    case 3: world.activate(name); break;
    case 4: world.evacuate(name); break;
    case 5:
      if (!world.running.empty())
        world.end(TaskId(world.running.begin()->first), TaskState::failed);
      break;
    default: world.fail_over();
  }
}

}  // namespace

TEST_CASE("a group moves only where the reservations suit each member", "[evacuation]") {
  EvacuationWorld world;
  const std::string bound = GENERATE("db", "web");
  for (const std::string name : {"db", "web"}) {
    JobSpec member = world.user(name, {"shared"}, "app");
    member.stages.front().settings.role = "shop";
    if (name == bound) member.stages.front().settings.reserved = ReservedResources::only;
    world.start(member);
  }
  world.activate("a1");

  world.evacuate("a0");
  world.pass(400);

  CHECK(world.on("a0") == 2);
  CHECK_THAT(world.sets().at(0).problem, Contains("is reserved for role shop"));
}

TEST_CASE("a group runs until one agent has room for all of it", "[evacuation]") {
  EvacuationWorld world;
  start_shop(world);
  world.apply(RegisterAgent{{.id = AgentId("small"), .total = Resources::parse("cpus:2").value()}});
  world.evacuate("a0");
  world.pass(400);

  CHECK(world.on("a0") == 3);
  CHECK_THAT(world.sets().at(0).problem, Contains("no room for cpus:3"));
  CHECK(jobs::demand_of_sets(world.state).at(0).job.stages[0].resources.to_string() == "cpus:3");

  world.activate("a1");
  world.pass_until(SetStep::stopping);
  CHECK(jobs::demand_of_sets(world.state).empty());
  CHECK(jobs::reservations_of_sets(world.homes, AgentId("a0")).at(0).agent == AgentId("a1"));
  for (int i = 0; i < 50 && world.ready("web") > 0; ++i) world.tick();
  CHECK(world.ready("db") == 1);
  world.pass(60);

  CHECK(world.on("a1") == 3);
  CHECK(world.sets().empty());
  CHECK(world.live_on("a0").empty());
  CHECK(world.disks["a1"]["shared"].identity.id == world.disks["a0"]["shared"].identity.id);
  CHECK(world.disks["a1"]["shared"].identity.role == "*");
}

TEST_CASE("idle volumes move, and later tasks find them", "[evacuation]") {
  EvacuationWorld world;
  JobSpec ordered = world.user("queue", {"log"});
  ordered.stages.front().settings.ordered = true;
  world.start(ordered);
  start_shop(world);
  for (const char* name : {"web", "worker", "db", "queue"})
    REQUIRE(world.change(name, wire::ServiceAction::remove) == "");
  for (const char* name : {"in", "out"}) {
    world.start_batch(world.user(name, {name}));
    world.apply(StopJob{JobId(name), "done", world.wall});
  }
  JobSpec nightly = world.user("nightly", {"in", "out"});
  nightly.kind = JobKind::batch;
  nightly.stages.front().settings.placement = {{"agent", PlacementOperator::like, "a[02]"}};
  ScheduleRecord schedule{.name = "nightly"};
  append_base64(wire::encode(nightly).view(), schedule.job);
  world.apply(SetDocument{document_of_schedule("nightly"), Bytes(to_json(schedule)), 0, {}, {}});
  world.pass(30);
  REQUIRE(world.running.empty());

  for (const char* agent : {"a1", "a2", "a3"}) world.activate(agent);
  world.evacuate("a0");
  world.pass(100);

  CHECK(world.live_on("a0").empty());
  CHECK(world.live_on("a2") == VolumeNames{"in", "out"});
  world.activate("a0");
  world.start_batch(nightly);
  world.start(ordered);
  start_shop(world);
  CHECK(world.running.size() == 5);
}

TEST_CASE("the layer of a stopped container stays with its project's volumes", "[evacuation]") {
  EvacuationWorld world;
  start_shop(world);
  world.disks["a0"]["layer-1"] = world.disks["a0"]["data"];
  world.pass(10);
  world.evacuate("a0");
  world.pass(30);
  REQUIRE(world.sets().size() == 1);
  CHECK(world.sets().front().has("layer-1"));
}

TEST_CASE("a cancelled drain leaves one usable copy", "[evacuation]") {
  const SetStep step = GENERATE(SetStep::copying, SetStep::stopping, SetStep::finishing,
                                SetStep::arriving, SetStep::switching, SetStep::retiring);
  EvacuationWorld world;
  world.start(world.user("wiki", {"pages", "shared"}));
  world.start_batch(world.user("index", {"shared"}));
  world.activate("a1");
  world.evacuate("a0");
  world.pass_until(step);

  world.activate("a0");
  world.pass(100);

  const bool has_moved = step >= SetStep::arriving;
  CHECK(world.on(has_moved ? "a1" : "a0") == 2);
  CHECK(world.live_on(has_moved ? "a0" : "a1").empty());
  CHECK(world.homes.evacuations().all().empty());
  for (const auto& [place, arrival] : world.arrivals) CHECK_FALSE(arrival.writes);
}

TEST_CASE("a set takes another target if its own fails or is gone", "[evacuation]") {
  const SetStep step = GENERATE(SetStep::copying, SetStep::finishing, SetStep::arriving);
  EvacuationWorld world;
  start_shop(world);
  world.activate("a1");
  world.evacuate("a0");
  world.pass_until(step);
  world.activate("a2");

  if (GENERATE(true, false)) {
    world.apply(DeclareGone{AgentId("a1"), "burnt", world.wall});
  } else {
    world.on_volume = [](const VolumeRequest& request) -> Result<wire::VolumeProgress> {
      if (request.agent == AgentId("a1") && request.change.name == "shared" &&
          request.change.action <= wire::VolumeAction::adopt)
        return Error{Errc::not_found, "its copy was removed"};
      return wire::VolumeProgress{.is_done = true};
    };
  }
  world.pass(100);

  CHECK(world.on("a2") == 3);
  CHECK(world.live_on("a1").empty());
}

TEST_CASE("tasks wait for a source that is lost before the last copy", "[evacuation]") {
  EvacuationWorld world;
  world.start(world.user("wiki", {"pages"}));
  world.activate("a1");
  world.evacuate("a0");
  world.pass_until(SetStep::finishing);

  world.lose("a0");
  world.pass(100);
  CHECK(world.running.empty());
  CHECK(jobs::demand_of_sets(world.state).empty());
  CHECK(world.arrivals.at({"a1", "pages"}).writes);

  world.add_agent("a0");
  world.pass(100);
  CHECK(world.on("a1") == 1);
}

TEST_CASE("a deployment waits for the move, which follows its rules", "[evacuation]") {
  EvacuationWorld world;
  JobSpec wiki = world.user("wiki", {"pages"});
  wiki.stages.front().settings.placement = {{.attribute = "agent", .value = "a0"}};
  world.start(wiki);
  world.activate("a1");
  world.evacuate("a0");
  world.pass(20);
  CHECK_THAT(world.sets().at(0).problem, Contains("placement rule"));

  wiki.stages.front().settings.placement.front().value = "a2";
  world.start(wiki, {.deployment = {.deadline = std::chrono::seconds(10)}});
  world.pass(200);
  CHECK(world.ready("wiki", 1) == 1);
  CHECK_THAT(world.service("wiki").deployment->message, Contains("drained agent"));

  world.activate("a2");
  world.pass(100);
  CHECK(world.deployment("wiki") == DeploymentState::succeeded);
  CHECK(world.on("a2") == 1);
}

TEST_CASE("a volume never replaces another of the same name", "[evacuation]") {
  EvacuationWorld world;
  world.are_names_unique = false;
  world.activate("a1");
  world.start(world.user("ours", {"data"}));
  world.start(world.user("theirs", {"data"}));
  world.evacuate("a0");
  world.pass(100);

  CHECK(world.on("a0") == 1);
  CHECK_THAT(world.sets().at(0).problem, Contains("same name"));
  const JobSpec wanted = jobs::demand_of_sets(world.state).at(0).job;
  CHECK(jobs::PlacementRules::why_never(wanted, 0, *world.state.find(AgentId("a1"))) != "");

  const bool is_forced = GENERATE(true, false);
  if (is_forced) world.evacuate("a0", evacuated_by_force);
  world.activate("a2");
  world.pass(100);
  CHECK(world.on("a2") == (is_forced ? 0 : 1));  // A service waits for a volume that stays.
  CHECK(world.live_on("a0").empty() != is_forced);
}

TEST_CASE("the sets of a replicated service stop one after another", "[evacuation]") {
  EvacuationWorld world;
  world.are_names_unique = false;
  world.activate("a1");
  JobSpec store = world.user("store", {"data", "shared"});
  store.stages.front().instances = 2;
  store.stages.front().settings.ordered = GENERATE(true, false);
  world.start(store);
  for (const char* agent : {"a0", "a1"}) world.evacuate(agent);
  for (const char* agent : {"a2", "a3"}) world.activate(agent);

  for (int i = 0; i < 200; ++i) {
    world.tick();
    REQUIRE(world.ready("store") >= 1);
  }

  CHECK(world.on("a2") == 1);
  CHECK(world.on("a3") == 1);
  CHECK(world.acknowledged.size() == 4);
}

TEST_CASE("a volume of every agent stays unless another service uses it", "[evacuation]") {
  EvacuationWorld world;
  world.start(world.user("wiki", {"shared"}));
  world.start(world.user("shipper", {"shared", "shared-state"}), {.every_agent = true});

  world.evacuate("a0");
  world.pass(30);

  REQUIRE(world.sets().size() == 1);
  CHECK(world.sets().front().volumes == std::vector<std::string>{"shared"});
  CHECK(world.ready("wiki") == 1);
}

TEST_CASE("a deployment can repair the instance that a set waits for", "[evacuation]") {
  EvacuationWorld world;
  world.are_names_unique = false;
  world.activate("a1");
  JobSpec store = world.user("store", {"data"});
  store.stages.front().instances = 2;
  world.start(store);
  for (auto& [task, process] : world.running) {
    if (process.agent == AgentId("a1")) process.ready_at = time_never;
  }
  world.activate("a2");
  world.evacuate("a0");
  world.pass(50);
  CHECK_THAT(world.sets().at(0).problem, Contains("too few other instances"));

  store.stages.front().command.shell = "two";
  world.start(store);
  world.pass(100);

  CHECK(world.ready("store", 2) == 2);
  CHECK(world.acknowledged.size() == 2);
}

TEST_CASE("only tasks that could follow a volume wait for a silent agent's list", "[evacuation]") {
  EvacuationWorld world;
  world.silent.emplace("a0");
  world.evacuate("a0");
  world.activate("a1");

  world.start(world.user("wiki", {"pages"}));
  world.start_batch(world.user("report", {"figures"}));
  CHECK(world.ready("wiki") == 1);
  CHECK(world.on("a1") == 1);

  world.silent.clear();
  world.pass(30);
  CHECK(world.on("a1") == 2);
}

TEST_CASE("restored masters find the move that they have forgotten", "[evacuation]") {
  EvacuationWorld world;
  start_shop(world);
  world.activate("a1");
  world.evacuate("a0");
  world.pass_until(GENERATE(SetStep::copying, SetStep::finishing, SetStep::arriving));
  std::vector<DocumentRecord> backup;
  for (const auto& [name, document] : world.state.documents()) backup.push_back(document);
  world.pass(100);
  REQUIRE(world.on("a1") == 3);

  while (!world.running.empty()) world.end(TaskId(world.running.begin()->first), TaskState::lost);
  for (const DocumentRecord& one : backup) {
    const std::uint64_t revision = world.state.documents().at(one.name).revision;
    world.apply(SetDocument{one.name, one.value, revision, {}, {}});
  }
  world.apply(BeginTerm{.term = 2, .leader = NodeId(1), .cluster = ClusterUid(2)});
  world.fail_over();
  world.pass(100);

  CHECK(world.on("a1") == 3);
  CHECK(world.sets().empty());
}

TEST_CASE("no write is lost while agents are evacuated under random faults", "[evacuation]") {
  const char* wanted = std::getenv("CLUSTER_EVACUATION_SEEDS");  // It names the first and the last.
  std::uint64_t first = 1;
  std::uint64_t last = 20;
  if (wanted != nullptr) std::istringstream(wanted) >> first >> last;
  std::vector<std::uint64_t> seeds{239, 425};  // In these, volumes return to an earlier agent.
  while (first <= last) seeds.push_back(first++);
  for (const std::uint64_t seed : seeds) {
    INFO("seed " << seed);
    EvacuationWorld world(seed);
    for (const char* project : {"north", "south"}) start_shop(world, project);
    const bool are_all_grouped = seed % 2 == 0;
    if (!are_all_grouped) {
      JobSpec queue = world.user("queue", {"log", "shared-spool"});
      queue.stages.front().settings.ordered = true;
      world.start(queue);
      world.start(world.user("wiki", {"pages"}));
      world.start(world.user("reader", {"shared-spool"}));
      world.start_batch(world.user("import", {"shared-spool", "scratch"}));
    }
    const std::size_t tasks = world.running.size();
    world.evacuate("a0");
    world.pass(15);
    for (const char* agent : {"a1", "a2", "a3"}) world.activate(agent);

    for (int i = 0; i < 60; ++i) {
      inject_evacuation_fault(world, are_all_grouped);
      world.pass(static_cast<int>(world.random.below(12)));
    }
    world.silent.clear();
    for (const char* agent : {"a0", "a1", "a2", "a3"}) world.add_agent(agent);
    for (const char* agent : {"a0", "a1", "a2"}) world.evacuate(agent);
    world.activate("a3");
    world.pass(700);

    INFO(world.history);

    for (const char* agent : {"a0", "a1", "a2"}) {
      for (const VolumeSet& set : world.sets(agent)) FAIL(progress_of(set));
      REQUIRE(world.live_on(agent).empty());
    }
    REQUIRE(world.on("a3") == tasks);
  }
}

}  // namespace cluster::services
