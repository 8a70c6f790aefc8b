#include "network/task_resolver.hpp"

#include <arpa/inet.h>
#include <fcntl.h>
#include <grp.h>
#include <linux/nsfs.h>
#include <netinet/in.h>
#include <sched.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>
#include <cstring>
#include <utility>

#include "agentlib/container/run_tool.hpp"
#include "agentlib/container/task_dns.hpp"
#include "agentlib/network/dns/resolver.hpp"
#include "base/files/whole_file.hpp"
#include "container/new_namespaces.hpp"

using namespace cluster::agentlib;

namespace {

// The resolver reports an errno or 0 on its link.
enum ResolverFile : int { resolver_link = 3, resolver_network, resolver_udp, resolver_tcp };

constexpr std::uint16_t redirected_dns_port = 65053;
constexpr uid_t resolver_user = 65534;

// Redirects queries to another port, so that the task can run a DNS server of its own.
bool redirect_dns_port() {
  const std::string address = resolver_address;
  std::string ignored;
  return run_tool(
      {.program = "/usr/bin/env",
       .arguments = {"nft",
                     "table ip cluster-dns { chain output { type nat hook output priority -101; "
                     "ip daddr " +
                         address + " meta l4proto { tcp, udp } th dport 53 dnat to " + address +
                         ":" + std::to_string(redirected_dns_port) + "; }; }"}},
      ignored);
}

// Enters the task's network and opens both sockets there. Returns 0 or an errno.
int open_dns_sockets() {
  if (::geteuid() != 0) {
    const int owner = ::ioctl(resolver_network, NS_GET_USERNS);
    if (owner < 0 || ::setns(owner, CLONE_NEWUSER) != 0) return errno;
    ::close(owner);
  }
  if (::setns(resolver_network, CLONE_NEWNET) != 0) return errno;
  const std::uint16_t port = redirect_dns_port() ? redirected_dns_port : 53;
  sockaddr_in place{};
  place.sin_family = AF_INET;
  place.sin_port = htons(port);
  ::inet_pton(AF_INET, resolver_address, &place.sin_addr);
  for (const int file : {resolver_udp, resolver_tcp}) {
    const int type = file == resolver_udp ? SOCK_DGRAM : SOCK_STREAM;
    const int yes = 1;  // The loopback interface may not be up yet.
    if (::dup2(::socket(AF_INET, type | SOCK_NONBLOCK, 0), file) < 0 ||
        ::setsockopt(file, IPPROTO_IP, IP_FREEBIND, &yes, sizeof yes) != 0 ||
        ::bind(file, reinterpret_cast<const sockaddr*>(&place), sizeof place) != 0) {
      return errno;
    }
  }
  return ::listen(resolver_tcp, SOMAXCONN) == 0 ? 0 : errno;
}

// Only root could return from the task's network, so a helper with the same descriptors enters it.
int open_dns_sockets_from_outside() {
  const pid_t helper = clone_process(CLONE_FILES);
  if (helper == 0) ::_exit(open_dns_sockets());
  int status = 0;
  if (helper < 0 || ::waitpid(helper, &status, 0) != helper) return errno;
  return WIFEXITED(status) ? WEXITSTATUS(status) : EINTR;
}

// Root of a user namespace may have no other user to become.
bool drop_root() {
  if (::setresgid(resolver_user, resolver_user, resolver_user) != 0) return errno == EINVAL;
  return ::setgroups(0, nullptr) == 0 &&
         ::setresuid(resolver_user, resolver_user, resolver_user) == 0;
}

}  // namespace

std::string TaskResolver::start(int network, const std::string& run_directory,
                                const std::string& address) {
  if (::access((run_directory + "/" + resolver_file).c_str(), F_OK) != 0) return {};
  const std::string failure = "could not start its DNS resolver: ";
  int link[2];
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, link) != 0) {
    return failure + std::strerror(errno);
  }
  if (::fork() == 0) {
    network = ::fcntl(network, F_DUPFD, resolver_tcp);
    ::dup2(::fcntl(link[1], F_DUPFD, resolver_tcp), resolver_link);
    ::dup2(network, resolver_network);
    ::syscall(SYS_close_range, unsigned{resolver_udp}, ~0u, 0u);
    // A new program image has neither the task's secrets nor the agent's environment.
    char* environment[] = {nullptr};
    ::execle("/proc/self/exe", "cluster-supervisor", "resolve", run_directory.c_str(),
             address.c_str(), nullptr, environment);
    ::_exit(127);
  }
  ::close(link[1]);
  link_ = link[0];
  int error = 0;
  if (::read(link_, &error, sizeof error) != sizeof error) error = ECHILD;
  return error == 0 ? "" : failure + std::strerror(error);
}

void TaskResolver::stop() {
  if (link_ >= 0) ::close(std::exchange(link_, -1));
}

int resolve_for_task(const std::string& run_directory, const std::string& address) {
  ::prctl(PR_SET_NAME, "cluster-dns");
  const bool is_root = ::geteuid() == 0;
  auto options = cluster::dns::parse_resolver_options(
      read_file(run_directory + "/" + resolver_file).value_or(""));
  options.scope.own_address = address;
  // Servers that the job names are asked from the task's network, under its network policies. Those
  // of the machine may listen on the machine's loopback interface.
  int error = options.servers.empty() ? open_dns_sockets_from_outside() : open_dns_sockets();
  ::close(resolver_network);
  const int directory = ::open(options.directory.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC);
  if (error == 0 && (directory < 0 || (is_root && !drop_root()))) error = errno;
  ::prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (::write(resolver_link, &error, sizeof error) != sizeof error || error != 0) return 1;
  cluster::dns::run_resolver(options, {.datagrams = resolver_udp,
                                       .listener = resolver_tcp,
                                       .directory = directory,
                                       .stop = resolver_link});
  return 0;
}
