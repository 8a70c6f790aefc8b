// Copies submit calls of all kinds under all faults, and cancel some:
//
//   1. Each future ends once, with the right value if it has one. So nested calls never deadlock.
//   2. A call with one attempt runs at most once.
//   3. All calls with one key get one result.
//   4. Each call of an actor has at most one effect, and one if it has a value.
//   5. When the faults have ended all calls succeed, and no copy keeps a value.
//
// CLUSTER_FUNCTION_SEEDS replaces the number of seeds.
#include <cstdlib>
#include <map>
#include <numeric>
#include <set>

#include "tests/catch.hpp"
#include "tests/unit/functions/program.hpp"

namespace cluster::test {
namespace {

using Block = std::vector<std::uint64_t>;
constexpr std::size_t block_size = 9'000;

struct Journal {
  void add(std::uint64_t id) { ids.push_back(id); }
  std::vector<std::uint64_t> read() const { return ids; }
  std::vector<std::uint64_t> ids;
  CLUSTER_FIELDS(ids)
};

Block make_block(std::uint64_t value) { return Block(block_size, value); }
Block add_blocks(const Block& one, Block other) {
  for (std::size_t i = 0; i < block_size; ++i) other.at(i) += one.at(i);
  return other;
}
// Yields the last number of the block, once for each leaf of a binary tree.
Op<std::uint64_t> add_leaves(Call& call, Future<Block> block, int depth) {
  if (depth == 0) {
    const auto whole = co_await block;
    if (!whole) co_return whole.error();
    co_return whole->back();
  }
  std::uint64_t sum = 0;
  for (const auto& part : std::array{call.submit(add_leaves, block, depth - 1),
                                     call.submit(add_leaves, block, depth - 1)}) {
    const auto value = co_await part;
    if (!value) co_return value;
    sum += *value;
  }
  co_return sum;
}

const Function<std::uint64_t(std::uint64_t)> run_once("run_once");
const Function<std::uint64_t()> draw("draw");

struct Lawful {
  std::unique_ptr<Program> program;
  Actors<Journal> journals;
  std::vector<std::pair<Future<Block>, std::uint64_t>> blocks{};
};

class FunctionHistory {
 public:
  explicit FunctionHistory(testing::Cluster& sim) : sim_(sim) {}

