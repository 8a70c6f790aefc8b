// Tells the processes of a machine at once when the holder of a port has ended.
//
// The holder listens on an abstract Unix socket that is named after the port, and never accepts.
// The kernel resets the waiting connections when that socket closes. This is only a hint.
#pragma once

#include <functional>
#include <thread>

#include "cluster/types.hpp"
#include "runtime/net/socket.hpp"

namespace cluster::net {

Descriptor open_port_beacon(const Endpoint&);  // It is -1 after a failure.

class PortWatch {
 public:
  // If the port has a beacon, `on_end` is called once on another thread: when the beacon closes, or
  // else during the destructor.
  PortWatch(const Endpoint&, std::function<void()> on_end);
  PortWatch(const PortWatch&) = delete;
  PortWatch& operator=(const PortWatch&) = delete;
  ~PortWatch();

  bool has_beacon() const { return thread_.joinable(); }

 private:
  const Descriptor socket_;
  std::thread thread_;
};

}  // namespace cluster::net
