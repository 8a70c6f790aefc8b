// Ordered services: their instances have numbers, and volumes of their own.
#include <map>
#include <string>
#include <utility>

#include "api/model/format.hpp"
#include "master/controllers/services/core.hpp"
#include "master/controllers/services/move_requests.hpp"
#include "master/jobs/held/volume_reservations.hpp"
#include "master/jobs/task.hpp"
#include "master/parts/volume_claims.hpp"
#include "tests/unit/services/world.hpp"

namespace cluster::services {
namespace {

using Action = wire::ServiceAction;
using Catch::Contains;
using std::chrono::milliseconds;
using Versions = std::map<std::uint32_t, std::uint32_t>;

struct OrderedWorld : ServiceWorld {
  static JobSpec database(const std::string& command, std::uint32_t instances) {
    JobSpec spec = job("db", command, instances);
    TaskSettings& settings = spec.stages.front().settings;
    settings.ordered = true;
    settings.volumes = {{.kind = VolumeKind::persistent, .source = "data", .target = "/data"}};
    return spec;
  }
  void start(std::uint32_t instances, const ServiceSettings& settings = {}) {
    REQUIRE(deploy(database("one", instances), settings).empty());
    run(20 * static_cast<int>(instances));
    REQUIRE(ready("db") == instances);
  }

