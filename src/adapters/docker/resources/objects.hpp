// Stores networks, volumes, secrets and configs. Each is the record "KINDs/NAME", which has the
// response to its inspection.
#pragma once

#include <algorithm>
#include <cstdint>
#include <ranges>
#include <string>
#include <utility>
#include <vector>

#include "adapters/docker/common/request.hpp"

namespace cluster::docker {

struct StoredObject {
  std::string kind{};  // "network", "volume", "secret" or "config".
  std::string id{};    // That of a volume is its name.
  std::string name{};
  Json json{};
  std::uint64_t revision = 0;  // 0: it is not stored.
};

Result<std::vector<StoredObject>> list_objects(const Scope&, const std::string& kind);
Result<StoredObject> object_named(const Scope&, const std::string& kind, const std::string& name);
// These fail with `conflict` if the record has another revision. They add an event.
Result<void> store_object(const Scope&, const StoredObject&);
Result<void> erase_object(const Scope&, const StoredObject&);

std::string new_swarm_id();
// Fails unless the parameter `version` is the object's.
Result<void> check_object_version(const Request&, std::uint64_t version);

// Finds the only object that has this id, else this name, else this beginning of an id.
template <class Object>
Result<Object> select_object(Result<std::vector<Object>> all, const std::string& kind,
                             const std::string& wanted) {
  if (!all) return all.error();
  for (int rule = 0; rule < 3 && !wanted.empty(); ++rule) {
    const auto fits = [&](const Object& one) {
      return rule == 0   ? one.id == wanted
             : rule == 1 ? one.name == wanted
                         : one.id.starts_with(wanted);
    };
    const auto count = std::ranges::count_if(*all, fits);
    if (count == 1) return std::move(*std::ranges::find_if(*all, fits));
    if (count > 1)
      return Error{Errc::invalid_argument, kind + " " + wanted + " is ambiguous; use its id"};
  }
  return Error{Errc::not_found, kind + " " + wanted + " not found"};
}

}  // namespace cluster::docker
