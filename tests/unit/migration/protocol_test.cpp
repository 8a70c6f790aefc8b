// Operators migrate a project back and forth and abort that, while requests are lost or repeated
// late, leaders die, and agents fall silent. CLUSTER_MIGRATION_SEEDS=FIRST:COUNT chooses the seeds.
#include <array>
#include <cstdio>
#include <cstdlib>
#include <memory>

#include "api/model/project.hpp"
#include "api/model/volume_backups.hpp"
#include "api/model/volume_set.hpp"
#include "api/rules/workloads.hpp"
#include "master/controllers/schedules/changes.hpp"
#include "master/controllers/schedules/core.hpp"
#include "master/state/project_gate.hpp"
#include "tests/unit/migration/simulated_site.hpp"

namespace cluster::test {
namespace {

struct TwoClusters final : calls::MigrationHost {
  explicit TwoClusters(std::uint64_t seed) : random(seed), a(1), b(2) {
    for (SimulatedSite* site : {&a, &b}) {
      site->other = site == &a ? &b : &a;
      site->over_network = [this](const SimulatedSite::Delivery& deliver) {
        return carry(deliver);
      };
      site->leader_survives = [this] { return !disturb(); };
    }
    a.apply(SetDocument{.name = document_of_project("shop"),
                        .value = Bytes(to_json(ProjectRecord{.name = "shop", .role = "*"}))});
    JobSpec db = job_in_shop("db", "run");
    db.stages[0].settings.ordered = true;
    db.stages[0].settings.volumes = {
        {.kind = VolumeKind::persistent, .source = "shop~data", .target = "/data"}};
    REQUIRE(a.deploy(db) == "");
    REQUIRE(a.deploy(job_in_shop("web", "run"), {.depends_on = {"shop~db"}}) == "");
    JobSpec batch = job_in_shop("report", "fail");
    batch.kind = JobKind::batch;
    const auto schedule = schedules::create(
        nullptr, {.job = batch, .schedule = {.times = "every 2s"}}, "alice", a.wall);
    a.apply(SetDocument{.name = document_of_schedule(batch.name),
                        .value = Bytes(to_json(schedule.value().record))});
    for (int i = 0; i < 15; ++i) tick();
  }

  static JobSpec job_in_shop(const std::string& name, const std::string& command) {
    JobSpec job = SimulatedSite::job("shop~" + name, command, 1);
    job.stages[0].settings.project = "shop";
    return job;
  }

  Time now() override { return a.now; }
  std::string new_id() override { return std::to_string(random.next()); }
  void report(MigrationEvent event) override { said += event.text + "\n"; }
  Result<void> sleep(Duration) override {  // The driver pauses here before its next poll.
    tick();
    REQUIRE(++sleeps < 3000);
    return {};
  }

  // Lets time pass, and checks the promises.
  void tick() {
    for (SimulatedSite* site : {&a, &b}) {
      run_schedules(*site);
      site->step(std::chrono::milliseconds(400));
      for (const AgentId& agent : site->agents_of("shop~db")) {
        std::optional<int>& volume = site->disks[agent.value()].volume;
        if (volume.value_or(0) != writes) FAIL("an acknowledged write is lost");
        volume = ++writes;
        if (registry::is_fenced(site->state.tables(), "shop~db")) continue;
        if (site->api_record("volumes/data") != api_record) FAIL("an acknowledged record is lost");
        api_record = std::to_string(writes);
        site->put_record("volumes/data", api_record);
      }
    }
    const auto is_active = [](const SimulatedSite& site) {
      return site.has_stray || !site.agents_of("shop~").empty();
    };
    if (is_active(a) && is_active(b)) FAIL("both clusters run the project");
  }

  void run_schedules(SimulatedSite& site) {
    schedules::ScheduleEffects effects;
    master::KeyQueue keys;
    schedules::ScheduleCore core(site.state, keys, Logger());
    keys.run_due({site.now, site.wall}, [&](const std::string& key) {
      core.reconcile(key, {site.now, site.wall}, effects);
    });
    for (const auto& proposal : effects.proposals) {
      const auto commit = [this, &site, command = proposal.command] {
        for (const ClusterEvent& event : site.apply(command)) {
          if (event.kind == ClusterEvent::Kind::job_submitted && !runs.insert(event.job).second)
            FAIL(event.job.value() << " runs twice");
        }
      };
      happens(2) ? late.push_back(commit) : commit();
    }
  }

  bool happens(std::uint64_t one_in) { return has_faults && random.chance(1, one_in); }

