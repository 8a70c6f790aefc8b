// Measures failovers.
#include <unistd.h>

#include <cstdio>

#include "bench/log/replicas.hpp"
#include "runtime/host.hpp"

namespace bench {
namespace {

std::int64_t now_ns() {
  return std::chrono::duration_cast<std::chrono::nanoseconds>(Clock::now().time_since_epoch())
      .count();
}

// Appends one entry at a time and records the first success in each term. It pauses after each
// success, so that the log stays short enough for a restart to read at once. After a failure it
// retries immediately.
class Prober {
 public:
  Prober(Replica& replica, ReplicaView& view)
      : host_(replica.host()), log_(replica.log()), view_(view) {
    cluster::runtime::run_on_node(host_, [this] {
      alarm_ = host_.make_alarm([this] { probe(); });
      probe();
    });
  }

 private:
  void probe() {
    log_.append(cluster::Bytes(std::string("probe"))).then([this](auto at) {
      std::uint64_t term = view_.term;
      if (at && term != 0 && term != view_.probed_term) {
        view_.probed_at_ns = now_ns();
        view_.probed_term = term;
      }
      if (at) return alarm_->set(host_.now() + std::chrono::milliseconds(5));
      if (at.error().code != cluster::Errc::closed) probe();
    });
  }

  cluster::RuntimeHost& host_;
  cluster::Log& log_;
  ReplicaView& view_;
  std::unique_ptr<cluster::runtime::Alarm> alarm_;
};

using Members = std::array<std::unique_ptr<Child>, replicas>;

// Returns the index of the replica that leads according to itself and all others, or `replicas` if
// none does in time.
std::size_t wait_for_leader(const SharedState& state, const Members& members) {
  for (auto end = Clock::now() + std::chrono::seconds(20); Clock::now() < end; ::usleep(2000)) {
    for (std::size_t i = 0; i < replicas; ++i) {
      if (!members[i] || !state.views[i].is_leading) continue;
      std::size_t followers = 0;
      for (const ReplicaView& view : state.views) {
        bool is_with_it =
            view.term == state.views[i].term && view.probed_term == state.views[i].term;
        followers += is_with_it ? 1 : 0;
      }
      if (followers == replicas) return i;
    }
  }
  return replicas;
}

struct Trial {
  double commit_ms = -1;  // -1: no commit in time.
  double leader_ms = -1;
};

Trial kill_and_watch(SharedState& state, Members& members, std::size_t leader) {
  std::uint64_t old_term = state.views[leader].term;
  std::int64_t killed_at = now_ns();
  members[leader]->kill();
  Trial trial;
  while (now_ns() - killed_at < 20'000'000'000 && trial.commit_ms < 0) {
    for (std::size_t i = 0; i < replicas; ++i) {
      if (i == leader) continue;
      const ReplicaView& view = state.views[i];
      auto passed = static_cast<double>(now_ns() - killed_at) / 1e6;
      if (trial.leader_ms < 0 && view.is_leading && view.term > old_term) trial.leader_ms = passed;
      if (view.probed_term <= old_term) continue;
      auto at = static_cast<double>(view.probed_at_ns - killed_at) / 1e6;
      if (trial.commit_ms < 0 || at < trial.commit_ms) trial.commit_ms = at;
    }
    ::usleep(200);
  }
  members[leader].reset();
  return trial;
}

}  // namespace

void run_failover(const Settings& settings) {
  auto& state = shared<SharedState>();
  auto ports = free_ports(replicas);
  Members members;
  auto start = [&](std::size_t number) {
    auto& view = *new (&state.views[number]) ReplicaView{};
    members[number] = std::make_unique<Child>([&, number](const std::function<void()>& wait) {
      Replica replica(settings, number, ports, view);
      Prober prober(replica, view);
      wait();
      ::_exit(0);  // The prober never ends.
    });
  };
  for (std::size_t i = 0; i < replicas; ++i) start(i);
  std::vector<double> commits;
  std::vector<double> leads;
  int failed = 0;
  for (int trial = 0; trial < settings.failover; ++trial) {
    std::size_t leader = wait_for_leader(state, members);
    if (leader == replicas) {
      std::fprintf(stderr, "log_bench: no leader came; stopped after %d trials\n", trial);
      break;
    }
    // Varies the pause, so that the kills are not in step with the heartbeats.
    ::usleep(static_cast<useconds_t>(700'000 + (trial * 37'123) % 200'000));
    Trial seen = kill_and_watch(state, members, leader);
    if (seen.commit_ms < 0) {
      failed += 1;
    } else {
      commits.push_back(seen.commit_ms);
      if (seen.leader_ms >= 0) leads.push_back(seen.leader_ms);
      if (settings.verbose) std::fprintf(stderr, "failover %.1f ms\n", seen.commit_ms);
    }
    start(leader);
  }
  std::sort(commits.begin(), commits.end());
  auto at = [&](double q) {
    return commits.empty()
               ? 0
               : commits[static_cast<std::size_t>(q * static_cast<double>(commits.size() - 1))];
  };
  std::printf(
      "{\"bench\":\"failover\",\"replicas\":3,\"trials\":%zu,\"failed\":%d,\"median_ms\":%.0f,"
      "\"p90_ms\":%.0f,\"max_ms\":%.0f,\"median_until_led_ms\":%.0f}\n",
      commits.size(), failed, at(0.5), at(0.9), at(1), median(leads));
  std::fflush(stdout);
}

}  // namespace bench
