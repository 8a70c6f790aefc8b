// The limits that masters apply to names and specs, for programs that check their users' input.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "cluster/resources.hpp"
#include "cluster/types.hpp"

namespace cluster::rules {

inline constexpr std::size_t name_length_max = 255;
inline constexpr Duration kill_grace_max = std::chrono::hours(1);
inline constexpr std::uint32_t instances_max = 10'000;  // In one stage.
inline constexpr std::uint32_t array_tasks_max = 1'000'000;
inline constexpr std::uint32_t attempts_limit = 1'000;
inline constexpr std::size_t job_history_max = 10'000;  // For `NodeOptions::job_history`.
inline constexpr Scalar scalar_max = Scalar::thousandths(100'000'000'000'000);
// The largest weight of a role. Every replica applies it, so it may change only together with the
// state's format.
inline constexpr Scalar weight_max = Scalar::whole(1'000'000);
inline constexpr std::size_t secret_size_max = 64u << 10;  // In bytes.

// True if `text` can name a task, job, stage or agent: 1 to 255 of [A-Za-z0-9._-], and not "." or
// "..", because ids become directory names.
bool is_id(std::string_view text);
// True if `role` is `outer` or lies within it. Every role lies within the empty one.
bool is_role_within(std::string_view role, std::string_view outer);

}  // namespace cluster::rules
