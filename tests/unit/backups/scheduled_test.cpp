// The rules of scheduled backups: whose policy applies, what expires, and what a restore replaces.
#include <random>

#include "base/task/backup_policy.hpp"
#include "master/controllers/volume_backups/histories.hpp"
#include "master/controllers/volume_backups/holders.hpp"
#include "master/controllers/volume_backups/retention.hpp"
#include "master/state/backup_holders.hpp"
#include "master/state/resumption.hpp"
#include "tests/unit/planner/world.hpp"

namespace cluster::protection {
namespace {

using Numbers = std::vector<std::uint64_t>;
constexpr Duration hourly = std::chrono::hours(1);

struct BackupWorld : planner::PlannerWorld {
  BackupWorld() {
    for (const char* agent : {"a", "b", "c"}) {
      add(agent);
      VolumeReport report{.stores_backups = true};
      if (*agent == 'a') report.copies["data"] = {.identity = history.identity, .exists = true};
      inventory.set(AgentId(agent), to_json(report));
    }
  }

  void store(const VolumeBackupHistory& record) {
    const std::string key = key_of_backups(record.volume, record.identity.id);
    apply(documents::volume_backups.write(key, record,
                                          documents::volume_backups.find(state, key).revision()));
  }
  Numbers kept_of(std::uint32_t keep) {
    expire_backups(history, known, keep);
    Numbers numbers;
    for (const StoredVolumeBackup& one : history.backups) numbers.push_back(one.number);
    return numbers;
  }

  // The agent b has these backups of each of the volumes, all of which have the id "1".
  void hold(const std::map<std::string, Numbers>& volumes, bool has_only_id = false) {
    VolumeReport report{.stores_backups = true};
    for (const auto& [volume, numbers] : volumes) {
      HeldBackups& held = report.backups[volume + "/1"];
      held = {.volume = volume, .identity = history.identity, .has_only_id = has_only_id};
      for (const std::uint64_t number : numbers)
        held.backups.push_back({number, 9, VolumeBackupState::sound});
    }
    inventory.set(AgentId("b"), to_json(report));
  }

