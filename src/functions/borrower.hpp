// Limits the slots of a copy to the cpus that it has borrowed from its agent, and decides how many
// to hold. The masters do not say who else waits, so a busy copy returns a cpu now and then and
// asks for it again. It decides on the node thread; any thread may call.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>

#include "functions/cpu_loan.hpp"
#include "functions/engine.hpp"

namespace cluster::functions {

class Borrower : public std::enable_shared_from_this<Borrower> {
 public:
  // Returns null, with a warning, if the agent can never lend.
  static std::shared_ptr<Borrower> open(const Engine&, const work::OwnAgent&);
  Borrower(const Engine&, const work::OwnAgent&);

  // Call it whenever the demand may have changed. Returns the load that owners are to see.
  Load on_demand(Load);
  void stop();  // Returns the cpus, and lets the remaining calls end without them.
  std::uint32_t cpus() const { return cpus_; }

 private:
  void decide();
  void follow_demand(Time now);
  bool should_yield(Time now);
  std::uint32_t limit_without_cpus(Time now);

  runtime::Host& host_;
  const std::shared_ptr<Runner> runner_;
  const std::shared_ptr<Loop> loop_;
  const std::uint32_t slots_;
  std::atomic<std::uint32_t> cpus_ = 0;
  std::atomic<std::uint32_t> wanted_ = 0;  // The recent peak of the demand.
  std::atomic<std::uint32_t> peak_ = 0;    // The peak since the last decision.
  std::atomic<bool> is_yielding_ = false;  // The next cpu that a call frees is returned.
  std::atomic<bool> is_short_ = false;     // Cpus that it has asked for are overdue.
  std::atomic<bool> is_due_ = false;       // A decision is posted.
  std::atomic<bool> is_stopped_ = false;

  // Only the node thread uses the rest.
  std::optional<CpuLoan> loan_;
  std::unique_ptr<runtime::Alarm> alarm_;
  Time wanted_at_;
  Time short_since_ = time_never;
  Time empty_since_ = time_never;
  Time calm_since_;  // It has had cpus and a master since then, and has returned none.
  std::uint32_t cpus_before_yield_ = 0;
  bool is_starved_ = false;
};

}  // namespace cluster::functions
