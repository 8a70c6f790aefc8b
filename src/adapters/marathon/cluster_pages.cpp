// Pages about groups, deployments and the queue.
#include <algorithm>
#include <map>
#include <utility>

#include "adapters/marathon/deployment_ids.hpp"
#include "adapters/marathon/pages.hpp"
#include "adapters/marathon/path_id.hpp"
#include "adapters/marathon/unused_offers.hpp"
#include "api/lists/text.hpp"
#include "api/model/task_counts.hpp"
#include "base/reasons/reasons.hpp"
#include "base/text/parse.hpp"

namespace cluster::marathon {
namespace {

struct GroupNode {
  std::vector<const App*> apps{};
  std::map<std::string, GroupNode> groups{};  // By their whole ids.
};

GroupNode tree_below(const Reading& reading, const std::string& group) {
  GroupNode root;
  // Returns the node of a group, and makes those on the way to it.
  const auto node_of = [&](const std::string& inner) {
    GroupNode* at = &root;
    std::size_t end = group == "/" ? 0 : group.size();
    while (end < inner.size() && inner != "/") {
      end = std::min(inner.find('/', end + 1), inner.size());
      at = &at->groups[inner.substr(0, end)];
    }
    return at;
  };
  for (const App& app : reading.apps()) {
    if (app.id == group || !is_within(app.id, group)) continue;
    node_of(group_of(app.id))->apps.push_back(&app);
  }
  for (const auto& [id, dependencies] : reading.stored_groups()) {
    if (is_within(id, group)) node_of(id);
  }
  return root;
}

// Returns the page, and the latest version of an app in the group.
std::pair<Json, std::string> write_group(const Reading& reading, const std::string& id,
                                         const GroupNode& group,
                                         const GroupDependencies& dependencies,
                                         const Parts& parts) {
  std::string version;
  Json apps = Json::array(), pods = Json::array(), groups = Json::array();
  for (const App* app : group.apps) {
    version = std::max(version, app->definition["version"].get<std::string>());
    (app->is_pod ? pods : apps)
        .push_back(app->is_pod ? pod_page(*app) : app_page(reading, *app, parts));
  }
  for (const auto& [name, inner] : group.groups) {
    auto [page, latest] = write_group(reading, name, inner, dependencies, parts);
    version = std::max(version, latest);
    groups.push_back(std::move(page));
  }
  const auto its = dependencies.find(id);
  Json page = {{"id", id},
               {"apps", std::move(apps)},
               {"pods", std::move(pods)},
               {"groups", std::move(groups)},
               {"dependencies", its == dependencies.end() ? std::set<std::string>() : its->second},
               {"version", version.empty() ? "1970-01-01T00:00:00.000Z" : version}};
  return {std::move(page), std::move(version)};
}

const char* action_of(const App& app) {
  switch (app.activity) {
    case Activity::starting: return "StartApplication";
    case Activity::restarting: return "RestartApplication";
    case Activity::scaling: return "ScaleApplication";
    case Activity::stopping: return "StopApplication";
    case Activity::none: break;
  }
  return "ScaleApplication";
}

Json actions_of(const std::vector<const App*>& apps) {
  Json actions = Json::array();
  for (const App* app : apps) {
    actions.push_back({{"action", action_of(*app)}, {app->is_pod ? "pod" : "app", app->id}});
  }
  return actions;
}

Json root_group(const std::string& version, const Json& apps) {
  return {{"id", "/"},
          {"apps", apps},
          {"pods", Json::array()},
          {"groups", Json::array()},
          {"dependencies", Json::array()},
          {"version", time_of_deployment(version)}};
}

long seconds_left(const TypedReason& reason) {
  if (reason != reasons::restart_delay) return 0;
  return static_cast<long>(to_number<double>(reason.value("seconds")).value_or(0)) + 1;
}

}  // namespace

std::optional<Json> group_page(const Reading& reading, const std::string& group,
                               const Parts& parts) {
  if (!reading.has_group(group)) return std::nullopt;
  const GroupNode root = tree_below(reading, group);
  return write_group(reading, group, root, reading.group_dependencies(), parts).first;
}

std::vector<Deployment> deployments_of(const Reading& reading) {
  std::map<std::string, std::vector<const App*>> all;
  for (const auto* apps : {&reading.apps(), &reading.leaving()}) {
    for (const App& app : *apps) {
      if (app.activity != Activity::none) all[app.deployment].push_back(&app);
    }
  }
  std::vector<Deployment> deployments;
  for (auto& [id, apps] : all) deployments.push_back({.id = id, .apps = std::move(apps)});
  return deployments;
}

Json deployment_page(const Deployment& deployment) {
  Json apps = Json::array(), pods = Json::array();
  for (const App* app : deployment.apps) (app->is_pod ? pods : apps).push_back(app->id);
  const Json actions = actions_of(deployment.apps);
  return {{"id", deployment.id},
          {"version", time_of_deployment(deployment.id)},
          {"affectedApps", std::move(apps)},
          {"affectedPods", std::move(pods)},
          {"steps", Json::array({{{"actions", actions}}})},
          {"currentActions", actions},
          {"currentStep", 1},
          {"totalSteps", 1}};
}

Json plan_page(const std::string& id, const std::vector<const App*>& apps) {
  Json before = Json::array(), after = Json::array();
  for (const App* app : apps) {
    if (app->is_pod) continue;
    const auto& deployment = app->row->record.deployment;
    const ServiceVersion* old =
        deployment ? find_version(app->row->record, deployment->from) : nullptr;
    Json definition = old == nullptr ? Json() : definition_of(*old, app_note);
    if (definition.is_object()) before.push_back(std::move(definition));
    if (app->activity != Activity::stopping) after.push_back(app->definition);
  }
  return {{"id", id},
          {"version", time_of_deployment(id)},
          {"original", root_group(id, before)},
          {"target", root_group(id, after)},
          {"steps", Json::array({{{"actions", actions_of(apps)}}})}};
}

Json past_plan_page(const std::string& id, const char* action, const std::string& app) {
  const Json actions = Json::array({{{"action", action}, {"app", app}}});
  return {{"id", id},
          {"version", time_of_deployment(id)},
          {"original", root_group(id, Json::array())},
          {"target", root_group(id, Json::array())},
          {"steps", Json::array({{{"actions", actions}}})}};
}

Json queue_page(const Reading& reading, bool with_offers) {
  Json queue = Json::array();
  for (const App& app : reading.apps()) {
    // A deployment may wait for another service, and has launched nothing yet.
    const auto& deployment = app.row->record.deployment;
    const bool is_held = deployment && deployment->state == DeploymentState::waiting;
    // Tasks behind a long queue have no rows.
    const bool is_active = app.job != nullptr && app.job->state == JobState::active;
    const auto waiting = std::max<std::size_t>(
        app.waiting.size(), is_active ? cluster::count_tasks(*app.job).waiting : 0);
    if (waiting == 0 && !is_held) continue;
    std::map<std::string, std::uint32_t> reasons;
    long left = app.waiting.empty() ? 0 : seconds_left(wire::typed_reason_of(*app.waiting.front()));
    for (const wire::TaskRow* task : app.waiting) {
      ++reasons[task->why];
      left = std::min(left, seconds_left(wire::typed_reason_of(*task)));
    }
    if (is_held) ++reasons[deployment->message];
    const UnusedOffers unused = unused_offers(reading, app);
    Json rejected = unused.summary;  // The cluster's own reasons follow those of Marathon.
    for (const auto& [reason, count] : reasons) {
      rejected.push_back({{"reason", reason}, {"declined", count}, {"processed", count}});
    }
    const std::string since = operators::iso_text(app.version->deployed_at);
    Json item = {{"count", std::max<std::size_t>(waiting, 1)},
                 {"delay", {{"timeLeftSeconds", left}, {"overdue", left == 0}}},
                 {"since", since},
                 {"processedOffersSummary",
                  {{"processedOffersCount", unused.processed},
                   {"unusedOffersCount", unused.offers.size()},
                   {"rejectSummaryLastOffers", rejected},
                   {"rejectSummaryLaunchAttempt", rejected}}}};
    if (!unused.offers.empty())
      item["processedOffersSummary"]["lastUnusedOfferAt"] = unused.offers[0]["timestamp"];
    if (with_offers)
      item["lastUnusedOffers"] = reading.may_view_agents() ? unused.offers : Json::array();
    item[app.is_pod ? "pod" : "app"] = app.is_pod ? pod_page(app) : app_page(reading, app, Parts());
    queue.push_back(std::move(item));
  }
  return {{"queue", std::move(queue)}};
}

}  // namespace cluster::marathon
