// Estimates the bytes that a job takes in a master's memory. The results decide which ended jobs
// the state keeps, so they may change only with its format.
#pragma once

#include <cstdint>

#include "api/model/records.hpp"

namespace cluster {

// Counts of jobs bound the memory of smaller ones well enough.
inline constexpr std::int64_t large_job_bytes = 200'000;

// It includes the tasks of a batch outside arrays, which exist from the beginning.
std::int64_t memory_of_job(const JobSpec&);
// It also includes the other tasks, results and failures, but nothing that changes after the end.
std::int64_t memory_of_job(const JobRecord&);

}  // namespace cluster
