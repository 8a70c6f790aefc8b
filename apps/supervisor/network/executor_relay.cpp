#include "network/executor_relay.hpp"

#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <iterator>
#include <list>
#include <utility>
#include <vector>

#include "agentlib/executor/relay_files.hpp"
#include "base/files/owned_file.hpp"
#include "network/connection_owner.hpp"
#include "network/network_tools.hpp"

using namespace cluster::agentlib;

namespace {

constexpr std::size_t relayed_connections_max = 32;  // More wait in the backlog.
constexpr int relay_socket_type = SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK;

// One end of a connection, with what it has sent and the other end has not taken yet.
struct RelayEnd {
  OwnedFile socket;
  std::string pending{};
  bool has_ended = false;
};
using RelayedConnection = std::array<RelayEnd, 2>;  // The executor's end, and the agent's.

bool listen_for_executor(int socket, const char* host, std::uint16_t port) {
  sockaddr_in place{};
  place.sin_family = AF_INET;
  place.sin_port = htons(port);
  ::inet_pton(AF_INET, host, &place.sin_addr);
  const int yes = 1;  // The loopback interface may not be up yet.
  return ::setsockopt(socket, IPPROTO_IP, IP_FREEBIND, &yes, sizeof yes) == 0 &&
         ::setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes) == 0 &&
         ::bind(socket, reinterpret_cast<const sockaddr*>(&place), sizeof place) == 0 &&
         ::listen(socket, SOMAXCONN) == 0;
}

// Anybody can take an abstract name, so it ends with a number that nobody can guess.
OwnedFile connect_as_executor(const std::string& name, const std::string& agent_socket) {
  std::uint64_t random = 0;
  if (::getrandom(&random, sizeof random, 0) != sizeof random) return {};
  sockaddr_un own{};
  sockaddr_un agent{};
  own.sun_family = agent.sun_family = AF_UNIX;
  const std::size_t size =
      (name + "." + std::to_string(random)).copy(own.sun_path + 1, sizeof own.sun_path - 1);
  // The path of a socket must be short.
  const std::size_t slash = agent_socket.rfind('/');
  const OwnedFile folder(::open(agent_socket.substr(0, slash).c_str(), O_PATH | O_CLOEXEC));
  ("/proc/self/fd/" + std::to_string(folder.get()) + agent_socket.substr(slash))
      .copy(agent.sun_path, sizeof agent.sun_path - 1);
  OwnedFile socket(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0));
  const bool is_connected =
      ::bind(socket.get(), reinterpret_cast<const sockaddr*>(&own),
             static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + 1 + size)) == 0 &&
      ::connect(socket.get(), reinterpret_cast<const sockaddr*>(&agent), sizeof agent) == 0;
  return is_connected ? std::move(socket) : OwnedFile();
}

// Returns false if the connection has failed.
bool relay_bytes(RelayEnd& from, const RelayEnd& to) {
  if (from.pending.empty() && !from.has_ended) {
    char bytes[16 << 10];
    const ssize_t size = ::recv(from.socket.get(), bytes, sizeof bytes, MSG_DONTWAIT);
    if (size < 0) return errno == EAGAIN;
    from.pending.assign(bytes, static_cast<std::size_t>(size));
    from.has_ended = size == 0;
    if (from.has_ended) ::shutdown(to.socket.get(), SHUT_WR);
  }
  if (from.pending.empty()) return true;
  const ssize_t sent = ::send(to.socket.get(), from.pending.data(), from.pending.size(),
                              MSG_DONTWAIT | MSG_NOSIGNAL);
  if (sent < 0 && errno != EAGAIN) {
    // The other direction may still have a response.
    from.pending.clear();
    from.has_ended = true;
  }
  if (sent > 0) from.pending.erase(0, static_cast<std::size_t>(sent));
  return true;
}

pollfd events_of_end(const RelayEnd& end, const RelayEnd& other) {
  const int events =
      (end.pending.empty() && !end.has_ended ? POLLIN : 0) | (other.pending.empty() ? 0 : POLLOUT);
  return {.fd = events == 0 ? -1 : end.socket.get(),
          .events = static_cast<short>(events),
          .revents = 0};
}

