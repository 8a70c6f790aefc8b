#include "new_cluster_text.hpp"

#include "text.hpp"

namespace cluster::app {

std::string how_to_start(const std::string& directory) {
  return with_called_name(
      "Start it, then add other masters with new, empty directories:\n"
      "  cluster master --dir " +
      shell_word(directory) +
      " --certs ...\n"
      "  cluster members add HOST:PORT\n");
}

}  // namespace cluster::app
