// Functions on real threads, sockets and files.
#include <atomic>
#include <filesystem>
#include <future>
#include <latch>
#include <numeric>
#include <ranges>
#include <span>

#include "tests/catch.hpp"
#include "tests/unit/functions/program.hpp"

namespace cluster::test {
namespace {

using Samples = std::vector<double>;

int count_leaves(Call& call, int depth) {
  if (depth == 0) return 1;
  const auto halves = get_all(call.map(count_leaves, std::vector(2, depth - 1))).value();
  return halves[0] + halves[1];
}
// Each key waits for the one before it, which may have been submitted first.
int chained(Call& call, int n) {
  return n == 0 ? 0 : 1 + call.submit(chained, {.key = std::to_string(n - 1)}, n - 1).get().value();
}
int successor(int x) { return x + 1; }
Samples samples(double value) { return Samples(200'000, value); }
double mean(std::span<const double> all) {
  return std::reduce(all.begin(), all.end()) / static_cast<double>(all.size());
}
std::uintptr_t address_of(const Samples& all) {
  return reinterpret_cast<std::uintptr_t>(all.data());
}

struct Real {
  explicit Real(std::size_t count, const FunctionOptions& options = {.slots = 2}) : local(count) {
    for (std::size_t i = 0; i < count; ++i) {
      Program& program = *copies.emplace_back(
          Program::open(local.runtime(i), local.log_options(i), i, options, {.ttl = 20s}));
      program->define("count_leaves", count_leaves).value();
      program->define("chained", chained).value();
      program->define("successor", successor).value();
      program->define("samples", samples).value();
      program->define("mean", mean).value();
      program->define("address_of", address_of).value();
    }
  }
  const Functions* operator->() const { return &*copies[0]->functions; }

  testing::LocalCluster local;
  std::vector<std::unique_ptr<Program>> copies;
};

}  // namespace

TEST_CASE("functions that block on their children, on keys and on actors never deadlock",
          "[functions][threads]") {
  Real real(3, {.slots = 1});
  const Actors<Tally>& tallies = *real.copies[0]->tallies;
  const auto count =
      real->define("count", [&tallies](int) { return tallies["one"].submit(&Tally::add, 1).get(); })
          .value();

  CHECK(real->submit(count_leaves, 10).get().value() == 1024);
  CHECK(get_all(real->map(count_leaves, std::vector(1000, 1))).value() == std::vector(1000, 2));
  std::vector<Future<int>> chain;
  for (int n = 300; n >= 0; --n)
    chain.push_back(real->submit(chained, {.key = std::to_string(n)}, n));
  CHECK(chain.front().get().value() == 300);
  CHECK(std::ranges::max(get_all(real->map(count, std::views::iota(0, 1000))).value()) == 1000);
}

TEST_CASE("submitting waits for room, and fails where it must not block", "[functions][threads]") {
  Real real(1, {.slots = 1});
  std::latch gate(1);
  const auto blocker = real->define("blocker", [&gate] { return gate.wait(), 0; }).value();
  const auto first = real->submit(blocker);
  const auto futures = real->map(successor, std::vector(99'999, first));

  std::promise<Future<int>> refused;
  real.copies[0]->node.registry().get("key").then(
      [&](const auto&) { refused.set_value(real->submit(successor, 1)); });
  CHECK(refused.get_future().get().get().error().code == Errc::overloaded);
  auto waiting = std::async(std::launch::async, [&] {
    const auto future = real->submit(successor, 2);
    return std::pair(first.is_done(), future.get().value());
  });
  gate.count_down();

  CHECK(waiting.get() == std::pair(true, 3));
  CHECK(futures.back().get().value() == 1);
}

TEST_CASE("values beyond the memory go to files that have no names", "[functions][threads]") {
  Real real(3, {.slots = 2, .memory_max = 2 << 20});
  const auto values = real->map(samples, std::views::iota(0, 12));

  for (const auto& [i, value] : std::views::enumerate(values)) {
    CHECK(real->submit(mean, value).get().value() == static_cast<double>(i));
    CHECK(value.get().value() == samples(static_cast<double>(i)));
  }

  CHECK(real->counts().memory_bytes <= 2 << 20);
  CHECK(real->counts().spilled_bytes >= 11 * 1'600'000);
  for (const auto& entry : std::filesystem::directory_iterator(real.local.log_options(0).directory))
    CHECK_FALSE(entry.path().filename().string().starts_with("value-"));
}

TEST_CASE("a copy on this machine maps a value in memory, and streams one that has spilled",
          "[functions][threads]") {
  Real real(3, {.slots = 1, .memory_max = 2 << 20});
  const auto in_memory = real->put(samples(1)), spilled = real->put(samples(2));
  const Functions &first = *real.copies[1]->functions, &second = *real.copies[2]->functions;
  const auto far = [](std::span<const double> all) { return mean(all); };

  CHECK(real->submit(first.define("first", far).value(), in_memory).get().value() == 1);
  CHECK(real->submit(second.define("second", far).value(), spilled).get().value() == 2);

  CHECK(std::pair(first.counts().mapped_bytes, first.counts().fetched_bytes) ==
        std::pair(1'600'008UL, 0UL));
  CHECK(std::pair(second.counts().mapped_bytes, second.counts().fetched_bytes) ==
        std::pair(0UL, 1'600'008UL));
  CHECK(second.counts().spilled_bytes == 0);
}

TEST_CASE("no call of a burst stays behind in a batch", "[functions][threads]") {
  Real real(1);
  for (int burst = 0; burst < 2000; ++burst) {
    const auto sums = real->map(successor, std::views::iota(0, 1 + burst % 32));
    REQUIRE(get_all(sums).value().back() == 1 + burst % 32);
  }
}

TEST_CASE("calls avoid a copy that cannot spill", "[functions][threads]") {
  Real real(2, {.slots = 2, .memory_max = 0});
  real.copies[1]->functions->define("far", [] {}).value();
  real->submit(Function<void()>("far")).get().value();
  const std::string directory = real.local.log_options(0).directory;
  std::filesystem::rename(directory, directory + "-gone");

  const auto means = real->map(mean, real->map(samples, std::vector(20, 3.0)));

  CHECK(get_all(means).value() == std::vector(20, 3.0));
  CHECK_THAT(real->put(samples(1)).get().error().context, Catch::Contains("spill"));
  std::filesystem::rename(directory + "-gone", directory);
}

TEST_CASE("calls on one copy share the object of a large constant argument",
          "[functions][threads]") {
  Real real(1);
  const auto value = real->put(samples(1));

  const auto addresses = get_all(real->map(address_of, std::vector(20, value))).value();

  CHECK(addresses == std::vector(20, address_of(*value.share().value())));
}

TEST_CASE("the destructor stops running functions and ends all futures", "[functions][threads]") {
  Real real(1);
  std::latch started(1);
  std::atomic<bool> has_returned = false;
  const auto endless = real->define("endless",
                                    [&](Call& call) {
                                      std::latch stopped(1);
                                      const std::stop_callback on_stop(
                                          call.cancel(), [&stopped] { stopped.count_down(); });
                                      started.count_down();
                                      stopped.wait();
                                      has_returned = true;
                                      return 0;
                                    })
                           .value();
  const auto small = real->put(5);
  const auto large = real->put(samples(1));
  auto last = real->submit(endless);
  for (int i = 0; i < 50'000; ++i) last = real->submit(successor, last);
  started.wait();
  const Actors<Tally> tallies = *real.copies[0]->tallies;

  real.copies.clear();

  CHECK(has_returned);
  CHECK(last.get().error().code == Errc::closed);
  CHECK(large.get().error().code == Errc::closed);
  CHECK(small.get().value() == 5);
  CHECK(tallies["one"].submit(&Tally::read).get().error().code == Errc::closed);
}

}  // namespace cluster::test
