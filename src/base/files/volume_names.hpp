// The names of copies that lie beside an agent's persistent volumes. They are volumes too, so
// `cluster volumes` lists and removes them.
//
// The supervisor uses this too, so it depends only on the standard library and the system.
#pragma once

#include <unistd.h>

#include <ctime>
#include <string>

namespace cluster::agentlib {

// Returns a time as it appears in names: "20260131T020000Z".
inline std::string time_in_names(std::time_t now = std::time(nullptr)) {
  std::tm parts{};
  char text[32];
  std::strftime(text, sizeof text, "%Y%m%dT%H%M%SZ", ::gmtime_r(&now, &parts));
  return text;
}

// Returns an unused path for the earlier contents of the volume at this path.
inline std::string name_of_replaced(const std::string& volume) {
  const std::string first = volume + ".replaced-" + time_in_names();
  std::string path = first;
  for (int count = 2; ::access(path.c_str(), F_OK) == 0; ++count) {
    path = first + "_" + std::to_string(count);
  }
  return path;
}

// Each takes and returns a name or a path.
inline std::string name_of_incoming(const std::string& volume) { return volume + ".incoming"; }
inline std::string name_of_copying(const std::string& volume) { return volume + ".copying"; }

// Says why a new snapshot or copy cannot have this name, or returns an empty text.
inline std::string problem_of_copy_name(const std::string& name) {
  if (!name.ends_with(name_of_incoming("")) && !name.ends_with(name_of_copying(""))) return {};
  return "the name " + name +
         " is reserved: agents overwrite and delete volumes that end in "
         ".incoming or .copying; choose another name";
}

}  // namespace cluster::agentlib
