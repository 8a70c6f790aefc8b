#include "agentlib/network/proxy/routes.hpp"

#include <algorithm>
#include <cctype>
#include <climits>
#include <string_view>

#include "agentlib/network/proxy/ipv4.hpp"
#include "base/task/task_ports.hpp"
#include "base/text/lower_case.hpp"
#include "cluster/project_names.hpp"

namespace cluster::proxy {
namespace {

constexpr std::size_t name_size_max = 253;  // No host has a longer name.
// These are added to the distance of an instance, so it is used only if there is no better one.
constexpr int unresponsive_distance = 10;
constexpr int unready_distance = 100;

bool is_host_name(std::string_view name) {
  return !name.empty() && name.size() <= name_size_max && name != "localhost" &&
         std::ranges::all_of(name, [](unsigned char c) {
           return std::isalnum(c) != 0 || c == '-' || c == '.' || c == '_';
         });
}

bool has_own_address(const wire::InstanceRow& row) { return !row.machine.empty(); }

// Returns "kafka-0" for an instance of an ordered service, and "10-112-0-7" for any other.
std::string instance_label(const wire::InstanceRow& row) {
  if (row.index) {
    return std::string(unqualified_name(row.service)) + "-" + std::to_string(*row.index);
  }
  std::string label = row.address;
  std::ranges::replace(label, '.', '-');
  return label;
}

// Instances with a smaller number are nearer.
int distance_to(const wire::InstanceRow& row, const Vantage& vantage) {
  if (!row.is_near) return 0;
  if (vantage.is_here && vantage.is_here(has_own_address(row) ? row.machine : row.address))
    return 0;
  if (!row.rack.empty() && row.rack == vantage.rack && row.zone == vantage.zone) return 1;
  return !row.zone.empty() && row.zone == vantage.zone ? 2 : 3;
}

// Returns how to reach the port on which the instance listens. Its `port` is 0 if nobody can.
wire::InstancePort port_to(const wire::InstanceRow& row, std::uint16_t target,
                           const std::string& protocol) {
  if (has_own_address(row)) return {.port = target, .protocol = protocol};
  for (const wire::InstancePort& port : row.ports) {
    if (port.own_port == target && port.protocol == protocol) return port;
  }
  return {.protocol = protocol};
}

// Returns the ports that clients use with the alias, or with the service's name.
std::vector<wire::InstancePort> client_ports(const wire::InstanceRow& row,
                                             const ServiceAlias* alias) {
  std::vector<wire::InstancePort> ports = row.ports;
  std::erase_if(ports, [](const wire::InstancePort& port) { return port.service_port == 0; });
  if (alias == nullptr) return ports;
  for (const ServiceAliasPort& mapped : alias->ports) {
    std::erase_if(ports, [&](const wire::InstancePort& port) {
      return port.service_port == mapped.port && port.protocol == mapped.protocol;
    });
    for (wire::InstancePort& port : ports) {
      if (port.name == mapped.name) port.name.clear();
    }
    ports.push_back(
        port_to(row, mapped.target != 0 ? mapped.target : mapped.port, mapped.protocol));
    ports.back().name = mapped.name;
    ports.back().service_port = mapped.port;
  }
  return ports;
}

// Returns whether the entry differs. An empty value removes it.
template <class T>
bool store_routes(std::map<std::string, T>& all, const std::string& key, T value) {
  if (value.empty()) return all.erase(key) > 0;
  T& stored = all[key];
  return std::exchange(stored, value) != value;
}

}  // namespace

// The instances that a port could be routed to.
class RouteTable::Candidates {
 public:
  void add(const RouteTable& table, const wire::InstanceRow& row, const wire::InstancePort& port,
           bool needs_ready) {
    const Vantage& vantage = table.vantage_;
    const bool is_unready = needs_ready && !row.is_ready;
    const bool is_own = has_own_address(row);
    if ((is_unready && !row.routes_unready) || !is_address(row.address)) return;
    if (!is_own && (port.port == 0 || (!row.allow_from.empty() && !vantage.is_vouched))) return;
    const Target target{.address = row.address, .port = port.port};
    const auto silent = table.avoided_.lower_bound(is_own ? Target{row.address} : target);
    const bool is_avoided = silent != table.avoided_.end() &&
                            (is_own ? silent->address == row.address : *silent == target);
    const int distance = distance_to(row, vantage) + (is_avoided ? unresponsive_distance : 0) +
                         (is_unready ? unready_distance : 0);
    if (distance > distance_) return;
    if (distance < distance_) *this = Candidates();
    distance_ = distance;
    targets_.push_back(target);
    own_addresses_ += is_own ? 1 : 0;
    const auto direct = vantage.direct_of ? vantage.direct_of(row, port) : std::nullopt;
    if (direct) direct_.insert(*direct);
    is_direct_ = is_direct_ && direct;
  }

