#include "network/connection_owner.hpp"

#include <arpa/inet.h>
#include <dirent.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "agentlib/process/process_mark.hpp"
#include "base/files/whole_file.hpp"

using namespace cluster::agentlib;

namespace {

struct ClientSocket {
  unsigned user = 0;
  unsigned long inode = 0;
};

// As the kernel prints it in /proc/net/tcp, or as a mapped address in /proc/net/tcp6.
std::string kernel_text_of(const sockaddr_in& end, bool is_mapped) {
  char prefix[32] = "";
  if (is_mapped) std::snprintf(prefix, sizeof prefix, "%016X%08X", 0u, htonl(0xffff));
  char text[16];
  std::snprintf(text, sizeof text, "%08X:%04X", end.sin_addr.s_addr, ntohs(end.sin_port));
  return std::string(" ") + prefix + text;
}

std::optional<ClientSocket> find_client_socket(int connection) {
  sockaddr_in own{};
  sockaddr_in peer{};
  socklen_t size = sizeof own;
  if (::getsockname(connection, reinterpret_cast<sockaddr*>(&own), &size) != 0 ||
      ::getpeername(connection, reinterpret_cast<sockaddr*>(&peer), &size) != 0)
    return std::nullopt;
  // The kernel may skip a line while other sockets come and go.
  for (const bool is_mapped : {false, true, false, true, false, true}) {
    const std::string table =
        read_file(is_mapped ? "/proc/net/tcp6" : "/proc/net/tcp").value_or("");
    const std::string ends = kernel_text_of(peer, is_mapped) + kernel_text_of(own, is_mapped);
    const std::size_t at = table.find(ends);
    ClientSocket found;
    if (at != table.npos &&
        std::sscanf(table.substr(at + ends.size(), 200).c_str(), "%*s %*s %*s %*s %u %*s %lu",
                    &found.user, &found.inode) == 2 &&
        found.inode != 0)
      return found;
  }
  return std::nullopt;
}

bool runs_as_user(const std::string& process, unsigned user) {
  const std::string status = read_file(process + "/status").value_or("");
  const std::size_t at = status.find("\nUid:");
  unsigned effective = 0;
  return at != status.npos && std::sscanf(&status[at], " Uid: %*u %u", &effective) == 1 &&
         effective == user;
}

bool has_client_socket(pid_t pid, const ClientSocket& socket) {
  const std::string process = "/proc/" + std::to_string(pid);
  DIR* files = ::opendir((process + "/fd").c_str());
  if (files == nullptr) return errno == EACCES && runs_as_user(process, socket.user);
  const std::string wanted = "socket:[" + std::to_string(socket.inode) + "]";
  bool is_found = false;
  bool is_hidden = false;
  for (const dirent* file = nullptr; !is_found && (file = ::readdir(files)) != nullptr;) {
    char target[64];
    const ssize_t size = ::readlinkat(::dirfd(files), file->d_name, target, sizeof target);
    is_hidden = is_hidden || (size < 0 && errno == EACCES);
    is_found = size > 0 && std::string_view(target, static_cast<std::size_t>(size)) == wanted;
  }
  ::closedir(files);
  return is_found || (is_hidden && runs_as_user(process, socket.user));
}

}  // namespace

bool is_connected_from_below(int connection, pid_t ancestor) {
  const auto socket = find_client_socket(connection);
  if (!socket) return false;
  std::map<pid_t, std::vector<pid_t>> children;
  for (const pid_t pid : all_processes()) {
    if (const auto stat = stat_of(pid); stat && pid != ::getpid())
      children[stat->parent].push_back(pid);
  }
  for (std::vector<pid_t> parents{ancestor}; !parents.empty();) {
    const auto family = children.extract(parents.back());
    parents.pop_back();
    if (!family) continue;
    for (const pid_t child : family.mapped()) {
      if (has_client_socket(child, *socket)) return true;
      parents.push_back(child);
    }
  }
  return false;
}
