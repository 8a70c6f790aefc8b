// Names in certificates that admit a copy of a program. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace cluster::runtime {

// The holder has the secret from which the CA was derived (cluster/secret.hpp).
inline constexpr std::string_view secret_holder_name = "cluster:secret";

// With the namespace appended: the holder may use its keys, and call the copies that work in it.
inline constexpr std::string_view work_name_prefix = "cluster:work:";

inline std::optional<std::string> work_space_in(const std::vector<std::string>& names) {
  for (const std::string& name : names) {
    if (name.starts_with(work_name_prefix)) return name.substr(work_name_prefix.size());
  }
  return std::nullopt;
}

// True if a certificate can name this namespace. The default one is empty.
inline bool is_work_space(std::string_view space) {
  constexpr std::string_view allowed =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_";
  return space.size() <= 64 && space.find_first_not_of(allowed) == std::string_view::npos;
}
inline constexpr const char* work_space_rule =
    "the space of a copy has at most 64 letters, digits, '.', '-' or '_'";

}  // namespace cluster::runtime
