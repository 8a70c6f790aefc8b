// A `Work` that a program has opened on a node. It hands its pieces over when the node leaves.
#pragma once

#include <memory>
#include <string>

#include "cluster/op.hpp"
#include "cluster/work.hpp"

namespace cluster::node {

struct Participant {
  std::string name;  // Its space and its name as a member.
  std::weak_ptr<WorkKeeper> keeper;
  // A pointer, so that a program without `open_work` does not link the keeper.
  Op<void> (*leave)(WorkKeeper&, const CallOptions&) = nullptr;
};

}  // namespace cluster::node
