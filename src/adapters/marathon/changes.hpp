// Plans what a client of Marathon's API wants to change, as requests of this cluster's operators.
// Pure: it reads one view of the cluster.
//
// Every change of definitions goes through `plan_deployment`: it compares the wanted definitions
// with the present ones, and deploys, scales or removes only what differs.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "adapters/marathon/answer.hpp"
#include "adapters/marathon/reading.hpp"
#include "adapters/marathon/stored_settings.hpp"
#include "api/wire/admin_body.hpp"

namespace cluster::marathon {

// The requests are made one after the other. If one fails, the rest is not made.
struct Changes {
  std::vector<wire::AdminBody> requests{};
  std::vector<wire::AdminBody> kills{};  // Made after the requests. They may fail.
  GroupEdit groups{};                    // Made after the requests.
  Findings notes{};                      // Settings without an effect here.
  // Makes the response from the cluster after the changes.
  std::function<HttpResponse(const Reading&)> respond{};
};
// A response means that nothing is to be changed.
using Plan = std::variant<Changes, HttpResponse>;

struct ChangeOptions {
  std::string version{};  // For what is deployed now: "2026-01-31T12:00:00.123Z".
  bool force = false;     // Also replaces deployments that have not ended.
  bool dry_run = false;   // Only says what would be done.
};

// An app or pod as it shall be.
struct Target {
  std::string id{};
  std::optional<Json> definition{};  // None: it is removed.
  bool is_pod = false;
  bool is_restart = false;  // Also replaces instances that are up to date.
};

// `dependencies` are those of all groups.
Plan plan_deployment(const Reading&, std::vector<Target>, const GroupDependencies& dependencies,
                     const ChangeOptions&);

// Apps. `id` is absolute.
Plan plan_new_app(const Reading&, Json app, const ChangeOptions&);
// `keeps_others`: fields that the update does not have keep their values.
Plan plan_update(const Reading&, const std::string& id, const Json& update, bool keeps_others,
                 const ChangeOptions&);
Plan plan_updates(const Reading&, const Json& updates, bool keeps_others, const ChangeOptions&);
Plan plan_restart(const Reading&, const std::string& id, const ChangeOptions&);
Plan plan_removal(const Reading&, const std::string& id, const ChangeOptions&);

// Pods.
Plan plan_pod(const Reading&, const std::string& id, Json pod, const ChangeOptions&);

// Groups (group_changes.cpp).
Plan plan_new_group(const Reading&, const Json& group, const ChangeOptions&);
Plan plan_group_update(const Reading&, const std::string& id, const Json& update,
                       const ChangeOptions&);
Plan plan_group_removal(const Reading&, const std::string& id, const ChangeOptions&);

// Deployments and tasks (task_changes.cpp).

// Goes back to the versions before the deployment. `force`: all instances stay as they are.
Plan plan_deployment_end(const Reading&, const std::string& deployment, const ChangeOptions&);
// No other instance takes over the requests of a removed app, so its tasks skip the default stop
// delay, and its id is free again at once.
std::vector<wire::AdminBody> kills_after_removal(const App&);
struct KillOptions {
  bool scale = false;        // Also reduces the number of instances.
  bool wipe = false;         // Also removes persistent volumes.
  std::string deployment{};  // The id for `scale`.
};
Plan plan_kill(const Reading&, const std::vector<std::string>& tasks, const KillOptions&);
// Kills tasks of an app: all, or the one that is named, and only those on `host` unless it is
// empty.
Plan plan_task_removal(const Reading&, const std::string& app, const std::string& task,
                       const std::string& host, const KillOptions&);

// {"version": ..., "deploymentId": ...} of these apps. `request` is the deployment id of the
// change.
HttpResponse deployment_answer(const Reading&, const std::vector<std::string>& ids,
                               const std::string& request, int status = 200);

// Merges the fields of an update into a definition. Null removes nothing: it is like a missing one.
Json merged(Json definition, const Json& update);

}  // namespace cluster::marathon
