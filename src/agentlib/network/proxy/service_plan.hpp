// Decides which virtual address each name has, and whether the kernel or HAProxy carries each of
// its ports. This is the pure core of `LocalServices`.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "agentlib/network/proxy/address_book.hpp"
#include "agentlib/network/proxy/haproxy_plan.hpp"
#include "agentlib/network/proxy/kernel_plan.hpp"
#include "agentlib/network/proxy/routes.hpp"

namespace cluster::proxy {

enum class DataPath : std::uint8_t {
  haproxy,    // HAProxy listens on the ports that clients use.
  redirects,  // iptables redirects these ports to others, on which HAProxy listens.
  kernel,     // nftables routes what it can, and redirects the rest to HAProxy.
  router,     // The same in a rootless router, whose machine has the path `haproxy`.
};

struct ServiceProblem {
  std::string event{};    // For the log.
  std::string service{};  // "db" or "db:5432".
  std::string why{};
};

struct ServiceChanges {
  std::vector<Listener> listeners{};  // HAProxy must have these before the kernel gets its routes.
  KernelPlan::Routes kernel{};
  std::vector<ServiceProblem> problems{};  // The next update tries these services again.
  bool has_new_addresses = false;
};

class ServicePlan {
 public:
  // Returns why HAProxy cannot listen there; empty: it can.
  using ListenProblem = std::function<std::string(const Listener&)>;

  // `routes` and `book` must be valid during each update. The plan adds addresses to the book.
  ServicePlan(const RouteTable& routes, AddressBook& book, DataPath, ListenProblem);

  // Takes the names whose routes have changed. The first call covers all names.
  ServiceChanges update(std::set<std::string> names);

  std::vector<Listener> listeners() const;  // Returns all that HAProxy carries.
  std::size_t listener_count() const { return proxied_.size(); }

 private:
  void update_name(const std::string& name, ServiceChanges&);
  std::vector<Listener> listeners_of(const std::string& name, ServiceChanges&);
  std::optional<std::uint32_t> address_of(const std::string& service, ServiceChanges&);
  bool uses_nftables() const { return path_ == DataPath::kernel || path_ == DataPath::router; }
  bool needs_haproxy(const Route&) const;
  void refuse(const Route&, std::string why, ServiceChanges&);

  const RouteTable& routes_;
  AddressBook& book_;
  const DataPath path_;
  const ListenProblem listen_problem_;
  std::set<std::string> pending_;  // The next update covers these names, too.
  // The routes that HAProxy carries, by the name and the port for clients.
  std::map<std::pair<std::string, std::uint16_t>, Listener> proxied_;
  std::map<std::string, std::uint32_t> in_kernel_;  // The addresses that have routes there.
  bool is_full_ = false;                            // This update has found no free address.
};

}  // namespace cluster::proxy
