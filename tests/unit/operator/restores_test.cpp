// Restores of scheduled backups: their plans and refusals, and a second mishap at each step.
#include "base/reasons/reasons.hpp"
#include "cluster/text.hpp"
#include "master/controllers/volume_backups/archives.hpp"
#include "master/controllers/volume_backups/holders.hpp"
#include "master/state/disk_quota.hpp"
#include "tests/unit/operator/request_table.hpp"
#include "tests/unit/operator/restore_world.hpp"

namespace cluster::operators::test {

TEST_CASE_METHOD(RestoreWorld, "a restore is planned, listed and finished", "[restores]") {
  REQUIRE(try_plan().empty());
  CHECK(plan.step == RestoreStep::planned);
  CHECK(plan.volumes.at(0).taken_at == WallTime(20s));
  CHECK_FALSE(is_held());

  begin();
  begin();  // An interrupted client joins it.
  ask(wire::GetVolumeRestores{GENERATE("", "db", "db.0", "db.0.data")});
  CHECK(response<VolumeRestoreList>().restores == std::vector{plan});
  CHECK(is_held());
  CHECK(refusal(wire::RemoveLostAgent{"s0"}) == "volume_in_use");
  CHECK(refusal(wire::RemoveRecoveryPointsRequest{"db.0.data", "0"}) == "volume_in_use");

  CHECK(run().step == RestoreStep::done);
  CHECK(home().agent == "h");
  CHECK(home().generation == 2);
  CHECK(refusal(wire::RemoveLostAgent{"s0"}).empty());
  CHECK(state.find(AgentId("s0"))->state == AgentRecord::State::gone);
}

TEST_CASE_METHOD(RestoreWorld, "another team does not see a restore", "[restores]") {
  begin();
  for (const GrantRecord& grant : table_grants()) apply(SetGrant{grant});
  for (const std::string name : {"viewer", "front"}) {
    send_request({.body = wire::GetVolumeRestores{}, .who = name, .caller = {.name = name}});
    CHECK(response<VolumeRestoreList>().restores.empty() == (name == "front"));
  }
}

TEST_CASE_METHOD(RestoreWorld, "a source's return rejects the deciding entry", "[restores]") {
  if (GENERATE(false, true)) lose("s0");
  begin();
  const ClusterCommand decided = decision();

  connect("s0");
  apply_all();
  if (GENERATE(false, true)) {
    lead_again();  // The source is away again, and another restore relies on that.
    apply(SetDocument{.name = document_of_absence("s0")});
  }
  apply(decided);

  CHECK(run().step == RestoreStep::cancelled);
  CHECK(restore().detail == reasons::source_returned);
  CHECK(home().agent == "s0");
  CHECK_FALSE(is_held());
}

TEST_CASE_METHOD(RestoreWorld, "a restore can be cancelled until it is decided", "[restores]") {
  begin();
  const ClusterCommand decided = decision();
  const bool is_late = GENERATE(false, true);
  if (is_late) apply(decided);

  CHECK(refusal(wire::CancelVolumeRestore{plan.key}) == (is_late ? "restore_decided" : ""));
  apply(decided);
  connect("s0");
  apply_all();

  CHECK(is_held() == is_late);
  CHECK(run().step == (is_late ? RestoreStep::done : RestoreStep::cancelled));
}

TEST_CASE_METHOD(RestoreWorld, "a returned machine is neither rewound nor removed", "[restores]") {
  ask(wire::RemoveLostAgent{"s0"});
  if (GENERATE(false, true)) {
    apply_one();
    connect("s0");
    std::swap(proposed.front(), proposed.back());
  } else {
    connect("s0");
  }
  apply_all();
  CHECK(outcome().value().reason == reasons::source_returned);

  wish.force = true;
  CHECK(refusal(wish) == "source_returned");
}

TEST_CASE_METHOD(RestoreWorld, "a restore does not undo an operator's later choice", "[restores]") {
  begin();
  apply(
      documents::volumes.update(state, "db", [](ServiceVolumes& all) { all.homes[0].agent = "y"; })
          .value());
  CHECK(run().detail == reasons::volume_changed);
}

TEST_CASE("a restore's target has room, and is the named holder last", "[restores]") {
  RestoreWorld world(1, {RestoreWorld::mount("data", {.every = 1h, .to = "h"})});
  for (const char* next : {"x", "y", "h"}) {
    REQUIRE(world.try_plan().empty());
    CHECK(world.plan.target == next);
    world.disks[next].free_bytes = 99;
    world.report(next);
  }
  CHECK(world.try_plan() == "no_restore_target");

  const std::string named(world.error.reason.value("agent"));
  world.disks.at(named).free_bytes = 1 << 30;
  world.report(named);
  CHECK(world.try_plan().empty());
}

TEST_CASE_METHOD(RestoreWorld, "a restore leaves a target that fails", "[restores]") {
  faults["h"] = faults["x"] = Error{GENERATE(Errc::disk_full, Errc::storage), "no"};
  if (GENERATE(false, true)) {
    wish.to = "h";
    begin();
    CHECK(run().step == RestoreStep::failed);
    wish.to.clear();
    REQUIRE(try_plan().empty());
    CHECK(plan.target == "x");
  }
  begin();
  CHECK(run().step == RestoreStep::done);
  CHECK(home().agent == "y");
}

TEST_CASE("a target that is lost after the decision cannot replace later writes", "[restores]") {
  RestoreWorld world(1, {RestoreWorld::mount("data", {.every = 1h, .to = "h"})});
  world.begin();
  REQUIRE(world.run(RestoreStep::switching).target == "x");
  world.lose("x");

  SECTION("the next target has a higher generation") {
    CHECK(world.run().step == RestoreStep::done);
    CHECK(world.disks["y"].copies["db.0.data"].identity.generation == 3);
  }
  SECTION("the instance stays stopped if no other can take over") {
    world.lose(GENERATE("h", "y"));
    world.lose("h");
    CHECK(world.run().detail == reasons::restore_target_lost);
    CHECK(world.is_held());
    CHECK(world.refusal(wire::RemoveLostAgent{"x"}).empty());
    CHECK(world.run().step == RestoreStep::failed);
  }
}

TEST_CASE_METHOD(RestoreWorld, "the next leader finishes a staged restore without its holder",
                 "[restores]") {
  wish.to = "x";
  begin();
  const ClusterCommand decided = decision();
  if (GENERATE(false, true)) apply(decided);
  lose("h");
  lead_again();
  attempts = {};
  CHECK(run().ended_at == WallTime());
  connect("x");
  CHECK(run().step == RestoreStep::done);
}

TEST_CASE_METHOD(RestoreWorld, "an older backup is restored only on request", "[restores]") {
  std::string expected = "backup_damaged";
  SECTION("the holder of the newest is away") {
    change_history([](VolumeBackupHistory& history) { history.backups[0].holder = "y"; });
    wish.to = "x";
    begin();
    lose("y");
    expected = "backup_holder_away";
    CHECK(run().detail.value("agent") == "y");
  }
  SECTION("the newest archive turns out to be damaged") {
    change_history([](VolumeBackupHistory& history) { history.backups[0].holder.clear(); });
    faults["h"] = reasons::backup_damaged.of("rot").with("volume", "db.0.data").as(Errc::corrupt);
    begin();
    CHECK(run().detail.name == expected);
  }
  SECTION("the newest has vanished") {
    change_history([](VolumeBackupHistory& history) {
      history.backups.erase(history.backups.begin());
      history.notes.missing_at = WallTime(20s);
    });
  }
  wish.allow_empty = true;
  CHECK(try_plan() == expected);
  CHECK(error.reason.value("taken_at") == utc_text(WallTime(20s)));
  CHECK(error.reason.value("older") == utc_text(WallTime(10s)));

  wish.allow_older = true;
  wish.not_before = WallTime(11s);
  CHECK(try_plan() == "backup_too_old");
  wish.not_before = WallTime(10s);
  CHECK(try_plan().empty());
}

TEST_CASE("only named volumes start empty, even if their backups are disabled", "[restores]") {
  RestoreWorld world(1, {RestoreWorld::mount("data"), RestoreWorld::mount("logs"),
                         RestoreWorld::mount("cache", {.disabled = true})});
  world.wish.allow_empty_for = {"other", "db.0.cache"};
  CHECK(world.try_plan() == "no_backup");
  CHECK(world.error.reason.value("volume") == "db.0.logs");

  world.wish.allow_empty_for = {"db.0.logs"};
  CHECK(world.try_plan() == "no_backup");
  CHECK(world.error.reason.value("volume") == "db.0.cache");

  world.wish.allow_empty_for = {"db.0.logs", "db.0.cache"};
  world.begin();
  CHECK(world.run().step == RestoreStep::done);
  CHECK(world.home(0, "cache").origin == VolumeOrigin::empty);
  CHECK(world.home(0, "logs").origin == VolumeOrigin::empty);
}

TEST_CASE("the restore of a replica needs a decision", "[restores]") {
  RestoreWorld world(2);
  CHECK(world.try_plan() == "replicas_ahead");

  const ReplicaRestore how = GENERATE(ReplicaRestore::alone, ReplicaRestore::all,
                                      ReplicaRestore::rebuild, ReplicaRestore::copy);
  world.wish.replicas = how;
  if (how != ReplicaRestore::alone) {
    world.cut_off("s1");
    CHECK(world.try_plan() == "replica_unavailable");
    world.connect("s1");
  }
  world.begin();
  world.begin();
  world.wish.replicas = how == ReplicaRestore::alone ? ReplicaRestore::copy : ReplicaRestore::alone;
  CHECK(world.try_plan() == "volume_in_use");
  CHECK_FALSE(world.is_held(1));
  world.run(RestoreStep::switching);
  CHECK(world.is_held(1) == (how == ReplicaRestore::all));

  CHECK(world.run().step == RestoreStep::done);
  CHECK(world.home().generation == 2);
  CHECK((world.home().origin == VolumeOrigin::empty) == (how == ReplicaRestore::rebuild));
  CHECK((world.home(1).generation == 2) == (how == ReplicaRestore::all));
  if (how == ReplicaRestore::all) CHECK(world.plan.volumes.at(1).taken_at == WallTime(11s));
  if (how == ReplicaRestore::copy) CHECK(world.plan.volumes.at(0).origin == "db.1.data");
}

TEST_CASE_METHOD(RestoreWorld, "adopted backups belong to their lost instance", "[restores]") {
  const auto forget = [](VolumeBackupHistory& all) {
    all = {.volume = all.volume, .identity = all.identity, .backups = all.backups};
  };
  apply(documents::volume_backups.update(state, "db.0.data/0", forget).value());
  ask(wire::GetVolumeProtection{"db"});
  CHECK(response<VolumeProtectionList>().volumes.at(0).agent == "s0");
}

TEST_CASE("no replica is rebuilt from one that was never ready", "[restores]") {
  RestoreWorld world(2);
  world.wish.replicas = ReplicaRestore::rebuild;
  world.disks["s1"].copies.at("db.1.data").identity.generation = 2;
  world.report("s1");
  CHECK(world.try_plan().empty());

  const auto doubt = [](VolumeBackupHistory& history) { history.notes.is_early = true; };
  const std::string key = key_of_backups("db.1.data", world.home(1).id);
  world.apply(documents::volume_backups.update(world.state, key, doubt).value());
  CHECK(world.try_plan() == "replica_unavailable");

  world.wish.replicas = ReplicaRestore::copy;
  world.wish.copy_from = 1;
  CHECK(world.try_plan().empty());
}

TEST_CASE("a rebuild ends if its last survivor is lost before the decision", "[restores]") {
  const std::uint32_t instances = GENERATE(2u, 3u);
  RestoreWorld world(instances);
  world.wish.replicas = ReplicaRestore::rebuild;
  world.wish.to = "x";
  world.begin();
  world.decision();

  world.lose("s1");

  CHECK(world.run().detail.name == (instances == 2 ? "replica_unavailable" : ""));
  CHECK(world.home().agent == (instances == 2 ? "s0" : "x"));
}

TEST_CASE("two replicas are not rebuilt from each other", "[restores]") {
  RestoreWorld world(2);
  world.connect("s0");
  world.apply_all();
  const auto rebuild = [&](const std::string& id) {
    return world.refusal(wire::RecoverVolumeRequest{.volume = "db." + id + ".data",
                                                    .id = id,
                                                    .agent = "s" + id,
                                                    .force = true,
                                                    .replicas = ReplicaRestore::rebuild});
  };

  CHECK(rebuild("0").empty());
  CHECK(rebuild("1") == "replica_unavailable");
}

TEST_CASE_METHOD(RestoreWorld, "a restore under another name replaces nothing", "[restores]") {
  const VolumeHome before = home();
  wish.new_name = GENERATE("db.0.data", "other~test", "../test", "x.incoming");
  CHECK_FALSE(try_plan().empty());
  CHECK(error.code == Errc::invalid_argument);

  wish.new_name = "test";
  begin();
  CHECK_FALSE(is_held());
  CHECK(run().step == RestoreStep::done);

  CHECK(home() == before);
  CHECK(disks["h"].copies.at("test").identity.id != before.id);
  CHECK(disks["h"].copies.at("test").identity.role == "*");
  CHECK(try_plan() == "volume_exists");
}

TEST_CASE_METHOD(RestoreWorld, "a restore under another name must fit the quota", "[restores]") {
  apply(SetQuota{.role = "eng", .limit = {{"disk", Scalar::whole(1)}}});
  apply(SetDocument{.name = "disk-quota/eng", .value = Bytes(registry::disk_quota_within)});
  change_history([](VolumeBackupHistory& history) {
    history.identity.role = "eng";
    history.backups[0].bytes = 2 << 20;
  });
  disks["h"].free_bytes.reset();
  report("h");
  wish.new_name = "test";
  CHECK_FALSE(try_plan().empty());
  CHECK_THAT(error.context, Catch::Contains("disk limit"));

  apply(SetQuota{.role = "eng", .limit = {{"disk", Scalar::whole(3)}}});
  begin();
  wish.new_name = "second";
  CHECK(try_plan() == "quota_exceeded");
}

TEST_CASE_METHOD(RestoreWorld, "restored masters end restores, and await the holders",
                 "[restores]") {
  begin();
  run(GENERATE(RestoreStep::staging, RestoreStep::switching));
  apply(SetDocument{.name = "masters/restored-log", .value = Bytes(std::string("1"))});
  lead_again();

  CHECK(run().detail == reasons::restore_outdated);
  CHECK(home().agent == "s0");
  CHECK(try_plan() == "backups_awaited");
  for (const char* name : {"h", "x", "y"}) connect(name);
  apply_all();
  CHECK(try_plan().empty());
}

namespace {

StoredVolumeBackup archive_of_second(std::uint32_t second) {
  return {.number = second,
          .taken_at = WallTime(second * 1s),
          .file = "s3://b/" + std::to_string(second),
          .secret = "s3",
          .bytes = 100};
}

struct BucketWorld : RestoreWorld {
  BucketWorld() : RestoreWorld(1, {mount("data", {.every = 1h, .keep = 1})}) {
    change_history([](VolumeBackupHistory& next) { next.backups = {archive_of_second(20)}; });
  }

