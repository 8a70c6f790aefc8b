// Reads the counters of the kernel and of HAProxy, and stores the sums for the agent, which tells
// them to the web UI.
//
// Blocks, so use it on a background thread.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "agentlib/network/proxy/address_book.hpp"
#include "agentlib/network/proxy/haproxy.hpp"
#include "agentlib/network/proxy/traffic_counts.hpp"

namespace cluster::proxy {

// Reads the counters of `KernelPlan`'s table. For `wrapper`, see `change_packet_rules`.
std::optional<TrafficByName> kernel_traffic(const AddressBook&,
                                            const std::vector<std::string>& wrapper);

class TrafficMeter {
 public:
  explicit TrafficMeter(std::string agent_directory) : directory_(std::move(agent_directory)) {}

  // Does nothing if the last time was some seconds ago. `has_kernel`: all connections pass the
  // kernel's table, also those that HAProxy carries.
  void measure(const AddressBook&, const Haproxy&, bool has_kernel);
  bool is_due() const { return std::chrono::steady_clock::now() >= next_; }
  // A new configuration sets the counters of HAProxy to 0, so they are read before it.
  void read_haproxy(const Haproxy&, bool has_kernel);
  void on_haproxy_configured();
  // The same holds for a new table in the kernel.
  void read_kernel(const AddressBook&);
  void add_kernel(TrafficByName);
  void on_kernel_configured();

 private:
  const std::string directory_;
  TrafficCounts counts_;
  TrafficCounts::Time next_{};
};

}  // namespace cluster::proxy
