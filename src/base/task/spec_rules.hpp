// The limits of specs, ids and names, and the rules that apply them. Submitting programs, masters,
// agents and the library all use these rules, so that none refuses what another accepted. Each rule
// returns one line that says what is wrong and what would be right, or an empty string.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "cluster/resources.hpp"
#include "cluster/rules.hpp"
#include "cluster/task.hpp"

namespace cluster::rules {

// Together with a task's id it must fit a key of the agent's checkpoint.
inline constexpr std::size_t framework_id_length_max = 200;
inline constexpr std::size_t text_length_max = 1024;  // For names that are only displayed.
// A log entry holds 1 MiB; the rest is for the other fields of the command that carries the spec.
inline constexpr std::size_t spec_size_max = (1u << 20) - (64u << 10);
// Large specs of jobs are compressed in the log. An operator's request has this room for one.
inline constexpr std::size_t job_size_max = (8u << 20) - (64u << 10);
inline constexpr std::size_t agent_text_max = 64u << 10;

// The framework of tasks that an agent's own process launches. No other framework may have this id.
inline constexpr std::string_view host_framework = ".host";

// Like `is_id`, for a framework, whose id must be shorter.
bool is_framework_id(std::string_view text);

// `what` begins the sentence, for example "the task's id".
std::string problem_of_id(std::string_view what, std::string_view id);

// Like `is_id` and `problem_of_id`, for what may belong to a project: "web" or "shop~web".
bool is_scoped_id(std::string_view text);
std::string problem_of_scoped_id(std::string_view what, std::string_view id);
// Applies the rule for ids of this kind, such as "task" or "agent".
inline bool is_id_of(std::string_view kind, std::string_view text) {
  return is_id(text) ||
         ((kind == "job" || kind == "task" || kind == "executor") && is_scoped_id(text));
}
// `text_size` is the size of everything that the agent reports about itself: names, addresses,
// resources.
std::string problem_of_agent(std::string_view id, const Resources& total, std::size_t text_size);
// `id` is empty if the master is to choose one.
std::string problem_of_framework(std::string_view id, std::string_view name, std::string_view role,
                                 Duration failover_timeout);
std::string problem_of_offer_size(const Resources& least, const Resources& most);
// "*" is everybody's role.
std::string problem_of_role(std::string_view role);
// Returns the role in which this one lies: "eng" for "eng/search". Empty: it lies in none.
inline std::string_view role_around(std::string_view role) {
  const std::size_t end = role.rfind('/');
  return end == std::string_view::npos ? std::string_view() : role.substr(0, end);
}
std::string problem_of_text(std::string_view what, std::string_view text);
std::string problem_of_environment(std::string_view what, const Command&);
// Also checks its environment. The command may be missing if the task has an image, which has one,
// or an executor, which may need none.
std::string problem_of_command(std::string_view what, const Command&, const TaskSettings& = {});
std::string problem_of_resources(std::string_view what, const Resources&);
std::string problem_of_grace(std::string_view what, Duration);
std::string problem_of_size(std::string_view what, std::size_t, std::size_t most = spec_size_max);

// Estimates of the encoded size, slightly too large rather than too small.
std::size_t size_of(std::string_view);
std::size_t size_of(const Command&);
std::size_t size_of(const Resources&);
std::size_t size_of(const TaskSettings&);

}  // namespace cluster::rules
