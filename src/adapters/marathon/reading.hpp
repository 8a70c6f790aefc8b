// The cluster as Marathon's clients see it: apps with their tasks, and deployments. It is made from
// one view of the cluster, so all its parts belong together.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "adapters/json/object_reader.hpp"
#include "adapters/marathon/team_scope.hpp"
#include "master/operator/queries/queries.hpp"

namespace cluster::marathon {

using namespace json;

// The notes of a service (`ServiceSettings::notes`) that this API writes.
inline constexpr const char* app_note = "marathon";      // The app, as its user defined it.
inline constexpr const char* pod_note = "marathon.pod";  // The same for a pod.
// The dependencies of the groups around the app: {"/shop": ["/db"]}.
inline constexpr const char* group_note = "marathon.groups";
// The service ports that this API has chosen for the app: {"ports": [10000]}.
inline constexpr const char* ports_note = "marathon.ports";
// In the default project: the role whose member has deployed the app.
inline constexpr const char* team_note = "marathon.team";

// The change that an app undergoes at present.
enum class Activity : std::uint8_t { none, starting, restarting, scaling, stopping };

struct App {
  std::string id{};       // "/shop/web"
  std::string service{};  // "shop_web", or "blog~shop_web" in a project
  const wire::ServiceRow* row = nullptr;
  const ServiceVersion* version = nullptr;  // The one that clients see; never null.
  const JobRecord* job = nullptr;           // That version's job; null if it was forgotten.
  // As the user defined it, with the current number of instances. For a service that came otherwise
  // into the cluster, it has the main facts.
  Json definition = Json::object();
  bool is_pod = false;
  bool is_foreign = false;  // It was not created through this API.
  Activity activity = Activity::none;
  std::string deployment{};                     // The id of its deployment, also after its end.
  std::vector<const wire::TaskRow*> tasks{};    // That were launched.
  std::vector<const wire::TaskRow*> waiting{};  // With the reason in `why`.
  // These run until their stop delay is over. They are not listed, so that they get no requests.
  std::vector<const wire::TaskRow*> retired{};
  const ScalingDecision* scaling = nullptr;  // Set if `deployment` scaled or removed the app.
  std::map<JobId, const JobRecord*> jobs{};  // The jobs of its tasks.
  std::set<const wire::TaskRow*> ready{};    // A subset of `tasks`.
  std::string team{};                        // See `team_note`.
};

// The definition of a version, or null if it was not created through this API.
Json definition_of(const ServiceVersion&, const char* note);
// Identifies a version: the time of its deployment.
std::string version_of(const ServiceVersion&);

// Dependencies of groups, by group.
using GroupDependencies = std::map<std::string, std::set<std::string>>;

// Returns the dependencies of the app's groups, as they were when it was deployed.
GroupDependencies noted_groups(const App&);

class Reading {
 public:
  // Has the services of the scope's project that `rights` may view. The view must outlive this
  // object.
  Reading(const operators::View&, const registry::CallerRights& rights, TeamScope = {});
  Reading(const Reading&) = delete;
  Reading& operator=(const Reading&) = delete;

  const std::vector<App>& apps() const { return apps_; }  // Sorted by their ids.
  // Returns removed apps that still have instances.
  const std::vector<App>& leaving() const { return leaving_; }
  const App* find(std::string_view id) const;  // Null: there is none.
  bool may_view_agents() const { return may_view_agents_; }
  const operators::View& view() const { return view_; }
  // Groups that exist whether apps are in them or not.
  const GroupDependencies& stored_groups() const { return stored_groups_; }
  // True if the group was made, or an app is in it.
  bool has_group(std::string_view id) const;
  GroupDependencies group_dependencies() const;

  const TeamScope& scope() const { return scope_; }
  std::string service_named(std::string_view id) const;  // With the project's prefix.
  // Roles share the default project, but each has its own groups.
  bool shares_groups(const App&) const;
  // True if the caller has no right for the app, so that changes of groups pass it by.
  bool is_hidden(const App&) const;
  // True if only a request that names the app or its group removes it.
  bool is_protected(const App&) const;

 private:
  const operators::View& view_;
  const TeamScope scope_;
  const bool may_view_agents_;
  wire::ServiceRows services_;
  wire::TaskRows tasks_;
  std::vector<App> apps_;
  std::vector<App> leaving_;
  GroupDependencies stored_groups_;
};

}  // namespace cluster::marathon
