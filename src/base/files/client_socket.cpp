#include "base/files/client_socket.hpp"

#include <arpa/inet.h>
#include <dirent.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <cstdio>
#include <cstring>
#include <string>
#include <vector>

#include "base/files/whole_file.hpp"

namespace cluster::agentlib {
namespace {

// As the kernel prints it in /proc/net/tcp6. An IPv4 address is the last word there.
std::string kernel_text_of(const sockaddr_in6& end, bool is_v6) {
  std::uint32_t words[4];
  std::memcpy(words, &end.sin6_addr, sizeof words);
  char text[48];
  std::snprintf(text, sizeof text, "%08X%08X%08X%08X:%04X", words[0], words[1], words[2], words[3],
                ntohs(end.sin6_port));
  return std::string(" ") + (text + (is_v6 ? 0 : 24));
}

// Maps an IPv4 address.
std::optional<sockaddr_in6> socket_end_of(const Endpoint& endpoint) {
  sockaddr_in6 end{};
  end.sin6_port = htons(endpoint.port);
  const std::string& host = endpoint.host;
  const std::string text = host.find(':') == host.npos ? "::ffff:" + host : host;
  if (::inet_pton(AF_INET6, text.c_str(), &end.sin6_addr) != 1) return std::nullopt;
  return end;
}

std::optional<ClientSocket> find_socket_between(const Endpoint& client, const Endpoint& server) {
  const auto peer = socket_end_of(client);
  const auto own = socket_end_of(server);
  if (!peer || !own) return std::nullopt;
  const bool is_v4 = IN6_IS_ADDR_V4MAPPED(&peer->sin6_addr) != 0;
  // The kernel may skip a line while other sockets come and go.
  for (const bool is_v6 : {false, true, false, true, false, true}) {
    if (!is_v6 && !is_v4) continue;
    const std::string table = read_file(is_v6 ? "/proc/net/tcp6" : "/proc/net/tcp").value_or("");
    const std::string ends = kernel_text_of(*peer, is_v6) + kernel_text_of(*own, is_v6);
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

// These programs make the connections of rootless containers, and run outside them.
bool connects_for_containers(const std::string& process) {
  const std::string name = read_file(process + "/comm").value_or("");
  return name.starts_with("slirp4netns") || name.starts_with("pasta") || name.starts_with("passt");
}

bool is_held_outside_containers(const ClientSocket& socket) {
  const std::string own = namespaces_of_process("/proc/self");
  DIR* all = ::opendir("/proc");
  if (all == nullptr) return false;
  std::vector<std::string> processes;
  while (const dirent* entry = ::readdir(all))
    processes.push_back(std::string("/proc/") + entry->d_name);
  ::closedir(all);
  // Most clients have just started, so they are among the last.
  return std::any_of(processes.rbegin(), processes.rend(), [&](const std::string& process) {
    return namespaces_of_process(process) == own && holds_socket(process, socket).value_or(false) &&
           !connects_for_containers(process);
  });
}

bool is_own_socket(const std::optional<ClientSocket>& socket) {
  return socket && socket->user == ::geteuid() && is_held_outside_containers(*socket);
}

Endpoint endpoint_of_v4(const sockaddr_in& end) {
  char text[INET_ADDRSTRLEN] = "";
  ::inet_ntop(AF_INET, &end.sin_addr, text, sizeof text);
  return {.host = text, .port = ntohs(end.sin_port)};
}

}  // namespace

std::optional<ClientSocket> find_client_socket(int connection) {
  sockaddr_in own{};
  sockaddr_in peer{};
  socklen_t size = sizeof own;
  if (::getsockname(connection, reinterpret_cast<sockaddr*>(&own), &size) != 0 ||
      ::getpeername(connection, reinterpret_cast<sockaddr*>(&peer), &size) != 0)
    return std::nullopt;
  return find_socket_between(endpoint_of_v4(peer), endpoint_of_v4(own));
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
  return is_own_socket(find_socket_between(client, server));
}

bool is_own_client(int connection) { return is_own_socket(find_client_socket(connection)); }

}  // namespace cluster::agentlib
