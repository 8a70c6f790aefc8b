// Finds the unanswered offers of frameworks that keep waiting instances from starting.
#pragma once

#include <vector>

#include "master/jobs/parts.hpp"

namespace cluster::jobs {

class OverdueOffers {
 public:
  explicit OverdueOffers(const Parts& parts) : parts_(parts) {}

  std::vector<AgentId> claim(Time now, const Market&);  // See `JobCore::claim_overdue_offers`.

 private:
  const Parts& parts_;
  std::vector<AgentId> claimed_;  // The last result.
  Time due_at_{};                 // No search begins earlier.
};

}  // namespace cluster::jobs
