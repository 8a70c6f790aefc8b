// The names of the options of all calls and commands. An HTTP request must obey or refuse a
// parameter with such a name, because its sender relies on it. Pure.
#pragma once

#include <string_view>

namespace cluster::gateway {

// "keep_volumes", "keep-volumes" and "keepVolumes" are the same name. One that begins with "_" is
// never an option.
bool is_option_name(std::string_view name);

// Leaves out the options without which a query still has the right result.
bool is_query_option_name(std::string_view name);

}  // namespace cluster::gateway
