// The templates of tasks' configuration files, and what they may name
// (docs/reference/jobfile.md#templates). Submitting programs, masters and agents all use this.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "base/text/text_template.hpp"
#include "cluster/task_settings.hpp"

namespace cluster {

inline constexpr std::size_t template_size_max = 64u << 10;

// Understands a template, and checks that it names only what tasks have.
Result<TextTemplate> parse_task_template(std::string_view text);

// The lists that templates have: "members", "services.NAME" and "instances.NAME". These return the
// name of the service, or an empty text.
std::string_view service_of_ready_list(std::string_view name);
std::string_view service_of_running_list(std::string_view name);
inline constexpr std::string_view list_of_members = "members";

// Returns the signal of "signal HUP". No program can handle KILL and STOP, so they are none.
std::optional<int> signal_of_change(std::string_view on_change);

// Each restart of an instance changes the lists of its service, which would restart the others.
std::string problem_of_own_restarts(const ConfigTemplate&, std::string_view service);

}  // namespace cluster
