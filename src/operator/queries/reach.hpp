// Says who reaches a service, at which addresses, and what keeps others from it. Pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cluster/task_settings.hpp"
#include "model/service.hpp"
#include "wire/monitor_messages.hpp"
#include "wire/service_messages.hpp"

namespace cluster::operators {

struct NamesOfAgent {
  std::string agent{};
  std::string hostname{};
  std::vector<wire::NameRow> rows{};  // Its answer to `wire::GetNames`.
  bool is_root = true;
  std::string why_no_allow_from{};  // Empty: it carries it out.
};

struct ReachFacts {
  std::string service{};
  NetworkSettings network{};  // The version that serves has these settings.
  std::vector<std::string> allow_from{};
  std::optional<ExposeSettings> expose{};
  std::vector<wire::InstanceRow> instances{};
  std::vector<NamesOfAgent> agents{};  // Their clients matter.
};

// Returns where people outside find the service: "shop.example.org/api", "/api" for every host, or
// "port 5000".
std::vector<std::string> outside_places(const ExposeSettings&);

// Returns one sentence for each fact, without a full stop.
std::vector<std::string> describe_reach(const ReachFacts&);

// Returns why tasks with these settings do not know the names of services, or do not reach this
// one by its name; empty: they do.
std::string why_without_name(const TaskSettings& client, const ReachFacts&);

// Returns why `allow_from` refuses the tasks of the service or job with this name; empty: it does
// not.
std::string why_not_allowed(const std::string& client, const ReachFacts&);

}  // namespace cluster::operators
