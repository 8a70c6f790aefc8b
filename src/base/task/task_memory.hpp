// The memory that a task reserves, and its limit, which may be higher. Amounts are MiB.
#pragma once

#include <cstdint>
#include <string>

#include "cluster/job_spec.hpp"

namespace cluster {

inline constexpr double mem_max_highest = 1e9;

Scalar memory_request_of(const Resources&);                     // It includes `revocable_mem`.
Scalar memory_limit_of(const TaskSettings&, const Resources&);  // 0: there is none.
std::int64_t mebibytes_to_bytes(Scalar);

// Converts the request and the limit of another system, either of which is 0 if it is missing.
void set_memory(StageSpec&, double request, double limit);

// Returns "" unless `mem_max` is below the request.
std::string problem_of_memory(const TaskSettings&, const Resources&);

}  // namespace cluster
