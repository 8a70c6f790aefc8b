#include "agentlib/network/proxy/allowed_clients.hpp"

#include <algorithm>

#include "base/task/spec_rules.hpp"

namespace cluster::proxy {
namespace {

// The task network decides who reaches such an instance. It needs the guard only to recognize
// allowed clients that have no address on that network.
bool is_on_task_network(const wire::InstanceRow& row) { return !row.machine.empty(); }

// The instances of a service reach each other.
std::set<std::string> clients_of(const wire::InstanceRow& row) {
  std::set<std::string> names(row.allow_from.begin(), row.allow_from.end());
  names.insert(wire::group_of(row));
  std::erase_if(names, [](const std::string& name) { return !rules::is_scoped_id(name); });
  return names;
}

// Returns the addresses of this machine that lead to an instance.
std::vector<std::string> gates_of(const wire::InstanceRow& row,
                                  const AllowedClients::AddressOf& address_of) {
  std::vector<std::string> gates{address_of(row.service)};
  if (row.index) gates.push_back(address_of(row.own_name()));
  std::erase(gates, "");
  return gates;
}

}  // namespace

void AllowedClients::drop(const std::string& group) {
  const auto known = groups_.extract(group);
  if (!known) return;
  for (const wire::InstanceRow& row : known.mapped()) {
    for (const std::string& name : clients_of(row)) {
      allowing_[name].erase(group);
      if (allowing_[name].empty()) allowing_.erase(name);
      names_.insert(name);
    }
  }
}

void AllowedClients::update(const wire::InstanceRows& instances) {
  for (const std::string& group : instances.changed) drop(group);
  if (!instances.is_change) {
    groups_.clear();
    allowing_.clear();
    is_all_ = true;
  }
  for (const wire::InstanceRow& row : instances.rows) {
    if (row.allow_from.empty() || row.task.empty()) continue;
    const std::string& group = wire::group_of(row);
    groups_[group].push_back(row);
    changed_.insert(group);
    for (const std::string& name : clients_of(row)) {
      allowing_[name].insert(group);
      names_.insert(name);
    }
  }
}

void AllowedClients::forget_addresses() {
  for (const auto& [name, groups] : allowing_) names_.insert(name);
}

// While two versions run, the service's address is only for clients that both allow.
agentlib::GuardPlaces AllowedClients::places_of(const std::string& client,
                                                const AddressOf& address_of) const {
  agentlib::GuardPlaces places;
  const auto groups = allowing_.find(client);
  if (groups == allowing_.end()) return places;
  std::set<std::string> refused;
  for (const std::string& group : groups->second) {
    for (const wire::InstanceRow& row : groups_.at(group)) {
      const bool is_allowed = client == group || std::ranges::count(row.allow_from, client) > 0;
      for (std::string& gate : gates_of(row, address_of)) {
        (is_allowed ? places.addresses : refused).insert(std::move(gate));
      }
      if (!is_allowed) continue;
      if (is_on_task_network(row)) places.addresses.insert(row.address);
      for (const wire::InstancePort& port : row.ports) places.ports.emplace(row.address, port.port);
    }
  }
  std::erase_if(places.addresses, [&](const std::string& gate) { return refused.contains(gate); });
  return places;
}

// Only the first instance of each job names the machines. An instance keeps its last ones when it
// leaves the list, because clients hear of that a moment later.
void AllowedClients::add_machines(const Rows& rows, agentlib::GuardNews& news) const {
  std::map<std::string, const std::vector<std::string>*> of_jobs;
  for (const wire::InstanceRow& row : rows) {
    const auto* machines = of_jobs.try_emplace(row.job, &row.client_machines).first->second;
    const std::string directory = directory_of_(row);
    if (directory.empty()) continue;
    agentlib::GuardPlaces& places = news.machines[directory];
    for (const std::string& machine : *machines) {
      for (const wire::InstancePort& port : row.ports) places.ports.emplace(machine, port.port);
    }
  }
}

agentlib::GuardNews AllowedClients::news(const AddressOf& address_of) const {
  agentlib::GuardNews news{.is_all = is_all_};
  if (!has_news()) return news;
  for (const std::string& name : names_) news.clients[name] = places_of(name, address_of);
  news.gates.emplace();
  for (const auto& [group, rows] : groups_) {
    if (changed_.contains(group)) add_machines(rows, news);
    const std::string* last = nullptr;
    for (const wire::InstanceRow& row : rows) {
      if (is_on_task_network(row)) continue;
      if (!row.index && last != nullptr && *last == row.service) continue;
      last = &row.service;
      for (std::string& gate : gates_of(row, address_of)) {
        news.gates->addresses.insert(std::move(gate));
      }
    }
  }
  return news;
}

void AllowedClients::mark_told() {
  is_all_ = false;
  names_.clear();
  changed_.clear();
}

}  // namespace cluster::proxy
