// Tests how a log calls a state in memory: threads, failures, snapshots and closing.
#include <deque>
#include <future>

#include "replog/state/compaction_policy.hpp"
#include "tests/unit/replog/store_model.hpp"
#include "tests/unit/replog/tallies.hpp"

using namespace cluster;
using namespace cluster::replog::test;
using Catch::Contains;

namespace {

using MemoryMembers = TallyMembers<MemoryTally>;

struct TallyMachine final : StateMachine {
  void apply(const std::vector<Entry>& entries) override {
    for (const Entry& one_entry : entries) tally.apply(one_entry).value();
    if (after_apply) after_apply();
  }
  Result<SnapshotJob> begin_snapshot() override { return tally.begin_snapshot(); }
  Result<void> restore(SnapshotReader& from) override { return tally.restore(from); }

  MemoryTally tally;
  std::function<void()> after_apply;
};

class SteppedLoop final : public Executor {
 public:
  void execute(Callback callback) override {
    const std::lock_guard lock(mutex_);
    queue_.push_back(std::move(callback));
  }
  bool is_current() const override { return false; }
  Callback next() {
    Callback taken;
    REQUIRE(comes_true([&] {
      const std::lock_guard lock(mutex_);
      if (queue_.empty()) return false;
      taken = std::move(queue_.front());
      queue_.pop_front();
      return true;
    }));
    return taken;
  }

 private:
  std::mutex mutex_;
  std::deque<Callback> queue_;
};

}  // namespace

TEST_CASE("a state machine that throws stops its replica and fails a waiting barrier",
          "[replog][state]") {
  TallyMachine machines[3];
  Replicas logs(3, [&](LogOptions& options) {
    options.state_machine = &machines[options.self.value() - 1];
    options.election_timeout = 10min;  // Only a handover can change the leader.
  });
  CallFaults& calls = machines[0].tally.calls;
  calls.set("apply", CallFaults::waits);
  auto appended = logs[0].append(Bytes("+"));
  REQUIRE(comes_true([&] { return calls.count("apply") == 1; }));
  auto barrier = logs[0].read_barrier();

  calls.set("apply", CallFaults::throws);

  CHECK_THAT(error_of(std::move(barrier)).context, Contains("apply broke"));
  CHECK(comes_true([&] { return !logs[0].health().is_live; }));
  CHECK(comes_true([&] { return logs[1].leadership().is_self || logs[2].leadership().is_self; }));
}

TEST_CASE("the directory of a state machine opens with each kind of state", "[replog][state]") {
  TallyMachine machine;
  Replicas logs(1, [&](LogOptions& options) {
    options.state_machine = &machine;
    options.snapshots.keep_bytes = 0;
    options.compress_min = 100;
  });
  get(logs[0].append(Bytes("+")));
  get(logs[0].read_barrier());
  get(logs[0].take_snapshot());
  get(logs[0].append(Bytes(std::string(1000, '+'))));
  logs.stop(0);

  SECTION("a state machine, which is not ready while it restores") {
    machine.tally.calls.set("restore", CallFaults::waits);
    logs.start(0);
    CHECK(comes_true([&] { return logs[0].leadership().is_self; }));
    CHECK_THAT(logs[0].health().reason, Contains("restoring"));
    machine.tally.calls.set("restore", CallFaults::none);
    CHECK(comes_true([&] { return logs[0].health().is_ready; }));
  }
  SECTION("a state in memory or on disk") {
    MemoryTally in_memory;
    DiskTally on_disk;
    LogOptions options = logs.options(0);
    options.state_machine = nullptr;
    options.state = &in_memory;
    if (GENERATE(false, true)) options.state = &on_disk;
    for (const char* expected : {"3", "4"}) {
      Log log = Log::open(logs.runtime, options).value();
      CHECK(get(log.propose(Bytes("+"))).view() == expected);
    }
  }
}

TEST_CASE("a state machine can replace a state only before the first proposal", "[replog][state]") {
  const bool has_proposal = GENERATE(false, true);
  TallyMachine machine;
  MemoryMembers members(1);
  get(members.logs[0].append(Bytes("+")));
  if (has_proposal) members.add(1);
  members.read(0);
  if (GENERATE(false, true)) get(members.logs[0].take_snapshot());
  members.logs.stop(0);
  LogOptions options = members.logs.options(0);
  options.state_machine = &machine;
  CHECK_THAT(members.refusal(options).context, Contains("both state and state_machine"));
  options.state = nullptr;

  Log log = Log::open(members.logs.runtime, options).value();

  if (has_proposal) {
    CHECK_THAT(error_of(log.read_barrier()).context, Contains("set LogOptions::state"));
  } else {
    get(log.read_barrier());
    CHECK(machine.tally.count == 1);
  }
}

