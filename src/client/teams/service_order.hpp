// The order in which the services of a project start and stop. It comes from their `depends_on`,
// and from the notes in which a deployment records the dependencies of an application.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "api/wire/service_messages.hpp"
#include "client/call.hpp"
#include "cluster/client/applications.hpp"

namespace cluster::calls {

// The name of a service follows. The note is "db=healthy cache=started? "; "?" means optional.
// It is "-" without dependencies, and missing if no deployment has recorded them.
inline constexpr const char* dependency_note_prefix = "application.after.";

// All names are without their project.
class ServiceOrder {
 public:
  using Conditions = std::map<std::string, ApplicationDependency>;

  ServiceOrder(const std::map<std::string, std::string>& notes,
               const std::vector<wire::ServiceRow>& services);

  static std::string note_of(const Conditions&);

  // Leaves out those that form a cycle with it, as separate deployments may leave one.
  Conditions dependencies(const std::string& service) const;
  std::set<std::string> all_dependencies(const std::string& service) const;  // Also indirect ones.

 private:
  std::set<std::string> reachable_from(const std::string& service) const;

  std::map<std::string, Conditions> direct_;
};

std::string plain_service_name(const wire::ServiceRow&);

// Lists the services of the call's project. It blocks.
Result<std::vector<wire::ServiceRow>> services_of_project(const Call&);

// Keeps services running while their dependents stop.
class StopSequence {
 public:
  // Returns the services that the `remaining` ones still need. One that outlasts its grace period,
  // as on an unreachable agent, needs none. It blocks.
  Result<std::set<std::string>> needed(const Call&, const ServiceOrder&,
                                       const std::vector<wire::ServiceRow>& remaining);
  // True once its grace period has passed since this object first saw it stop. It blocks.
  Result<bool> is_overdue(const Call&, const ServiceRecord&);

 private:
  std::map<std::string, Time> deadlines_;
};

}  // namespace cluster::calls
