// Tests backups, restores and recoveries without a quorum, of single and hosted logs.
#include <filesystem>

#include "cluster/log_client.hpp"
#include "replog/storage/disks.hpp"
#include "runtime/host.hpp"
#include "tests/unit/shards/simulated_logs.hpp"

using namespace cluster;
using namespace cluster::shard_test;
using Catch::Contains;

namespace {

std::unique_ptr<replog::SnapshotFiles> snapshot_files_at(SimulatedLogs& logs, std::size_t at) {
  return must(logs.sim.node(at - 1).runtime().host().disks()->open_snapshots("log/snapshots"));
}

// Makes one of the steps of a restore fail, as if the process died there.
class InterruptedLedger final : public DurableState {
 public:
  InterruptedLedger(LedgerFile& file, std::function<bool()> goes_on)
      : ledger_(file), goes_on_(std::move(goes_on)) {}

  Result<Bytes> apply(const Entry& entry) override { return ledger_.apply(entry); }
  Result<SnapshotJob> begin_snapshot() override { return ledger_.begin_snapshot(); }
  Result<StateCheckpoint> checkpoint() override { return ledger_.checkpoint(); }
  Result<void> restore(SnapshotReader& from) override {
    return goes_on_() ? ledger_.restore(from) : died();
  }
  Result<void> commit(const StateCheckpoint& at) override {
    return goes_on_() ? ledger_.commit(at) : died();
  }
  Result<void> sync() override { return goes_on_() ? ledger_.sync() : died(); }

 private:
  static Result<void> died() { return Error{Errc::failed, "died"}; }

  DiskLedger ledger_;
  std::function<bool()> goes_on_;
};

}  // namespace

TEST_CASE("a replica that starts without a quorum backs up all that it acknowledged",
          "[recovery]") {
  const bool is_hosted = GENERATE(false, true);
  const Content content = GENERATE(Content::entries, Content::memory, Content::disk);
  CAPTURE(is_hosted, content);
  SimulatedLogs logs(is_hosted, content);
  logs.found({1, 2});
  const std::string written = logs.fill(2);
  logs.sim.crash(0);
  logs.sim.restart(1);
  logs.start(2, Begin::open);

  must(logs.sim.wait(logs.log(2).backup_local(logs.backup)));
  CHECK(code_of(logs.begin(2, Begin::restore)) == Errc::already_exists);
  logs.start(3, Begin::restore);
  if (content == Content::disk) {
    for (std::size_t at : {2u, 3u}) CHECK(must(snapshot_files_at(logs, at)->recover()).empty());
  }
  logs.sim.restart(2);
  logs.start(3, Begin::open);
  logs.add_voter(3, 4);

  CHECK(logs.write(4, "on") == Errc::ok);
  CHECK(logs.text(4) == written + "on\n");
}

