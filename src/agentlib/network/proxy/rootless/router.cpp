#include "agentlib/network/proxy/rootless/router.hpp"

#include <fcntl.h>
#include <linux/sockios.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <cerrno>
#include <utility>

#include "agentlib/files/passed_file.hpp"
#include "agentlib/limits/machine.hpp"
#include "base/files/subprocess.hpp"
#include "base/random.hpp"

namespace cluster::proxy {
namespace {

Result<agentlib::OwnedFile> open_router_socket(const std::string& supervisor,
                                               const std::string& router) {
  int ends[2];
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
    return agentlib::system_error("create sockets", errno);
  const agentlib::OwnedFile own(ends[0]), other(ends[1]);
  auto helper = agentlib::Subprocess::start(
      {.arguments = {supervisor, "router", router}, .socket = other.get()});
  if (!helper) return std::move(helper).error();
  if (auto done = (*helper)->finish(); !done) return std::move(done).error();
  agentlib::OwnedFile socket = agentlib::take_passed_file(own.get());
  if (!socket) return Error{Errc::failed, "the supervisor has not sent the router's socket"};
  return socket;
}

}  // namespace

Result<RootlessRouter> open_rootless_router(const std::string& directory,
                                            const std::string& supervisor) {
  const auto program = agentlib::find_supervisor(supervisor);
  if (!program) return program.error();
  // Agents that share the directory must not create one router each.
  const agentlib::OwnedFile lock(::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!lock || ::flock(lock.get(), LOCK_EX) != 0)
    return agentlib::system_error("lock " + directory, errno);
  RootlessRouter router{.handle = agentlib::RouterHandle::find(directory)};
  auto socket = open_router_socket(*program, router.handle ? router.handle->path() : "new");
  if (!socket) return std::move(socket).error();
  router.netfilter = *std::move(socket);
  if (!router.handle) {
    agentlib::OwnedFile network(::ioctl(router.netfilter.get(), SIOCGSKNS));
    if (!network) return agentlib::system_error("open the router's namespace", errno);
    router.handle = std::make_unique<agentlib::RouterHandle>(
        directory, agentlib::router_site(directory) + "-" + std::to_string(system_random()),
        std::move(network));
  }
  if (!router.handle->is_announced()) return Error{Errc::storage, "cannot write to " + directory};
  router.wrapper = {*program, "router", router.handle->path()};
  return router;
}

}  // namespace cluster::proxy