  VolumeBackupHistory history{.volume = "data",
                              .identity = {.id = "1", .generation = 1, .role = "shop"},
                              .agent = "a",
                              .holder = "b"};
  master::VolumeReports inventory;
  const BackupFacts known{state, inventory};
};

TEST_CASE("a wrong backup policy is refused with its key", "[backups]") {
  const auto problem = [](const VolumeBackupPolicy& policy) {
    return problem_of_backup_policy("backup", policy);
  };
  CHECK(problem({.every = hourly, .to = "s3://b/", .credentials_secret = "s3"}).empty());
  CHECK(problem({.disabled = true}).empty());
  CHECK(problem({.keep = 5}).starts_with("backup.every"));
  CHECK(problem({.every = hourly, .keep = 0}).starts_with("backup.keep"));
  for (const char* to : {"/srv/backups", "s3://", "s3:///a", "s3://a\nb"})
    CHECK(problem({.every = hourly, .to = to}).starts_with("backup.to"));
  CHECK(problem({.every = hourly, .to = "s3://b"}).starts_with("backup.credentials_secret"));
  CHECK(problem({.every = hourly, .credentials_secret = "s3"})
            .starts_with("backup.credentials_secret"));
}

TEST_CASE_METHOD(BackupWorld, "only a job that may mount a volume sets its policy", "[backups]") {
  const std::string role = GENERATE("shop", "blog");
  JobSpec job = planner::service_job("job", 1);
  job.kind = JobKind::batch;
  TaskSettings& settings = job.stages.front().settings;
  settings.role = role;
  settings.volumes = {{.kind = VolumeKind::persistent,
                       .source = "data",
                       .target = "/data",
                       .backup = {.every = hourly}}};

  apply(SubmitJob{job});

  CHECK(takes_backups(live_volumes(state, inventory, "data").at(0).policy.settings) ==
        (role == "shop"));
  CHECK_FALSE(has_backup_setting(mounts_of(settings, "", 0).at(0).backup));
}

TEST_CASE_METHOD(BackupWorld, "a copy from before a restore is not backed up", "[backups]") {
  history.restored = 2;
  store(history);

  CHECK(live_volumes(state, inventory, "data").empty());
}

TEST_CASE_METHOD(BackupWorld, "the last backup with files outlasts empty ones", "[backups]") {
  history.backups = {
      {.number = 4}, {.number = 3}, {.number = 2, .bytes = 9}, {.number = 1, .bytes = 9}};

  CHECK(kept_of(1) == Numbers{4, 2});
  CHECK(history.expired.size() == 2);
}

TEST_CASE_METHOD(BackupWorld, "a snapshot counts once all its volumes have recorded it",
                 "[backups]") {
  history.backups = {{.number = 2, .with = {"wal/2"}}, {.number = 1, .with = {"wal/2"}}};
  store({.volume = "wal", .identity = {.id = "2"}, .backups = {{.number = 1}}});
  CHECK_FALSE(is_available(known, history.backups.front()));
  CHECK(kept_of(1) == Numbers{2, 1});

  store({.volume = "wal", .identity = {.id = "2"}, .backups = {{.number = 2}, {.number = 1}}});

  CHECK(kept_of(1) == Numbers{2});
}

TEST_CASE_METHOD(BackupWorld, "backups stay with their holder until it fails", "[backups]") {
  const LiveVolume volume = live_volumes(state, inventory, "data").at(0);
  const AgentId b("b");
  const AgentId c("c");
  CHECK(choose_holder(known, volume, b, {}).value() == b);
  CHECK(choose_holder(known, volume, c, {}).value() == c);
  CHECK(choose_holder(known, volume, b, {b}).value() == c);

  inventory.remove(b);
  inventory.set(c, to_json(VolumeReport()));  // It has no volumes module.

  CHECK_FALSE(choose_holder(known, volume, b, {}));
}

TEST_CASE_METHOD(BackupWorld, "only the holder and a restore's target read backups", "[backups]") {
  using Agents = std::vector<std::string>;
  history.backups = {{.number = 1, .holder = "b"}};
  store(history);
  CHECK(registry::readers_of_backup(state, "data/1", AgentId("a")) == Agents{"b"});
  CHECK(registry::readers_of_backup(state, "data/1", AgentId("b")).empty());
  CHECK(registry::needed_backup_on(state, AgentId("b")) == "data");

  apply(documents::volume_recoveries.write(
      "data/1", {.to = "c", .volumes = {{"data", history.identity, history.backups.front()}}}, 0));

  CHECK(registry::readers_of_backup(state, "data/1", AgentId("b")) == Agents{"c"});
}

TEST_CASE_METHOD(BackupWorld, "the list of backups follows holders that report theirs",
                 "[backups]") {
  history.backups = {{.number = 9, .holder = "b"},
                     {.number = 3, .holder = "b"},
                     {.number = 2, .holder = "c"},
                     {.number = 1, .file = "s3://b/1"}};
  history.expired = {{.number = 4, .holder = "b"}};
  hold({{"data", {4, 5, 6, 7, UINT64_MAX}}});
  inventory.set(AgentId("c"), to_json(VolumeReport()));  // It has no volumes module.

  follow_holders(history, known, {5, 9});

  CHECK(kept_of(9) == Numbers{9, 7, 6, 2, 1});
  CHECK(history.backups[1] == StoredVolumeBackup{.number = 7,
                                                 .taken_at = WallTime(WallTime::duration(7)),
                                                 .holder = "b",
                                                 .bytes = 9,
                                                 .state = VolumeBackupState::sound,
                                                 .generation = 1});
}

TEST_CASE_METHOD(BackupWorld, "half of a snapshot is adopted, but not restored", "[backups]") {
  hold({{"data", {1, 2}}, {"wal", {1}}});
  VolumeBackupHistory wal = histories_of_holders(known, "wal").at("wal/1");
  follow_holders(wal, known, {});
  store(wal);

  follow_holders(history, known, {});

  CHECK_FALSE(is_available(known, history.backups.at(0)));
  CHECK(is_available(known, history.backups.at(1)));
  CHECK(wal.identity.role == "shop");
  hold({{"wal", {1}}}, true);
  CHECK(histories_of_holders(known, "wal").empty());
}

TEST_CASE_METHOD(BackupWorld, "no failover or restore of the masters costs a newest backup",
                 "[backups]") {
  const auto seed = GENERATE(range(1u, 21u));
  CAPTURE(seed);
  std::mt19937 random(seed);
  constexpr std::uint32_t keep = 3;
  Numbers stored;
  VolumeBackupHistory saved = history;
  for (std::uint64_t number = 1; number < 100; ++number) {
    stored.push_back(number);
    if (random() % 4 != 0)  // Otherwise the leader dies first.
      history.backups.insert(history.backups.begin(),
                             {.number = number, .holder = "b", .bytes = 9});
    if (random() % 9 == 0) history = saved;
    if (random() % 9 == 0) std::erase(stored, stored[random() % stored.size()]);
    Numbers newest(stored.rbegin(), stored.rend());
    newest.resize(std::min<std::size_t>(newest.size(), keep));
    hold({{"data", stored}});

    follow_holders(history, known, {});
    const Numbers listed = kept_of(keep);
    if (random() % 9 == 0) saved = history;
    for (const StoredVolumeBackup& one : std::exchange(history.expired, {}))
      std::erase(stored, one.number);

    // A deletion that the restored masters had decided stays valid.
    REQUIRE(listed == Numbers(stored.rbegin(), stored.rend()));
    REQUIRE((newest.empty() || listed.front() == newest.front()));
    REQUIRE(listed.size() + saved.expired.size() >= newest.size());
  }
}

struct RestoredWorld : BackupWorld {
  void restore_masters() {
    apply(SetDocument{.name = "masters/restored-log", .value = Bytes(std::string("1"))});
    REQUIRE(registry::restored_at(state) != 0);
  }
  void set_keep(std::uint32_t number) {
    keep = number;
    JobSpec job = planner::service_job("job" + std::to_string(++jobs), 1);
    job.kind = JobKind::batch;
    TaskSettings& settings = job.stages.front().settings;
    settings.role = "shop";
    settings.volumes = {{.kind = VolumeKind::persistent,
                         .source = "data",
                         .target = "/data",
                         .backup = {.every = hourly, .keep = keep}}};
    now += std::chrono::seconds(1);
    apply(SubmitJob{job, now});
  }
  void take(std::size_t count, bool is_recorded) {
    while (count-- > 0) {
      files.push_back(++last);
      if (is_recorded)
        history.backups.insert(history.backups.begin(),
                               {.number = last, .holder = "b", .bytes = 9});
    }
  }
  // Does what the leader does, which may die after its first commit. Returns the number of backups.
  std::size_t settle(bool dies = false) {
    hold({{"data", files}});
    VolumeBackupHistory followed = history;
    follow_holders(followed, known, {});
    if (const auto command = protect_adopted(state, history, followed)) apply(*command);
    REQUIRE_FALSE(protect_adopted(state, history, followed));
    if (dies) return files.size();
    history = followed;
    if (keep != 0) kept_of(backups_to_keep(state, history, keep));
    for (const StoredVolumeBackup& one : std::exchange(history.expired, {}))
      std::erase(files, one.number);
    return files.size();
  }

