// Chronos names time zones as Java does.
#pragma once

#include <string>

namespace cluster::chronos {

// At most one of the two is set.
struct JavaZone {
  std::string name{};    // In the tz database: "America/Los_Angeles" for "PST".
  std::string offset{};  // "+08:00" for "GMT+8".
};

// An unknown id is returned as the name.
JavaZone read_java_zone(const std::string& id);

}  // namespace cluster::chronos