TEST_CASE("a snapshot that throws does not stop the replica", "[replog][state]") {
  const std::string call = GENERATE("begin_snapshot", "job");
  MemoryMembers members(1);
  members.states[0].calls.set(call, CallFaults::throws);

  CHECK_THAT(error_of(members.logs[0].take_snapshot()).context, Contains(call + " broke"));

  CHECK_FALSE(members.has_snapshot_file(0));
  members.add(12);
  CHECK(members.logs[0].range().first == Position(1));
}

TEST_CASE("loading a state writes at most three times its size in snapshots", "[replog][state]") {
  constexpr std::size_t step = 512 << 10;
  const std::uint64_t after_entries = GENERATE(0u, 2u);
  MemoryMembers members(1, [&](LogOptions& options) {
    options.snapshots = {.after_bytes = 2 * step, .after_entries = after_entries};
  });
  MemoryTally& state = members.states[0];
  std::size_t written = 0;

  for (int i = 0, begun = 0; i < 24; ++i) {
    state.padding += step;
    get(members.logs[0].propose(Bytes(std::string(step, '+'))));
    for (; begun < state.calls.count("begin_snapshot"); ++begun) written += state.padding;
  }

  CHECK(written > 0);
  CHECK(written <= 3 * state.padding);
}

TEST_CASE("a large snapshot is due again after entries of its own size", "[replog][state]") {
  TemporaryFolder folder;
  const auto store = open_or_fail(folder / "log", StoreKind::journal);
  const LogOptions options{.snapshots = {.after_bytes = 1 << 20}};
  replog::CompactionPolicy policy(options, *store);
  policy.set_snapshot_size(4 << 20);
  const replog::Value value{.data = Bytes(std::string(1 << 20, 'x'))};

  for (std::uint64_t at = 1; at <= 4; ++at) {
    CHECK_FALSE(policy.is_due());
    policy.pass(Position(at), replog::ValueView(value));
  }

  CHECK(policy.is_due());
}

TEST_CASE("a slow state delays no other log, not even while its log is closed", "[replog][state]") {
  const std::string call = GENERATE("apply", "job");
  MemoryMembers members(3);
  CallFaults& slow = members.states[2].calls;
  slow.set(call, CallFaults::waits);
  for (int i = 0; i < 12; ++i) {
    members.add(1);
    get(members.logs[2].catch_up());
  }
  REQUIRE(comes_true([&] { return slow.count(call) == 1; }));

  auto closed = std::async(std::launch::async, [&] { members.logs.stop(2); });
  members.add(12);
  get(members.logs[1].take_snapshot());

  CHECK(closed.wait_for(0s) == std::future_status::timeout);
  slow.set(call, CallFaults::none);
}

TEST_CASE("apply_on calls the state, but not after the log is closed", "[replog][state]") {
  const auto loop = std::make_shared<SteppedLoop>();
  MemoryMembers members(1, [&](LogOptions& options) { options.apply_on = loop; });
  get(members.logs[0].append(Bytes("+")));
  loop->next()();
  CHECK(members.states[0].count == 1);
  get(members.logs[0].append(Bytes("+")));
  Callback late = loop->next();

  members.logs.stop(0);
  late();

  CHECK(members.states[0].count == 1);
  LogOptions without_state = members.logs.options(0);
  without_state.state = nullptr;
  CHECK_THAT(members.refusal(without_state).context, Contains("apply_on needs"));
}

TEST_CASE("a state may close its own log", "[replog][state]") {
  TallyMachine machine;
  std::atomic<bool> is_closed = false;
  Replicas logs(2, [&](LogOptions& options) {
    if (options.self == two) options.state_machine = &machine;
  });
  machine.after_apply = [&] {
    logs.stop(1);
    is_closed = true;
  };

  get(logs[0].append(Bytes("+")));

  CHECK(comes_true([&] { return is_closed.load(); }));
}