  std::unique_ptr<Lawful> start(testing::Node& machine) {
    open_[machine.index()].clear();  // The futures of a dead process never end.
    auto program = Program::open(machine.runtime(), machine.log_options(), machine.index(), {},
                                 {.ttl = 800ms});
    if (!program) return nullptr;
    const Functions& functions = *program->functions;
    functions.define("make_block", make_block).value();
    functions.define("add_blocks", add_blocks).value();
    functions.define("add_leaves", add_leaves).value();
    functions
        .define("run_once",
                [this](std::uint64_t id) {
                  sim_.check(ran_.insert(id).second, "a call with one attempt has run twice");
                  return id;
                })
        .value();
    functions
        .define("draw",
                [this, &machine]() -> Op<std::uint64_t> {
                  if (!co_await delay_on(machine, Duration(sim_.below(300'000))))
                    co_return Error{Errc::closed, "it has died"};
                  co_return sim_.random();
                })
        .value();
    auto journals =
        Actors<Journal>::open(functions, "journal", {.count = 3}, Method{"add", &Journal::add},
                              Method{"read", &Journal::read})
            .value();
    return std::make_unique<Lawful>(std::move(program), std::move(journals));
  }

  void submit(std::size_t from) {
    Lawful* copy = sim_.running<Lawful>(from);
    if (copy == nullptr) return;
    const Functions& functions = *copy->program->functions;
    auto& blocks = copy->blocks;
    const std::uint64_t id = ++last_id_;
    if (blocks.size() < 4)
      blocks.emplace_back(
          sim_.chance(300) ? functions.put(make_block(id)) : functions.submit(make_block, id), id);
    const auto [block, value] = blocks[sim_.below(blocks.size())];
    switch (sim_.below(6)) {
      case 0: {
        auto& other = blocks[sim_.below(blocks.size())];
        other = {functions.submit(add_blocks, block, other.first), value + other.second};
        if (sim_.chance(300)) blocks.erase(blocks.begin());
        return;
      }
      case 1:
        return expect(
            from, block, [value](const Block& got) { return got == make_block(value); }, false);
      case 2:
        return expect(
            from, functions.submit(add_leaves, block, 2),
            [value](auto got) { return got == 4 * value; }, true);
      case 3:
        return expect(
            from, functions.submit(run_once, {.attempts_max = 1}, id),
            [id](auto got) { return got == id; }, true);
      case 4: {
        const std::string key = std::to_string(id / 20) + (is_calm ? " calm" : "");
        return expect(
            from, functions.submit(draw, {.key = key}),
            [this, key](auto got) { return drawn_.try_emplace(key, got).first->second == got; },
            false);
      }
      default:
        return expect(
            from, copy->journals[std::to_string(id % 3)].submit(&Journal::add, id),
            [this, id] { return acknowledged_.insert(id).second; }, true);
    }
  }

  void check_end() {
    for (const auto& [node, open] : open_) sim_.check(open.empty(), "a future has not ended");
    std::set<std::uint64_t> applied;
    for (const char* name : {"0", "1", "2"}) {
      const auto ids =
          sim_.wait(sim_.running<Lawful>(0)->journals[name].submit(&Journal::read).op());
      if (!ids) return sim_.fail(ids.error().message());
      for (const std::uint64_t id : *ids)
        sim_.check(applied.insert(id).second, "a call of an actor has had two effects");
    }
    sim_.check(std::ranges::includes(applied, acknowledged_),
               "an acknowledged call has had no effect");
    for (std::size_t i = 0; i < 3; ++i) {
      const FunctionCounts counts = sim_.running<Lawful>(i)->program->functions->counts();
      sim_.check(counts.memory_bytes == 0, "a value has leaked");
      retried += counts.retried;
      recomputed += counts.recomputed;
      stolen += counts.stolen;
    }
  }

  bool is_calm = false;
  std::uint64_t succeeded = 0;
  std::uint64_t retried = 0;
  std::uint64_t recomputed = 0;
  std::uint64_t stolen = 0;

 private:
  template <class T, class IsRight>
  void expect(std::size_t from, const Future<T>& future, IsRight is_right, bool may_cancel) {
    const std::uint64_t id = last_id_;
    open_[from].insert(id);
    if (may_cancel && !is_calm && sim_.chance(100))
      sim_.node(from).after(Duration(sim_.below(5'000)), [future] { future.cancel(); });
    future.op().then([this, from, id, is_right, must_succeed = is_calm](const Result<T>& result) {
      sim_.check(open_[from].erase(id) == 1, "a future has ended twice");
      if (!result) return sim_.check(!must_succeed, "without faults: " + result.error().message());
      ++succeeded;
      if constexpr (std::is_void_v<T>)
        sim_.check(is_right(), "a call was acknowledged twice");
      else
        sim_.check(is_right(*result), "a future has a wrong value");
    });
  }

  testing::Cluster& sim_;
  std::uint64_t last_id_ = 0;
  std::map<std::size_t, std::set<std::uint64_t>> open_;
  std::set<std::uint64_t> ran_;
  std::map<std::string, std::uint64_t> drawn_;
  std::set<std::uint64_t> acknowledged_;
};

void run_functions(testing::Cluster& sim, FunctionHistory& history) {
  const auto drop_blocks = [&sim] {
    for (std::size_t i = 0; i < 3; ++i) {
      if (Lawful* copy = sim.running<Lawful>(i)) copy->blocks.clear();
    }
  };
  sim.start_all([&history](testing::Node& machine) { return history.start(machine); });
  for (int step = 0; step < 150 && sim.run_for(100ms); ++step) {
    for (std::size_t burst = sim.below(6); burst > 0; --burst) history.submit(sim.below(3));
  }
  sim.end_faults();
  sim.run_for(30s);
  drop_blocks();
  history.is_calm = true;
  for (std::size_t i = 0; i < 45; ++i) history.submit(i % 3);
  drop_blocks();
  if (sim.run_for(15s)) history.check_end();
}

}  // namespace

TEST_CASE(
    "under all faults futures end once, keys and actors keep their promises, and no value leaks",
    "[functions][sim]") {
  const char* wanted = std::getenv("CLUSTER_FUNCTION_SEEDS");
  const std::uint64_t seeds = wanted != nullptr ? std::stoul(wanted) : 20;
  std::array<std::uint64_t, 4> seen{};
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    std::optional<FunctionHistory> history;  // It must outlive the processes.
    testing::Cluster sim({.seed = seed, .faults = testing::Faults::all()});
    run_functions(sim, history.emplace(sim));
    if (sim.failure()) FAIL(sim.report());
    seen = {seen[0] + history->succeeded, seen[1] + history->retried, seen[2] + history->recomputed,
            seen[3] + history->stolen};
  }
  CAPTURE(seen);
  CHECK_FALSE(std::ranges::contains(seen, 0));
}

}  // namespace cluster::test
