#include "bench/embed/work.hpp"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdio>
#include <memory>
#include <vector>

#include "bench/log/measure.hpp"
#include "bench/log/processes.hpp"
#include "cluster/work.hpp"
#include "registry/work/planner.hpp"

namespace bench {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t copies = 3;

std::int64_t now_ns() {
  return std::chrono::duration_cast<std::chrono::nanoseconds>(Clock::now().time_since_epoch())
      .count();
}

// The owners of the pieces, as reported by all processes.
struct Shared {
  struct Piece {
    std::atomic<std::uint32_t> owner{0};  // From 1. 0: nobody.
    std::atomic<std::uint64_t> token{0};
    std::atomic<std::int64_t> started_ns{0};
  };
  std::array<Piece, cluster::work_pieces_max> pieces;
};

class Copies {
 public:
  explicit Copies(const WorkSettings& settings)
      : settings_(settings), ports_(free_ports(copies)), shared_(shared<Shared>()) {
    for (std::size_t i = 0; i < copies; ++i) start(i);
  }

  void start(std::size_t i) {
    children_[i] = std::make_unique<Child>([this, i](const std::function<void()>& wait) {
      run(static_cast<std::uint32_t>(i + 1), wait);
      ::_exit(0);
    });
  }
  void kill(std::size_t i) { children_[i]->kill(); }
  pid_t id(std::size_t i) const { return children_[i]->id(); }

  std::array<std::uint32_t, copies> shares() const {
    std::array<std::uint32_t, copies> shares{};
    for (std::uint32_t i = 0; i < settings_.pieces; ++i) {
      const std::uint32_t owner = shared_.pieces[i].owner;
      if (owner != 0) ++shares[owner - 1];
    }
    return shares;
  }
  bool is_balanced() const {
    const auto has = shares();
    const auto [least, most] = std::minmax_element(has.begin(), has.end());
    return has[0] + has[1] + has[2] == settings_.pieces && *most - *least <= 1;
  }
  bool wait_for_balance(double seconds_max) const {
    for (auto end = Clock::now() + seconds(seconds_max); !is_balanced(); ::usleep(1000)) {
      if (Clock::now() > end) return false;
    }
    return true;
  }

