// The names of copies that lie beside an agent's persistent volumes. They are volumes too, so
// `cluster volumes` lists and removes them.
//
// The supervisor uses this too, so it depends only on the standard library and the system.
#pragma once

#include <ctime>
#include <string>

namespace cluster::agentlib {

// Returns the present time as it appears in names: "20260131T020000Z".
inline std::string time_in_names() {
  const std::time_t now = std::time(nullptr);
  std::tm parts{};
  char text[32];
  std::strftime(text, sizeof text, "%Y%m%dT%H%M%SZ", ::gmtime_r(&now, &parts));
  return text;
}

// Each takes and returns a name or a path.
inline std::string name_of_replaced(const std::string& volume) {
  return volume + ".replaced-" + time_in_names();
}
inline std::string name_of_incoming(const std::string& volume) { return volume + ".incoming"; }
inline std::string name_of_copying(const std::string& volume) { return volume + ".copying"; }
// This file exists while a copy can be brought up to date by the times and sizes of its files. No
// volume can have such a name.
inline std::string name_of_trust_mark(const std::string& copy) { return copy + ",synced"; }

}  // namespace cluster::agentlib