// `ancestor` 0: whoever connects is the executor. While the agent is away, connections are closed.
[[noreturn]] void run_executor_relay(int listener, const std::string& order, pid_t ancestor) {
  const std::string name = order.substr(0, order.find('\n'));
  const std::string agent_socket = order.substr(name.size() + 1);
  std::list<RelayedConnection> connections;
  for (;;) {
    const bool has_room = connections.size() < relayed_connections_max;
    std::vector<pollfd> files{{.fd = has_room ? listener : -1, .events = POLLIN, .revents = 0}};
    for (const auto& [executor, agent] : connections)
      files.insert(files.end(), {events_of_end(executor, agent), events_of_end(agent, executor)});
    ::poll(files.data(), files.size(), -1);
    for (auto at = connections.begin(); at != connections.end();) {
      auto& [executor, agent] = *at;
      const bool is_open =
          relay_bytes(executor, agent) && relay_bytes(agent, executor) && !agent.has_ended;
      at = is_open ? std::next(at) : connections.erase(at);
    }
    if (files.front().revents == 0) continue;
    OwnedFile executor(::accept4(listener, nullptr, nullptr, SOCK_CLOEXEC));
    if (!executor || (ancestor != 0 && !is_connected_from_below(executor.get(), ancestor)))
      continue;
    if (OwnedFile agent = connect_as_executor(name, agent_socket))
      connections.push_back({RelayEnd{std::move(executor)}, RelayEnd{std::move(agent)}});
  }
}

std::string failure_of_relay() {
  return "could not start its executor's relay: " + std::string(std::strerror(errno));
}

std::string fork_executor_relay(int listener, const std::string& order, bool checks_clients) {
  constexpr int kept = 3;
  const pid_t supervisor = ::getpid();
  const pid_t relay = ::fork();
  if (relay != 0) return relay > 0 ? "" : failure_of_relay();
  ::prctl(PR_SET_NAME, "cluster-relay");
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (::getppid() != supervisor || ::dup2(listener, kept) != kept) ::_exit(1);
  ::syscall(SYS_close_range, unsigned{kept + 1}, ~0u, 0u);
  run_executor_relay(kept, order, checks_clients ? supervisor : 0);
}

}  // namespace

std::string start_relay_inside(pid_t process, const std::string& run_directory) {
  const auto order = read_file(run_directory + "/" + relay_file);
  if (!order) return {};
  const OwnedFile network(
      ::open(("/proc/" + std::to_string(process) + "/ns/net").c_str(), O_RDONLY | O_CLOEXEC));
  const OwnedFile listener(::fcntl(network.get(), F_DUPFD_CLOEXEC, 0));  // The helper replaces it.
  if (!listener) return failure_of_relay();
  const std::string problem = run_in_network(network.get(), [&] {
    const OwnedFile opened(::socket(AF_INET, relay_socket_type, 0));
    // Neighbours may be able to send packets to addresses of loopback.
    const bool is_open = ::setsockopt(opened.get(), SOL_SOCKET, SO_BINDTODEVICE, "lo", 3) == 0 &&
                         listen_for_executor(opened.get(), relay_host, relay_port) &&
                         ::dup3(opened.get(), listener.get(), O_CLOEXEC) >= 0;
    return is_open ? "" : failure_of_relay();
  });
  return problem.empty() ? fork_executor_relay(listener.get(), *order, false) : problem;
}

std::string start_relay_on_machine(LaunchOrder& launch, const std::string& run_directory) {
  if (launch.container && (launch.container->namespaces & CLONE_NEWNET) != 0) return {};
  const auto order = read_file(run_directory + "/" + relay_file);
  if (!order) return {};
  const OwnedFile listener(::socket(AF_INET, relay_socket_type, 0));
  sockaddr_in place{};
  socklen_t size = sizeof place;
  if (!listen_for_executor(listener.get(), "127.0.0.1", 0) ||
      ::getsockname(listener.get(), reinterpret_cast<sockaddr*>(&place), &size) != 0)
    return failure_of_relay();
  const std::string told = relay_address();
  const std::string real = "127.0.0.1:" + std::to_string(ntohs(place.sin_port));
  for (std::string& variable : launch.environment) {
    for (std::size_t at = 0; (at = variable.find(told, at)) != std::string::npos;)
      variable.replace(at, told.size(), real);
  }
  return fork_executor_relay(listener.get(), *order, true);
}
