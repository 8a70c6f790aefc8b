// Three replicas of the real log, each in its own process, and the loads on them.
#pragma once

#include <sys/types.h>

#include <array>
#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include "bench/log/measure.hpp"
#include "bench/log/processes.hpp"
#include "bench/log/settings.hpp"
#include "cluster/log.hpp"

namespace bench {

constexpr std::size_t replicas = 3;

// The status of each replica, which the parent can read.
struct ReplicaView {
  std::atomic<std::uint64_t> term;    // The term of the leader that it follows or is. 0: none.
  std::atomic<std::uint64_t> leader;  // The leader's id.
  std::atomic<bool> is_leading;       // True if this replica accepts appends itself.
  // The first successful append in `term`. Set only if the replicas run probers.
  std::atomic<std::uint64_t> probed_term;
  std::atomic<std::int64_t> probed_at_ns;  // On the clock that all processes share.
};

struct SharedState {
  std::array<ReplicaView, replicas> views;
  std::atomic<bool> is_ready;  // Remote callers may begin.
  RunResults results;
};

// This process' runtime, store and replica.
class Replica {
 public:
  // Prints an error and exits the process on failure.
  Replica(const Settings&, std::size_t number, const std::vector<std::uint16_t>& ports,
          ReplicaView&);
  cluster::Log& log() { return *log_; }
  cluster::Runtime& runtime() { return *runtime_; }
  cluster::RuntimeHost& host() { return runtime_->host(); }
  // Makes this replica the leader, whichever won the election.
  void lead();
  void tell_groups(std::size_t number);  // Prints on stderr how much each sync made durable.

 private:
  std::unique_ptr<cluster::LogSink> sink_;
  std::unique_ptr<cluster::Runtime> runtime_;
  std::unique_ptr<cluster::ReplicatedState> state_;
  std::unique_ptr<cluster::Log> log_;
};

// Runs the loads of `settings.callers` in the leader's process, or over TCP in a process of their
// own.
std::vector<LoadResult> run_log(const Settings&);

// Prints its own results.
void run_failover(const Settings&);

}  // namespace bench
