#include "contexts.hpp"

#include <unistd.h>

#include "local_cluster.hpp"
#include "system.hpp"

namespace cluster::app {

std::string default_context() {
  if (!environment_variable("CLUSTER_DIR").empty()) return std::string(Contexts::local);
  const std::string name = environment_variable("CLUSTER_CONTEXT");
  return name.empty() ? Contexts::current() : name;
}

std::string default_node_directory() {
  return ::geteuid() == 0 ? "/var/lib/cluster/node" : chosen_directory("") + "-node";
}

}  // namespace cluster::app
