// Says who reaches a service, at which addresses, and what keeps others from it. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "api/model/service.hpp"
#include "api/wire/monitor_messages.hpp"
#include "api/wire/service_messages.hpp"
#include "cluster/client/routes.hpp"
#include "cluster/task_settings.hpp"

namespace cluster::operators {

struct NamesOfAgent {
  std::string agent{};
  std::string hostname{};
  std::vector<wire::NameRow> rows{};  // Its answer to `wire::GetNames`.
  bool is_root = true;
  std::string why_no_allow_from{};  // Empty: it carries it out.
  bool can_connect = false;         // It knows `ExecKind::connect`.
};

struct ReachFacts {
  std::string service{};
  NetworkSettings network{};  // The version that serves has these settings.
  std::vector<std::string> allow_from{};
  std::vector<IngressRouteInfo> routes{};
  std::vector<wire::InstanceRow> instances{};
  std::vector<NamesOfAgent> agents{};           // Their clients matter.
  std::vector<std::string> allowed_projects{};  // The `allow_from` of its project.
};

// Returns where people outside find the service: "shop.example.org/api", "/api" for every host, or
// "port 5000".
std::vector<std::string> outside_places(const ExposeSettings&);

// Returns a TCP port that clients use with the service's name; 0: the job file has none.
std::uint16_t first_tcp_port(const NetworkSettings&);

// Returns one sentence for each fact, without a full stop.
std::vector<std::string> describe_reach(const ReachFacts&);

// Returns why tasks with these settings do not know the names of services, or do not reach this
// one by its name; empty: they do.
std::string why_without_name(const TaskSettings& client, const ReachFacts&);

// Returns why the task network keeps a client from a service without `allow_from`; empty: it does
// not.
std::string why_isolated(const TaskSettings& client, const ReachFacts&);

// Returns why `allow_from` refuses the tasks of the service or job with this name; empty: it does
// not.
std::string why_not_allowed(const std::string& client, const ReachFacts&);

}  // namespace cluster::operators
