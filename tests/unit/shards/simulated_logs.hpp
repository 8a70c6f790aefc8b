// Single logs or hosted ones in a simulated cluster, begun by each of the library's calls.
#pragma once

#include <functional>

#include "tests/unit/shards/simulated_hosts.hpp"

namespace cluster::shard_test {

enum class Begin { open, found, restore, recover };

// Machines are numbered from 1 on. After a restart, their logs stay closed until `begin`.
class SimulatedLogs {
  struct Program {
    std::optional<LogHost> host;
    std::optional<MemoryLedger> memory;
    std::optional<DiskLedger> disk;
    std::optional<Log> log;
  };

 public:
  SimulatedLogs(bool is_hosted, Content content, testing::Options options = {.nodes = 5})
      : sim(std::move(options)), content_(content) {
    sim.start_all([is_hosted](testing::Node& node) {
      auto made = std::make_unique<Program>();
      if (!is_hosted) return made;
      made->host.emplace(must(LogHost::open(node.runtime(), {.directory = "log",
                                                             .cluster = ClusterUid(7),
                                                             .self = node.id(),
                                                             .listen = node.endpoint()})));
      return made;
    });
  }

  Result<void> begin(std::size_t at, Begin how, LogOptions options = {}) {
    Program& up = program(at);
    up.log.reset();
    options.snapshots = {.after_entries = 10, .keep_bytes = 0};
    if (content_ == Content::memory) options.state = &up.memory.emplace();
    if (content_ == Content::disk) options.state = &up.disk.emplace(files[at]);
    if (change_options) change_options(options);
    auto opened = up.host ? begin_hosted(*up.host, how, options) : begin_single(at, how, options);
    if (!opened) return opened.error();
    up.log.emplace(*std::move(opened));
    return {};
  }
  void start(std::size_t at, Begin how, const LogOptions& options = {}) {
    if (auto begun = begin(at, how, options); !begun) FAIL(begun.error().message());
  }
  LogOptions founders(const std::vector<std::size_t>& all) {
    LogOptions options;
    for (std::size_t at : all) options.members.push_back({NodeId(at), endpoint(at)});
    return options;
  }
  void found(const std::vector<std::size_t>& all) {
    for (std::size_t at : all) start(at, Begin::found, founders(all));
  }
  JoinToken invite(std::size_t via, std::size_t at) {
    return must(sim.wait(log(via).add_member(
        {.endpoint = endpoint(at), .host = NodeId(program(at).host ? at : 0)})));
  }
  void add_voter(std::size_t via, std::size_t at) {
    start(at, Begin::open, {.join = to_string(invite(via, at))});
    for (int attempt = 0; attempt < 20; ++attempt) {
      sim.run_for(300ms);
      if (sim.wait(log(via).change_members({SetMemberRole{log(at).self()}}))) return;
    }
    FAIL(sim.report());
  }
  void close(std::size_t at) { program(at).log.reset(); }
  void lose_disk(std::size_t at) {
    sim.crash(at - 1);
    sim.disk(at - 1).wipe();
    files[at] = {};
    sim.restart(at - 1);
  }

  Errc write(std::size_t at, ByteView line) {
    if (content_ == Content::entries) return code_of(sim.wait(log(at).append(Bytes(line))));
    return code_of(sim.wait(log(at).propose(Bytes(line))));
  }
  // Writes enough lines for a truncation, and returns them.
  std::string fill(std::size_t at) {
    for (int i = 0; i < 14; ++i) REQUIRE(write(at, std::to_string(i)) == Errc::ok);
    return text(at);
  }
  std::string text(std::size_t at) {
    if (content_ != Content::entries) {
      must(sim.wait(log(at).read_barrier({.timeout = 60s})));
      return content_ == Content::disk ? program(at).disk->text : program(at).memory->text();
    }
    const LogRange range = must(sim.wait(log(at).catch_up()));
    replog::test::Lines lines;
    lines.apply(must(sim.wait(log(at).read(range.first, range.end))));
    return lines.text();
  }
  bool comes_to_say(std::size_t at, const std::string& words) {
    return sim.run_until([&] { return log(at).health().reason.find(words) != std::string::npos; });
  }
  Log& log(std::size_t at) { return *program(at).log; }
  Endpoint endpoint(std::size_t at) { return sim.node(at - 1).endpoint(); }

  const replog::test::TemporaryFolder folder;
  const std::string backup = folder / "backup";
  std::function<void(LogOptions&)> change_options;
  std::map<std::size_t, LedgerFile> files;
  testing::Cluster sim;

 private:
  Program& program(std::size_t at) {
    const auto is_up = [&] { return sim.running<Program>(at - 1) != nullptr; };
    if (!is_up() && !sim.run_until(is_up)) FAIL(sim.report());
    return *sim.running<Program>(at - 1);
  }
  Result<Log> begin_hosted(LogHost& host, Begin how, const LogOptions& options) const {
    if (how == Begin::found) return host.found_log(shard, options);
    if (how == Begin::restore) return host.restore_log(shard, backup, options);
    return how == Begin::recover ? host.recover_log(shard, options) : host.open_log(shard, options);
  }
  Result<Log> begin_single(std::size_t at, Begin how, LogOptions options) {
    options.directory = "log";
    options.cluster = ClusterUid(7);
    options.listen = endpoint(at);
    if (!options.members.empty()) options.self = NodeId(at);
    Runtime& runtime = sim.node(at - 1).runtime();
    if (how == Begin::found) return Log::found(runtime, options);
    if (how == Begin::restore) return Log::restore(runtime, backup, options);
    return how == Begin::recover ? Log::recover(runtime, options) : Log::open(runtime, options);
  }

  Content content_;
};

}  // namespace cluster::shard_test
