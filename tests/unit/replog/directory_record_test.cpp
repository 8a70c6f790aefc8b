// Tests what real directories record, and their backups, restores and damaged snapshots.
#include <filesystem>
#include <fstream>

#include "replog/journal/stores.hpp"
#include "replog/recovery/backup.hpp"
#include "replog/recovery/inspection.hpp"
#include "replog/recovery/stream_file.hpp"
#include "tests/unit/replog/tallies.hpp"

using namespace cluster;
using namespace cluster::replog;
using namespace cluster::replog::test;

namespace {

void damage_snapshots_in(const std::string& directory, std::streamoff at) {
  for (const auto& file : std::filesystem::directory_iterator(directory + "/snapshots")) {
    std::fstream(file.path(), std::ios::in | std::ios::out | std::ios::binary).seekp(at).put('!');
  }
}

}  // namespace

TEST_CASE("a directory without a record gains one, and its founding from the others",
          "[replog][record]") {
  const StoreKind kind = GENERATE(StoreKind::journal, StoreKind::lmdb);
  TallyMembers<DiskTally> members(2, [&](LogOptions& options) { options.store = kind; });
  members.add(15);
  members.logs.stop(1);
  const std::string directory = members.logs.options(1).directory;
  const auto stored = [&] {
    return inspect_directory(directory, InspectionDepth::quick).value().recovered.configuration;
  };
  const Configuration before = stored();
  REQUIRE(before.record().founding);
  {
    const auto store = open_store(directory, {}, kind, 1u << 30).value();
    REQUIRE(store->recover(0));
    REQUIRE(store->commit({SetConfiguration{before.with_record({})}}));
  }

  members.logs.start(1);
  CHECK(members.read(1) == 15);
  members.add(1);
  members.logs.stop(1);

  CHECK(stored().record() ==
        ReplicaRecord{.founding = before.record().founding, .state = StateHome::elsewhere});
}

TEST_CASE("a stopped member's proposals are restored, and the log can move", "[replog][record]") {
  TallyMembers<MemoryTally> members(2);
  members.add(15);
  members.logs.stop(0);
  const TemporaryFolder folder;
  const auto file = StreamFile::create(folder / "backup").value();
  REQUIRE(back_up_directory(members.logs.options(0).directory, WallTime{}, *file));
  REQUIRE(file->finish());
  MemoryTally restored, recovered;
  Runtime& threads = members.logs.runtime;
  LogOptions options{.directory = folder / "log",
                     .cluster = ClusterUid(9),
                     .self = NodeId(5),
                     .listen = {"127.0.0.1", cluster::test::free_port()}};

  CHECK(Log::open(threads, options).error().reason.name == "no_replica");
  options.self = NodeId(6);
  CHECK(Log::restore(threads, folder / "backup", options).error().code == Errc::invalid_argument);
  options.state = &restored;
  CHECK(get(Log::restore(threads, folder / "backup", options).value().propose(Bytes("+"))).view() ==
        "16");
  options.state = &recovered;
  options.listen.port = cluster::test::free_port();
  Log log = Log::recover(threads, options).value();

  CHECK(get(log.propose(Bytes("+"))).view() == "17");
  CHECK(log.members().members.at(0).endpoint == options.listen);
}

TEST_CASE("a backup that fails or lacks space leaves no file, and stops nothing",
          "[replog][record]") {
  TallyMembers<DiskTally> members(1);
  members.add(3);
  DiskTally& state = members.states[0];
  state.padding = 1 << 20;
  const TemporaryFolder folder;
  const std::string path = folder / "backup";

  for (const char* call : {"begin_snapshot", "job"}) {
    state.calls.set(call, CallFaults::throws);
    CHECK(error_of(members.logs[0].backup_local(path)).code == Errc::failed);
    state.calls.set(call, CallFaults::none);
  }
  state.calls.set("job", CallFaults::waits);
  CHECK(error_of(members.logs[0].backup_local(folder / "late", {.timeout = 100ms})).code ==
        Errc::timed_out);
  members.add(1);
  state.calls.set("job", CallFaults::none);
  get(members.logs[0].backup(path));
  CHECK_FALSE(members.has_snapshot_file(0));

  members.logs.stop(0);
  LogOptions options = members.logs.options(0);
  options.free_bytes_min = std::uint64_t{1} << 62;
  CHECK(error_of(Log::open(members.logs.runtime, options).value().backup_local(folder / "full"))
            .code == Errc::disk_full);
  CHECK(std::distance(std::filesystem::directory_iterator(folder / ""), {}) == 1);
  DiskTally empty;
  options.directory = folder / "log";
  options.state = &empty;
  CHECK(Log::restore(members.logs.runtime, path, options).error().code == Errc::disk_full);
  options.free_bytes_min = 0;
  CHECK(Log::restore(members.logs.runtime, path, options));
  CHECK(empty.count == 4);
}

TEST_CASE("a damaged snapshot is fetched again", "[replog][record]") {
  const bool is_found_at_open = GENERATE(true, false);
  TallyMembers<MemoryTally> members(3);
  MemoryTally& state = members.states[2];
  state.padding = 600'000;
  members.add(5, 2);
  get(members.logs[2].take_snapshot());
  members.logs.stop(1);
  members.add(1);  // The truncation is durable before this entry.
  members.logs.stop(2);
  state.count = 0;
  if (!is_found_at_open) {
    state.calls.set("restore", CallFaults::waits);
    members.logs.start(2);
  }

  damage_snapshots_in(members.logs.options(2).directory, 500'000);
  state.calls.set("restore", CallFaults::none);
  if (is_found_at_open) members.logs.start(2);

  CHECK(members.read(2) == 6);
}
