// The parts of `apply_options`.
#pragma once

#include <algorithm>
#include <ranges>
#include <string>
#include <vector>

#include "adapters/container/container_options.hpp"

namespace cluster::container {

inline void add_missing(std::vector<std::string>& list, const std::vector<std::string>& items) {
  for (const std::string& item : items) {
    if (std::ranges::count(list, item) == 0) list.push_back(item);
  }
}

// privileges.cpp

struct Privileges {
  bool read_only = false;
  std::vector<std::string> add_capabilities{};
  std::vector<std::string> drop_capabilities{};
  bool new_privileges = false;
  std::string seccomp = "default";
  friend bool operator==(const Privileges&, const Privileges&) = default;
};
Privileges privileges_of(const ContainerOptions&, ProcessModel, Losses&);

// mounts.cpp

void add_devices(const ContainerOptions&, TaskSettings&, Losses&);
// `containers` is that of `VolumeMount`.
void add_tmpfs_mounts(const ContainerOptions&, const std::vector<std::string>& containers,
                      TaskSettings&, Losses&);

}  // namespace cluster::container
