// Tests that the store of a host stays within its limit, on a real disk.
#include <filesystem>
#include <future>

#include "cluster/log_host.hpp"
#include "tests/unit/replog/machines.hpp"
#include "tests/unit/replog/replicas.hpp"

using namespace cluster;
using namespace cluster::replog::test;

namespace {

struct HeldSnapshots final : StateMachine {
  void apply(const std::vector<Entry>&) override {}
  Result<SnapshotJob> begin_snapshot() override {
    return SnapshotJob([until = released](SnapshotWriter& to) {
      until.wait();
      return to.write("state");
    });
  }
  Result<void> restore(SnapshotReader&) override { return {}; }

  std::shared_future<void> released;
};

struct SmallHost {
  SmallHost() { start(); }

  void start() {
    host.reset();
    auto opened = LogHost::open(runtime, {.directory = folder / "host",
                                          .cluster = ClusterUid(7),
                                          .self = NodeId(1),
                                          .listen = endpoint,
                                          .store_bytes_max = 16 << 20});
    REQUIRE(opened);
    host.emplace(*std::move(opened));
  }
  Log open(std::uint64_t id, StateMachine* machine = nullptr) {
    auto log = host->open_log(LogId(id), {.members = {{NodeId(1), endpoint}},
                                          .request_timeout = 60s,
                                          .heartbeat_interval = 10ms,
                                          .state_machine = machine,
                                          .disk_stall_timeout = 60s});
    REQUIRE(log);
    return *std::move(log);
  }
  static void fill(Log& log, int quarter_mebibytes) {
    for (int i = 0; i < quarter_mebibytes; ++i) get(log.append(Bytes(std::string(256 << 10, 'x'))));
  }

  TemporaryFolder folder;
  Endpoint endpoint{"127.0.0.1", cluster::test::free_port()};
  Runtime runtime = Runtime::threads({.security = Insecure{}});
  std::optional<LogHost> host;
};

}  // namespace

TEST_CASE("a filling store makes its logs take snapshots", "[replog][host]") {
  SmallHost small;
  NoState machine;
  Log plain = small.open(99);
  const Position kept = get(plain.append(bytes("kept")));
  std::vector<Log> logs;
  for (std::uint64_t id = 1; id <= 10; ++id) logs.push_back(small.open(id, &machine));

  for (int round = 0; round < 10; ++round) {
    for (Log& log : logs) SmallHost::fill(log, 1);
  }
  SmallHost::fill(logs.front(), 80);  // The others are idle now.

  for (Log& log : logs) CHECK(log.range().first > Position(1));
  CHECK(get(plain.read(kept, kept.next())).at(0).data == bytes("kept"));
}

TEST_CASE("a filling store also compacts a log that is within its share", "[replog][host]") {
  SmallHost small;
  NoState machine;
  Log modest = small.open(1, &machine);
  get(modest.append(bytes("old")));
  Log plain = small.open(2);

  SmallHost::fill(plain, 30);
  for (int i = 0; i < 1000 && modest.range().first == Position(1); ++i)
    get(plain.append(bytes("more")));

  CHECK(modest.range().first > Position(1));
}

TEST_CASE("writes wait for a slow snapshot instead of filling the store", "[replog][host]") {
  SmallHost small;
  HeldSnapshots machine;
  std::vector<Log> logs;
  for (std::uint64_t id = GENERATE(1U, 8U); id > 0; --id) logs.push_back(small.open(id, &machine));
  std::promise<void> release;
  machine.released = release.get_future();
  for (Log& log : logs) get(log.append(bytes("The log has a leader now.")));
  const Bytes data(std::string(256 << 10, 'x'));
  std::size_t written = 0;

  while (written < 80 && logs[written % logs.size()].append(data, {.timeout = 500ms}).get())
    written += 1;
  CHECK(written < 44);  // A store counts as nearly full with 40 of them.
  release.set_value();

  SmallHost::fill(logs.front(), 32);
}

TEST_CASE("removing a log frees its space and its files", "[replog][host]") {
  SmallHost small;
  NoState machine;
  get(small.open(1).append(bytes("kept")));
  {
    Log log = small.open(2, &machine);
    SmallHost::fill(log, 1);
    get(log.take_snapshot());
  }
  REQUIRE(small.host->remove_log(LogId(2)));
  CHECK_FALSE(std::filesystem::exists(small.folder / "host/log-2"));

  for (std::uint64_t id = 3; id < 7; ++id) {
    {
      Log log = small.open(id);
      SmallHost::fill(log, 32);
    }
    REQUIRE(small.host->remove_log(LogId(id)));
  }
  std::filesystem::create_directories(small.folder / "host/log-2/left by a crash");
  small.start();

  CHECK(small.host->logs() == std::vector{LogId(1)});
  CHECK_FALSE(std::filesystem::exists(small.folder / "host/log-2"));
}

TEST_CASE("a restore that does not fit leaves the other logs running", "[replog][host]") {
  SmallHost small;
  Log log = small.open(1);
  SmallHost::fill(log, 36);
  get(log.backup(small.folder / "backup"));

  const auto restored = small.host->restore_log(LogId(2), small.folder / "backup", {});

  REQUIRE_FALSE(restored);
  CHECK(restored.error().code == Errc::disk_full);
  SmallHost::fill(log, 4);
}
