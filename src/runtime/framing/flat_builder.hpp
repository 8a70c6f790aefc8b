// Builds a Cap'n Proto message in its final buffer: a header, then one segment. If the estimated
// size is too small, the rest goes to extra segments, and everything is copied at the end.
#pragma once

#include <capnp/message.h>

#include <cstddef>
#include <string>
#include <vector>

#include "cluster/types.hpp"

namespace cluster::wire {

class FlatBuilder final : public capnp::MessageBuilder {
 public:
  explicit FlatBuilder(std::size_t words) : text_((words + 1) * sizeof(capnp::word), '\0') {}

  kj::ArrayPtr<capnp::word> allocateSegment(unsigned words_min) override;
  Bytes take();

 private:
  std::string text_;
  bool is_used_ = false;
  std::vector<kj::Array<capnp::word>> more_;
};

}  // namespace cluster::wire
