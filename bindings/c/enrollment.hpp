// Translates the enrollment of a node, and lets another thread cancel it.
#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <stop_token>

#include "cluster/c.h"
#include "cluster/enrollment.hpp"
#include "cluster/result.hpp"

namespace cluster::c {

// The first of the open and its cancellation makes the source for a tag, so their order does not
// matter.
class EnrollmentStops {
 public:
  std::stop_source source_of(std::uint64_t tag) {
    const std::lock_guard lock(mutex_);
    return sources_[tag];
  }

 private:
  std::mutex mutex_;
  std::map<std::uint64_t, std::stop_source> sources_;
};

Result<Enrollment> taken_enrollment(const cluster_enrollment*, const cluster_runtime&);

}  // namespace cluster::c
