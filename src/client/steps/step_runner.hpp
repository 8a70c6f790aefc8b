// Runs the client's operations of several steps (ADR 0071). Their progress is in the cluster, not
// here: each step acts on what is left, so a repeated call continues an interrupted one. The runner
// decides when to retry, to wait and to give up. It blocks, and does no IO but through its host.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster::calls {

class StepHost {
 public:
  virtual ~StepHost() = default;
  virtual Time now() = 0;
  virtual Result<void> sleep(Duration) = 0;  // Fails once the work is cancelled.
  virtual std::optional<Error> ended() { return std::nullopt; }  // See `Call::ended`.
};

// The failures after which a step runs again, once the operation has begun.
enum class StepRetry : std::uint8_t {
  never,     // The step consumes a stream, or its effect would be doubled.
  failover,  // See `is_failover`.
  // All that do not need the user, because each change expects a revision. It also waits while
  // another operator holds an object (`already_exists`).
  transient,
};

// True if there was no leader, or it was overloaded.
bool is_failover(const Error&);

struct OperationStep {
  std::function<Result<bool>()> is_done{};  // Is asked before each attempt; true skips the step.
  // A step has one of these two. `round` is repeated until it returns true, and may `wait`.
  std::function<Result<void>()> run{};
  std::function<Result<bool>()> round{};
  StepRetry retry = StepRetry::failover;
  Duration retry_time_max = std::chrono::seconds(30);  // For failures in a row.
  bool ignores_cancel = false;  // It completes what must not be done by halves.
};

struct StepWait {
  Duration patience = Duration::max();  // After this time for one reason, it fails with `fenced`.
  Duration interval{};                  // 0: the pauses grow from 5 ms to 2 s.
};

class StepRunner {
 public:
  using OnProgress = std::function<void(const std::string&)>;

  // The host must outlive this object. `on_progress` is told why a wait takes over a second.
  explicit StepRunner(StepHost& host, OnProgress on_progress = {});

  // Runs the steps in order until one fails or the work is cancelled.
  Result<void> run(const std::vector<OperationStep>&);
  // Makes one attempt or round, so that simulations can interleave operations. True: it is done.
  Result<bool> advance(const OperationStep&);

  // Pauses a round and returns false. An empty reason is not reported.
  Result<bool> wait(const std::string& reason, StepWait = {});
  // An operation fails at once until it has begun, because nothing is left half done.
  void set_begun(bool has_begun = true) { has_begun_ = has_begun; }
  // From now on, errors of `run` end with this text, and have this outcome.
  void advise(std::string how_to_resume, std::optional<Outcome> = {});

 private:
  bool may_retry(const OperationStep&, const Error&) const;
  Error with_advice(Error) const;

  StepHost& host_;
  OnProgress on_progress_;
  bool has_begun_ = false;
  std::string advice_;
  std::optional<Outcome> outcome_;
  std::optional<Time> failing_since_;
  std::optional<std::string> awaited_;
  Time awaited_since_{};
  std::string reported_;
};

}  // namespace cluster::calls
