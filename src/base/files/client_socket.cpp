#include "base/files/client_socket.hpp"

#include <arpa/inet.h>
#include <dirent.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <string>

#include "base/files/whole_file.hpp"

namespace cluster::agentlib {
namespace {

// As the kernel prints it in /proc/net/tcp, or as a mapped address in /proc/net/tcp6.
std::string kernel_text_of(const sockaddr_in& end, bool is_mapped) {
  char prefix[32] = "";
  if (is_mapped) std::snprintf(prefix, sizeof prefix, "%016X%08X", 0u, htonl(0xffff));
  char text[16];
  std::snprintf(text, sizeof text, "%08X:%04X", end.sin_addr.s_addr, ntohs(end.sin_port));
  return std::string(" ") + prefix + text;
}

std::optional<ClientSocket> find_socket_between(const sockaddr_in& peer, const sockaddr_in& own) {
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

// Returns an empty string and sets errno if the link cannot be read.
std::string proc_link_target(int directory, const std::string& path) {
  char target[64];
  const ssize_t size = ::readlinkat(directory, path.c_str(), target, sizeof target);
  return {target, size < 0 ? 0 : static_cast<std::size_t>(size)};
}

std::string namespaces_of_process(const std::string& process) {
  return proc_link_target(AT_FDCWD, process + "/ns/pid") +
         proc_link_target(AT_FDCWD, process + "/ns/user");
}

bool is_held_outside_containers(const ClientSocket& socket) {
  const std::string own = namespaces_of_process("/proc/self");
  DIR* all = ::opendir("/proc");
  if (all == nullptr) return false;
  bool is_found = false;
  for (const dirent* entry = nullptr; !is_found && (entry = ::readdir(all)) != nullptr;) {
    const std::string process = std::string("/proc/") + entry->d_name;
    is_found =
        namespaces_of_process(process) == own && holds_socket(process, socket).value_or(false);
  }
  ::closedir(all);
  return is_found;
}

}  // namespace

std::optional<ClientSocket> find_client_socket(int connection) {
  sockaddr_in own{};
  sockaddr_in peer{};
  socklen_t size = sizeof own;
  if (::getsockname(connection, reinterpret_cast<sockaddr*>(&own), &size) != 0 ||
      ::getpeername(connection, reinterpret_cast<sockaddr*>(&peer), &size) != 0)
    return std::nullopt;
  return find_socket_between(peer, own);
}

std::optional<bool> holds_socket(const std::string& process, const ClientSocket& socket) {
  DIR* files = ::opendir((process + "/fd").c_str());
  if (files == nullptr) return errno == EACCES ? std::nullopt : std::optional(false);
  const std::string wanted = "socket:[" + std::to_string(socket.inode) + "]";
  bool is_found = false;
  bool is_hidden = false;
  for (const dirent* file = nullptr; !is_found && (file = ::readdir(files)) != nullptr;) {
    const std::string target = proc_link_target(::dirfd(files), file->d_name);
    is_hidden = is_hidden || (target.empty() && errno == EACCES);
    is_found = target == wanted;
  }
  ::closedir(files);
  if (is_hidden && !is_found) return std::nullopt;
  return is_found;
}

bool is_own_client(const Endpoint& client, const Endpoint& server) {
  const auto convert = [](const Endpoint& from, sockaddr_in& to) {
    to.sin_port = htons(from.port);
    return ::inet_pton(AF_INET, from.host.c_str(), &to.sin_addr) == 1;
  };
  sockaddr_in own{};
  sockaddr_in peer{};
  if (!convert(client, peer) || !convert(server, own)) return false;
  const auto found = find_socket_between(peer, own);
  return found && found->user == ::geteuid() && is_held_outside_containers(*found);
}

}  // namespace cluster::agentlib
