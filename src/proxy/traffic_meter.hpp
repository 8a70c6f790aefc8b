// Reads the counters of the kernel and of HAProxy, and stores the sums for the agent, which tells
// them to the web UI.
//
// Blocks, so use it on a background thread.
#pragma once

#include <string>
#include <utility>

#include "proxy/address_book.hpp"
#include "proxy/haproxy.hpp"
#include "proxy/traffic_counts.hpp"

namespace cluster::proxy {

class TrafficMeter {
 public:
  explicit TrafficMeter(std::string agent_directory) : directory_(std::move(agent_directory)) {}

  // Does nothing if the last time was some seconds ago. `has_kernel`: all connections pass the
  // kernel's table, also those that HAProxy carries.
  void measure(const AddressBook&, const Haproxy&, bool has_kernel);
  // A new configuration sets the counters of HAProxy to 0, so they are read before it.
  void read_haproxy(const Haproxy&, bool has_kernel);
  void on_haproxy_configured();
  // The same holds for a new table in the kernel.
  void read_kernel(const AddressBook&);
  void on_kernel_configured();

 private:
  const std::string directory_;
  TrafficCounts counts_;
  TrafficCounts::Time next_{};
};

}  // namespace cluster::proxy
