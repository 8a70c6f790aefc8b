// Which scheduled backups stay when holders fail, and what the leader tells about them.
#include "master/controllers/volume_backups/retention.hpp"

#include <algorithm>
#include <map>
#include <random>
#include <set>
#include <string>
#include <vector>

#include "master/controllers/volume_backups/holders.hpp"
#include "master/controllers/volume_backups/protection_list.hpp"
#include "master/controllers/volume_backups/stale_copies.hpp"
#include "master/state/backup_holders.hpp"
#include "master/volume_generations.hpp"
#include "tests/unit/planner/world.hpp"

namespace cluster::protection {
namespace {

// The agent a has the volume. The agents b and c hold and verify backups.
struct RetentionWorld : planner::PlannerWorld {
  using Kept = std::vector<std::uint64_t>;
  using State = VolumeBackupState;

  RetentionWorld() {
    for (const char* agent : {"a", "b", "c"}) add(agent);
    send_reports();
  }

  void send_reports() {
    for (const std::string agent : {"a", "b", "c"}) {
      VolumeReport sent{.stores_backups = true, .free_bytes = room[agent]};
      if (agent == "a") sent.copies["data"] = {.identity = first, .exists = true};
      HeldBackups& held = sent.backups["data/1"];
      held = {.volume = "data", .identity = first, .disk_bytes = 10 * disks[agent].size()};
      for (const auto& [number, found] : disks[agent]) held.backups.push_back({number, 9, found});
      inventory.set(AgentId(agent), away.contains(agent) ? "" : to_json(sent));
    }
  }
  void take(std::uint64_t number, const std::string& holder, State found = State::sound) {
    disks[holder][number] = found;
    history.backups.insert(history.backups.begin(),
                           {.number = number,
                            .taken_at = WallTime(WallTime::duration(number)),
                            .holder = holder,
                            .bytes = 9,
                            .generation = history.identity.generation});
    history.notes.is_unordered = false;
  }
  Kept kept_with(std::uint32_t keep) {
    send_reports();
    follow_holders(history, known, {});
    note_keep(history, keep);
    expire_backups(history, known, keep);
    store(history);
    Kept numbers;
    for (const StoredVolumeBackup& one : history.backups) numbers.push_back(one.number);
    return numbers;
  }
  void store(const VolumeBackupHistory& record) {
    const std::string key = key_of_backups(record.volume, "1");
    apply(documents::volume_backups.write(key, record,
                                          documents::volume_backups.find(state, key).revision()));
  }
  void delete_expired() {
    for (const StoredVolumeBackup& one : std::vector(history.expired)) {
      if (away.contains(one.holder)) continue;
      disks[one.holder].erase(one.number);
      note_removal(history, one, "", false);
    }
  }
  void restore(std::uint64_t number, const std::string& agent = "a") {
    RecoveredVolume restored{"data", history.identity, *find_backup(history, number)};
    restored.identity.generation += 1;
    for (int i = 0; i < 2; ++i) note_restore(history, restored, agent);
  }
  VolumeProtection shown() const { return list_protection(known).at(0).row; }

