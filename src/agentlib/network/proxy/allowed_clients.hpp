// Says from the list of instances where tasks of this machine may connect, and which machines may
// connect to the instances of this agent (`allow_from`). Pure.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "agentlib/guard/guard.hpp"
#include "api/wire/service_messages.hpp"

namespace cluster::proxy {

class AllowedClients {
 public:
  // Returns the address of a service or an instance on this machine; empty: it has none.
  using AddressOf = std::function<std::string(const std::string& name)>;

  // Returns the directory of an instance of this agent; empty: it is one of another agent.
  using DirectoryOf = std::function<std::string(const wire::InstanceRow&)>;

  explicit AllowedClients(DirectoryOf directory_of) : directory_of_(std::move(directory_of)) {}

  // Takes a list of instances or changes of it.
  void update(const wire::InstanceRows&);
  // Call it when services may have got other addresses.
  void forget_addresses();

  bool has_news() const { return is_all_ || !names_.empty(); }
  // Returns what has changed since `mark_told`.
  agentlib::GuardNews news(const AddressOf&) const;
  void mark_told();

 private:
  using Rows = std::vector<wire::InstanceRow>;

  void drop(const std::string& group);
  agentlib::GuardPlaces places_of(const std::string& client, const AddressOf&) const;
  void add_machines(const Rows&, agentlib::GuardNews&) const;

  const DirectoryOf directory_of_;
  std::map<std::string, Rows> groups_;                     // Only instances with `allow_from`.
  std::map<std::string, std::set<std::string>> allowing_;  // The groups, by names of clients.
  bool is_all_ = false;
  std::set<std::string> names_;    // Clients with news.
  std::set<std::string> changed_;  // Groups with news.
};

}  // namespace cluster::proxy
