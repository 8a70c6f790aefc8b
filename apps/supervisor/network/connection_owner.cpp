#include "network/connection_owner.hpp"

#include <dirent.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "agentlib/process/process_mark.hpp"
#include "base/files/client_socket.hpp"
#include "base/files/whole_file.hpp"

using namespace cluster::agentlib;

namespace {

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