  // Returns the versions of the running instances by their numbers, which must be different.
  Versions running_instances() const {
    Versions versions;
    for (const auto& [id, process] : running) {
      const JobRef& ref = *state.find(TaskKey{jobs_framework(), id})->job;
      const std::uint32_t version = state.find(ref.job)->spec.version;
      CHECK(versions.emplace(ref.index, version).second);
    }
    return versions;
  }
  std::string agent_of(std::uint32_t instance) const {
    for (const auto& [id, process] : running) {
      if (state.find(TaskKey{jobs_framework(), id})->job->index == instance) {
        return process.agent.value();
      }
    }
    return "";
  }
  std::string scale(std::uint32_t instances, bool is_forced = false) {
    const auto known = find_service(state, "db");
    return save(
        services::change(
            state, known->record,
            {.name = "db", .action = Action::scale, .number = instances, .is_forced = is_forced},
            {"alice", wall}),
        "db", known->revision);
  }
  // Returns the error.
  std::string ask_about(std::uint32_t instance, Action action, const std::string& to = "") {
    const auto changed = change_volumes(
        state, {.name = "db", .action = action, .volume = {.instance = instance, .agent = to}});
    if (!changed) return changed.error().context;
    apply(SetDocument{.name = document_of_volumes("db"),
                      .value = Bytes(to_json(*changed)),
                      .replaces = jobs::Homes(state).of("db").revision});
    return {};
  }
  std::vector<VolumeMove> moves() const { return jobs::Homes(state).of("db").volumes.moves; }
};

}  // namespace

TEST_CASE("an instance of an ordered service starts when all before it are ready") {
  OrderedWorld world;
  REQUIRE(world.deploy(world.database("slow", 3)).empty());
  for (int i = 0; i < 80; ++i) {
    world.step();
    const Versions running = world.running_instances();
    if (running.empty()) continue;
    CHECK(running.rbegin()->first + 1 == running.size());
    CHECK(world.ready("db") + 1 >= running.size());
  }
  CHECK(world.ready("db") == 3);
  CHECK(world.deployment("db") == DeploymentState::succeeded);
}

TEST_CASE("members that need a quorum start together if they have data, or with parallel_start") {
  OrderedWorld world;
  const bool has_data = GENERATE(true, false);
  if (has_data) {
    world.start(3);
    REQUIRE(world.scale(0).empty());
    world.run(40);
    REQUIRE(world.running.empty());
  }

  REQUIRE(world.deploy(world.database("hang", 4), {.parallel_start = !has_data}).empty());
  world.run(20);

  CHECK(world.running.size() == (has_data ? 3 : 4));
}

TEST_CASE("by default, instances with volumes run on while their agent is unreachable") {
  OrderedWorld world;
  JobSpec spec = world.database("one", 1);
  spec.stages.front().settings.ordered = GENERATE(true, false);
  REQUIRE(world.deploy(spec).empty());
  TaskSpec task = jobs::task_of(world.state.find(JobId("db.1"))->spec, {JobId("db.1"), 0, 0, 1});

  CHECK(master::unreachable_max_of(world.state, task) == pinned_unreachable_max);
  task.settings.unreachable_max = milliseconds(5);
  CHECK(master::unreachable_max_of(world.state, task) == milliseconds(5));
}

TEST_CASE("an instance's resources stay reserved during a move, and its disk for good") {
  OrderedWorld world;
  JobSpec sized = world.database("one", 1);
  sized.stages.front().settings.volumes.front().size_max = 600 << 20;
  const Resources all = sized.stages.front().resources = *Resources::parse("cpus:1;disk:600");
  REQUIRE(world.deploy(sized).empty());
  const auto free_on = [&](const std::string& agent) {
    world.run(20);
    Allocator allocator;
    allocator.add_framework(jobs_framework(), "*");
    allocator.add_agent(AgentId(agent), all);
    const jobs::Homes homes(world.state);
    const jobs::JobInstances instances(world.state);
    jobs::Ledger ledger(world.state);
    jobs::VolumeReservations(world.state, homes, instances, ledger).update(allocator, {});
    return allocator.available(AgentId(agent)).to_string();
  };
  CHECK(free_on("a0") == all.to_string());  // The task holds them.

  world.on_volume = [](const VolumeRequest& request) {
    return wire::VolumeProgress{.is_done = request.change.action != wire::VolumeAction::fetch_rest};
  };
  REQUIRE(world.ask_about(0, Action::move_volumes, "a3").empty());
  CHECK(free_on("a0").empty());
  CHECK(free_on("a3").empty());

  REQUIRE(world.ask_about(0, Action::cancel_move).empty());
  REQUIRE(world.scale(0).empty());
  CHECK(free_on("a0") == "cpus:1");
  CHECK(free_on("a3") == all.to_string());

  REQUIRE(world.change("db", Action::remove).empty());
  CHECK(free_on("a0") == "cpus:1");
}

TEST_CASE("a new version takes over the numbers one by one") {
  OrderedWorld world;
  world.start(3);
  world.stop_delay = GENERATE(milliseconds(0), milliseconds(700));
  REQUIRE(world.deploy(world.database("slow", 3)).empty());
  for (int i = 0; i < 150; ++i) {
    world.step();
    const Versions running = world.running_instances();
    CHECK(running.size() >= 2);
    std::uint32_t replaced = 0;
    for (const auto& [number, version] : running) {
      if (version == 2) CHECK(number == replaced++);
    }
  }
  CHECK(world.ready("db", 2) == 3);
  CHECK(world.deployment("db") == DeploymentState::succeeded);
}

TEST_CASE("a version that fails gives the numbers back") {
  OrderedWorld world;
  world.start(3);
  REQUIRE(world.deploy(world.database("fail", 3)).empty());
  for (int i = 0; i < 150; ++i) {
    world.step();
    CHECK(world.running_instances().size() >= 2);
  }
  CHECK(world.deployment("db") == DeploymentState::rolled_back);
  CHECK(world.ready("db", 1) == 3);
}

TEST_CASE("an ordered service loses its highest numbers, and never most of them by accident") {
  OrderedWorld world;
  world.start(5);
  CHECK_THAT(world.scale(2), Contains("`cluster scale db 3`") && Contains("--force"));
  REQUIRE(world.scale(3).empty());
  CHECK_THAT(world.scale(2), Contains("most of its 5 instances") && Contains("wait until"));
  world.run(40);
  CHECK(world.running_instances() == Versions{{0, 1}, {1, 1}, {2, 1}});
  REQUIRE(world.scale(1, true).empty());
  world.run(40);
  CHECK(world.running_instances() == Versions{{0, 1}});
  REQUIRE(world.change("db", Action::remove).empty());
  world.run(40);
  CHECK(world.state.documents().contains(document_of_volumes("db")));
  CHECK_FALSE(world.state.documents().contains(document_of_service("db")));
}

TEST_CASE("what would separate instances from their data is refused") {
  OrderedWorld world;
  world.start(1);
  JobSpec next = world.database("two", 1);
  next.stages.front().settings.ordered = false;
  CHECK_THAT(world.deploy(next), Contains("write ordered = true"));
  next = world.database("two", 1);
  next.stages.front().settings.volumes.front().source = "other";
  CHECK_THAT(world.deploy(next), Contains("volume data") && Contains("cluster kill db"));
  ServiceSettings settings;
  settings.deployment.kind = DeploymentKind::blue_green;
  CHECK_THAT(world.deploy(world.database("two", 1), settings), Contains("one by one"));
  CHECK_THAT(world.deploy(world.job("web", "one", 1), {.volume_lost = "1h"}),
             Contains("volume_lost"));
}

TEST_CASE("a volume with data may grow, but not shrink") {
  OrderedWorld world;
  world.start(1);
  const auto deploy_with = [&](std::uint64_t mebibytes) {
    JobSpec next = world.database("one", 1);
    StageSpec& stage = next.stages.front();
    stage.settings.volumes.front().size_max = mebibytes << 20;
    stage.resources.set("disk", Scalar::whole(static_cast<std::int64_t>(mebibytes)));
    std::string problem = world.deploy(next);
    world.run(40);
    return problem;
  };
  CHECK(deploy_with(100).empty());
  CHECK(deploy_with(200).empty());
  CHECK_THAT(deploy_with(100), Contains("volume data of 200 MiB") && Contains("into 100 MiB"));
  CHECK(deploy_with(0).empty());
}

TEST_CASE("no rollback takes a volume from its instances") {
  OrderedWorld world;
  world.start(1);
  JobSpec next = world.database("two", 1);
  next.stages.front().settings.volumes.push_back(
      {.kind = VolumeKind::persistent, .source = "log", .target = "/log"});
  REQUIRE(world.deploy(next).empty());
  world.run(40);
  REQUIRE(world.deployment("db") == DeploymentState::succeeded);
  CHECK_THAT(world.change("db", Action::rollback), Contains("volume log"));
}

TEST_CASE("an instance whose agent is away delays no others, and begins anew when told to") {
  OrderedWorld world;
  const bool begins_anew = GENERATE(false, true);
  world.start(3, {.volume_lost = begins_anew ? "5s" : "wait"});
  const std::string home = world.agent_of(0);
  world.lose(home);
  world.run(20);
  CHECK(world.running_instances() == Versions{{1, 1}, {2, 1}});
  REQUIRE(world.scale(4).empty());
  world.run(20);
  CHECK(world.running_instances() == Versions{{1, 1}, {2, 1}, {3, 1}});
  world.run(40);
  CHECK(world.running_instances().contains(0) == begins_anew);
  CHECK(world.agent_of(0) != home);
}

TEST_CASE("without ordered, an instance also waits for its data, unless volume_lost ends that") {
  OrderedWorld world;
  const bool begins_anew = GENERATE(false, true);
  JobSpec spec = world.database("one", 1);
  spec.stages.front().settings.ordered = false;
  REQUIRE(world.deploy(spec, {.volume_lost = begins_anew ? "5s" : "wait"}).empty());
  world.run(40);
  const std::string home = world.agent_of(0);

  world.lose(home);

  world.run(20);
  CHECK(world.running_instances().empty());
  world.run(60);
  CHECK(world.running_instances().contains(0) == begins_anew);
}

TEST_CASE("without ordered, an instance waits for a drained agent, and returns to it") {
  OrderedWorld world;
  JobSpec spec = world.database("one", 1);
  spec.stages.front().settings.ordered = false;
  REQUIRE(world.deploy(spec).empty());
  world.run(40);
  const std::string home = world.agent_of(0);

  world.drain(home);

  world.run(40);
  CHECK(world.running_instances().empty());
  world.apply(SetService{AgentId(home), AgentRecord::Service::active, world.wall});
  world.run(20);
  CHECK(world.agent_of(0) == home);
}

TEST_CASE("a service keeps the instance whose volume its next version will use") {
  OrderedWorld world;
  JobSpec spec = world.database("one", 3);
  spec.stages.front().settings.ordered = false;
  REQUIRE(world.deploy(spec).empty());
  world.run(40);
  world.lose(world.agent_of(0));
  world.run(20);

  REQUIRE(world.scale(1).empty());

  world.run(40);
  CHECK(is_wanted(world.state.find(JobId("db.1"))->tasks.front()[0]));
  CHECK(world.running_instances().empty());
}

TEST_CASE("an instance leaves a draining agent, and comes back to it") {
  OrderedWorld world;
  world.start(3);
  const std::string home = world.agent_of(1);
  world.drain(home);
  world.run(20);
  CHECK(world.running_instances() == Versions{{0, 1}, {2, 1}});
  world.apply(SetService{AgentId(home), AgentRecord::Service::active, world.wall});
  world.run(20);
  CHECK(world.running_instances().size() == 3);
  CHECK(world.agent_of(1) == home);
}

TEST_CASE("a new version cannot look for its volumes in another storage system") {
  OrderedWorld world;
  world.start(1);
  JobSpec external = world.database("two", 1);
  external.stages.front().settings.volumes.front().csi.driver = "disks.example.org";

  CHECK_THAT(world.deploy(external), Contains("another csi.driver"));
}

TEST_CASE("an instance runs during the first copy of its volume, and not during the last") {
  OrderedWorld world;
  world.start(3);
  std::vector<std::pair<wire::VolumeAction, bool>> steps;
  world.on_volume = [&](const VolumeRequest& request) {
    steps.emplace_back(request.change.action, !world.agent_of(1).empty());
    return wire::VolumeProgress{.is_done = true};
  };

  REQUIRE(world.ask_about(1, Action::move_volumes, "a3").empty());
  world.run(30);

  using Step = wire::VolumeAction;
  CHECK(steps ==
        decltype(steps){{Step::fetch, true}, {Step::fetch_rest, false}, {Step::adopt, false}});
  CHECK(world.agent_of(1) == "a3");
  CHECK(world.moves().empty());
}

TEST_CASE("a new leader completes a move from each stored step") {
  const MoveStep stored =
      GENERATE(MoveStep::copying, MoveStep::stopping, MoveStep::finishing, MoveStep::arriving);
  OrderedWorld world;
  world.start(3);
  REQUIRE(world.ask_about(1, Action::move_volumes, "a3").empty());
  for (int i = 0; i < 100 && world.moves().at(0).step != stored; ++i) world.step();
  REQUIRE(world.moves().at(0).step == stored);

  world.lead();
  world.run(30);

  CHECK(world.agent_of(1) == "a3");
  CHECK(world.moves().empty());
}

TEST_CASE("an instance starts where it was if any step of its move fails") {
  using Step = wire::VolumeAction;
  const Step failing = GENERATE(Step::fetch, Step::fetch_rest, Step::adopt);
  OrderedWorld world;
  world.start(1);
  const std::string home = world.agent_of(0);
  bool is_discarded = false;
  world.on_volume = [&](const VolumeRequest& request) -> Result<wire::VolumeProgress> {
    is_discarded = request.change.action == Step::discard;
    if (request.change.action == failing) return Error{Errc::disk_full, "no room"};
    return wire::VolumeProgress{.is_done = true};
  };

  REQUIRE(world.ask_about(0, Action::move_volumes).empty());
  world.run(30);

  CHECK(world.agent_of(0) == home);
  REQUIRE(world.moves().size() == 1);
  CHECK_THAT(world.moves().front().problem, Contains("db.0.data") && Contains("no room"));
  CHECK(is_discarded);
}

TEST_CASE("restored masters cancel the moves of the backup, and reuse no task id") {
  OrderedWorld world;
  world.apply(BeginTerm{.term = 1, .leader = NodeId(1), .cluster = ClusterUid(1)});
  world.start(1);
  const std::string home = world.agent_of(0);
  bool is_restored = false;
  world.on_volume = [&](const VolumeRequest& request) {
    return wire::VolumeProgress{.is_done = is_restored ||
                                           request.change.action != wire::VolumeAction::adopt};
  };
  REQUIRE(world.ask_about(0, Action::move_volumes).empty());
  world.run(30);

  world.apply(BeginTerm{.term = 2, .leader = NodeId(1), .cluster = ClusterUid(2)});
  is_restored = true;
  world.run(30);

  CHECK(world.agent_of(0) == home);
  REQUIRE(world.moves().size() == 1);
  CHECK_THAT(world.moves().front().problem, Contains("restored"));
  REQUIRE(world.deploy(world.database("two", 1)).empty());
  CHECK(world.state.find(JobId("db.2"))->attempt_base == 1000);
}

TEST_CASE("a move leaves the room of an instance that is stopped for its own move") {
  OrderedWorld world;
  JobSpec large = world.database("one", 2);
  large.stages.front().resources.set("cpus", Scalar::whole(60));
  REQUIRE(world.deploy(large).empty());
  world.run(40);
  const std::string home = world.agent_of(1);
  world.on_volume = [](const VolumeRequest& request) {
    return wire::VolumeProgress{.is_done = request.change.action != wire::VolumeAction::fetch_rest};
  };
  REQUIRE(world.ask_about(1, Action::move_volumes).empty());
  world.run(10);
  REQUIRE(world.agent_of(1).empty());

  REQUIRE(world.ask_about(0, Action::move_volumes, home).empty());
  world.run(10);
  REQUIRE(world.ask_about(1, Action::cancel_move).empty());
  world.run(10);

  CHECK_THAT(world.moves().front().problem, Contains("too little is free on agent " + home));
  CHECK(world.agent_of(1) == home);
}

TEST_CASE("a drain first moves an instance that cannot start again on its agent") {
  OrderedWorld world;
  world.start(3, {.volume_moves = true});
  const std::string home = world.agent_of(0);
  REQUIRE(world.ask_about(2, Action::move_volumes, home).empty());
  world.run(30);
  world.on_volume = [](const VolumeRequest& request) {
    return wire::VolumeProgress{.is_done = request.instance != 0};
  };
  world.drain(home);
  world.run(5);

  world.end(TaskId("db.1.main.2.2"), TaskState::failed);
  world.run(30);

  CHECK(world.ready("db") == 3);
  CHECK(world.agent_of(2) != home);
}

TEST_CASE("a drain tries the other agents before one to which a move has failed") {
  OrderedWorld world;
  ServiceTuning tuning = world.tuning;
  tuning.move_pause = std::chrono::milliseconds(200);
  world.keys = {};
  world.core.emplace(world.state, world.keys, world.now, Logger(), tuning);
  world.start(1, {.volume_moves = true});
  std::vector<AgentId> tried;
  world.on_volume = [&](const VolumeRequest& request) -> Result<wire::VolumeProgress> {
    if (request.change.action != wire::VolumeAction::fetch)
      return wire::VolumeProgress{.is_done = true};
    tried.push_back(request.agent);
    if (tried.size() < 5) return Error{Errc::disk_full, "no room"};
    return wire::VolumeProgress{.is_done = true};
  };

  world.drain(world.agent_of(0));
  world.run(100);

  REQUIRE(tried.size() == 5);
  CHECK(std::set(tried.begin(), tried.begin() + 3).size() == 3);
  CHECK(tried[4] != tried[3]);
  CHECK(world.agent_of(0) == tried.back().value());
}

TEST_CASE("a drain lets an instance run for as long as the first copy takes") {
  OrderedWorld world;
  world.start(3, {.volume_moves = true});
  const std::string home = world.agent_of(0);
  const Time copied = world.now + 2 * world.tuning.drain_max;
  world.on_volume = [&](const VolumeRequest&) {
    return wire::VolumeProgress{.is_done = world.now >= copied};
  };

  world.drain(home);
  while (world.now < copied) {
    world.step();
    REQUIRE(world.running.size() == 3);
  }
  world.run(40);

  CHECK(world.ready("db") == 3);
  CHECK(world.on(home) == 0);
}

}  // namespace cluster::services
