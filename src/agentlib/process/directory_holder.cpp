#include "agentlib/process/directory_holder.hpp"

#include <fcntl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>

#include <cerrno>

#include "agentlib/process/process_mark.hpp"
#include "base/bytes/crc32c.hpp"

namespace cluster::agentlib {

AgentHolder holder_of_directory(const std::string& directory) {
  const std::string path = directory + "/checkpoint/data.mdb";
  struct statx file {};
  if (::statx(AT_FDCWD, path.c_str(), 0, STATX_INO | STATX_BTIME, &file) != 0) return {};
  // Device numbers are only stable until the machine restarts.
  AgentHolder holder{.boot = boot_id() + "/" + std::to_string(file.stx_dev_major) + ":" +
                             std::to_string(file.stx_dev_minor),
                     .directory = std::to_string(file.stx_ino)};
  // A restored file may get the inode number of the deleted one.
  if ((file.stx_mask & STATX_BTIME) != 0) {
    holder.directory +=
        "/" + std::to_string(file.stx_btime.tv_sec) + "." + std::to_string(file.stx_btime.tv_nsec);
  }
  return holder;
}

// The mark is the name of an abstract socket, which accepts nothing and vanishes with the process.
LocalAgentMark::LocalAgentMark(const Cgroups* cgroups) {
  if (cgroups == nullptr || cgroups->roots().empty()) return;
  socket_ =
      runtime::PrivateDescriptor([] { return ::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0); });
  const std::string name = "libcluster/agent-" + std::to_string(crc32c(cgroups->roots().front()));
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  name.copy(&address.sun_path[1], sizeof address.sun_path - 1);
  is_duplicate_ =
      ::bind(socket_.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0 &&
      errno == EADDRINUSE;
}

}  // namespace cluster::agentlib
