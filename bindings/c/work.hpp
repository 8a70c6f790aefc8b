// Defines the handle of a `Work`.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

#include "bindings/c/queue.hpp"
#include "cluster/c.h"
#include "cluster/work.hpp"

namespace cluster::c {

class Pieces;
class WorkCalls;

std::int32_t open_work(const std::shared_ptr<Queue>&, const cluster_work_options*,
                       cluster_work** out, const std::function<Result<Work>(WorkOptions)>& open);

void close_functions(cluster_functions*);  // It leaves their `cluster_work`.

// These two are in calls.cpp.
std::shared_ptr<WorkCalls> make_work_calls(std::shared_ptr<Queue>);
// Fails the incoming calls that the host has not ended, and all later ones.
void end_incoming_calls(WorkCalls&);

}  // namespace cluster::c

struct cluster_work {
  std::shared_ptr<cluster::c::Queue> queue;
  std::shared_ptr<cluster::c::Pieces> pieces;
  // It outlives `work`, so that opened calls end with `closed` and not with `cancelled`.
  std::shared_ptr<cluster::c::WorkCalls> calls;
  std::optional<cluster::Work> own;  // None: `functions` has taken it over.
  cluster::Work* work = nullptr;
  cluster_functions* functions = nullptr;
};
