// `LogHost`s in a simulated cluster, which open their logs again after each crash.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <sstream>
#include <string>
#include <vector>

#include "cluster/log_host.hpp"
#include "cluster/testing.hpp"
#include "tests/unit/replog/machines.hpp"
#include "tests/unit/replog/support.hpp"

namespace cluster::shard_test {

using namespace std::chrono_literals;

inline constexpr LogId shard{17};

template <class T>
T must(Result<T> result) {
  if (!result) FAIL(result.error().message());
  return *std::move(result);
}

template <class T>
Errc code_of(const Result<T>& result) {
  return result ? Errc::ok : result.error().code;
}

struct LedgerFile {
  std::string text;
  StateCheckpoint checkpoint;
};

// Keeps a line for each command.
class DiskLedger final : public DurableState {
 public:
  explicit DiskLedger(LedgerFile& file) : text(file.text), file_(file) {}

  Result<Bytes> apply(const Entry& entry) override {
    text += std::string(entry.data.view()) + '\n';
    return Bytes{};
  }
  Result<SnapshotJob> begin_snapshot() override {
    std::ostringstream out;
    out << file_.checkpoint.applied_end.value() << ' ' << text.size() << ' ' << text
        << file_.checkpoint.log_state.view();
    return SnapshotJob([all = out.str()](SnapshotWriter& to) { return to.write(all); });
  }
  Result<void> restore(SnapshotReader& from) override {
    replog::test::Lines all;
    if (auto read = all.restore(from); !read) return read;
    std::istringstream in(all.text());
    std::uint64_t end = 0;
    std::size_t size = 0;
    in >> end >> size;
    const std::string rest = all.text().substr(static_cast<std::size_t>(in.tellg()) + 1);
    text = rest.substr(0, size);
    return commit({Position(end), Bytes(rest.substr(size))});
  }
  Result<StateCheckpoint> checkpoint() override { return file_.checkpoint; }
  Result<void> commit(const StateCheckpoint& reached) override {
    file_ = {text, reached};
    return {};
  }
  Result<void> sync() override { return {}; }

  std::string text;

 private:
  LedgerFile& file_;
};

class MemoryLedger final : public ReplicatedState {
 public:
  Result<Bytes> apply(const Entry& entry) override { return lines_.apply(entry); }
  Result<SnapshotJob> begin_snapshot() override { return lines_.begin_snapshot(); }
  Result<void> restore(SnapshotReader& from) override { return lines_.restore(from); }
  const std::string& text() const { return lines_.text; }

 private:
  LedgerFile file_;
  DiskLedger lines_{file_};
};

enum class Content { entries, machine, memory, disk };

// Hosts are named by their ids, from 1 on.
class SimulatedHosts {
  struct Placement {
    LogOptions options;
    LedgerFile file;
  };
  struct Replica {
    explicit Replica(LedgerFile& file) : disk(file) {}
    replog::test::Lines machine;
    MemoryLedger memory;
    DiskLedger disk;
    std::optional<Log> log;
  };
  struct Program {
    LogHost host;
    std::map<LogId, Replica> replicas;
  };

 public:
  explicit SimulatedHosts(Content content, testing::Options options = {.nodes = 5},
                          std::size_t unbalanced_host = 0)
      : content_(content), unbalanced_host_(unbalanced_host), sim_(std::move(options)) {
    sim_.start_all([this](testing::Node& node) { return start(node); });
  }

  testing::Cluster& sim() { return sim_; }
  Endpoint endpoint(std::size_t id) { return sim_.node(id - 1).endpoint(); }
  LogHost& host(std::size_t id) { return program(id).host; }
  Log& log(std::size_t id, LogId of = shard) { return *program(id).replicas.at(of).log; }
  Log* log_if_open(std::size_t id) {
    Program* up = sim_.running<Program>(id - 1);
    return up != nullptr && up->replicas.contains(shard) ? &log(id) : nullptr;
  }

