// Copies of states with real threads, sockets and files.
#include <filesystem>

#include "replog/copy/copy_head.hpp"
#include "tests/unit/replog/tallies.hpp"
#include "tests/unit/shards/table_members.hpp"

using namespace cluster;
using namespace cluster::shard_test;

TEST_CASE("a copy needs no second worker, and either end can be closed during it", "[copies]") {
  const bool offers_files = GENERATE(false, true);
  const replog::test::TemporaryFolder folder;
  const auto link = [](const std::string& from, const std::string& to) {
    std::filesystem::create_hard_link(from, to);
    if (!to.ends_with("/MANIFEST")) return;
    // An interrupted checkpoint of RocksDB leaves such a directory.
    std::filesystem::create_directories(std::filesystem::path(to).parent_path() += ".leftover");
  };
  Runtime runtime = Runtime::threads({.security = Insecure{}, .workers_max = 1});
  std::array<std::optional<sim::TableState>, 3> states;
  std::array<std::optional<Log>, 3> logs;
  std::vector<Peer> peers;
  for (std::size_t i = 0; i < 3; ++i)
    peers.push_back({NodeId(i + 1), {"127.0.0.1", cluster::test::free_port()}});
  const auto start = [&](std::size_t i) {
    logs[i].reset();
    const std::string root = folder / std::to_string(i);
    states[i].emplace(replog::system_file_tree(), link, root,
                      sim::TableOptions{.table_bytes = 5'000'000, .offers_files = offers_files});
    logs[i].emplace(must(Log::open(runtime, {.directory = root + "/log",
                                             .cluster = ClusterUid(7),
                                             .self = peers[i].id,
                                             .members = peers,
                                             .request_timeout = 60s,
                                             .snapshots = {.after_entries = 5, .keep_bytes = 0},
                                             .catch_up_bytes_per_second = 30'000'000,
                                             .state = &*states[i]})));
  };
  const auto await_bytes = [&] {
    REQUIRE(replog::test::comes_true([&] {
      return copy_bytes(*logs[2], "received") > 3'000'000 || logs[2]->health().is_ready;
    }));
  };
  for (std::size_t i = 0; i < 3; ++i) start(i);
  for (int i = 0; i < 12; ++i)
    must(logs[2]->propose(Bytes(i < 5 ? std::to_string(i) : std::string("+"))).get());
  logs[2].reset();
  std::filesystem::remove_all(folder / "2/data");

  for (int attempt = 0; attempt < 2; ++attempt) {
    start(2);
    await_bytes();
  }
  start(0);
  start(1);

  for (auto& log : logs) must(log->read_barrier().get());
  logs[2].reset();
  CHECK(states[2]->verify());
  CHECK(states[2]->sum() == states[0]->sum());
  CHECK_FALSE(std::filesystem::exists(folder / "2/log/snapshots/state.incomplete"));
  for (std::size_t i = 0; i < 3; ++i) start(i);
  for (auto& log : logs) log.reset();
  for (const auto& file : std::filesystem::recursive_directory_iterator(folder / ""))
    CHECK_THAT(file.path().string(), !Catch::EndsWith(".leftover"));
}

TEST_CASE("a member asks the next one if the sender hangs", "[copies]") {
  using replog::test::CallFaults;
  replog::test::TallyMembers<replog::test::DiskTally> members(3, [](LogOptions& options) {
    if (options.self == NodeId(3)) options.election_timeout = 150ms;
  });
  members.read(2);
  members.logs.stop(2);
  members.logs.lead(0);
  members.add(25);
  const std::string call = GENERATE("job", "begin_snapshot");
  members.states[0].calls.set(call, CallFaults::waits);

  members.logs.start(2);

  CHECK(replog::test::comes_true([&] { return members.states[2].count == 25; }));
  members.states[0].calls.set(call, CallFaults::none);
}

TEST_CASE("the names of a copy's files stay inside its directory", "[copies]") {
  replog::CopyHead head{.place = {.configuration = replog::Configuration::of_voters({NodeId(1)})},
                        .has_files = true,
                        .files = {{"-a [1]\n..b", 5}, {"c/"}, {"c/d", 1, 2}}};
  CHECK(must(replog::decode_copy_head(encode_copy_head(head).view())) == head);

  for (const char* name : {"", "/a", "..", "../a", "a/../../b", "a//b", ".", "a/./"}) {
    head.files = {{name}};
    CHECK(code_of(replog::decode_copy_head(encode_copy_head(head).view())) == Errc::protocol);
  }
}
