// Functions, values, keyed calls and actors on three simulated copies.
#include <map>
#include <numeric>
#include <ranges>
#include <span>
#include <stdexcept>

#include "tests/catch.hpp"
#include "tests/unit/functions/program.hpp"

namespace cluster::test {
namespace {

using Catch::Contains;
using Numbers = std::vector<std::int64_t>;

constexpr std::size_t large_count = 20'000;  // So many numbers do not travel with a call.

int square(int x) { return x * x; }
int broken(int frame) { throw std::runtime_error("no light in frame " + std::to_string(frame)); }
Result<int> refusing() { return Error{Errc::permission, "not today"}; }
Numbers filled(std::int64_t value) { return Numbers(large_count, value); }
Numbers incremented(Numbers all) {
  for (auto& one : all) ++one;
  return all;
}
std::int64_t summed(std::span<const std::int64_t> all) {
  return std::reduce(all.begin(), all.end());
}
int added(const std::vector<int>& all) { return std::reduce(all.begin(), all.end()); }
std::size_t length(std::string_view text) { return text.size(); }
Op<std::int64_t> summed_by_child(Call& call, Future<Numbers> all) {
  co_return co_await call.submit(summed, all);
}
Op<int> fibonacci(Call& call, int n) {
  if (n < 2) co_return n;
  const auto first = call.submit(fibonacci, n - 1);
  const auto second = call.submit(fibonacci, n - 2);
  const int one = (co_await first).value();
  co_return one + (co_await second).value();
}

const Function<std::size_t(Duration)> lasting("lasting");  // Yields the index of its copy.
const Function<std::size_t(Duration)> parent_of_lasting("parent");

struct Three {
  explicit Three(std::function<void(std::size_t, FunctionOptions&, WorkOptions&)> change = {}) {
    sim.start_all([this, change](testing::Node& machine) {
      FunctionOptions options;
      WorkOptions how;
      if (change) change(machine.index(), options, how);
      auto program =
          Program::open(machine.runtime(), machine.log_options(), machine.index(), options, how);
      if (program) define(*program->functions, machine);
      return program;
    });
    REQUIRE(sim.run_until([this] { return at(0).work().members().size() == 3; }));
    sim.run_for(200ms);
  }

  void define(const Functions& functions, testing::Node& machine) {
    functions.define("square", square).value();
    functions.define("broken", broken).value();
    functions.define("refusing", refusing).value();
    functions.define("filled", filled).value();
    functions.define("incremented", incremented).value();
    functions.define("summed", summed).value();
    functions.define("added", added).value();
    functions.define("length", length).value();
    functions.define("summed_by_child", summed_by_child).value();
    functions.define("fibonacci", fibonacci).value();
    functions
        .define("lasting",
                [this, &machine](Call& call, Duration time) -> Op<std::size_t> {
                  started.push_back(machine.index());
                  call.progress(0.5);
                  for (Duration passed{}; passed < time && !call.is_cancelled(); passed += 10ms) {
                    if (!co_await delay_on(machine, 10ms))
                      co_return Error{Errc::closed, "it has died"};
                  }
                  stopped += call.is_cancelled();
                  co_return machine.index();
                })
        .value();
    functions
        .define("parent",
                [](Call& call, Duration time) -> Op<std::size_t> {
                  co_return co_await call.submit(lasting, time);
                })
        .value();
  }

  Program& program(std::size_t i) { return *sim.running<Program>(i); }
  const Functions& at(std::size_t i) { return *program(i).functions; }
  template <class T>
  T value(const Future<T>& future) {
    return sim.wait(future.op()).value();
  }
  template <class T>
  Error error(const Future<T>& future) {
    auto result = sim.wait(future.op());
    REQUIRE_FALSE(result);
    return result.error();
  }
  std::uint64_t total(std::uint64_t FunctionCounts::*count) {
    std::uint64_t sum = 0;
    for (std::size_t i = 0; i < 3; ++i) sum += sim.node(i).is_up() ? at(i).counts().*count : 0;
    return sum;
  }
  std::size_t holder() { return at(1).counts().memory_bytes > 0 ? 1 : 2; }

