// A service is kept running, updated without an interruption and scaled. Each of its versions is a
// job of kind `service`; the service decides which instances of which version are wanted.
//
// The state stores a service as a document (`DocumentRecord`) that only
// src/master/controllers/services understands. So new behaviour of services needs no new format of
// the state.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "api/model/document_kind.hpp"
#include "api/model/job.hpp"
#include "cluster/client/service_history.hpp"
#include "cluster/fields.hpp"
#include "cluster/result.hpp"
#include "cluster/service_settings.hpp"
#include "cluster/types.hpp"

namespace cluster {

struct ServiceRecord {
  std::string name{};
  std::uint32_t instances = 1;  // The number of wanted instances.
  // The version that serves, or that a deployment is replacing; 0: none was deployed completely.
  std::uint32_t current = 0;
  std::vector<ServiceVersion> versions{};         // The oldest first.
  std::optional<ServiceDeployment> deployment{};  // The latest one, also after its end.
  std::vector<ScalingDecision> decisions{};       // The latest ones, oldest first.
  bool is_stopping = false;                       // The service ends with its last instance.
  // Fields that only newer versions know, with their values as JSON. Masters of this version leave
  // such a service as it is, and its instances run on.
  std::map<std::string, std::string> newer{};
  // The seniority of its claims to hosts and ports (api/model/route_owners.hpp). A missing one is
  // 0.
  std::map<std::string, std::uint64_t> claims{};
  // `newer` is missing on purpose: its entries stand beside the others.
  CLUSTER_FIELDS(name, instances, current, versions, deployment, decisions,
                 is_stopping | named("stopping"), claims)
  friend bool operator==(const ServiceRecord&, const ServiceRecord&) = default;
};

bool is_deploying(const ServiceRecord&);  // True if it has a deployment that has not ended.

// Returns the version whose instances clients must not use yet: that of a `blue_green` deployment
// until it replaces the old one. 0: there is none.
std::uint32_t hidden_version(const ServiceRecord&);

// Returns the version that serves, or that the service is on its way to.
std::uint32_t intended_version(const ServiceRecord&);

// Returns the version with this number, or null.
const ServiceVersion* find_version(const ServiceRecord&, std::uint32_t number);

// Returns `expose`, followed by `more_routes`.
std::vector<ExposeSettings> ingress_routes(const ServiceSettings&);
// Returns the routes of the version that serves, or of the first one while it is deployed.
std::vector<ExposeSettings> ingress_routes(const ServiceRecord&);
void add_ingress_route(ServiceSettings&, ExposeSettings);
// Returns these ingress groups, or "default" if there is none.
std::vector<std::string> ingress_groups(const std::vector<std::string>&);
bool have_common_group(const std::vector<std::string>&, const std::vector<std::string>&);
// True if the routes have the same path in a common group. Hosts and ports are not compared.
bool routes_meet(const ExposeSettings&, const ExposeSettings&);

// Return one line that says what is wrong and how to correct it; empty if the settings are valid.
std::string problem_of(const ServiceSettings&);
std::string problem_of(const ExposeSettings&);
std::string problem_of_routes(const ServiceSettings&);
// Compares `expose` with the ports of the service's tasks.
std::string problem_of_exposed_port(const ServiceSettings&, const StageSpec&);
// Checks what an ordered service cannot have, and what only such a service can have.
std::string problem_of_ordered(const ServiceSettings&, const StageSpec&);
// True for names of hosts, also with "*." before them. They contain no other characters than
// letters, digits, '.', '-', '_' and '*'.
bool is_exposed_host(std::string_view);
// True for an IPv4 or IPv6 address, which a prefix length may follow.
bool is_client_network(std::string_view);

// Returns the meaning of `volume_lost`; none: instances wait for ever.
std::optional<Duration> patience_for_volumes(const ServiceSettings&);

// The keys of `ServiceSettings`, sorted.
const std::vector<std::string>& service_setting_names();

// Conversions to and from JSON. Errors begin with the place: "deployment.pause: ...".
std::string to_json(const ServiceSettings&);
Result<ServiceSettings> parse_service_settings(std::string_view json);
// For documents. What this version does not understand is kept in `newer`.
std::string to_json(const ServiceRecord&);
Result<ServiceRecord> parse_service_record(std::string_view json);

// The name of the document that stores a service.
std::string document_of_service(std::string_view service);
// Returns the service that a document stores; none if it stores something else.
std::optional<std::string> service_of_document(std::string_view document);

namespace documents {
inline constexpr DocumentKind<ServiceRecord> services{
    .prefix = "service/", .decode = parse_service_record, .encode = to_json};
}  // namespace documents

}  // namespace cluster
