// The places that clients of services connect to, made from the list of instances. Pure.
#pragma once

#include <compare>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "api/wire/service_messages.hpp"

namespace cluster::proxy {

// An instance, as this machine reaches it.
struct Target {
  std::string address{};  // Numeric; also of IPv6.
  std::uint16_t port = 0;
  friend auto operator<=>(const Target&, const Target&) = default;
};

// A route with this port passes all other ports and protocols unchanged. Only the kernel can.
inline constexpr std::uint16_t all_ports = 0;

// A port at the address of a service, of an alias, or of one instance of an ordered service.
struct Route {
  std::string service{};          // "kafka", or "kafka-0.kafka".
  std::uint16_t port = 0;         // Clients use it.
  std::vector<Target> targets{};  // The ready instances, sorted.
  bool is_udp = false;
  // The same instances, as the machine's kernel reaches them, sorted. Empty: it does not reach all.
  std::vector<Target> direct{};
  friend bool operator==(const Route&, const Route&) = default;
};

struct PublishedRoute {
  std::string service{};
  std::string job{};  // The newest version that publishes the port.
  PublishedPort port{};
  std::vector<Target> targets{};  // Sorted.
  bool is_direct = false;         // All targets are on the task network.
  bool obeys_firewalls = false;   // See `InstanceRow`.
  // Other machines must pass the firewall's input chain, and so the proxy.
  bool is_behind_firewall = false;
  friend bool operator==(const PublishedRoute&, const PublishedRoute&) = default;
};

// DNS tells this about a name, besides its virtual address.
struct NameRecords {
  bool is_headless = false;
  // Only if it is headless or has `route_unready`: the addresses, by their label below the name. An
  // instance has no label.
  std::map<std::string, std::string> instances{};
  std::set<std::pair<std::string, std::uint16_t>> ports{};  // "_http._tcp", or empty.
  std::set<std::string> client_projects{};                  // Those of the names in `allow_from`.
  friend bool operator==(const NameRecords&, const NameRecords&) = default;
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
  RouteTable(const RouteTable&) = delete;
  RouteTable& operator=(const RouteTable&) = delete;

  // Takes a list of instances or changes of it. Returns the names whose routes differ.
  std::set<std::string> update(const wire::InstanceRows&);
  // Uses these instances only where there are no others. Returns the same as `update`.
  std::set<std::string> avoid(const std::set<Target>& unresponsive);
  bool has_instance(const Target&) const;  // Searches all instances.

  // The routes of services and of single instances, by their names in lower case, as hosts have
  // them. Those of a name are sorted by port.
  const std::map<std::string, std::vector<Route>>& services() const { return services_; }
  std::vector<PublishedRoute> published() const;

  const std::map<std::string, NameRecords>& records() const { return records_; }  // The same keys.
  // The first addresses of all /24 networks in which tasks may have addresses of their own.
  const std::set<std::uint32_t>& task_subnets() const { return task_subnets_; }
  const std::map<std::string, std::string>& dns_scopes() const { return dns_scopes_; }  // By task.
  // The projects that may connect to each project, or "*".
  const std::map<std::string, std::vector<std::string>>& project_clients() const {
    return project_clients_;
  }
  std::uint64_t records_version() const { return records_version_; }  // Grows when those change.

 private:
  class Candidates;
  // An instance under one of its names.
  struct Member {
    enum class Kind : std::uint8_t { service, alias, instance };  // The first has priority.
    std::string name;
    Kind kind;
    const wire::InstanceRow* row;
    const ServiceAlias* alias;  // May be null.
  };
  struct Group {
    std::list<wire::InstanceRow> rows;
    std::set<std::string> names;
  };

  void add(const wire::InstanceRow&, std::set<std::string>& touched);
  void add_subnet(const AgentNetwork&);
  void drop(const std::string& group, std::set<std::string>& touched);
  std::vector<const Member*> members_of(const std::string& name) const;
  bool make(const std::string& name);  // Returns whether its routes differ.
  void make_records(const std::string& name, const std::vector<const Member*>&);
  void make_published(const std::string& group);

  const Vantage vantage_;
  std::map<std::string, Group> groups_;  // By `InstanceRow::group`.
  std::map<std::string, std::map<std::string, std::vector<Member>>> members_;  // By name and group.
  std::set<Target> avoided_;
  std::map<std::string, std::vector<Route>> services_;
  std::map<std::string, std::vector<PublishedRoute>> published_;  // By the group.
  std::map<std::string, NameRecords> records_;
  std::set<std::uint32_t> task_subnets_;
  std::map<std::string, std::string> dns_scopes_;
  std::map<std::string, std::vector<std::string>> project_clients_;
  std::uint64_t records_version_ = 0;
};

}  // namespace cluster::proxy
