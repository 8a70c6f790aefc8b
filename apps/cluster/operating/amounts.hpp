// Reads options such as `--limit 'cpus:4;mem:8GiB'`.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>

#include "cluster/text.hpp"

namespace cluster::app {

// Reads the amounts of an option. An option that is not given leaves them as they are.
inline Result<void> read_amounts(const std::optional<std::string>& text, const char* option,
                                 std::optional<std::map<std::string, Scalar>>& out) {
  if (!text) return {};
  auto amounts = parse_amounts(*text);
  if (!amounts)
    return Error{amounts.error().code, std::string(option) + ": " + amounts.error().context};
  out = *std::move(amounts);
  return {};
}

}  // namespace cluster::app
