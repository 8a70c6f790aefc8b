// Collects the outcomes of one batch of proposals, and gives its small results a common buffer.
//
// The state's own result is thus freed at once, on the thread that allocated it. The allocator
// reuses that memory for the next result, which costs far less than freeing on another thread.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "replog/protocol/session_entry.hpp"

namespace cluster::replog {

class OutcomeBatch {
 public:
  explicit OutcomeBatch(std::size_t entries);

  void add(ProposalOutcome&&);
  std::vector<ProposalOutcome> finish() &&;

 private:
  struct Copied {
    std::size_t outcome = 0;
    std::size_t size = 0;
  };

  void share_buffer();

  const bool shares_;
  std::vector<ProposalOutcome> outcomes_;
  std::string buffer_;
  std::vector<Copied> copied_;  // The results in `buffer_`, in their order.
};

}  // namespace cluster::replog