  const VolumeIdentity first{.id = "1", .generation = 1, .role = "shop"};
  VolumeBackupHistory history{.volume = "data", .identity = first, .agent = "a"};
  std::map<std::string, std::map<std::uint64_t, State>> disks;
  std::map<std::string, std::uint64_t> room{{"a", 100}, {"b", 100}, {"c", 100}};
  std::set<std::string> away;
  master::VolumeReports inventory;
  const BackupFacts known{state, inventory};
};

TEST_CASE_METHOD(RetentionWorld, "only a verified backup elsewhere supersedes a sound one",
                 "[backups]") {
  take(1, "b");
  SECTION("damaged") { take(2, "b", State::damaged); }
  SECTION("unverified") { take(2, "b", State::unverified); }
  SECTION("beside the volume") { take(2, "a"); }
  SECTION("away") {
    take(2, "c");
    away = {"c"};
  }
  SECTION("adopted, with the number of a wrong clock") { disks["c"][2] = State::sound; }
  CHECK(kept_with(1) == Kept{2, 1});

  take(3, "b");

  CHECK(kept_with(1) == Kept{3});
}

TEST_CASE_METHOD(RetentionWorld, "damage is remembered while its holder is away", "[backups]") {
  take(1, "c");
  take(2, "b", State::damaged);
  kept_with(3);
  CHECK(registry::needed_backup_on(state, AgentId("c")) == "data");
  CHECK(registry::needed_backup_on(state, AgentId("b")).empty());

  away = {"b"};
  kept_with(3);

  const VolumeProtection row = shown();
  CHECK(row.points.at(0).state == State::damaged);
  CHECK(row.points.at(0).is_holder_away);
  CHECK_FALSE(row.points.at(0).is_available);
  CHECK(row.backed_up_at == row.points.at(1).taken_at);
}

TEST_CASE_METHOD(RetentionWorld, "an expired backup returns if its successor vanishes",
                 "[backups]") {
  take(1, "c");
  take(2, "b");
  REQUIRE(kept_with(1) == Kept{2});
  disks["b"].clear();

  SECTION("by itself") {
    CHECK(kept_with(1) == Kept{1});
    CHECK(history.expired.empty());
    CHECK(shown().missing_at == WallTime(WallTime::duration(2)));
  }
  SECTION("but not after a request to delete them") {
    expire_all(history);
    CHECK(kept_with(1).empty());
  }
}

TEST_CASE_METHOD(RetentionWorld, "the newest backup outlasts the restore of an older one",
                 "[backups]") {
  for (const std::uint64_t number : Kept{1, 2, 3}) take(number, "b");
  if (GENERATE(false, true))
    history.backups.erase(history.backups.begin());  // It is adopted later.
  restore(1, "c");

  for (const std::uint64_t number : Kept{4, 5, 6}) take(number, "b");

  CHECK(kept_with(2) == Kept{6, 5, 3});
  CHECK(shown().points.at(2).is_bypassed);
  CHECK(shown().returned ==
        std::vector<ReturnedVolumeCopy>{{"a", WallTime(WallTime::duration(1))}});
  CHECK(kept_with(1) == Kept{6});
}

TEST_CASE_METHOD(RetentionWorld, "a copy is stale below the highest generation that was seen",
                 "[backups]") {
  take(1, "b");
  kept_with(1);
  REQUIRE(marks_of_stale_copies(known, history).empty());
  SECTION("an operator has chosen another copy") {
    history.restored = 1;
    history.identity.generation = 3;
    history.agent = "c";
  }
  SECTION("restored masters have adopted its backups") {
    apply(SetDocument{.name = "masters/restored-log", .value = Bytes(std::string("1"))});
    history.backups.front().generation = 3;
    store(history);
    note_forgotten_forks(history, known);
    store(history);
    CHECK(shown().returned == std::vector<ReturnedVolumeCopy>{{"a", {}}});
    CHECK(remembers_conflicts(known, history));
  }
  store(history);

  CHECK(live_volumes(state, inventory, "data").empty());
  CHECK(master::lacks_stale_mark(state, inventory, "data", AgentId("a")));
  CHECK(marks_of_stale_copies(known, history).at(0).second.move == 3);
}

TEST_CASE_METHOD(RetentionWorld, "backups of a stale copy leave those of a later generation",
                 "[backups]") {
  take(1, "b");
  history.backups.front().generation = 2;

  take(2, "b");

  CHECK(kept_with(1) == Kept{2, 1});
}

TEST_CASE_METHOD(RetentionWorld, "damage in one volume spoils its whole snapshot", "[backups]") {
  take(1, "b");
  take(2, "b");
  VolumeBackupHistory wal = history;
  wal.volume = "wal";
  wal.backups.front().state = State::damaged;
  store(wal);
  for (StoredVolumeBackup& one : history.backups) one.with = {"wal/1"};

  CHECK(kept_with(1) == Kept{2, 1});
  CHECK(shown().points.at(0).state == State::damaged);
}

TEST_CASE_METHOD(RetentionWorld, "backups are thinned one at a time", "[backups]") {
  for (const std::uint64_t number : Kept{1, 2, 3}) take(number, "b");
  take(4, "b", State::damaged);
  kept_with(9);

  CHECK(thin_backups(history, known, 1));
  CHECK_FALSE(thin_backups(history, known, 1));
  delete_expired();
  CHECK_FALSE(thin_backups(history, known, 1));
  CHECK(kept_with(9) == Kept{4, 3, 2});
  CHECK(thin_backups(history, known, 1));
  delete_expired();
  CHECK(kept_with(9) == Kept{4, 3});
  CHECK_FALSE(thin_backups(history, known, 1));
}

TEST_CASE_METHOD(RetentionWorld, "old backups give way on a full holder", "[backups]") {
  for (std::uint64_t number = 1; number <= 5; ++number) take(number, "b");
  LiveVolume volume{.name = "data", .agent = AgentId("a"), .identity = first};
  volume.policy.settings.every = std::chrono::hours(1);
  history.holder = history.notes.full_agent = "b";
  room["b"] = 3;
  Kept expected{5, 4};
  bool has_quota = false;
  SECTION("another agent has room") { expected = {5, 4, 3, 2, 1}; }
  SECTION("the next backup fits nowhere") {
    room["c"] = 3;
    has_quota = GENERATE(false, true);
  }
  SECTION("tasks do not displace backups that have a quota") {
    room["b"] = room["c"] = 0;
    has_quota = true;
    expected = {5, 4, 3, 2, 1};
  }
  SECTION("its tasks need the space") { room["b"] = 0; }
  SECTION("only an old one is verified") {
    room["b"] = 0;
    disks["b"][5] = disks["b"][4] = State::unverified;
    expected = {5, 4, 3};
  }

  for (int round = 0; round < 5; ++round) {
    const std::size_t before = kept_with(10).size();
    thin_for_room(history, known, &volume, has_quota);
    thin_for_room(history, known, &volume, has_quota);
    CHECK(history.backups.size() + 1 >= before);
    delete_expired();
  }

  CHECK(kept_with(10) == expected);
}

TEST_CASE_METHOD(RetentionWorld, "backups go where there is room", "[backups]") {
  const std::string roomy = GENERATE("b", "c");
  const std::string other = roomy == "b" ? "c" : "b";
  const auto chosen = [&](const std::string& present) {
    kept_with(3);
    return choose_holder(known, live_volumes(state, inventory, "data").at(0), AgentId(present), {})
        .value()
        .value();
  };
  room[roomy] = 1000;
  CHECK(chosen("") == roomy);
  take(1, other);
  CHECK(chosen(other) == other);
  room[other] = 3;
  CHECK(chosen(other) == roomy);
  CHECK_FALSE(shown().lacks_restore_room);

  room[roomy] = 3;

  CHECK(chosen(other) == other);
  CHECK(shown().lacks_restore_room);
  CHECK(list_backup_space(known, {shown()}, false).at(0).bytes == 10);
  CHECK(list_backup_space(known, {}, false).empty());
}

TEST_CASE_METHOD(RetentionWorld, "a bucket without deletions leaves a bounded list", "[backups]") {
  for (std::uint64_t number = 1; number < 50; ++number) {
    history.expired.push_back({.number = number, .file = "s3://b/" + std::to_string(number)});
    note_removal(history, history.expired.back(), "403", true);
  }
  store(history);

  CHECK(shown().leftovers.size() == 20);
  CHECK(shown().leftovers.back() == VolumeBackupLeftover{"s3://b/49", 0, true});
}

TEST_CASE_METHOD(RetentionWorld, "no series of faults costs the newest sound backup", "[backups]") {
  const auto seed = GENERATE(range(1u, 21u));
  CAPTURE(seed);
  std::mt19937 random(seed);
  std::map<std::uint64_t, int> taken_in;  // The true order, which the numbers may not have.
  const auto newest_sound = [&] {
    int newest = -1;
    for (const auto& [agent, files] : disks) {
      for (const auto& [number, found] : files) {
        if (found == State::sound && !away.contains(agent))
          newest = std::max(newest, taken_in[number]);
      }
    }
    return newest;
  };
  VolumeBackupHistory saved = history;
  for (int step = 0; step < 60; ++step) {
    const std::string agent = random() % 2 == 0 ? "b" : "c";
    auto& files = disks[agent];
    const auto fault = random() % 9;
    if (fault == 0 && away.erase(agent) == 0) away.insert(agent);
    if (fault == 1 && !files.empty()) files.rbegin()->second = State::damaged;
    if (fault == 2 && !files.empty()) files.erase(files.rbegin()->first);
    if (fault == 3) saved = history;
    if (fault == 4) history = saved;
    if (fault > 4 && !away.contains(agent)) {
      std::uint64_t number = 1 + random() % 1'000'000;  // The leader's clock.
      for (const auto* list : {&history.backups, &history.expired}) {
        for (const StoredVolumeBackup& one : *list) number = std::max(number, one.number + 1);
      }
      while (!taken_in.emplace(number, step).second) number += 1;
      take(number, agent);
    }
    const int before = newest_sound();

    REQUIRE(kept_with(1).size() < 9);
    if (random() % 2 == 0) delete_expired();

    REQUIRE(newest_sound() == before);
  }
}

}  // namespace
}  // namespace cluster::protection
