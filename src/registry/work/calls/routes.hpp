// Finds the copy that a call is for. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "cluster/result.hpp"
#include "registry/work/view.hpp"

namespace cluster::work {

struct Target {
  std::optional<std::string> kind{};  // None: `name` is that of a copy.
  std::string name;                   // Otherwise it is a key.
};

struct Route {
  Contact contact;
  std::string copy_name;
  std::uint32_t piece = 0;  // These two are set for a key.
  Revision token{};
};

// Fails with `unreachable` if waiting may help, and otherwise with `unsupported`.
Result<Route> route_to(const View&, const Target&);

}  // namespace cluster::work
