// Names of groups with spaces, as login providers have them. The cluster's state knows no names
// with spaces, because the ids of grants consist of words. So it has "Web%20Team" for "Web Team".
// Pure.
#pragma once

#include <string>
#include <string_view>

namespace cluster::operators {

// Returns the stored form of a group's name that somebody has typed; stored forms stay as they are.
std::string stored_name(std::string_view typed);
// The same for the principal of a grant, if it is a group: "group:Web Team".
std::string stored_principal(std::string_view typed);
// The same for the name of a group from a login provider. Two groups never get the same form.
std::string stored_group(std::string_view of_provider);
// Returns the name for people.
std::string shown_name(std::string_view stored);

}  // namespace cluster::operators
