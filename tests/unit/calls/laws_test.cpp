// Copies call each other under all faults, while pieces move and their number changes:
//
//   1. A handler runs at most once for a call, and never for one that has failed as not applied.
//   2. A response is that of its own call.
//   3. No copy begins or answers a call after a later owner has started the piece.
//   4. Each call ends once, and all succeed when the faults have ended.
//
// CLUSTER_CALL_SEEDS replaces the number of seeds.
#include <cstdlib>
#include <deque>
#include <map>
#include <stop_token>

#include "tests/catch.hpp"
#include "tests/unit/calls/copy.hpp"

namespace cluster::test {
namespace {

class CallHistory {
 public:
  struct Record {
    int runs = 0;
    int ends = 0;
    bool is_stale = false;  // The piece had a later owner when the handler responded.
    std::optional<Error> error{};
  };

  explicit CallHistory(testing::Cluster& sim) : sim_(sim) {}

  std::unique_ptr<Copy> start(testing::Node& machine) {
    const auto begin = [this, &machine](const Piece& piece) {
      newest_[piece.number()] = std::max(newest_[piece.number()], piece.token());
      machine.after(any_time(20ms), [piece] { piece.ready(); });
    };
    const auto stop = [this, &machine](const Piece& piece, StopReason) {
      machine.after(any_time(20ms), [piece] { piece.stopped(); });
    };
    auto copy = Copy::open(machine, {.count = 5}, {.start = begin, .stop = stop});
    if (!copy) return nullptr;
    copy->work
        ->serve("work",
                [this, &machine](IncomingCall call) { return handle(machine, std::move(call)); })
        .value();
    return copy;
  }

  void call(std::size_t from, bool is_patient) {
    Copy* copy = sim_.running<Copy>(from);
    if (copy == nullptr) return;
    std::string body = std::to_string(records.size());
    body.resize(sim_.chance(20) ? 300'000 : 20, ' ');
    std::stop_source stop;
    const CallOptions options{.timeout = is_patient ? 30s : 1ms + any_time(3s),
                              .cancel = stop.get_token()};
    if (!is_patient && sim_.chance(100))
      sim_.node(from).after(any_time(30ms), [stop]() mutable { stop.request_stop(); });
    const Bytes bytes{ByteView(body)};
    Op<Bytes> op = sim_.chance(800)
                       ? copy->shards->call(std::to_string(sim_.below(50)), "work", bytes, options)
                       : copy->work->call(name_of_copy(sim_.below(3)), "work", bytes, options);
    open_[from] += 1;
    op.then([this, &record = records.emplace_back(), bytes, from](const Result<Bytes>& result) {
      open_[from] -= 1;
      sim_.check(++record.ends == 1, "a call has ended twice");
      if (!result) record.error = result.error();
      sim_.check(!result || *result == bytes, "a call has got another response");
      sim_.check(!result || !record.is_stale, "a former owner has answered");
    });
  }

  void on_start(std::size_t node) { open_[node] = 0; }  // The calls of a dead process never end.

  void check_end() {
    for (const auto& [node, count] : open_) sim_.check(count == 0, "a call has not ended");
    for (const Record& record : records) {
      const bool is_denied = record.error && record.error->outcome == Outcome::not_applied;
      sim_.check(!is_denied || record.runs == 0, "a call has run, but is said not to have");
    }
  }

  std::deque<Record> records;

 private:
  Duration any_time(Duration most) { return Duration(sim_.below(most.count())); }
  bool is_stale(const IncomingCall& call) {
    return call.token() && call.token() < newest_[call.piece()];
  }

  Op<Bytes> handle(testing::Node& machine, IncomingCall call) {
    Record& record = records.at(std::stoul(std::string(call.body().view().substr(0, 20))));
    sim_.check(++record.runs == 1, "a handler has run twice");
    sim_.check(!is_stale(call), "a former owner has begun a call");
    if (sim_.chance(700) && !co_await pause_on(machine, any_time(sim_.chance(100) ? 2s : 30ms)))
      co_return Error{Errc::closed, "the process has died"};
    record.is_stale = is_stale(call);
    co_return call.body();
  }

  testing::Cluster& sim_;
  std::map<std::uint32_t, Revision> newest_;
  std::map<std::size_t, int> open_;
};

void run_calls(testing::Cluster& sim, CallHistory& history) {
  sim.start_all([&history](testing::Node& machine) {
    history.on_start(machine.index());
    return history.start(machine);
  });
  for (int step = 0; step < 600 && sim.run_for(25ms); ++step) {
    history.call(sim.below(3), false);
    if (Copy* copy = sim.running<Copy>(0); copy != nullptr && sim.chance(5))
      static_cast<void>(
          copy->shards->declare({.count = 3 + static_cast<std::uint32_t>(sim.below(5))}));
  }
  sim.end_faults();
  sim.run_for(15s);
  const std::size_t first_calm = history.records.size();
  for (std::size_t i = 0; i < 30; ++i) history.call(i % 3, true);
  sim.run_for(4s);
  for (std::size_t i = first_calm; i < history.records.size(); ++i) {
    if (const auto& error = history.records[i].error)
      sim.fail("without faults: " + error->message());
  }
  history.check_end();
}

}  // namespace

TEST_CASE("under all faults a call runs at most once, ends once, and no former owner answers",
          "[calls][sim]") {
  const char* wanted = std::getenv("CLUSTER_CALL_SEEDS");
  const std::uint64_t seeds = wanted != nullptr ? std::stoul(wanted) : 20;
  std::map<Errc, int> ends;
  int stale = 0;
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    std::optional<CallHistory> history;  // It must outlive the processes.
    testing::Cluster sim({.seed = seed, .faults = testing::Faults::all()});
    run_calls(sim, history.emplace(sim));
    if (sim.failure()) FAIL(sim.report());
    for (const CallHistory::Record& record : history->records) {
      ends[record.error ? record.error->code : Errc::ok] += record.ends;
      stale += record.is_stale;
    }
  }
  CHECK(stale > 0);
  for (const Errc code :
       {Errc::ok, Errc::fenced, Errc::timed_out, Errc::cancelled, Errc::unreachable})
    CHECK(ends[code] > 0);
}

}  // namespace cluster::test
