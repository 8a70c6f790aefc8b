// The servers in the sections of HAProxy's configuration, and the commands that change them. Pure.
//
// A new configuration starts a new process, and the last one stays until its connections end. So a
// change of instances is told by commands, for which each section has servers to spare.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "agentlib/network/proxy/routes.hpp"

namespace cluster::proxy {

struct ServerSection {
  std::string name{};
  std::vector<Target> targets{};  // Sorted.
};

class ServerSlots {
 public:
  // Adds a section, and returns the lines for its servers.
  std::string add(const ServerSection&);
  std::size_t size() const { return sections_.size(); }
  bool contains(const std::string& section) const { return sections_.contains(section); }

  // Returns the commands that give these sections their targets, one on each line; none if that
  // needs a new configuration.
  std::optional<std::string> change(const std::vector<ServerSection>&);

 private:
  // The servers "s1", "s2" ... of each section; an empty one is free.
  using Servers = std::vector<std::optional<Target>>;
  std::map<std::string, Servers> sections_;
};

}  // namespace cluster::proxy