  // Opens a replica with `how(LogHost&, LogOptions)`, and with `open_log` after crashes.
  template <class F>
  Errc open_with(std::size_t id, LogId of, LogOptions options, F how) {
    Program& up = program(id);
    up.replicas.erase(of);
    Placement& placement = placements_[id][of];
    placement.options = std::move(options);
    const Errc code = open_in(up, of, placement, how);
    if (code != Errc::ok) placements_[id].erase(of);
    return code;
  }
  Errc open(std::size_t id, LogOptions options, LogId of = shard) {
    return open_with(id, of, std::move(options),
                     [of](LogHost& on, LogOptions all) { return on.open_log(of, std::move(all)); });
  }
  void found(const std::vector<std::size_t>& ids, LogId of = shard) {
    LogOptions options;
    for (std::size_t id : ids) options.members.push_back({NodeId(id), endpoint(id)});
    for (std::size_t id : ids) REQUIRE(open(id, options, of) == Errc::ok);
  }
  void close(std::size_t id) { program(id).replicas.erase(shard); }
  void remove(std::size_t id) {
    close(id);
    placements_[id].erase(shard);
    REQUIRE(host(id).remove_log(shard));
  }
  // The host stays down until it is restarted, and then has no logs.
  void lose_disk(std::size_t id) {
    sim_.crash(id - 1);
    sim_.disk(id - 1).wipe();
    placements_.erase(id);
  }
  Result<JoinToken> invite(std::size_t via, std::size_t id) {
    return sim_.wait(log(via).add_member({.endpoint = endpoint(id), .host = NodeId(id)}));
  }
  void join(std::size_t via, std::size_t id) {
    REQUIRE(open(id, {.join = to_string(must(invite(via, id)))}) == Errc::ok);
  }
  Result<Members> replace(std::size_t via, std::size_t from, std::size_t to) {
    return sim_.wait(log(via).replace_member(NodeId(from), NodeId(to)));
  }

  void write(std::size_t via, ByteView line) {
    if (content_ == Content::entries || content_ == Content::machine) {
      must(sim_.wait(log(via).append(Bytes(line))));
    } else {
      must(sim_.wait(log(via).propose(Bytes(line))));
    }
  }
  // Reads linearizably.
  std::string text(std::size_t id, LogId of = shard) {
    Replica& replica = program(id).replicas.at(of);
    if (content_ == Content::entries) {
      replog::test::Lines lines;
      const LogRange range = must(sim_.wait(replica.log->catch_up()));
      for (Position at = range.first; at < range.end;) {
        const auto entries = must(sim_.wait(replica.log->read(at, range.end)));
        lines.apply(entries);
        at = entries.empty() ? range.end : entries.back().position.next();
      }
      return lines.text();
    }
    must(sim_.wait(replica.log->read_barrier()));
    if (content_ == Content::machine) return replica.machine.text();
    return content_ == Content::disk ? replica.disk.text : replica.memory.text();
  }

 private:
  // Waits until the host is up.
  Program& program(std::size_t id) {
    auto is_up = [&] { return sim_.running<Program>(id - 1) != nullptr; };
    if (!is_up() && !sim_.run_until(is_up)) FAIL(sim_.report());
    return *sim_.running<Program>(id - 1);
  }

  std::unique_ptr<Program> start(testing::Node& node) {
    const std::size_t id = node.index() + 1;
    auto opened = LogHost::open(node.runtime(), {.directory = node.log_options().directory,
                                                 .cluster = ClusterUid(7),
                                                 .self = node.id(),
                                                 .listen = node.endpoint(),
                                                 .balance_leaders = id != unbalanced_host_});
    auto made = std::make_unique<Program>(Program{must(std::move(opened)), {}});
    for (auto& placed : placements_[id]) {
      auto again = [&](LogHost& on, LogOptions all) {
        return on.open_log(placed.first, std::move(all));
      };
      sim_.check(open_in(*made, placed.first, placed.second, again) == Errc::ok,
                 "a log does not open");
    }
    return made;
  }

  template <class F>
  Errc open_in(Program& up, LogId of, Placement& placement, F how) {
    Replica& replica = up.replicas.try_emplace(of, placement.file).first->second;
    LogOptions options = placement.options;
    options.snapshots = {.after_entries = 30, .keep_bytes = 1000};
    if (content_ == Content::machine) options.state_machine = &replica.machine;
    if (content_ == Content::memory) options.state = &replica.memory;
    if (content_ == Content::disk) options.state = &replica.disk;
    Result<Log> opened = how(up.host, std::move(options));
    if (!opened) {
      sim_.note(opened.error().message());
      up.replicas.erase(of);
      return opened.error().code;
    }
    replica.log.emplace(*std::move(opened));
    return Errc::ok;
  }

  Content content_;
  std::size_t unbalanced_host_;
  std::map<std::size_t, std::map<LogId, Placement>> placements_;
  testing::Cluster sim_;
};

}  // namespace cluster::shard_test
