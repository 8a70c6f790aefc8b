#include "replog/sessions/outcome_batch.hpp"

#include <utility>

namespace cluster::replog {
namespace {

constexpr std::size_t sharing_entries_min = 8;
constexpr std::size_t shared_result_size_max = 256;
// A caller that keeps one result keeps its whole buffer.
constexpr std::size_t result_buffer_size_max = 4096;

}  // namespace

OutcomeBatch::OutcomeBatch(std::size_t entries) : shares_(entries >= sharing_entries_min) {
  outcomes_.reserve(entries);
  if (!shares_) return;
  copied_.reserve(entries);
  buffer_.reserve(result_buffer_size_max);
}

void OutcomeBatch::add(ProposalOutcome&& outcome) {
  const std::size_t size = outcome.result.size();
  if (shares_ && size != 0 && size <= shared_result_size_max) {
    if (buffer_.size() + size > result_buffer_size_max) share_buffer();
    buffer_ += outcome.result.view();
    copied_.push_back({outcomes_.size(), size});
    outcome.result = {};
  }
  outcomes_.push_back(std::move(outcome));
}

std::vector<ProposalOutcome> OutcomeBatch::finish() && {
  share_buffer();
  return std::move(outcomes_);
}

void OutcomeBatch::share_buffer() {
  const Bytes shared{ByteView(buffer_)};
  std::size_t offset = 0;
  for (const Copied& one : copied_) {
    outcomes_[one.outcome].result = shared.slice(offset, one.size);
    offset += one.size;
  }
  buffer_.clear();
  copied_.clear();
}

}  // namespace cluster::replog
