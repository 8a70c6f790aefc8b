// Measures libraft, the consensus library of dqlite, as `log_bench --mode propose` measures ours:
// three processes with real syncs apply commands to a counter, and the callers are in the leader's.
//
//   libraft_bench DIR SECONDS
//
// Prints one JSON line for each number of callers. tools/bench builds it if libraft is installed.
#include <unistd.h>
#include <uv.h>

#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <deque>
#include <filesystem>
#include <limits>
#include <optional>
#include <string>
#include <utility>
#include <vector>

extern "C" {
#include <raft.h>
#include <raft/uv.h>
}

#include "bench/log/measure.hpp"
#include "bench/log/processes.hpp"
#include "bench/log/settings.hpp"
#include "bench/run_directory.hpp"

namespace {

using bench::Clock;

void require_success(int status) {
  if (status == 0) return;
  std::fprintf(stderr, "libraft_bench: %s\n", raft_strerror(status));
  std::_Exit(1);
}

// Releases after 0.15 have this field, and reject a transport without it.
void set_version(auto& transport) {
  if constexpr (requires { transport.version; }) transport.version = 1;
}

// One member, which lasts until its process ends. Member 1 becomes the leader.
class RaftMember {
 public:
  RaftMember(const bench::Settings& settings, raft_id id, const std::vector<std::uint16_t>& ports)
      : settings_(settings) {
    const std::string directory = settings.directory + "/" + std::to_string(id);
    std::filesystem::create_directory(directory);
    const auto address = [&](raft_id of) { return "127.0.0.1:" + std::to_string(ports[of - 1]); };
    counter_.version = 1;
    counter_.data = this;
    counter_.apply = [](raft_fsm* counter, const raft_buffer*, void** result) {
      *result = static_cast<RaftMember*>(counter->data)->apply();
      return 0;
    };
    set_version(transport_);
    require_success(raft_uv_tcp_init(&transport_, loop_));
    require_success(raft_uv_init(&io_, loop_, directory.c_str(), &transport_));
    require_success(raft_init(&raft_, &io_, &counter_, id, address(id).c_str()));
    raft_configuration members;
    raft_configuration_init(&members);
    for (raft_id one = 1; one <= ports.size(); ++one) {
      require_success(raft_configuration_add(&members, one, address(one).c_str(), RAFT_VOTER));
    }
    require_success(raft_bootstrap(&raft_, &members));
    raft_configuration_close(&members);
    raft_set_snapshot_threshold(&raft_, std::numeric_limits<unsigned>::max());
    raft_uv_set_connect_retry_delay(&io_, 50);
    if (id != 1) raft_set_election_timeout(&raft_, 600'000);
    require_success(raft_start(&raft_));
  }

  [[noreturn]] void follow() {
    for (;;) turn();
  }

  bench::LoadResult run_load(int callers, std::vector<pid_t> followers) {
    while (raft_state(&raft_) != RAFT_LEADER) turn();
    book_.emplace(settings_.seconds, ::getpid(), std::move(followers));
    unsent_ = static_cast<unsigned>(callers);
    asked_.assign(unsent_, Clock::now());
    for (; !asked_.empty(); turn()) submit();
    return book_->result();
  }

 private:
  // libraft leaves Nagle's algorithm on, which would delay its messages.
  void turn() {
    uv_run(loop_, UV_RUN_ONCE);
    if (uv_now(loop_) < check_sockets_at_ms_) return;
    check_sockets_at_ms_ = uv_now(loop_) + 50;
    const auto send_at_once = [](uv_handle_t* handle, void*) {
      if (handle->type == UV_TCP) uv_tcp_nodelay(reinterpret_cast<uv_tcp_t*>(handle), 1);
    };
    uv_walk(loop_, send_at_once, nullptr);
  }

  // All waiting commands form one call, because libraft sends a message for each call.
  void submit() {
    if (unsent_ == 0) return;
    std::vector<raft_buffer> commands(unsent_);
    for (raft_buffer& command : commands) {
      command = {std::memset(raft_malloc(settings_.size), 'x', settings_.size), settings_.size};
    }
    using Request = struct raft_apply;
    const auto on_done = [](Request* request, int status, void*) {
      delete request;
      require_success(status);
    };
    const unsigned count = std::exchange(unsent_, 0);
    require_success(raft_apply(&raft_, new Request{}, commands.data(), count, on_done));
  }

  std::uint64_t* apply() {
    count_ += 1;
    if (asked_.empty()) return &count_;
    const auto now = Clock::now();
    book_->done(asked_.front(), now);
    asked_.pop_front();
    if (!book_->is_over(now)) {
      asked_.push_back(now);
      unsent_ += 1;
    }
    return &count_;
  }

  const bench::Settings& settings_;
  uv_loop_t* const loop_ = uv_default_loop();
  raft_uv_transport transport_{};
  raft_io io_{};
  raft_fsm counter_{};
  raft raft_{};
  std::uint64_t check_sockets_at_ms_ = 0;
  std::uint64_t count_ = 0;
  std::optional<bench::LoadBook> book_;
  std::deque<Clock::time_point> asked_;  // When the open commands began, in the log's order.
  unsigned unsent_ = 0;
};

bool run_members(const bench::Settings& settings) {
  const auto ports = bench::free_ports(3);
  const bench::Child second([&](const auto&) { RaftMember(settings, 2, ports).follow(); });
  const bench::Child third([&](const auto&) { RaftMember(settings, 3, ports).follow(); });
  bench::Child leader([&](const auto&) {
    static RaftMember member(settings, 1, ports);  // Its threads run until the process ends.
    for (const int callers : settings.callers) {
      const bench::LoadResult load = member.run_load(callers, {second.id(), third.id()});
      std::printf(R"({"bench":"libraft","callers":%d,"ops_per_s":%.0f,"p50_us":%.0f,"p99_us":%.0f,)"
                  R"("cpu_us_per_op":%.2f})"
                  "\n",
                  callers, ops_per_s(load), load.p50_us, load.p99_us,
                  load.all_cpu_us / static_cast<double>(load.count));
    }
  });
  return leader.wait(40 + settings.seconds * 2 * static_cast<double>(settings.callers.size()));
}

}  // namespace

int main(int argc, char** argv) {
  bench::Settings settings;
  settings.seconds = argc == 3 ? std::atof(argv[2]) : 0;
  if (settings.seconds <= 0) {
    std::fprintf(stderr, "usage: libraft_bench DIR SECONDS\n");
    return 2;
  }
  settings.directory = bench::make_run_directory(argv[1], "libraft_bench");
  bench::clean_up_on_signals(settings.directory);
  const bool is_done = run_members(settings);
  std::filesystem::remove_all(settings.directory);
  if (!is_done) std::fprintf(stderr, "libraft_bench: the leader did not finish its loads\n");
  return is_done ? 0 : 1;
}
