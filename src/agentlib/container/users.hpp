// Finds users and groups by name, on this machine or in an image.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/result.hpp"

namespace cluster::agentlib {

struct TaskUser {
  std::uint32_t user = 0;
  std::uint32_t group = 0;
  std::vector<std::uint32_t> more_groups{};
  std::string home = "/";

  friend bool operator==(const TaskUser&, const TaskUser&) = default;
};

inline constexpr std::size_t accounts_size_max = 4 << 20;

// The texts of /etc/passwd and /etc/group.
struct Accounts {
  std::string users{};
  std::string groups{};
};

// Reads the accounts of an image as its container will see them: see `LayeredFiles`. Without
// layers, those of this machine.
Accounts read_accounts(const std::vector<std::string>& layers);

// Understands "name", "id", "name:group" and "id:id". Numbers need no account. If several accounts
// fit, the first one counts. Fails with `not_found` if there is no such name.
Result<TaskUser> find_user(std::string_view text, const Accounts& accounts);

// Understands a name or an id. Fails with `not_found`.
Result<std::uint32_t> find_group(std::string_view text, const Accounts& accounts);

}  // namespace cluster::agentlib