  VolumeBackupHistory stored_history() const {
    return *documents::volume_backups.find(state, "db.0.data/0");
  }
  void record_listing(const std::vector<StoredVolumeBackup>& present,
                      const std::vector<StoredVolumeBackup>& missing) {
    const auto place =
        protection::archive_place_of(state, stored_history()).value_or(protection::ArchivePlace());
    const protection::FoundArchives found{place.cause, present, missing};
    while (const auto command =
               protection::next_archive_change(state, stored_history(), found, at.wall)) {
      CHECK(protection::awaits_archives(state, stored_history()) == place.is_awaited);
      apply(*command);
    }
  }
};

}  // namespace

TEST_CASE_METHOD(BucketWorld, "restored masters plan with the archives in the bucket",
                 "[restores]") {
  CHECK(try_plan().empty());
  apply(SetDocument{.name = "masters/restored-log", .value = Bytes(std::string("1"))});
  CHECK(try_plan() == "backups_awaited");
  apply(protection::archive_listings.write("db.0.data/0", {.problem = "403"}, 0));
  CHECK(try_plan() == "s3_failed");
  wish.allow_older = true;
  CHECK(try_plan().empty());
  wish.allow_older = false;

  record_listing({archive_of_second(30), archive_of_second(40)}, {archive_of_second(20)});

  REQUIRE(try_plan().empty());
  CHECK(plan.volumes.at(0).taken_at == WallTime(40s));
  CHECK(protection::backups_to_keep(state, stored_history(), 1) == 2);
  CHECK_FALSE(protection::expects_archives(state, stored_history()));
}

TEST_CASE_METHOD(BucketWorld, "a missing archive is not damaged, and may return", "[restores]") {
  wish.to = "x";
  faults["x"] = reasons::backup_damaged.of("gone")
                    .with("volume", "db.0.data")
                    .with("missing", "s3://b/20")
                    .as(Errc::corrupt);
  begin();
  CHECK(run().step == RestoreStep::failed);
  CHECK(try_plan() == "backups_awaited");

  record_listing({}, stored_history().backups);
  CHECK(stored_history().notes.missing_at == WallTime(20s));
  record_listing(protection::archive_listings.find(state, "db.0.data/0")->missing, {});

  CHECK(try_plan().empty());
}

}  // namespace cluster::operators::test
