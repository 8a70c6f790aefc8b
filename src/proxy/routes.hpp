// The places that clients of services connect to, made from the list of instances. Pure.
#pragma once

#include <compare>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "wire/service_messages.hpp"

namespace cluster::proxy {

// An instance, as this machine reaches it.
struct Target {
  std::string address{};  // Numeric; also of IPv6.
  std::uint16_t port = 0;
  friend auto operator<=>(const Target&, const Target&) = default;
};

// A port at the address of a service, or of one instance of an ordered service.
struct Route {
  std::string service{};          // "kafka", or "kafka-0.kafka".
  std::uint16_t port = 0;         // Clients use it.
  std::vector<Target> targets{};  // The ready instances, sorted.
  bool is_udp = false;
  // The same instances, as the machine's kernel reaches them, sorted. Empty: it does not reach all.
  std::vector<Target> direct{};
  friend bool operator==(const Route&, const Route&) = default;
};

// The facts that this machine knows about the way to instances.
struct Vantage {
  // Returns where the machine's kernel can lead connections to this port; none: it cannot.
  std::function<std::optional<Target>(const wire::InstanceRow&, const wire::InstancePort&)>
      direct_of{};
  std::function<bool(const std::string& address)> is_here{};  // The address is this machine's.
  std::string rack{};  // The attributes of its agent; empty: it has none.
  std::string zone{};
  bool is_vouched = true;  // False: instances with `allow_from` refuse all its clients.
};

// The routes of all services that have a name for clients and a port that stays. A service without
// a ready instance has no targets. An instance of an ordered service has routes of its own, which
// lead there also while it is not ready. Only the kernel can lead to ports of UDP, so `direct_of`
// must be there for them.
//
// They cost time only where instances change.
class RouteTable {
 public:
  explicit RouteTable(Vantage vantage) : vantage_(std::move(vantage)) {}

  // Takes a list of instances or changes of it. Returns the names whose routes differ.
  std::set<std::string> update(const wire::InstanceRows&);

  // The routes of services and of single instances, by their names in lower case, as hosts have
  // them. Those of a name are sorted by port.
  const std::map<std::string, std::vector<Route>>& services() const { return services_; }

 private:
  using Groups = std::map<std::string, std::vector<wire::InstanceRow>>;  // `InstanceRow::group`.

  void add(const std::string& name, const wire::InstanceRow&, std::set<std::string>& touched);
  void drop(const std::string& group, std::set<std::string>& touched);
  bool make(const std::string& name);  // Returns whether its routes differ.

  const Vantage vantage_;
  std::map<std::string, Groups> instances_;                // By the name in lower case.
  std::map<std::string, std::set<std::string>> names_of_;  // By the group.
  std::map<std::string, std::vector<Route>> services_;
};

}  // namespace cluster::proxy