  Result<wire::AdminBody> carry(const SimulatedSite::Delivery& deliver) {
    if (happens(10)) late.emplace_back([deliver] { static_cast<void>(deliver()); });
    if (disturb()) return SimulatedSite::lost();
    auto response = deliver();
    return disturb() ? SimulatedSite::lost() : response;
  }

  // Lets others act in the middle of a request. Returns true if that request fails.
  bool disturb() {
    if (happens(10)) tick();
    if (!late.empty() && happens(12)) {
      std::swap(late[random.below(late.size())], late.back());
      const auto deliver = std::move(late.back());
      late.pop_back();
      deliver();
    }
    if (happens(40)) {
      for (std::uint64_t count = random.below(8); count > 0; --count) operate();
    }
    SimulatedSite& site = random.chance(1, 2) ? a : b;
    if (happens(100)) site.lead();
    if (happens(300)) silence(site, "a" + std::to_string(random.below(4)));
    if (happens(40)) heal(site);
    return happens(60);
  }

  static void silence(SimulatedSite& site, const std::string& agent) {
    const AgentId id(agent);
    site.silent.insert(id);
    if (site.agents_of("shop~db").contains(id)) return;  // Masters never give up such a task.
    site.has_stray = site.has_stray || site.agents_of("shop~").contains(id);
    site.lose(agent);
  }
  static void heal(SimulatedSite& site) {
    for (const AgentId& id : std::exchange(site.silent, {})) site.add_agent(id.value());
    site.has_stray = false;
  }

  // One of the operators makes a round, unless it is in the middle of one.
  void operate() {
    const std::size_t i = random.below(people.size());
    if (std::exchange(is_busy[i], true)) return;
    if (!people[i] || happens(20)) {
      SimulatedSite& from = random.chance(1, 2) ? a : b;
      people[i] = std::make_unique<calls::MigrationCoordinator>(
          *this, from, *from.other,
          calls::MigrationOrder{.project = "shop", .is_abort = happens(5)});
    }
    const auto is_done = people[i]->run_round();
    if (!is_done || *is_done) people[i].reset();
    is_busy[i] = false;
    reached.insert({a.migration(), b.migration()});
  }

  // Returns the error, or "".
  std::string order(SimulatedSite& from, MigrationOptions options = {}, bool is_abort = false) {
    return coordinate(from, {"shop", options, is_abort});
  }
  std::string take_over() { return coordinate(a, {.project = "shop", .is_takeover = true}); }
  std::string coordinate(SimulatedSite& from, const calls::MigrationOrder& wanted) {
    const auto done = calls::MigrationCoordinator(*this, from, *from.other, wanted).run();
    return done ? "" : done.error().context;
  }
  bool runs_in(const SimulatedSite& site) {
    const std::size_t before = runs.size();
    for (int i = 0; i < 15; ++i) tick();
    return !site.agents_of("shop~db").empty() && !site.agents_of("shop~web").empty() &&
           runs.size() > before;
  }

