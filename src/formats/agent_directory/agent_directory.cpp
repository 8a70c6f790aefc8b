#include "formats/agent_directory/agent_directory.hpp"

#include <unistd.h>

#include <filesystem>
#include <system_error>

namespace cluster::agentlib {

// Up to 1.1.0, rsync left the stamps of the source's files in `NAME,synced` beside an unfinished
// copy. The copy is continued without them.
void convert_agent_directory(const std::string& directory) {
  std::error_code error;
  for (std::filesystem::directory_iterator at(directory + "/volumes", error), last;
       !error && at != last; at.increment(error)) {
    if (at->path().native().ends_with(",synced")) ::unlink(at->path().c_str());
  }
}

}  // namespace cluster::agentlib
