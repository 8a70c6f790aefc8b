// The rules with which the machine's kernel leads clients of services to their instances, as input
// for nft. Pure.
//
// The table of an agent has maps, so that a change costs the same however many services there are.
// Connections that are open do not depend on them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "agentlib/network/proxy/flow.hpp"
#include "agentlib/network/proxy/ipv4.hpp"
#include "agentlib/network/proxy/routes.hpp"

namespace cluster::proxy {

// A port at the address of a service, as the kernel carries it.
struct KernelRoute {
  std::uint16_t port = 0;  // May be `all_ports`.
  bool is_udp = false;
  std::vector<Target> targets{};  // Sorted. Each new connection goes to one of them.
  // HAProxy listens there for clients that the kernel cannot lead: those with a network of their
  // own, or all if there are no targets. 0: there are no such clients.
  std::uint16_t proxy_port = 0;
  friend bool operator==(const KernelRoute&, const KernelRoute&) = default;
};

class KernelPlan {
 public:
  explicit KernelPlan(const AddressBlock& block) : block_(block) {}

  // The routes of services, by the addresses of these.
  using Routes = std::map<std::uint32_t, std::vector<KernelRoute>>;

  // Returns the commands that give these addresses their routes; empty: nothing differs. An address
  // without routes refuses connections.
  std::string change(const Routes&);
  // Returns the commands that replace the whole table by what `change` has told.
  std::string configure();
  // Packets that arrive on an interface are routed only for the machine's own tasks. Returns the
  // commands that also admit those that match one of these nft expressions.
  std::string admit(std::set<std::string> matches);

  // True if the flow goes to a service, but not where a new one could go.
  bool is_stale(const Flow&) const;

  static std::string table_of(const AddressBlock&);
  // These sets of the table count for each address of a service its connections, and those of them
  // that were refused because there was no instance.
  static constexpr const char* connections_set = "connections";
  static constexpr const char* refusals_set = "refusals";

 private:
  using Port = std::pair<std::uint16_t, bool>;  // With `is_udp`.
  using Chains =
      std::set<std::pair<std::string, std::size_t>>;  // Protocols and numbers of targets.
  struct Commands;

  void replace(std::uint32_t address, const Port&, const KernelRoute& last, const KernelRoute& next,
               Commands&);
  std::string text_of(const Commands&);

  const AddressBlock block_;
  // The targets are in the order of their numbers in the table.
  std::map<std::uint32_t, std::map<Port, KernelRoute>> routes_;
  std::set<std::string> admitted_;
  Chains chains_;  // The table has them.
};

}  // namespace cluster::proxy
