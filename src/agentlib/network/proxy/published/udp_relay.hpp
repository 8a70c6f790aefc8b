// Relays the datagrams of published UDP ports that the kernel does not route, on its own thread.
// A client stays with one instance while that is a target.
#pragma once

#include <chrono>
#include <list>
#include <map>
#include <mutex>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "agentlib/network/proxy/routes.hpp"
#include "base/files/owned_file.hpp"
#include "cluster/result.hpp"
#include "runtime/net/datagram_socket.hpp"

namespace cluster::proxy {

class UdpRelay {
 public:
  UdpRelay();
  UdpRelay(const UdpRelay&) = delete;
  UdpRelay& operator=(const UdpRelay&) = delete;

  // Binds the port unless it is open already, and sets its targets.
  Result<void> open(const Target& port, const std::vector<Target>& targets);
  void close(const Target& port);

 private:
  using Clock = std::chrono::steady_clock;
  struct Port {
    net::Descriptor socket{};
    std::vector<Target> targets{};
  };
  struct Session {
    std::string key{};
    int port = -1;  // The socket at which the client's datagrams arrive.
    net::DatagramRoute client{};
    Target target{};
    agentlib::OwnedFile socket{};
    Clock::time_point used{};
  };
  using Sessions = std::list<Session>;

  void work(const std::stop_token&);
  void from_client(const Port&);
  void from_instance(Sessions::iterator);
  void touch(Sessions::iterator);
  Sessions::iterator end_session(Sessions::iterator);
  void set_targets(int port, const std::vector<Target>&);
  void watch(int socket);

  const agentlib::OwnedFile epoll_;
  const agentlib::OwnedFile wake_;
  std::mutex mutex_;
  std::map<Target, int> sockets_;
  std::map<int, Port> ports_;  // By the socket.
  Sessions sessions_;          // The least recently used one is first.
  std::map<std::string, Sessions::iterator> by_client_;
  std::map<int, Sessions::iterator> by_socket_;
  std::vector<char> buffer_;
  std::jthread thread_;
};

}  // namespace cluster::proxy