  std::vector<Target> targets() const {
    std::vector<Target> sorted = targets_;
    std::ranges::sort(sorted);
    return sorted;
  }
  // A proxy would hide the client from the policies of the task network. So beside instances on
  // that network, those that need a proxy are left out.
  std::vector<Target> direct() const {
    if (!is_direct_ && own_addresses_ == 0) return {};
    std::vector<Target> all(direct_.begin(), direct_.end());
    if (own_addresses_ > 0) {
      std::erase_if(all, [](const Target& one) { return one.address.starts_with("127."); });
    }
    return all;
  }
  bool have_own_addresses() const { return own_addresses_ == targets_.size(); }

 private:
  int distance_ = INT_MAX;  // Only the nearest ones are kept.
  std::vector<Target> targets_;
  std::set<Target> direct_;  // Two ports of a machine may map to the same one of an instance.
  std::size_t own_addresses_ = 0;
  bool is_direct_ = true;
};

std::set<std::string> RouteTable::update(const wire::InstanceRows& instances) {
  std::set<std::string> touched;
  std::set<std::string> groups(instances.changed.begin(), instances.changed.end());
  if (!instances.is_change) {
    for (const auto& [name, group] : groups_) groups.insert(name);
  }
  for (const std::string& group : groups) drop(group, touched);
  for (const wire::InstanceRow& row : instances.rows) {
    groups.insert(wire::group_of(row));
    add(row, touched);
  }
  if (!instances.is_change && !std::exchange(project_clients_, {}).empty()) ++records_version_;
  for (const wire::NetworkRow& row : instances.network) {
    add_subnet(row.network);
    if (!row.project.empty() && store_routes(project_clients_, row.project, row.allow_from))
      ++records_version_;
  }
  for (const std::string& group : groups) make_published(group);
  std::erase_if(touched, [this](const std::string& name) { return !make(name); });
  return touched;
}

std::set<std::string> RouteTable::avoid(const std::set<Target>& unresponsive) {
  if (std::exchange(avoided_, unresponsive) == unresponsive) return {};
  std::set<std::string> touched;
  for (const auto& [name, group] : groups_) {
    touched.insert(group.names.begin(), group.names.end());
    make_published(name);
  }
  std::erase_if(touched, [this](const std::string& name) { return !make(name); });
  return touched;
}

bool RouteTable::has_instance(const Target& target) const {
  return std::ranges::any_of(groups_, [&](const auto& group) {
    return std::ranges::any_of(group.second.rows, [&](const wire::InstanceRow& row) {
      return row.address == target.address &&
             (has_own_address(row) ||
              std::ranges::count(row.ports, target.port, &wire::InstancePort::port) > 0);
    });
  });
}

void RouteTable::add(const wire::InstanceRow& listed, std::set<std::string>& touched) {
  Group& group = groups_[wire::group_of(listed)];
  const wire::InstanceRow& row = group.rows.emplace_back(listed);
  if (!row.dns_scope.empty() && dns_scopes_.emplace(row.task, row.dns_scope).second)
    ++records_version_;
  const auto add_name = [&](const std::string& plain, Member::Kind kind,
                            const ServiceAlias* alias) {
    if (!is_host_name(plain)) return;
    const std::string name = qualified_name(project_of_name(row.service), plain);
    const std::string key = lower_case(name);
    members_[key][wire::group_of(row)].push_back({name, kind, &row, alias});
    group.names.insert(key);
    touched.insert(key);
  };
  const auto add_names = [&](const std::string& plain, Member::Kind kind,
                             const ServiceAlias* alias) {
    add_name(plain, kind, alias);
    if (row.index) add_name(instance_label(row) + "." + plain, Member::Kind::instance, alias);
  };
  const std::string own(unqualified_name(row.service));
  const ServiceAlias* own_alias = nullptr;
  for (const ServiceAlias& alias : row.aliases) {
    if (lower_case(alias.name) == lower_case(own)) {
      own_alias = &alias;
    } else {
      add_names(lower_case(alias.name), Member::Kind::alias, &alias);
    }
  }
  // Only aliases name something within a segment, because the masters check who may have those.
  const std::size_t dot = own.rfind('.');
  if (dot == own.npos || own[dot + 1] != '_') add_names(own, Member::Kind::service, own_alias);
  const auto address = has_own_address(row) ? parse_ipv4(row.address) : std::nullopt;
  if (address && task_subnets_.insert(*address & ~0xffu).second) ++records_version_;
}

// Clients may be on agents of which this one knows no instance.
void RouteTable::add_subnet(const AgentNetwork& network) {
  if (network.subnet == 0 || is_local_network(network) || !cluster::problem_of(network).empty())
    return;
  for (std::uint32_t offset = 0; offset < subnet_of(network).size(); offset += 256) {
    if (task_subnets_.insert(network.subnet + offset).second) ++records_version_;
  }
}

void RouteTable::drop(const std::string& group, std::set<std::string>& touched) {
  const auto known = groups_.extract(group);
  if (!known) return;
  for (const std::string& name : known.mapped().names) members_[name].erase(group);
  for (const wire::InstanceRow& row : known.mapped().rows)
    records_version_ += dns_scopes_.erase(row.task);
  touched.merge(known.mapped().names);
}

// Names of hosts have no case, so only one service can have this one. It shares the name only if it
// lists it as an alias, too. An instance has the name only if no service or alias does.
std::vector<const RouteTable::Member*> RouteTable::members_of(const std::string& name) const {
  std::vector<const Member*> members;
  for (const auto& [group, some] : members_.at(name)) {
    for (const Member& member : some) members.push_back(&member);
  }
  if (members.empty()) return members;
  std::ranges::iter_swap(members.begin(), std::ranges::min_element(members, {}, &Member::kind));
  const Member& owner = *members.front();
  std::erase_if(members, [&](const Member* one) {
    if (one->kind == Member::Kind::alias) return owner.alias == nullptr;
    return one->kind != owner.kind || one->row->service != owner.row->service;
  });
  return members;
}

bool RouteTable::make(const std::string& name) {
  const std::vector<const Member*> members = members_of(name);
  std::map<std::pair<std::uint16_t, bool>, Candidates> ports;
  for (const Member* member : members) {
    const wire::InstanceRow& row = *member->row;
    // Members of a database find each other before they are ready.
    const bool needs_ready = member->kind != Member::Kind::instance;
    if (has_own_address(row) || row.network == "cluster") {
      ports[{all_ports, false}].add(*this, row, {}, needs_ready);
    }
    for (const wire::InstancePort& port : client_ports(row, member->alias)) {
      const bool is_udp = port.protocol == "udp" && vantage_.direct_of;
      if (port.protocol != "tcp" && !is_udp) continue;
      ports[{port.service_port, is_udp}].add(*this, row, port, needs_ready);
    }
  }
  std::vector<Route> routes;
  for (const auto& [port, candidates] : ports) {
    routes.push_back({.service = members.front()->name,
                      .port = port.first,
                      .targets = candidates.targets(),
                      .is_udp = port.second,
                      .direct = candidates.direct()});
  }
  if (routes.empty()) {
    records_version_ += records_.erase(name);
  } else {
    make_records(name, members);
  }
  if (members.empty()) members_.erase(name);
  return store_routes(services_, name, std::move(routes));
}

void RouteTable::make_records(const std::string& name, const std::vector<const Member*>& members) {
  NameRecords records;
  // Instances without an address of their own can only be reached at a virtual one.
  records.is_headless = std::ranges::all_of(members, [](const Member* one) {
    return one->alias != nullptr && one->alias->headless &&
           (has_own_address(*one->row) || one->row->address.empty());
  });
  for (const Member* member : members) {
    const wire::InstanceRow& row = *member->row;
    const bool is_instance = member->kind == Member::Kind::instance;
    if ((records.is_headless || (row.routes_unready && has_own_address(row))) &&
        parse_ipv4(row.address) && (is_instance || row.is_ready || row.routes_unready)) {
      records.instances[is_instance ? "" : lower_case(instance_label(row))] = row.address;
    }
    for (const std::string& client : row.allow_from) {
      const std::string_view project = project_of_name(client);
      records.client_projects.emplace(project.empty() ? default_project : project);
    }
    for (const wire::InstancePort& port : client_ports(row, member->alias)) {
      const std::string labels = lower_case("_" + port.name + "._" + port.protocol);
      const std::uint16_t number = records.is_headless ? port.port : port.service_port;
      if (number == 0) continue;
      records.ports.emplace(!port.name.empty() && is_host_name(labels) ? labels : "", number);
    }
  }
  const auto [known, is_new] = records_.try_emplace(name);
  if (is_new || known->second != records) ++records_version_;
  known->second = std::move(records);
}

// While two versions publish a port at overlapping addresses, the newer one decides where.
void RouteTable::make_published(const std::string& group) {
  std::multimap<std::uint32_t, const wire::InstanceRow*, std::greater<>> rows;
  if (const auto known = groups_.find(group); known != groups_.end()) {
    for (const wire::InstanceRow& row : known->second.rows) {
      if (!row.publish.empty()) rows.emplace(row.version, &row);
    }
  }
  std::vector<PublishedRoute> routes;
  std::vector<Candidates> candidates;
  for (const auto& entry : rows) {
    const wire::InstanceRow* row = entry.second;
    for (const PublishedPort& port : row->publish) {
      const auto is_same = [&](const PublishedRoute& route) {
        return ports_overlap(route.port, port) && route.service == row->service;
      };
      if (std::ranges::none_of(routes, is_same)) {
        routes.push_back({.service = row->service,
                          .job = row->job,
                          .port = port,
                          .obeys_firewalls = row->obeys_firewalls});
        candidates.emplace_back();
      }
      for (std::size_t i = 0; i < routes.size(); ++i) {
        if (!is_same(routes[i])) continue;
        candidates[i].add(*this, *row, port_to(*row, port.target, port.protocol), true);
      }
    }
  }
  for (std::size_t i = 0; i < routes.size(); ++i) {
    routes[i].targets = candidates[i].targets();
    routes[i].is_direct = candidates[i].have_own_addresses();
  }
  store_routes(published_, group, std::move(routes));
}

std::vector<PublishedRoute> RouteTable::published() const {
  std::vector<PublishedRoute> all;
  for (const auto& [group, routes] : published_)
    all.insert(all.end(), routes.begin(), routes.end());
  return all;
}

}  // namespace cluster::proxy