  Random random;
  SimulatedSite a;
  SimulatedSite b;
  std::string said;
  bool has_faults = false;
  int writes = 0;
  std::string api_record;
  int sleeps = 0;
  std::set<JobId> runs;
  std::set<MigrationState> reached;
  std::vector<std::function<void()>> late;
  std::array<std::unique_ptr<calls::MigrationCoordinator>, 2> people;
  std::array<bool, 2> is_busy{};
};

TEST_CASE("under faults a migration has one writer, loses no write and repeats no run",
          "[migration][faults]") {
  unsigned long first = 1;
  unsigned long count = 25;
  if (const char* seeds = std::getenv("CLUSTER_MIGRATION_SEEDS"))
    REQUIRE(std::sscanf(seeds, "%lu:%lu", &first, &count) == 2);
  std::printf("CLUSTER_MIGRATION_SEEDS=%lu:%lu\n", first, count);
  std::set<MigrationState> reached;
  for (unsigned long seed = first; seed < first + count; ++seed) {
    INFO("CLUSTER_MIGRATION_SEEDS=" << seed << ":1");
    TwoClusters world(seed);
    world.has_faults = true;
    for (int i = 0; i < 60; ++i) world.operate();
    world.has_faults = false;
    reached.merge(world.reached);

    // Whatever has happened, aborts lead to a running project that can migrate again.
    for (SimulatedSite* site : {&world.a, &world.b}) TwoClusters::heal(*site);
    for (SimulatedSite* site : {&world.a, &world.b}) UNSCOPED_INFO(world.order(*site, {}, true));
    SimulatedSite& holder = world.runs_in(world.a) ? world.a : world.b;
    REQUIRE(world.order(holder) == "");
    for (const auto& deliver : world.late) deliver();
    REQUIRE(world.runs_in(*holder.other));
  }
  if (count >= 25) CHECK(reached.size() == Words<MigrationState>::all.size());
}

TEST_CASE("a migration can be resumed or aborted after every step", "[migration]") {
  const auto step = static_cast<MigrationStep>(GENERATE(range(1, 7)));
  const bool is_abort = GENERATE(false, true);
  CAPTURE(word_of(step), is_abort);
  TwoClusters world(1);
  REQUIRE(world.order(world.a, {.until = step}) == "");
  CHECK(world.runs_in(world.b) == (step == MigrationStep::start));

  REQUIRE(world.order(world.a, {}, is_abort) == "");

  CHECK(world.runs_in(is_abort ? world.a : world.b));
}

TEST_CASE("many and large records of an API move, and an abort removes them", "[migration]") {
  TwoClusters world(1);
  const auto value_of = [](int i) { return std::string(i % 100 == 0 ? 900'000 : 10, 'x'); };
  for (int i = 0; i < 350; ++i) world.a.put_record("configs/" + std::to_string(i), value_of(i));
  world.a.put_record("containers/1", "{}");

  REQUIRE(world.order(world.a, {.until = MigrationStep::sync}) == "");

  for (int i = 0; i < 350; ++i)
    REQUIRE(world.b.api_record("configs/" + std::to_string(i)) == value_of(i));
  CHECK(world.b.api_record("containers/1") == "");
  REQUIRE(world.order(world.a, {}, true) == "");
  CHECK(world.b.api_record("configs/349") == "");
}

TEST_CASE("nothing stops while a drain switches a volume to another agent", "[migration]") {
  TwoClusters world(1);
  REQUIRE(world.order(world.a, {.until = MigrationStep::drain}) == "");
  const EvacuationRecord drain{
      .sets = {
          {.volumes = {"shop~files"}, .step = VolumeSetStep::retiring, .number = 1, .to = "a2"}}};
  world.a.apply(
      SetDocument{.name = document_of_evacuation(AgentId("a1")), .value = Bytes(to_json(drain))});

  CHECK_THAT(world.order(world.a, {.force = true}), Catch::Contains("shop~files is moving"));

  CHECK(world.a.migration() == MigrationState::draining);
}

TEST_CASE("nothing stops while the cluster restores a volume", "[migration]") {
  TwoClusters world(1);
  REQUIRE(world.order(world.a, {.until = MigrationStep::copy}) == "");
  world.a.apply(documents::volume_recoveries.write(key_of_backups("shop~files"),
                                                   {.from = "a1", .to = "a1"}, 0));

  CHECK_THAT(world.order(world.a, {.force = true}),
             Catch::Contains("shop~files is being restored"));

  CHECK(world.runs_in(world.a));
}

TEST_CASE("a task on an unreachable agent does not count as stopped", "[migration]") {
  TwoClusters world(1);
  const std::string agent = world.a.agents_of("shop~web").begin()->value();
  world.a.leader_survives = [&] {
    if (world.a.migration() == MigrationState::draining) TwoClusters::silence(world.a, agent);
    return true;
  };

  CHECK_THAT(world.order(world.a), Catch::Contains("agent " + agent + " is silent"));

  CHECK(world.a.has_stray);
  CHECK(world.a.migration() == MigrationState::stopping);
  TwoClusters::heal(world.a);
  CHECK(world.order(world.a) == "");
}

TEST_CASE("without the target, only a project that is not released returns unforced",
          "[migration]") {
  const MigrationStep step = GENERATE(MigrationStep::sync, MigrationStep::release);
  TwoClusters world(1);
  REQUIRE(world.order(world.a, {.until = step}) == "");
  world.b.over_network = [](const SimulatedSite::Delivery&) { return SimulatedSite::lost(); };

  CHECK(world.order(world.a, {}, true).empty() == (step == MigrationStep::sync));

  CHECK(world.runs_in(world.a) == (step == MigrationStep::sync));
  CHECK(world.order(world.a, {.force = true}, true) == "");
  CHECK(world.runs_in(world.a));
}

TEST_CASE("the target takes over from a lost source only with complete copies", "[migration]") {
  const auto step = static_cast<MigrationStep>(GENERATE(range(0, 7)));
  CAPTURE(word_of(step));
  TwoClusters world(1);
  REQUIRE(world.order(world.a, {.until = step}) == "");
  const auto link = std::exchange(
      world.a.over_network, [](const SimulatedSite::Delivery&) { return SimulatedSite::lost(); });

  CHECK(world.take_over().empty() == (step >= MigrationStep::sync));

  CHECK(world.runs_in(world.b) == (step >= MigrationStep::sync));
  world.a.over_network = link;
  CHECK(world.order(world.a) == "");
  CHECK(world.a.migration() == MigrationState::migrated);
  CHECK(world.runs_in(world.b));
}

TEST_CASE("a volume that is restored after its last pass is copied again", "[migration]") {
  TwoClusters world(1);
  SimulatedSite::Disk& disk = world.a.disks[world.a.agents_of("shop~db").begin()->value()];
  REQUIRE(world.order(world.a, {.until = MigrationStep::sync}) == "");
  disk.volume = world.writes = 1000;
  disk.generation = 2;

  REQUIRE(world.order(world.a) == "");

  CHECK(world.runs_in(world.b));
  CHECK(world.writes > 1000);
}

TEST_CASE("once all tasks have ended, only agents with volumes hold up a migration",
          "[migration]") {
  const bool has_volume = GENERATE(false, true);
  TwoClusters world(1);
  const std::string holder = world.a.agents_of("shop~db").begin()->value();
  REQUIRE(world.order(world.a, {.until = MigrationStep::stop}) == "");
  TwoClusters::silence(world.a, has_volume ? holder : holder == "a1" ? "a2" : "a1");

  const std::string error = world.order(world.a, {.force = true});

  CHECK(world.runs_in(world.b) == !has_volume);
  if (has_volume) CHECK_THAT(error, Catch::Contains("is silent") && Catch::Contains("is down"));
}

TEST_CASE("an abort forgets that all tasks had ended", "[migration]") {
  TwoClusters world(1);
  const std::string holder = world.a.agents_of("shop~db").begin()->value();
  REQUIRE(world.order(world.a, {.until = MigrationStep::stop}) == "");
  REQUIRE(world.order(world.a, {}, true) == "");
  TwoClusters::silence(world.a, holder == "a1" ? "a2" : "a1");

  CHECK_THAT(world.order(world.a, {.until = MigrationStep::plan}), Catch::Contains("is silent"));
}

TEST_CASE("a forced abort without the target names the second writer", "[migration]") {
  TwoClusters world(1);
  REQUIRE(world.order(world.a) == "");

  CHECK(world.coordinate(world.a, {"shop", {.force = true}, true, false}) == "");

  CHECK_THAT(world.said, Catch::Contains("keeps running the project as a second writer"));
}

TEST_CASE("a source that has forgotten its migration is not told to delete the target's data",
          "[migration]") {
  const MigrationStep step = GENERATE(MigrationStep::release, MigrationStep::finish);
  TwoClusters world(1);
  REQUIRE(world.order(world.a, {.until = step}) == "");
  TwoClusters restored(1);
  restored.a.other = &world.b;

  const std::string error = restored.order(restored.a);

  CHECK_THAT(error, Catch::Contains(step == MigrationStep::finish ? "has arrived in the target"
                                                                  : "unfinished migration"));
  CHECK_THAT(error, !Catch::Contains("--volumes"));
}

TEST_CASE("a late abort that fails says that the project runs in the target", "[migration]") {
  TwoClusters world(1);
  REQUIRE(world.order(world.a, {.until = MigrationStep::start}) == "");
  world.a.leader_survives = [] { return false; };

  CHECK_THAT(world.order(world.a, {}, true), Catch::Contains("still runs in the target"));

  CHECK(world.runs_in(world.b));
}

TEST_CASE("an arriving project cannot back up with another project's secret", "[migration]") {
  const auto arrives_with = [](const std::string& secret) {
    ProjectRecord project{.name = "shop", .role = "*"};
    project.backup = {
        .every = std::chrono::hours(1), .to = "s3://backups/shop/", .credentials_secret = secret};
    return operators::decode_workloads("shop", {.project = to_json(project)}).has_value();
  };

  CHECK(arrives_with("shop~bucket"));
  CHECK(!arrives_with("blog~bucket"));
  CHECK(!arrives_with("bucket"));
}

TEST_CASE("the state refuses launches and runs of a migrated project", "[migration]") {
  TwoClusters world(1);
  REQUIRE(world.order(world.a) == "");
  const JobId web("shop~web.1");
  JobSpec run = TwoClusters::job_in_shop("report", "fail");
  run.id = JobId("shop~report.late");
  run.kind = JobKind::batch;

  world.a.apply(services::scale_job(*world.a.state.find(web), 1, world.a.wall));
  world.a.launch({web, 0, 0, 2});
  world.a.apply(SetDocument{.name = document_of_schedule("shop~late"), .jobs = {run}});

  CHECK(world.a.agents_of("shop~").empty());
  CHECK(world.a.state.find(run.id) == nullptr);
}

}  // namespace
}  // namespace cluster::test