  std::vector<std::size_t> started;
  int stopped = 0;
  testing::Cluster sim;
};

void first_only_submits(std::size_t index, FunctionOptions& options, WorkOptions&) {
  if (index == 0) options.slots = 0;
}

}  // namespace

TEST_CASE("all copies run the calls of one, without the log", "[functions]") {
  Three three;
  const Revision before = three.program(0).node.registry().revision();

  const auto squares = three.at(0).map(square, std::views::iota(0, 600));

  for (int i = 0; i < 600; ++i) CHECK(three.value(squares[static_cast<std::size_t>(i)]) == i * i);
  for (std::size_t i = 0; i < 3; ++i) CHECK(three.at(i).counts().ran > 100);
  CHECK(three.total(&FunctionCounts::ran) == 600);
  CHECK(three.program(0).node.registry().revision() == before);
}

TEST_CASE("futures are arguments, and an error keeps its code and its origin", "[functions]") {
  Three three(first_only_submits);
  const Functions& functions = three.at(0);

  CHECK(three.value(functions.submit(square, functions.submit(square, 3))) == 81);
  CHECK(three.value(functions.submit(added, functions.map(square, std::vector{1, 2, 3}))) == 14);
  CHECK(three.value(functions.submit(length, "four")) == 4);
  const Error thrown = three.error(functions.submit(square, functions.submit(broken, 7)));
  CHECK(thrown.code == Errc::failed);
  CHECK(thrown.outcome == Outcome::not_applied);
  CHECK_THAT(thrown.context, Contains("no light in frame 7\n  in broken on copy-"));
  CHECK(three.error(functions.submit(refusing)).code == Errc::permission);
}

TEST_CASE("calls that cannot be made say why", "[functions]") {
  Three three;
  const Functions& functions = three.at(0);
  int (*const undefined)(int) = [](int x) { return x; };

  CHECK_THAT(three.error(functions.submit(undefined, 1)).context, Contains("define"));
  CHECK(three.error(functions.submit(square, Future<int>())).code == Errc::invalid_argument);
  CHECK(three.error(functions.submit(square, three.at(1).put(1))).code == Errc::invalid_argument);
  CHECK(three.error(functions.submit(square, {.attempts_max = 0}, 1)).code ==
        Errc::invalid_argument);
  CHECK(functions.define("square", undefined).error().code == Errc::already_exists);
  CHECK(functions.submit(square, 1).get().error().code == Errc::would_deadlock);
  const auto other_types = functions.submit(Function<long(long)>("square"), 1);
  const auto too_wide = functions.submit(square, {.slots = 3}, 1);
  CHECK(three.error(other_types).code == Errc::not_found);
  CHECK_THAT(three.error(too_wide).context, Contains("3 slots"));
}

TEST_CASE("a call goes only to copies with its resources, and with its version or a newer one",
          "[functions]") {
  Three three([](std::size_t index, FunctionOptions& options, WorkOptions& how) {
    how.version = index == 0 ? 1 : 2;
    if (index == 2) options.resources = Resources::parse("gpus:1").value();
  });
  const std::vector times(40, Duration(10ms));

  for (const auto& one :
       three.at(0).map(lasting, {.needs = Resources::parse("gpus:1").value()}, times))
    CHECK(three.value(one) == 2);
  for (const auto& one : three.at(1).map(lasting, times)) CHECK(three.value(one) != 0);
}

TEST_CASE("calls nest far beyond the number of slots", "[functions]") {
  Three three([](std::size_t, FunctionOptions& options, WorkOptions&) { options.slots = 1; });

  CHECK(three.value(three.at(0).submit(fibonacci, 14)) == 377);
  for (const auto& one : three.at(0).map(fibonacci, std::vector(1500, 2)))
    CHECK(three.value(one) == 1);
}

TEST_CASE("a cancellation, a timeout and a time limit stop a call and its children",
          "[functions]") {
  Three three(first_only_submits);
  const auto [options, code] =
      GENERATE(std::pair(SubmitOptions(), Errc::cancelled),
               std::pair(SubmitOptions{.timeout = 1s}, Errc::timed_out),
               std::pair(SubmitOptions{.time_limit = 1s}, Errc::timed_out));
  const auto future = three.at(0).submit(parent_of_lasting, options, 1h);
  REQUIRE(three.sim.run_until([&] { return !three.started.empty(); }));

  if (code == Errc::cancelled) future.cancel();

  CHECK(three.error(future).code == code);
  CHECK(three.sim.run_until([&] { return three.stopped == 1; }, 1s));
}

TEST_CASE("progress arrives, and the first future that is done is named", "[functions]") {
  Three three(first_only_submits);
  const auto futures = three.at(0).map(lasting, std::vector<Duration>{1h, 500ms, 1h});
  double seen = 0;
  futures[0].on_progress([&seen](double fraction) { seen = fraction; });

  CHECK(three.value(first_done(futures)) == 1);
  CHECK(seen == 0.5);
}

TEST_CASE("the calls of a killed copy run again within two seconds, unless they have one attempt",
          "[functions]") {
  Three three(first_only_submits);
  const std::uint32_t attempts = GENERATE(1U, 2U);
  const auto future = three.at(0).submit(lasting, {.attempts_max = attempts}, 1s);
  REQUIRE(three.sim.run_until([&] { return !three.started.empty(); }));

  three.sim.crash(three.started[0]);

  const auto result = three.sim.wait(future.op(), 3s);
  CHECK(three.started.size() == attempts);
  CHECK((attempts == 1 ? result.error().code == Errc::unreachable
                       : result.value() == 3 - three.started[0]));
}

TEST_CASE("a value goes once to each copy, and is freed with its last future",
          "[functions][values]") {
  Three three;
  auto value = three.at(0).put(filled(2));
  const std::uint64_t size = encode_value(filled(2)).size();

  for (const auto& one : three.at(0).map(summed, std::vector(100, value)))
    CHECK(three.value(one) == 2 * large_count);
  for (const auto& one : three.at(0).map(summed_by_child, std::vector(100, value)))
    CHECK(three.value(one) == 2 * large_count);

  CHECK(three.total(&FunctionCounts::fetched_bytes) == 2 * size);
  CHECK(three.total(&FunctionCounts::memory_bytes) == 3 * size);
  value = {};
  CHECK(three.sim.run_until([&] { return three.total(&FunctionCounts::memory_bytes) == 0; }, 1s));
}

TEST_CASE("a call runs where its argument is", "[functions][values]") {
  Three three(first_only_submits);
  auto value = three.at(0).submit(filled, 0);

  for (int i = 0; i < 10; ++i) value = three.at(0).submit(incremented, value);

  CHECK(three.value(three.at(0).submit(summed, value)) == 10 * large_count);
  CHECK(three.total(&FunctionCounts::fetched_bytes) == 0);
}

TEST_CASE("a lost result is computed again, also from results that were freed",
          "[functions][values]") {
  Three three(first_only_submits);
  const auto [steps, recomputed_max] = GENERATE(std::pair(3, 4U), std::pair(300, 65U));
  auto value = three.at(0).submit(filled, 0);
  for (int i = 0; i < steps; ++i) value = three.at(0).submit(incremented, value);
  REQUIRE(three.sim.run_until([&] { return value.is_done(); }));
  three.sim.run_for(1s);
  CHECK(three.total(&FunctionCounts::memory_bytes) < 3 * 8 * large_count);

  three.sim.crash(three.holder());

  CHECK(three.value(value) == filled(steps));
  CHECK(three.at(0).counts().recomputed > 0);
  CHECK(three.at(0).counts().recomputed <= recomputed_max);
}

TEST_CASE("a lost result of a call with one attempt is not computed again", "[functions][values]") {
  Three three(first_only_submits);
  const auto value = three.at(0).submit(filled, {.attempts_max = 1}, 0);
  REQUIRE(three.sim.run_until([&] { return value.is_done(); }));

  three.sim.crash(three.holder());

  CHECK(three.error(value).code == Errc::result_lost);
}

TEST_CASE("a leaving copy finishes its calls and hands its results over", "[functions]") {
  Three three(first_only_submits);
  const auto value = three.at(0).submit(filled, {.attempts_max = 1}, 5);
  REQUIRE(three.sim.run_until([&] { return value.is_done(); }));
  const std::size_t leaver = three.holder();
  const auto calls = three.at(0).map(lasting, {.attempts_max = 1}, std::vector(20, Duration(2s)));
  REQUIRE(three.sim.run_until([&] { return std::ranges::contains(three.started, leaver); }));

  three.sim.wait(three.at(leaver).work().leave()).value();
  three.sim.crash(leaver);

  CHECK(three.value(value) == filled(5));
  for (const auto& call : calls) CHECK(three.value(call) != 0);
  CHECK(three.started.size() == 20);
}

TEST_CASE("a keyed call outlives its caller and the owner of its key, and has one result",
          "[functions][keyed]") {
  Three three;
  const std::size_t victim = GENERATE(0U, 1U, 2U);
  static_cast<void>(three.at(victim).submit(lasting, {.key = "job/1"}, 2s));
  REQUIRE(three.sim.run_until([&] { return !three.started.empty(); }));

  three.sim.crash(victim);
  three.sim.run_for(20s);
  const std::size_t runs = three.started.size();
  three.sim.restart(victim);

  for (std::size_t i = 0; i < 3; ++i)
    CHECK(three.value(three.at(i).submit(lasting, {.key = "job/1"}, 2s)) == three.started.back());
  CHECK(three.started.size() == runs);
}

TEST_CASE("a key belongs to one call until it is forgotten", "[functions][keyed]") {
  Three three;
  const Functions& functions = three.at(0);
  const auto running = functions.submit(lasting, {.key = "job/long"}, 1h);
  CHECK(three.value(functions.submit(square, {.key = "job/1"}, 3)) == 9);

  CHECK(three.error(functions.submit(square, {.key = "job/1"}, 4)).code == Errc::already_exists);
  CHECK(three.error(functions.submit(lasting, {.key = "job/long"}, 2h)).code ==
        Errc::already_exists);
  CHECK(three.error(functions.submit(summed, {.key = "job/2"}, Numbers(100'000))).code ==
        Errc::too_large);
  CHECK(three.value(functions.submit(summed, {.key = "other"}, functions.submit(filled, 1))) ==
        large_count);
  three.at(1).submit(lasting, {.key = "job/long"}, 1h).cancel();
  CHECK(three.error(running).code == Errc::cancelled);

  CHECK(three.sim.wait(functions.forget("job/")).value() == 2);
  CHECK(three.value(functions.submit(square, {.key = "job/1"}, 4)) == 16);
}

TEST_CASE("a keyed call that crashes its copy ends after its attempts", "[functions][keyed]") {
  Three three(first_only_submits);
  const auto future = three.at(0).submit(lasting, {.key = "poison"}, 1h);

  for (std::size_t crashes = 0; three.sim.run_until([&] {
         return future.is_done() || three.started.size() > crashes;
       }) && !future.is_done();
       ++crashes) {
    REQUIRE(crashes < 4);
    three.sim.restart(three.started[crashes]);
  }

  CHECK(three.error(future).code == Errc::unreachable);
  CHECK(three.error(three.at(1).submit(lasting, {.key = "poison"}, 1h)).code == Errc::unreachable);
}

TEST_CASE("leaving finishes short keyed calls, and costs long ones no attempt",
          "[functions][keyed]") {
  Three three([](std::size_t index, FunctionOptions& options, WorkOptions&) {
    if (index == 0) options.resources = Resources::parse("disks:100").value();
    options.slots = 64;
  });
  const Resources on_first = Resources::parse("disks:1").value();
  const auto brief = three.at(0).map(lasting, {.key = "brief"}, std::vector(20, Duration(3s)));
  const auto long_ones =
      three.at(0).map(lasting, {.key = "long", .attempts_max = 1, .needs = on_first},
                      std::vector(20, Duration(25s)));
  REQUIRE(three.sim.run_until([&] { return three.started.size() == 40; }));

  three.sim.wait(three.at(1).work().leave()).value();

  for (const auto& call : brief) CHECK(call.is_done());
  for (const auto& call : long_ones) CHECK(three.value(call) == 0);
  CHECK(three.stopped > 0);
}

TEST_CASE("after a rollback keyed calls run, and an actor's calls name the version",
          "[functions][keyed][actors]") {
  std::uint32_t version = 2;
  Three three(
      [&version](std::size_t, FunctionOptions&, WorkOptions& how) { how.version = version; });
  CHECK(three.value(three.at(0).submit(square, {.key = "before"}, 2)) == 4);
  CHECK(three.value((*three.program(0).tallies)["one"].submit(&Tally::add, 1)) == 1);

  version = 1;
  for (std::size_t i = 0; i < 3; ++i) three.sim.restart(i);

  CHECK(three.value(three.at(0).submit(square, {.key = "after"}, 3)) == 9);
  CHECK_THAT(three.error((*three.program(0).tallies)["one"].submit(&Tally::read)).context,
             Contains("version 2"));
}

TEST_CASE("keys and actors fail once the node is closed", "[functions][keyed][actors]") {
  Three three;
  const auto open = three.at(0).submit(lasting, {.key = "open"}, 1h);
  REQUIRE(three.sim.run_until([&] { return !three.started.empty(); }));

  three.program(0).node.close();

  CHECK(three.error(open).code == Errc::closed);
  CHECK(three.error(three.at(0).submit(square, {.key = "later"}, 1)).code == Errc::closed);
  CHECK(three.error((*three.program(0).tallies)["one"].submit(&Tally::read)).code == Errc::closed);
}

TEST_CASE("two objects on one node are two copies", "[functions]") {
  Three three;
  std::vector<Functions> both;
  for (int i = 0; i < 2; ++i) {
    both.push_back(Functions::open(three.program(0).node.open_work().value()).value());
    both.back().define("square", square).value();
  }
  REQUIRE(three.sim.run_until([&] { return three.at(0).work().members().size() == 5; }));

  for (const Functions& one : both) {
    for (const auto& call : one.map(square, {.key = "key"}, std::vector(40, 3)))
      CHECK(three.value(call) == 9);
  }
}

TEST_CASE("a keyed call that waits for itself is told so", "[functions][keyed]") {
  Three three;
  const Function<int()> circular("circular");
  three.at(0)
      .define("circular",
              [&circular](Call& call) -> Op<int> {
                co_return co_await call.submit(circular, {.key = "own"});
              })
      .value();

  CHECK(three.error(three.at(0).submit(circular, {.key = "own"})).code == Errc::would_deadlock);
}

TEST_CASE("calls with one attempt do not queue at a copy that may be lost", "[functions]") {
  Three three(first_only_submits);
  const auto calls = three.at(0).map(square, {.attempts_max = 1}, std::vector(18, 2));
  REQUIRE(three.sim.run_until([&] { return three.at(1).counts().ran > 0; }));

  three.sim.crash(1);

  CHECK(std::ranges::count_if(calls,
                              [&](const auto& call) { return !three.sim.wait(call.op()); }) == 2);
}

namespace {

struct Fragile {
  int touch() { return ++touches; }
  int crash() { return on_crash(), 0; }
  int touches = 0;
  static inline std::function<void()> on_crash;
};

}  // namespace

TEST_CASE("an unsaved actor reports the loss of its state, and a crashing method ends",
          "[functions][actors]") {
  Three three(first_only_submits);
  const auto open_at = [&three](std::size_t i) {
    return Actors<Fragile>::open_unsaved(three.at(i), "fragile", {.count = 1},
                                         Method{"touch", &Fragile::touch},
                                         Method{"crash", &Fragile::crash})
        .value();
  };
  const auto actors = open_at(0);
  open_at(1);
  const auto replace_host = [&] {
    three.sim.restart(1);
    open_at(1);
  };
  CHECK(three.value(actors["one"].submit(&Fragile::touch)) == 1);
  CHECK(three.value(actors["one"].submit(&Fragile::touch)) == 2);

  replace_host();
  CHECK(three.error(actors["one"].submit(&Fragile::touch)).code == Errc::result_lost);
  CHECK(three.value(actors["one"].submit(&Fragile::touch)) == 1);

  int crashes = 0;
  Fragile::on_crash = [&] { ++crashes; };
  const auto poison = actors["other"].submit(&Fragile::crash);
  for (int seen = 0;
       three.sim.run_until([&] { return poison.is_done() || crashes > seen; }) && !poison.is_done();
       ++seen)
    replace_host();
  CHECK(crashes == 4);
  CHECK(three.error(poison).code == Errc::unreachable);
}

TEST_CASE("an actor keeps the order of a copy's calls, and its state when all copies restart",
          "[functions][actors]") {
  Three three;
  const auto tally = (*three.program(0).tallies)["holiday"];
  const auto late = three.at(0).submit(summed, three.at(0).submit(filled, 1));

  const auto first = tally.submit(&Tally::add, late);
  const auto cancelled = tally.submit(&Tally::add, 5);
  const auto second = tally.submit(&Tally::add, 1);
  cancelled.cancel();

  CHECK(three.value(first) == large_count);
  CHECK(three.value(second) == large_count + 1);
  for (std::size_t i = 0; i < 3; ++i) three.sim.restart(i);
  CHECK(three.value((*three.program(2).tallies)["holiday"].submit(&Tally::read)) ==
        large_count + 1);
  CHECK(three.value((*three.program(2).tallies)["other"].submit(&Tally::read)) == 0);
}

namespace {

struct FirstNote {
  int grow(std::size_t size) { return text.resize(size, 'x'), ++edits; }
  int edits = 0;
  std::string text;
  CLUSTER_FIELDS(edits, text)
};
struct LongerNote {
  int grow(std::size_t) { return ++edits + bonus; }
  int edits = 0;
  std::string text;
  int bonus = 100;
  CLUSTER_FIELDS(edits, text, bonus)
};

template <class Note>
Result<int> grow_in_build(Three& three, std::size_t size) {
  std::vector<Actors<Note>> notes;
  for (std::size_t i = 0; i < 3; ++i) {
    three.sim.restart(i);
    notes.push_back(
        Actors<Note>::open(three.at(i), "note", {}, Method{"grow", &Note::grow}).value());
  }
  return three.sim.wait(notes[0]["one"].submit(&Note::grow, size).op());
}

}  // namespace

TEST_CASE("a state that is too large or from a later build changes nothing",
          "[functions][actors]") {
  Three three;

  CHECK(grow_in_build<FirstNote>(three, 10).value() == 1);
  CHECK(grow_in_build<FirstNote>(three, 600'000).error().code == Errc::too_large);
  CHECK(grow_in_build<LongerNote>(three, 0).value() == 102);
  CHECK(grow_in_build<FirstNote>(three, 0).error().code == Errc::unsupported);
  CHECK(grow_in_build<LongerNote>(three, 0).value() == 103);
}

TEST_CASE("a call that makes a state too large fails alone", "[functions][actors]") {
  Three three;
  const auto note =
      Actors<FirstNote>::open(three.at(0), "note", {}, Method{"grow", &FirstNote::grow})
          .value()["one"];

  const std::array calls{note.submit(&FirstNote::grow, 10UZ),
                         note.submit(&FirstNote::grow, 600'000UZ)};

  CHECK(three.value(calls[0]) == 1);
  CHECK(three.error(calls[1]).outcome == Outcome::not_applied);
  CHECK(three.value(note.submit(&FirstNote::grow, 20UZ)) == 2);
}

}  // namespace cluster::test
