// The remedies for each state of a volume, its backups and its restores.
#include <algorithm>
#include <chrono>
#include <string>
#include <vector>

#include "client/advice/diagnosis.hpp"
#include "tests/catch.hpp"

namespace cluster::calls {
namespace {

WallTime at_hour(int hour) { return WallTime(std::chrono::hours(500'000 + hour)); }

std::string remedy_kinds(const Finding& finding) {
  std::string kinds;
  for (const Remedy& one : finding.remedies)
    kinds += (kinds.empty() ? "" : " ") + std::string(word_of(one.kind));
  return kinds;
}

// The database is on agent a. Its backup of hour 9 is on b, and that of hour 8 on c.
struct AdvisedCluster {
  AdvisedCluster() {
    for (const char* id : {"a", "b", "c"}) {
      wire::AgentRow& row = agents.rows.emplace_back();
      row.record.id = AgentId(id);
      row.record.hostname = id;
      row.connected = true;
    }
    for (std::uint64_t id = 1; id <= 3; ++id)
      base.members.push_back(
          {.id = NodeId(id), .endpoint = {"m", 1}, .is_up = true, .clock_offset = Duration()});
    volume.policy.every = std::chrono::hours(1);
  }

  void lose(std::size_t agent, AgentRecord::State state = AgentRecord::State::unreachable) {
    wire::AgentRow& row = agents.rows.at(agent);
    row.connected = false;
    row.record.state = state;
    for (VolumeRecoveryPoint& point : volume.points) {
      point.is_holder_away |= point.place == row.record.id.value();
      point.is_available &= !point.is_holder_away;
    }
  }

  void add_replica() {
    others.push_back(
        {.name = "db.1.data", .id = "w", .agent = "c", .service = "db", .instance = 1});
  }

  std::vector<Finding> findings() const {
    Evidence seen = base;
    add_answer(seen, agents);
    seen.volumes = {{.service = "db", .homes = {home}}};
    seen.wanted_instances["db"] = 1;
    seen.protection = VolumeProtectionList{.volumes = others, .at = base.now};
    seen.protection->volumes.push_back(volume);
    return diagnose(seen);
  }
  Finding first() const { return findings().at(0); }

  Evidence base{.leader = NodeId(1), .now = at_hour(10), .is_joined = true};
  wire::AgentRows agents;
  VolumeHome home{.volume = "db.0.data", .agent = "a", .id = "v", .generation = 1};
  VolumeProtection volume{.name = "db.0.data",
                          .id = "v",
                          .agent = "a",
                          .service = "db",
                          .instance = 0,
                          .points = {{.taken_at = at_hour(9), .place = "b", .is_available = true},
                                     {.taken_at = at_hour(8), .place = "c", .is_available = true}},
                          .backed_up_at = at_hour(9),
                          .is_scheduled = true};
  std::vector<VolumeProtection> others;
};

TEST_CASE_METHOD(AdvisedCluster, "each way past a missing agent of restored masters states a loss",
                 "[client][doctor]") {
  home.forgotten_max = 1001;
  CHECK(findings().empty());
  lose(2);

  CHECK(remedy_kinds(first()) == "start_machine use_volume");
  CHECK(first().remedies.at(1).losses == std::vector<DataLoss>{{home.volume, "c", {}}});
  for (const Finding& finding : findings()) {
    for (const Remedy& remedy : finding.remedies) {
      if (remedy.kind == RemedyKind::use_volume || remedy.kind == RemedyKind::replace_machine)
        CHECK(std::ranges::count(remedy.losses, home.volume, &DataLoss::volume) == 1);
    }
  }
}

TEST_CASE_METHOD(AdvisedCluster, "the advised replacement carries the loss that it states",
                 "[client][doctor]") {
  CHECK(findings().empty());
  lose(0);
  std::string kinds = "start_machine replace_machine";
  ReplaceMachineOptions options{.not_before = at_hour(9)};

  SECTION("the newest backup is sound") {}
  SECTION("the machine also has a master") {
    base.members[2].is_up = false;
    base.members[2].agent = "a";
    CHECK(first().remedies.at(1).member == NodeId(3));
  }
  SECTION("its holder is away") {
    lose(1);
    kinds = "start_machine start_machine replace_machine";
    options = {.not_before = at_hour(8), .allow_older = true};
    CHECK(first().remedies.at(1).agent == "b");
  }
  SECTION("it is damaged") {
    volume.points[0].state = VolumeBackupState::damaged;
    volume.points[0].is_available = false;
    options = {.not_before = at_hour(8), .allow_older = true};
  }
  SECTION("there is none") {
    volume.points.clear();
    options = {.allow_empty_for = {"db.0.data"}};
  }
  SECTION("the volume needs none") {
    volume.points.clear();
    volume.policy.disabled = true;
    options = {.allow_empty_for = {"db.0.data"}};
  }
  SECTION("no agent has room") {
    volume.lacks_restore_room = true;
    kinds = "start_machine add_agent replace_machine";
  }
  SECTION("the only other instance is still being rebuilt") {
    add_replica();
    base.unready_services = {{.name = "db", .wanted = 2}};
    options.replicas = ReplicaRestore::alone;
  }
  SECTION("the service has other instances") {
    add_replica();
    kinds += " replace_machine";
    options.replicas = ReplicaRestore::alone;
    CHECK(first().remedies.at(1).command == "cluster replace-machine a --replicas rebuild");
  }

  const Finding finding = first();
  REQUIRE(remedy_kinds(finding) == kinds);
  const Remedy& remedy = finding.remedies.back();
  CHECK((remedy.replacement == options));
  CHECK((remedy.losses == std::vector<DataLoss>{{"db.0.data", "a", options.not_before}}));
  CHECK_THAT(finding.todo.at(finding.todo.size() - (remedy.member ? 2 : 1)),
             Catch::Contains("`" + remedy.command + "`") && Catch::Contains("This gives up"));
}

TEST_CASE_METHOD(AdvisedCluster, "the stated loss holds whatever the clocks did",
                 "[client][doctor]") {
  lose(0);
  VolumeRecoveryPoint& newest = volume.points[0];
  std::vector<DataLoss> losses{{"db.0.data", "a", at_hour(9)}, {"db.0.data", "a", {}}};
  SECTION("the backup is from an abandoned copy") { newest.is_bypassed = true; }
  SECTION("the backup is dated in the future") { newest.taken_at = losses[0].after = at_hour(50); }
  SECTION("the clock was set back before a backup that is damaged") {
    newest = {.taken_at = at_hour(2), .place = "b", .state = VolumeBackupState::damaged};
    losses[0].after = at_hour(2) - std::chrono::milliseconds(1);
  }
  SECTION("the bound comes from another volume") {
    others = {{.name = "files", .agent = "a", .points = {newest}, .missing_at = at_hour(3)}};
    others[0].points[0].taken_at = at_hour(2);
    losses = {
        {"files", "a", at_hour(2)}, {"db.0.data", "a", at_hour(2)}, {"db.0.data", "a", at_hour(8)}};
  }

  const Finding finding = first();
  CHECK((finding.remedies.back().losses == losses));
  CHECK(finding.remedies.back().replacement.value().not_before == losses[0].after);
  CHECK_THAT(finding.todo.back(),
             Catch::EndsWith(others.empty() ? " and possibly earlier ones." : " ago)."));
}

TEST_CASE_METHOD(AdvisedCluster, "a machine without known volumes may have the last data",
                 "[client][doctor]") {
  lose(1);
  ReplaceMachineOptions options;
  DataLoss loss{"db.0.data", "a", {}};
  SECTION("the newest backup") {
    lose(0);
    options = {.not_before = at_hour(8), .allow_older = true};
    loss.after = at_hour(8);
  }
  SECTION("the only backup") {
    lose(0);
    volume.points.pop_back();
    options.allow_empty_for = {"db.0.data"};
  }
  SECTION("a generation that the masters have forgotten") {
    home.newest = 2;
    loss.agent = "b";
  }

  Remedy found;
  for (const Finding& finding : findings()) {
    for (const Remedy& one : finding.remedies) {
      if (one.kind == RemedyKind::replace_machine && one.agent == "b") found = one;
    }
  }
  CHECK((found.replacement == options));
  CHECK((found.losses == std::vector{loss}));
}

TEST_CASE_METHOD(AdvisedCluster, "a replacement with unknown losses is only planned",
                 "[client][doctor]") {
  lose(0);
  base.is_partial = true;
  CHECK(first().remedies.back().command == "cluster replace-machine a --dry-run");
}

TEST_CASE_METHOD(AdvisedCluster, "a restore is reported before the loss that it repairs",
                 "[client][doctor]") {
  lose(0);
  base.restores.restores = {
      {.step = RestoreStep::staging,
       .source = "a",
       .target = "c",
       .volumes = {{.name = "db.0.data", .taken_at = at_hour(9), .place = "b"}},
       .services = {"db"}}};
  VolumeRestoreInfo& restore = base.restores.restores.front();
  CHECK(remedy_kinds(first()) == "wait cancel_restore");
  lose(1);
  CHECK(remedy_kinds(first()) == "start_machine cancel_restore");
  restore.step = RestoreStep::switching;
  CHECK(remedy_kinds(first()) == "wait");
  lose(2);
  CHECK(first().remedies.back().command == "cluster replace-machine c");
  restore.target = "a";
  CHECK(remedy_kinds(first()) == "start_machine remove_agent");

  restore.step = RestoreStep::failed;
  restore.ended_at = at_hour(10);
  restore.problem = "no room";
  CHECK_THAT(findings().at(1).what, Catch::Contains("has failed: no room"));
}

TEST_CASE_METHOD(AdvisedCluster, "a returned copy is never taken for waste", "[client][doctor]") {
  volume.returned = {{"c", at_hour(5)}};
  CHECK(first().severity == FindingSeverity::soon);
  CHECK(remedy_kinds(first()) == "repair use_volume remove_volume");

  agents.rows[2].problems = {{.kind = "disk"}};
  base.volumes_on_full_disks["c"] = {{.name = "db.0.data", .bytes = 5 << 20, .is_stale = true}};
  CHECK_THAT(first().what, Catch::Contains("db.0.data (5 MiB)"));
  CHECK(remedy_kinds(first()) == "free_space");
}

TEST_CASE_METHOD(AdvisedCluster, "after an empty start, the backup is offered first",
                 "[client][doctor]") {
  lose(0, AgentRecord::State::gone);
  give_up(home, "was declared gone");
  CHECK(remedy_kinds(first()) == "recover_volume");
  home.agent = "c";
  home.id = "empty";
  CHECK(first().severity == FindingSeverity::soon);
  CHECK(remedy_kinds(first()) == "recover_volume use_volume");
  CHECK((first().remedies.at(0).recovery ==
         RecoverVolumeOptions{.id = "v", .force = true, .not_before = at_hour(9)}));
  CHECK((first().remedies.at(0).losses ==
         std::vector<DataLoss>{{"db.0.data", "a", at_hour(9)}, {"db.0.data", "c", {}}}));

  SECTION("but not to a replica") {
    add_replica();
    CHECK(first().severity == FindingSeverity::advice);
    CHECK(remedy_kinds(first()) == "use_volume recover_volume");
  }
  SECTION("but not for a later change of the copy") {
    home.note = "its newest copy was found on agent c";
    CHECK(remedy_kinds(first()) == "use_volume");
  }
}

TEST_CASE_METHOD(AdvisedCluster, "an unusable volume is emptied last", "[client][doctor]") {
  home.problem = "it is missing";
  CHECK(remedy_kinds(first()) == "repair recover_volume empty_volume");
  home.id.clear();
  CHECK(remedy_kinds(first()) == "repair recover_volume empty_volume");
  home.rival = "b";
  CHECK(remedy_kinds(first()) == "repair use_volume use_volume recover_volume empty_volume");
}

TEST_CASE_METHOD(AdvisedCluster, "weak protection is reported before a loss", "[client][doctor]") {
  std::string says, kinds;
  SECTION("no room for a restore") {
    volume.lacks_restore_room = true;
    says = "no other agent has room";
    kinds = "add_agent";
  }
  SECTION("a damaged backup") {
    volume.points[0].state = VolumeBackupState::damaged;
    says = "is damaged on b";
    kinds = "wait repair";
  }
  SECTION("backups of a removed volume fill the holder") {
    volume.problem = "no room";
    volume.obstacle = VolumeBackupObstacle::no_room;
    volume.full_agent = "b";
    volume.space = {{.agent = "b", .bytes = 20 << 20}};
    others = {{.name = "old", .space = {{.agent = "b", .bytes = 480 << 20}}}};
    says = "500 MiB of the full disk of b, above all those of old (480 MiB)";
    kinds = "free_space remove_backups";
  }
  SECTION("an archive stays in S3") {
    volume.leftovers = {{.place = "s3://b/1"}};
    says = "could not be deleted, such as s3://b/1";
    kinds = "wait";
  }
  SECTION("the masters' backup is late") {
    base.master_backups = BackupSchedule{.next_at = at_hour(7)};
    says = "late";
    kinds = "repair back_up_masters";
  }
  SECTION("clocks differ") {
    base.members[0].clock_offset = std::chrono::hours(24);
    agents.rows[0].clock_offset_seconds = 600;
    says = "behind, agent a is 10m ahead";
    kinds = "set_clocks";
  }
  CHECK(first().severity == FindingSeverity::soon);
  CHECK_THAT(first().what, Catch::Contains(says));
  CHECK(remedy_kinds(first()) == kinds);
}

TEST_CASE_METHOD(AdvisedCluster, "a master that has moved or lacks space is not given up",
                 "[client][doctor]") {
  base.members[2].is_up = false;
  base.members[2].moved_to = "n:1";
  CHECK(findings().size() == 1);
  CHECK(first().remedies.at(0).command == "cluster members move 3 n:1");

  base.leader = {};
  base.is_loss_confirmed = true;
  base.members[0].is_up = base.members[1].is_up = false;
  CHECK(first().remedies.at(0).address == "1=m:1,2=m:1,3=n:1");
  CHECK(remedy_kinds(findings().at(1)) == "start_machine start_machine");

  base.members = {{.id = NodeId(1), .is_up = true, .failure = "disk full", .is_disk_full = true}};
  CHECK(remedy_kinds(first()) == "free_space");
  CHECK(findings().at(1).severity == FindingSeverity::advice);
}

TEST_CASE_METHOD(AdvisedCluster, "an agent that is refused for its release does not count as lost",
                 "[client][doctor]") {
  agents.rows[2].connected = false;
  agents.rows[2].problems = {{.kind = wire::problem_outdated}};

  CHECK(findings().size() == 1);
  CHECK_THAT(first().what, Catch::Contains("older than release 1.1.0"));
}

TEST_CASE_METHOD(AdvisedCluster, "a master whose agent is refused is reported",
                 "[client][doctor]") {
  base.directories = {
      {.path = "/n",
       .node = NodeStatus{.state = NodeState::serving,
                          .agent = NodeStatus::AgentPart{.problem = "it is gone"}}}};
  CHECK(first().what == "The agent in /n is not registered: it is gone.");

  base.directories.clear();
  lose(2, AgentRecord::State::gone);
  CHECK(findings().empty());
  agents.rows[2].problems = {{.kind = wire::problem_refused}};
  CHECK_THAT(first().todo.at(0), Catch::Contains("cluster join TOKEN"));
}

}  // namespace
}  // namespace cluster::calls
