#include "agentlib/process/host_file.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <sstream>

#include "agentlib/process/run_files.hpp"
#include "base/files/owned_file.hpp"

namespace cluster::agentlib {
namespace {

constexpr const char* peers_variable = "CLUSTER_PEERS";  // "10.0.0.7:31000,[fd00::8]:31000"

}  // namespace

bool has_host_file(const TaskSpec& spec) {
  return spec.job && spec.command.environment.contains(peers_variable);
}

int write_host_file(const TaskSpec& spec, const std::string& sandbox) {
  if (!has_host_file(spec)) return 0;
  std::string lines;
  std::istringstream peers(spec.command.environment.at(peers_variable));
  for (std::string peer; std::getline(peers, peer, ',');) {
    std::string host = peer.substr(0, peer.rfind(':'));
    std::erase_if(host, [](char c) { return c == '[' || c == ']'; });
    lines += host + '\n';
  }
  // A task that restarts in place may have left a symbolic link, which O_EXCL does not follow.
  const std::string path = sandbox + "/" + host_file_name;
  ::unlink(path.c_str());
  const OwnedFile file(::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644));
  if (!file) return errno == EEXIST ? 0 : errno;
  if (::fchmod(file.get(), 0644) != 0) return errno;
  return write_all(file.get(), lines);
}

}  // namespace cluster::agentlib
