#include "container/new_namespaces.hpp"

#include <fcntl.h>
#include <net/if.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include "agentlib/container/subordinate_ids.hpp"

using cluster::agentlib::IdRange;

namespace {

bool write_text(const std::string& path, const std::string& text) {
  const int file = ::open(path.c_str(), O_WRONLY | O_CLOEXEC);
  if (file < 0) return false;
  const bool is_written =
      ::write(file, text.data(), text.size()) == static_cast<ssize_t>(text.size());
  const int error = errno;
  ::close(file);
  errno = error;
  return is_written;
}

std::string map_text(const std::vector<IdRange>& ranges) {
  std::string text;
  for (const IdRange& range : ranges) {
    text += std::to_string(range.inside) + " " + std::to_string(range.outside) + " " +
            std::to_string(range.count) + "\n";
  }
  return text;
}

}  // namespace

pid_t clone_process(unsigned long flags) {
  const pid_t pid =
      static_cast<pid_t>(::syscall(SYS_clone, flags | SIGCHLD, nullptr, nullptr, nullptr, 0));
  // The kernel reports a limit of namespaces as a full disk.
  if (pid < 0 && (errno == ENOSPC || errno == EUSERS)) errno = EPERM;
  return pid;
}

std::string why_no_namespaces(int error) {
  const std::string what = "could not create namespaces";
  if (error != EPERM) return what;
  return what + ", which the kernel forbids or limits here (see /proc/sys/user)";
}

bool write_id_maps(pid_t process, const std::vector<IdRange>& users,
                   const std::vector<IdRange>& groups) {
  const std::string directory = "/proc/" + std::to_string(process);
  if (::geteuid() != 0 && users.size() > 1) {
    // Within a user namespace that has these ids, this process may map them itself.
    if (write_text(directory + "/gid_map", map_text(groups)))
      return write_text(directory + "/uid_map", map_text(users));
    const bool is_mapped = cluster::agentlib::map_subordinate_ids(process, users, groups).empty();
    errno = EPERM;
    return is_mapped;
  }
  // The kernel demands this of users who map only their own id.
  if (::geteuid() != 0 && !write_text(directory + "/setgroups", "deny")) return false;
  return write_text(directory + "/gid_map", map_text(groups)) &&
         write_text(directory + "/uid_map", map_text(users));
}

// Tasks expect 127.0.0.1 to work in a new network namespace, and port 80 without being root.
void start_loopback(const LaunchReport& report) {
  const int socket = ::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  ifreq request{};
  std::strcpy(request.ifr_name, "lo");
  request.ifr_flags = IFF_UP;
  if (socket < 0 || ::ioctl(socket, SIOCSIFFLAGS, &request) != 0) {
    report.fail(LaunchStep::container, "start its loopback interface");
  }
  ::close(socket);
  write_text("/proc/sys/net/ipv4/ip_unprivileged_port_start", "0");
}
