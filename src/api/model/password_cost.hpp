// Estimates how long the ingress needs to check a password. Pure.
#pragma once

#include <chrono>
#include <optional>
#include <string_view>

namespace cluster {

// Returns the approximate processor time for a hash of crypt(5). Returns nothing if its parameters
// are unknown, or if it needs too much time or memory for a login.
std::optional<std::chrono::milliseconds> password_cost(std::string_view hash);

}  // namespace cluster
