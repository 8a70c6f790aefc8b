// Brings the directory of an agent of any release into its current form.
#pragma once

#include <string>

namespace cluster::agentlib {

// The caller holds the directory's lock. What cannot be changed now is tried again at the next
// start.
void convert_agent_directory(const std::string& directory);

}  // namespace cluster::agentlib
