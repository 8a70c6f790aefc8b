// States that count their commands, in memory and on a modelled disk. A test can make each of their
// calls fail, throw or wait.
#pragma once

#include <condition_variable>
#include <map>
#include <mutex>
#include <stdexcept>
#include <string>

#include "base/bytes/byte_codec.hpp"
#include "tests/unit/replog/replicas.hpp"

namespace cluster::replog::test {

class CallFaults {
 public:
  enum Fault { none, fails, throws, waits };

  void set(const std::string& call, Fault fault) {
    const std::lock_guard lock(mutex_);
    faults_[call] = fault;
    changed_.notify_all();
  }
  int count(const std::string& call) {
    const std::lock_guard lock(mutex_);
    return counts_[call];
  }
  Result<void> enter(const std::string& call) {
    std::unique_lock lock(mutex_);
    counts_[call] += 1;
    changed_.wait_for(lock, 90s, [&] { return faults_[call] != waits; });
    if (faults_[call] == throws) throw std::runtime_error(call + " broke");
    if (faults_[call] == fails) return Error{Errc::failed, call + " broke"};
    return {};
  }

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  std::map<std::string, Fault> faults_;
  std::map<std::string, int> counts_;
};

struct TallyData {
  std::uint64_t count = 0;
  StateCheckpoint checkpoint;
};

template <class Interface>
class BasicTally : public Interface {
 public:
  Result<Bytes> apply(const Entry&) override {
    if (auto entered = calls.enter("apply"); !entered) return entered.error();
    return Bytes(std::to_string(++count));
  }
  Result<SnapshotJob> begin_snapshot() override {
    if (auto entered = calls.enter("begin_snapshot"); !entered) return entered.error();
    ByteWriter view;
    view.number(count);
    view.number(committed.checkpoint.applied_end.value());
    view.text(omits_checkpoint ? "" : committed.checkpoint.log_state.view());
    return SnapshotJob([this, bytes = view.take() + std::string(padding, ' ')](SnapshotWriter& to) {
      auto entered = calls.enter("job");
      return entered ? to.write(bytes) : entered;
    });
  }
  Result<void> restore(SnapshotReader& from) override {
    if (auto entered = calls.enter("restore"); !entered) return entered;
    const Bytes bytes = from.read(SIZE_MAX).value();
    ByteReader view(bytes.view());
    synced = committed = {view.number(), {Position(view.number()), Bytes(view.text())}};
    count = committed.count;
    return {};
  }

  CallFaults calls;
  std::atomic<std::uint64_t> count = 0;
  std::atomic<std::size_t> padding = 0;  // Enlarges the snapshots.
  std::atomic<bool> omits_checkpoint = false;
  TallyData committed, synced;  // A test may use them while the log is closed.
};

using MemoryTally = BasicTally<ReplicatedState>;

class DiskTally final : public BasicTally<DurableState> {
 public:
  Result<StateCheckpoint> checkpoint() override {
    if (auto entered = calls.enter("checkpoint"); !entered) return entered.error();
    count = committed.count;
    return committed.checkpoint;
  }
  Result<void> commit(const StateCheckpoint& reached) override {
    auto entered = calls.enter("commit");
    if (entered) committed = {count, reached};
    return entered;
  }
  Result<void> sync() override {
    auto entered = calls.enter("sync");
    if (entered) synced = committed;
    return entered;
  }
  void lose_unsynced() { committed = synced; }
};

// Members with a tally each, which is saved after 10 entries. Covered entries are not kept.
template <class State>
struct TallyMembers {
  explicit TallyMembers(
      std::size_t size, Replicas::Change change = [](LogOptions&) {})
      : states(size), logs(size, [this, change](LogOptions& options) {
          options.state = &states[options.self.value() - 1];
          options.snapshots = {.after_entries = 10, .keep_bytes = 0};
          change(options);
        }) {}

  void add(int commands, std::size_t at = 0) {
    for (int i = 0; i < commands; ++i) get(logs[at].propose(Bytes("+")));
  }
  std::uint64_t read(std::size_t i) {
    get(logs[i].read_barrier());
    return states[i].count;
  }
  bool comes_to_say(std::size_t i, const std::string& words) {
    return comes_true([&] { return logs[i].health().reason.find(words) != std::string::npos; });
  }
  bool has_snapshot_file(std::size_t i) {
    return !std::filesystem::is_empty(logs.options(i).directory + "/snapshots");
  }
  Error refusal(LogOptions options) {
    auto opened = Log::open(logs.runtime, std::move(options));
    REQUIRE_FALSE(opened.has_value());
    return opened.error();
  }

  std::vector<State> states;
  Replicas logs;
};

}  // namespace cluster::replog::test
