// Measures functions on three copies with default settings: functions_bench DIR
//
// Prints one JSON line for each kind of work, with the CPU time of all three processes. Calls of
// 200 microseconds alternate with the same calls on a local thread pool.
#include <signal.h>
#include <unistd.h>

#include <atomic>
#include <cstdio>
#include <filesystem>
#include <ranges>
#include <span>
#include <thread>

#include "bench/calls/copies.hpp"
#include "bench/log/measure.hpp"
#include "bench/run_directory.hpp"
#include "cluster/actors.hpp"

namespace bench {
namespace {

using cluster::Call;
using cluster::Functions;
using cluster::Future;
using Samples = std::vector<double>;

constexpr int large_count = 12'500'000;  // 100 MB

struct Counter {
  int add(int amount) { return total += amount; }
  int total = 0;
  CLUSTER_FIELDS(total)
};

int empty(int i) { return i; }
double pick(int i, std::span<const double> all) { return all[static_cast<std::size_t>(i)]; }
Samples make_samples(int count) { return Samples(static_cast<std::size_t>(count), 1); }
int leaves(Call& call, int count) {
  if (count == 1) return 1;
  const auto halves = get_all(call.map(leaves, std::array{count / 2, count - count / 2})).value();
  return halves[0] + halves[1];
}
// Computes for 200 microseconds of this thread's CPU time.
int spin(int i) {
  const auto used = [] {
    timespec now{};
    ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return now.tv_sec * 1'000'000'000 + now.tv_nsec;
  };
  for (const auto until = used() + 200'000; used() < until;) {
  }
  return i;
}
// Kills its copy at the first attempt.
int crash_once(pid_t victim) { return ::getpid() == victim ? ::raise(SIGKILL) : 0; }

void spin_locally(int count) {
  std::atomic<int> next = 0;
  std::vector<std::jthread> threads(std::thread::hardware_concurrency());
  for (std::jthread& thread : threads) {
    thread = std::jthread([&] {
      for (int i = 0; (i = next++) < count;) spin(i);
    });
  }
}

void measure(const Functions& functions, const cluster::Actors<Counter>& saved,
             const cluster::Actors<Counter>& unsaved, const std::vector<pid_t>& others) {
  const auto timed = [&](const char* name, int count, const auto& work) {
    const auto cpu = [&] {
      return processor_micros(::getpid()) + processor_micros(others[0]) +
             processor_micros(others[1]);
    };
    const double cpu_before = cpu();
    const auto begin = Clock::now();
    work(count);
    std::printf("{\"bench\":\"%s\",\"count\":%d,\"wall_us_each\":%.2f,\"cpu_us_each\":%.2f}\n",
                name, count, micros(Clock::now() - begin) / count, (cpu() - cpu_before) / count);
  };
  const auto upto = [](int count) { return std::views::iota(0, count); };
  // Only the second copy has this resource.
  const cluster::SubmitOptions far{.needs = cluster::Resources::parse("far:1").value()};
  functions.submit(empty, far, 0).get().value();
  timed("empty", 300'000, [&](int count) { get_all(functions.map(empty, upto(count))).value(); });
  for (const auto& [name, options] :
       {std::pair("round_trip", cluster::SubmitOptions()), std::pair("remote_round_trip", far)}) {
    timed(name, 3000, [&](int count) {
      for (const int i : upto(count)) functions.submit(empty, options, i).get().value();
    });
  }
  timed("nested", 10'000, [&](int count) { functions.submit(leaves, count / 2).get().value(); });
  for (const auto& [name, actors] :
       {std::pair("saved_actor", saved), std::pair("unsaved_actor", unsaved)}) {
    const auto actor = actors["one"];
    actor.submit(&Counter::add, 0).get().value();
    timed(name, 50'000, [&](int count) {
      Future<int> last;
      for (const int i : upto(count)) last = actor.submit(&Counter::add, i % 2);
      last.get().value();
    });
  }
  const Samples samples = make_samples(large_count);
  timed("shared_100_mb", 1, [&](int) {
    const auto value = functions.put(samples);
    auto picks = functions.map(pick, upto(99), value);
    picks.push_back(functions.submit(pick, far, 99, value));
    get_all(picks).value();
  });
  timed("result_100_mb", 1,
        [&](int) { functions.submit(make_samples, far, large_count).get().value(); });
  for (int round = 0; round < 3; ++round) {
    timed("spin", 10'000, [&](int count) { get_all(functions.map(spin, upto(count))).value(); });
    timed("local_spin", 10'000, spin_locally);
  }
  const auto begin = Clock::now();
  while (functions.counts().retried == 0)
    get_all(functions.map(crash_once, std::vector(50, others[0]))).value();
  std::printf("{\"bench\":\"killed\",\"wall_us_each\":%.0f}\n", micros(Clock::now() - begin));
  std::fflush(stdout);
}

void run_copy(cluster::Node& node, const CopyPlace& place) {
  cluster::FunctionOptions options;
  if (place.index == 1) options.resources = cluster::Resources::parse("far:1").value();
  const Functions functions = Functions::open(node.open_work().value(), options).value();
  functions.define("empty", empty).value();
  functions.define("pick", pick).value();
  functions.define("make_samples", make_samples).value();
  functions.define("leaves", leaves).value();
  functions.define("spin", spin).value();
  functions.define("crash_once", crash_once).value();
  using Counters = cluster::Actors<Counter>;
  const cluster::Method add{"add", &Counter::add};
  const auto saved = Counters::open(functions, "saved", {}, add).value();
  const auto unsaved = Counters::open_unsaved(functions, "unsaved", {}, add).value();
  place.index < 2 ? place.wait_for_end() : measure(functions, saved, unsaved, place.earlier);
}

}  // namespace
}  // namespace bench

int main(int argc, char** argv) {
  if (argc != 2) return std::fprintf(stderr, "usage: functions_bench DIR\n"), 2;
  const std::string directory = bench::make_run_directory(argv[1], "functions_bench");
  bench::clean_up_on_signals(directory);
  const pid_t parent = ::getpid();
  int code = 0;
  try {
    bench::run_three_copies(directory, {}, bench::run_copy);
  } catch (const std::exception& error) {
    std::fprintf(stderr, "functions_bench: %s\n", error.what());
    code = 1;
  }
  if (::getpid() == parent) std::filesystem::remove_all(directory);
  return code;
}
