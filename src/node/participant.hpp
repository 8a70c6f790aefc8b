// An object that a program has opened on a node, and that hands its work over when the node leaves.
#pragma once

#include <memory>

#include "cluster/op.hpp"

namespace cluster::node {

class Participant {
 public:
  template <class Part>
  explicit Participant(const std::shared_ptr<Part>& part)
      : part_(part), leave_([](void* own, const CallOptions& options) {
          return static_cast<Part*>(own)->leave(options);
        }) {}

  bool has_ended() const { return part_.expired(); }
  Op<void> leave(const CallOptions& options) const {
    const auto part = part_.lock();
    return part ? leave_(part.get(), options) : Op<void>::ready({});
  }

 private:
  std::weak_ptr<void> part_;
  Op<void> (*leave_)(void*, const CallOptions&);
};

}  // namespace cluster::node