  // Returns the time from the death of `dead` until others have started all its pieces. -1: they
  // did not in time.
  double takeover_ms(std::size_t dead, std::int64_t killed_ns) const {
    const auto number = static_cast<std::uint32_t>(dead + 1);
    while (shares()[dead] > 0) {
      if (now_ns() - killed_ns > 30'000'000'000) return -1;
      ::usleep(500);
    }
    std::int64_t last = killed_ns;
    for (std::uint32_t i = 0; i < settings_.pieces; ++i) {
      const Shared::Piece& piece = shared_.pieces[i];
      if (piece.owner != number) last = std::max<std::int64_t>(last, piece.started_ns);
    }
    return static_cast<double>(last - killed_ns) / 1e6;
  }

 private:
  void run(std::uint32_t number, const std::function<void()>& wait) {
    cluster::RegistryOptions options;
    options.log.directory = settings_.directory + "/" + std::to_string(number);
    options.log.cluster = cluster::ClusterUid(48);
    options.log.self = cluster::NodeId(number);
    for (std::size_t i = 0; i < copies; ++i) {
      options.log.members.push_back({cluster::NodeId(i + 1), {"127.0.0.1", ports_[i]}});
    }
    auto runtime = cluster::Runtime::threads({.security = cluster::Insecure{}});
    auto registry = cluster::Registry::open(runtime, options).value();
    const std::chrono::milliseconds ttl(settings_.ttl_ms);
    auto work =
        cluster::Work::open(registry, {.member = std::to_string(number), .ttl = ttl}).value();
    cluster::WorkHandlers handlers;
    handlers.start = [this, number](cluster::Piece piece) {
      Shared::Piece& seen = shared_.pieces[piece.number()];
      seen.started_ns = now_ns();
      seen.token = piece.token().value();
      seen.owner = number;
      piece.ready();
    };
    handlers.stop = [this, number](cluster::Piece piece, cluster::StopReason) {
      std::uint32_t expected = number;
      shared_.pieces[piece.number()].owner.compare_exchange_strong(expected, 0);
      piece.stopped();
    };
    auto kind = work.provide("shard", {.count = settings_.pieces}, std::move(handlers)).value();
    wait();
  }

  const WorkSettings& settings_;
  const std::vector<std::uint16_t> ports_;
  Shared& shared_;
  std::array<std::unique_ptr<Child>, copies> children_;
};

double at(std::vector<double> values, double q) {
  if (values.empty()) return -1;
  std::sort(values.begin(), values.end());
  return values[static_cast<std::size_t>(q * static_cast<double>(values.size() - 1))];
}

}  // namespace

void run_takeover(const WorkSettings& settings) {
  Copies running(settings);
  std::vector<double> takeovers;
  std::vector<double> returns;
  int failed = 0;
  for (int trial = 0; trial < settings.trials; ++trial) {
    if (!running.wait_for_balance(60)) {
      std::fprintf(stderr, "embed_bench: no balance came; stopped after %d trials\n", trial);
      break;
    }
    // Varies the pause, so that the kills are not in step with the renewals of the leases.
    ::usleep(static_cast<useconds_t>(1'000'000 + (trial * 137'123) % 300'000));
    const std::size_t dead = static_cast<std::size_t>(trial) % copies;
    const std::int64_t killed = now_ns();
    running.kill(dead);
    const double took = running.takeover_ms(dead, killed);
    if (took < 0) {
      ++failed;
    } else {
      takeovers.push_back(took);
    }
    const std::int64_t back = now_ns();
    running.start(dead);
    if (running.wait_for_balance(60)) {
      returns.push_back(static_cast<double>(now_ns() - back) / 1e6);
    }
    if (settings.verbose) {
      std::fprintf(stderr, "copy %zu killed: taken over in %.0f ms, balanced in %.0f ms\n",
                   dead + 1, took, returns.empty() ? -1 : returns.back());
    }
  }
  std::printf(
      "{\"bench\":\"takeover\",\"copies\":3,\"pieces\":%u,\"trials\":%zu,\"failed\":%d,"
      "\"median_ms\":%.0f,\"p90_ms\":%.0f,\"max_ms\":%.0f,\"rebalanced_median_ms\":%.0f}\n",
      settings.pieces, takeovers.size(), failed, at(takeovers, 0.5), at(takeovers, 0.9),
      at(takeovers, 1), at(returns, 0.5));
  std::fflush(stdout);
}

void run_idle_work(const WorkSettings& settings) {
  Copies running(settings);
  const bool is_ready = running.wait_for_balance(60);
  ::usleep(2'000'000);
  std::array<double, copies> used;
  for (std::size_t i = 0; i < copies; ++i) used[i] = processor_micros(running.id(i));
  ::usleep(static_cast<useconds_t>(settings.idle_seconds * 1e6));
  for (std::size_t i = 0; i < copies; ++i) {
    used[i] = (processor_micros(running.id(i)) - used[i]) / (settings.idle_seconds * 1e4);
  }
  std::printf(
      "{\"bench\":\"idle_work\",\"copies\":3,\"pieces\":%u,\"is_balanced\":%s,\"seconds\":%.0f,"
      "\"cpu_percent_of_all\":%.3f,\"cpu_percent_of_most\":%.3f}\n",
      settings.pieces, is_ready ? "true" : "false", settings.idle_seconds,
      used[0] + used[1] + used[2], *std::max_element(used.begin(), used.end()));
  std::fflush(stdout);
}

void run_plan(const WorkSettings& settings) {
  using namespace cluster::work;
  constexpr std::size_t members = 100;
  PlanKind kind{.name = "shard",
                .spec = {.count = settings.pieces},
                .offers = std::vector<bool>(members, true),
                .pieces = std::vector<PlanPiece>(settings.pieces)};
  const std::vector<PlanMember> there(members);
  std::vector<double> first;
  std::vector<double> again;
  for (int trial = 0; trial < settings.trials; ++trial) {
    auto begin = Clock::now();
    const Plan plan = make_plan(there, {kind});
    first.push_back(micros(Clock::now() - begin) / 1e3);
    PlanKind next = kind;
    for (const Plan::Step& start : plan.kinds[0].starts) {
      const bool is_lost = start.to == 7;
      if (is_lost) continue;
      next.pieces[start.piece] = {.phase = PlanPiece::Phase::settled, .owner = start.to};
    }
    next.offers[7] = false;
    begin = Clock::now();
    make_plan(there, {next});
    again.push_back(micros(Clock::now() - begin) / 1e3);
  }
  std::printf(
      "{\"bench\":\"plan\",\"copies\":100,\"pieces\":%u,\"all_ms\":%.2f,\"one_lost_ms\":%.2f}\n",
      settings.pieces, at(first, 0.5), at(again, 0.5));
  std::fflush(stdout);
}

}  // namespace bench
