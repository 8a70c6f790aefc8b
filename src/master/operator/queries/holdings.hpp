// Adds up what tasks hold.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string_view>

#include "api/wire/admin_body.hpp"
#include "cluster/resources.hpp"

namespace cluster::operators {

// The resources that some tasks hold. Tasks that requested the same resources share one value,
// which is multiplied by their number.
class Holdings {
 public:
  void add(const Shared<Resources>& what, std::uint32_t tasks = 1);
  // `what` must be the value that was added, or equal to it.
  void remove(const Shared<Resources>& what);

  std::uint32_t tasks() const { return tasks_; }
  // Ranges and sets of several agents are united: port 31000 on two agents appears once.
  const Resources& used() const;
  Scalar amount(std::string_view name) const;  // That of `used`, but faster.

 private:
  struct Held {
    Shared<Resources> resources;
    std::uint32_t tasks = 0;
  };

  std::map<const Resources*, Held> held_;
  std::uint32_t tasks_ = 0;
  mutable std::optional<Resources> used_;  // None: something has changed since the last call.
};

}  // namespace cluster::operators
