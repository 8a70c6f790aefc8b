// Gives a leader's proposals their time. Node thread only.
#pragma once

#include <cstdint>

#include "replog/driver/core_runner.hpp"
#include "replog/sessions/entry_clock.hpp"

namespace cluster::replog {

class ProposalTimes {
 public:
  explicit ProposalTimes(CoreRunner&);
  ProposalTimes(const ProposalTimes&) = delete;
  ProposalTimes& operator=(const ProposalTimes&) = delete;

  void on_envelope(const Envelope&);

 private:
  std::uint64_t entry_time_ms();

  CoreRunner& runner_;
  EntryClock clock_;
  Time warn_again_at_ = Time::min();
};

}  // namespace cluster::replog
