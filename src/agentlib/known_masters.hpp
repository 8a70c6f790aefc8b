// Stores the current masters in an agent's directory, so that it finds the cluster after all that
// its options name were replaced. The list is ignored once the options name other masters: the
// directory may be a copy, or the cluster may have been restored elsewhere.
#pragma once

#include <string>
#include <vector>

#include "cluster/types.hpp"

namespace cluster::agentlib {

class KnownMasters {
 public:
  KnownMasters(std::string directory, std::vector<Endpoint> configured);

  std::vector<Endpoint> all() const;  // The current masters, and then the other configured ones.
  // Takes what the leader has said, and returns true if it is news. An empty list is ignored.
  bool update(const std::vector<Endpoint>& current);
  int save() const;  // Returns 0 or an errno.

 private:
  std::string directory_;
  std::vector<Endpoint> configured_;
  std::vector<Endpoint> current_;
};

}  // namespace cluster::agentlib