  std::uint32_t keep = 0;
  std::uint32_t jobs = 0;
  std::uint64_t last = 0;
  Numbers files;
};

TEST_CASE_METHOD(RestoredWorld, "an outdated keep does not shorten an adopted list", "[backups]") {
  const auto seed = GENERATE(range(1u, 11u));
  CAPTURE(seed);
  std::mt19937 random(seed);
  take(2, true);
  restore_masters();
  take(12, false);
  if (random() % 2 == 0) settle();  // No job mounts the volume yet.
  set_keep(2);

  for (int round = 0; round < 20; ++round) {
    if (random() % 3 == 0) settle(true);
    if (random() % 3 == 0) set_keep(2);  // As the next run of a schedule does.
    REQUIRE(settle() == 14);
    REQUIRE(files.back() == last);
    take(1, true);
  }

  if (seed % 2 == 0) {
    set_keep(3);
  } else {
    history.expired = std::exchange(history.backups, {});
    REQUIRE(settle() == 0);
    take(5, true);
  }
  CHECK(settle() == keep);
  CHECK(documents_under(state, "adopted-backups/").empty());
}

TEST_CASE_METHOD(RestoredWorld, "adoptions lengthen a list only after a restore, and within limits",
                 "[backups]") {
  set_keep(2);
  take(5, false);
  CHECK(settle() == 2);

  restore_masters();
  take(1, true);
  CHECK(settle() == 2);
  take(200, false);
  CHECK(settle() == 100);
}

TEST_CASE("a restore takes effect once, and only for its own role", "[backups]") {
  const VolumeIdentity wanted{.id = "1", .generation = 3, .role = "shop"};
  CHECK(identity_after_recovery({}, wanted).value() == wanted);
  CHECK(identity_after_recovery({.id = "1", .superseded_by = 5}, wanted).value().generation == 6);
  CHECK_FALSE(identity_after_recovery(wanted, wanted));
  CHECK_FALSE(identity_after_recovery({.id = "2", .role = "blog"}, wanted));
}

}  // namespace
}  // namespace cluster::protection