TEST_CASE("a survivor that was catching up recovers a prefix of the history", "[recovery]") {
  const bool is_hosted = GENERATE(false, true);
  SimulatedLogs logs(is_hosted, Content::entries);
  logs.change_options = [](LogOptions& options) { options.catch_up_bytes_per_second = 100'000; };
  logs.found({1, 2, 3});
  const std::string known = logs.fill(3);
  must(logs.sim.wait(logs.log(1).transfer_leadership(NodeId(1))));
  logs.close(3);
  for (int i = 0; i < 12; ++i) REQUIRE(logs.write(1, std::string(600'000, 'x')) == Errc::ok);
  logs.start(3, Begin::open);
  logs.sim.run_for(2s);
  REQUIRE(logs.write(1, "after the gap") == Errc::ok);
  logs.sim.run_for(50ms);
  const Position end = logs.log(1).range().end;
  REQUIRE(logs.log(3).range().end.next() < end);
  for (std::size_t lost : {0u, 1u}) logs.sim.crash(lost);

  logs.start(3, Begin::recover);

  CHECK(logs.text(3).starts_with(known));
  for (const Entry& entry : must(logs.sim.wait(logs.log(3).read(Position(1), end, 16 << 20))))
    CHECK_FALSE(entry.data.view().starts_with("after"));
}

TEST_CASE("an interrupted restore leaves no log, and can be repeated", "[recovery]") {
  const std::uint64_t seed = GENERATE(range(0u, 8u));
  CAPTURE(seed);
  SimulatedLogs logs(seed % 2 == 0, Content::disk, {.seed = seed + 1, .nodes = 2});
  logs.found({1});
  REQUIRE(logs.write(1, std::string(300'000 + seed, 'x')) == Errc::ok);
  const std::string written = logs.text(1);
  must(logs.sim.wait(logs.log(1).backup(logs.backup)));
  std::uint64_t step = 0;
  InterruptedLedger ledger(logs.files[2], [&] {
    logs.sim.disk(1).fail_syncs();
    return step++ != seed / 2;
  });
  logs.change_options = [&](LogOptions& options) {
    options.state = &ledger;
    options.self = NodeId(2);
  };
  REQUIRE_FALSE(logs.begin(2, Begin::restore));
  logs.change_options = nullptr;
  logs.sim.disk(1).fail_syncs(false);
  logs.sim.restart(1);

  CHECK_FALSE(logs.begin(2, Begin::open));
  if (seed % 2 != 0)
    CHECK(code_of(logs.begin(2, Begin::found, logs.founders({2}))) == Errc::conflict);
  logs.start(2, Begin::restore, {.self = NodeId(2)});

  CHECK((logs.text(2) == written));
}

TEST_CASE("a restore touches no state that has other data, and none for a damaged file",
          "[recovery]") {
  SimulatedLogs logs(false, Content::disk);
  for (std::size_t at : {1u, 2u}) {
    logs.found({at});
    REQUIRE(logs.write(at, std::to_string(at)) == Errc::ok);
  }
  must(logs.sim.wait(logs.log(1).backup(logs.backup)));
  logs.files[3] = logs.files[2];

  CHECK(code_of(logs.begin(3, Begin::restore)) == Errc::invalid_argument);
  std::filesystem::resize_file(logs.backup, std::filesystem::file_size(logs.backup) - 1);
  CHECK(code_of(logs.begin(4, Begin::restore)) == Errc::corrupt);

  CHECK(logs.files[3].text == "2\n");
  CHECK(logs.files[4].text.empty());
}

TEST_CASE("a recovered log grows beside its old members", "[recovery]") {
  const std::uint64_t seed = GENERATE(range(0u, 4u));
  CAPTURE(seed);
  SimulatedLogs logs(
      seed % 2 == 0, seed < 2 ? Content::disk : Content::memory,
      {.seed = seed + 1, .nodes = 5, .faults = {.duplicate_permille = 50, .slow_permille = 10}});
  logs.found({1, 2, 3});
  const std::string written = logs.fill(3);
  logs.sim.run_for(1s);
  logs.sim.restart(2);

  CHECK(code_of(logs.begin(4, Begin::recover)) == Errc::not_found);
  logs.start(3, Begin::recover);
  logs.add_voter(3, 4);
  logs.invite(3, 2);
  CHECK(logs.write(4, "new") == Errc::ok);
  CHECK(logs.write(1, "old") == Errc::ok);
  logs.sim.run_for(3s);

  CHECK(logs.text(3) == written + "new\n");
  CHECK(logs.text(2) == written + "old\n");
}

TEST_CASE("the tokens of a recovered log have its new address", "[recovery]") {
  SimulatedLogs logs(GENERATE(false, true), Content::entries);
  logs.found({1, 2});
  REQUIRE(logs.write(1, "a") == Errc::ok);
  const Endpoint moved{"192.0.2.1", 7};

  logs.start(1, Begin::recover, {.members = {{NodeId(1), moved}}});
  CHECK(logs.invite(1, 3).members == std::vector{moved});
  logs.start(1, Begin::recover);
  CHECK(logs.invite(1, 3).members == std::vector{logs.endpoint(1)});
}

TEST_CASE("a replica without the data is neither backed up nor recovered", "[recovery]") {
  SimulatedLogs logs(GENERATE(false, true), Content::disk);
  logs.found({1, 2, 3});
  logs.fill(3);
  logs.sim.run_for(1s);
  SECTION("it is opened without its state") {
    logs.change_options = [](LogOptions& options) { options.state = nullptr; };
  }
  SECTION("its state is lost") { logs.files[3] = {}; }
  SECTION("it was a witness") {
    for (const MemberEdit& edit : {MemberEdit(SetMemberRole{NodeId(3), MemberRole::witness}),
                                   MemberEdit(RemoveMember{NodeId(3)})}) {
      must(logs.sim.wait(logs.log(1).change_members({edit})));
      logs.sim.run_for(3s);
    }
    CHECK_THAT(logs.begin(3, Begin::recover).error().context, Contains("witness"));
  }
  logs.sim.isolate(2);
  logs.start(3, Begin::open);

  CHECK_FALSE(logs.sim.wait(logs.log(3).backup_local(logs.backup)));
  CHECK_FALSE(logs.begin(3, Begin::recover));
  CHECK(std::filesystem::is_empty(logs.folder / ""));
}

TEST_CASE("a member that has lost its snapshots fetches one, and is no source until then",
          "[recovery]") {
  const std::uint64_t seed = GENERATE(range(1u, 5u));
  CAPTURE(seed);
  SimulatedLogs logs(
      false, Content::memory,
      {.seed = seed, .nodes = 3, .faults = {.loss_permille = 20, .duplicate_permille = 50}});
  logs.found({1, 2, 3});
  const std::string written = logs.fill(1);
  logs.sim.run_for(1s);
  for (std::size_t at : {1u, 2u}) {
    logs.sim.restart(at - 1);
    snapshot_files_at(logs, at)->keep_newest(0, {});
    CHECK(code_of(logs.begin(at, Begin::recover)) == Errc::corrupt);
    logs.start(at, Begin::open);
  }
  if (seed % 2 == 0) snapshot_files_at(logs, 3)->keep_newest(0, {});  // It still has the state.
  logs.sim.run_for(1ms * logs.sim.below(2000));
  logs.sim.restart(0);
  logs.start(1, Begin::open);

  for (std::size_t at : {1u, 2u}) CHECK(logs.text(at) == written);
}

TEST_CASE("a newcomer without the data cannot be recovered", "[recovery]") {
  const bool is_hosted = GENERATE(false, true);
  SimulatedLogs logs(is_hosted, GENERATE(Content::memory, Content::disk));
  logs.change_options = [](LogOptions& options) { options.catch_up_bytes_per_second = 100'000; };
  logs.found({1});
  for (int i = 0; i < 3; ++i) REQUIRE(logs.write(1, std::string(900'000, 'x')) == Errc::ok);
  logs.fill(1);
  logs.start(2, Begin::open, {.join = to_string(logs.invite(1, 2))});
  logs.sim.run_for(1s);
  logs.sim.crash(0);

  const auto recovered = logs.begin(2, Begin::recover);

  REQUIRE_FALSE(recovered);
  CHECK_THAT(recovered.error().context, Contains("has yet to fetch"));
}

TEST_CASE("two restores of one backup refuse each other's states", "[recovery]") {
  SimulatedLogs logs(false, Content::disk);
  logs.change_options = [](LogOptions& options) { options.snapshots = {}; };
  logs.found({1});
  logs.fill(1);
  must(logs.sim.wait(logs.log(1).backup(logs.backup)));
  for (std::size_t at : {2u, 3u}) logs.start(at, Begin::restore);
  REQUIRE(logs.write(2, "a rehearsal") == Errc::ok);
  must(logs.sim.wait(logs.log(2).take_snapshot()));
  logs.fill(3);
  logs.close(3);
  logs.files[3] = logs.files[2];

  logs.start(3, Begin::open);

  CHECK(logs.comes_to_say(3, "its own state"));
}

TEST_CASE("a client learns of all members, also of later ones", "[recovery]") {
  SimulatedLogs logs(false, Content::memory);
  logs.change_options = [](LogOptions& options) { options.serve_clients = true; };
  logs.found({1});
  LogClient client = must(LogClient::open(
      logs.sim.runtime(4), {.cluster = ClusterUid(7), .members = {logs.endpoint(1)}}));
  must(logs.sim.wait(client.catch_up()));
  for (std::size_t at : {2u, 3u}) logs.add_voter(1, at);

  logs.sim.crash(0);

  CHECK(code_of(logs.sim.wait(client.propose(Bytes("on")))) == Errc::ok);
}

TEST_CASE("a client of a recovered log does not return to the old one", "[recovery]") {
  SimulatedLogs logs(false, Content::memory);
  logs.change_options = [](LogOptions& options) { options.serve_clients = true; };
  logs.found({1, 2, 3});
  const std::string old = logs.fill(1);
  for (std::size_t at : {2u, 3u}) logs.close(at);
  logs.start(1, Begin::recover);
  LogClient client =
      must(LogClient::open(logs.sim.runtime(4), {.cluster = ClusterUid(7),
                                                 .members = {logs.endpoint(1), logs.endpoint(2)}}));
  must(logs.sim.wait(client.propose(Bytes("new"))));

  logs.close(1);
  for (std::size_t at : {2u, 3u}) logs.start(at, Begin::open);

  CHECK(code_of(logs.sim.wait(client.propose(Bytes("astray")))) == Errc::timed_out);
  CHECK(code_of(logs.sim.wait(client.catch_up())) == Errc::timed_out);
  CHECK(logs.text(2) == old);
}
