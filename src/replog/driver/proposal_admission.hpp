// Gives a leader's proposals their time, and keeps times and keys away from members of release 1.0,
// which would stop at them. Node thread only.
#pragma once

#include <cstdint>

#include "replog/driver/core_runner.hpp"
#include "replog/sessions/entry_clock.hpp"

namespace cluster::replog {

// Returns a member that is known to run release 1.0, or none.
NodeId find_old_member(const Core&);

class ProposalAdmission {
 public:
  explicit ProposalAdmission(CoreRunner&);
  ProposalAdmission(const ProposalAdmission&) = delete;
  ProposalAdmission& operator=(const ProposalAdmission&) = delete;

  void on_envelope(const Envelope&);
  void on_role_change();

 private:
  bool admit(Bytes& proposal);
  bool awaits_versions() const;
  std::uint64_t entry_time_ms();

  CoreRunner& runner_;
  EntryClock clock_;
  Time await_versions_until_ = time_never;  // Is set when this member first leads.
  Time warn_again_at_ = Time::min();
};

}  // namespace cluster::replog
