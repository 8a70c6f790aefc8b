#include "network/connection_owner.hpp"

#include <unistd.h>

#include <cstdio>
#include <map>
#include <string>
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
  const auto holds = holds_socket(process, socket);
  return holds ? *holds : runs_as_user(process, socket.user);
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
