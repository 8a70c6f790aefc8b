// The error of a command that has looked for an object itself.
#pragma once

#include <string>
#include <utility>

#include "cluster/result.hpp"

namespace cluster::app {

inline Error missing_object(const std::string& kind, const std::string& name, std::string text) {
  return {.code = Errc::not_found,
          .context = std::move(text),
          .reason = {"no_such_object", {{"kind", kind}, {"name", name}}}};
}

}  // namespace cluster::app
