// Replaces what may be a password in the descriptions of work: the values of variables, the
// arguments of commands, the inputs of arrays, and the texts of templates. Only callers with the
// right `exec` see these, because they could read them in the task anyway.
#pragma once

#include <string>
#include <string_view>

#include "cluster/job_spec.hpp"
#include "cluster/service_settings.hpp"
#include "cluster/task.hpp"

namespace cluster {

inline constexpr std::string_view hidden_value = "(hidden)";

std::string line_without_arguments(std::string_view shell_line);  // "mysql (hidden)"

void hide_values(TaskSpec&);
void hide_values(JobSpec&);
void hide_values(ServiceSettings&);
// For the definitions of other systems. A text that is no JSON object or list is returned as it is.
std::string json_without_values(std::string_view json);

// True if the job was made from such a description, so that it would run with wrong values.
bool has_hidden_values(const JobSpec&);

// Leaves only the program's name of a command in the text of an audit row.
std::string audit_text_without_arguments(std::string_view what);

}  // namespace cluster
