// Reads the accounts of an image. The supervisor links the rest of users.hpp without this.
#include <utility>

#include "agentlib/container/users.hpp"
#include "agentlib/files/layered_files.hpp"
#include "base/files/whole_file.hpp"

namespace cluster::agentlib {

Accounts read_accounts(const std::vector<std::string>& layers) {
  const LayeredFiles files(layers);
  const auto read = [&](const std::string& path) {
    auto text = layers.empty() ? read_file(path) : files.read(path, accounts_size_max);
    return std::move(text).value_or(std::string());
  };
  return {.users = read("/etc/passwd"), .groups = read("/etc/group")};
}

}  // namespace cluster::agentlib
