// Changes of groups. A group exists from when a client makes it until one removes it, and as long
// as an app is in it. Its dependencies are stored with it and with its apps.
#include <algorithm>
#include <cmath>
#include <set>
#include <utility>

#include "adapters/marathon/api_defaults.hpp"
#include "adapters/marathon/changes.hpp"
#include "adapters/marathon/path_id.hpp"
#include "base/task/spec_rules.hpp"

namespace cluster::marathon {
namespace {

// A group as a client wants it, with everything below it.
class GroupUpdate {
 public:
  GroupUpdate(const Reading& reading, Findings& findings)
      : reading_(reading), findings_(findings), dependencies_(reading.group_dependencies()) {}

  // `parent` is the group around it. A group keeps the apps of a list that it does not have.
  void read(const Json& group, const std::string& parent, const std::string& place) {
    ObjectReader in(group, place, findings_);
    const std::string id = absolute_id(in.text("id", parent), parent);
    if (id != "/") {
      // Everything below the group would get a copy of a wrong id, however long it is.
      if (std::string problem = problem_of_id(id); !problem.empty())
        return findings_.push_back({place + "/id", std::move(problem)});
      read_.insert(id);
    }
    if (in.take("dependencies") != nullptr) {
      dependencies_[id].clear();
      for (const std::string& other : in.texts("dependencies")) {
        dependencies_[id].insert(absolute_id(other, id));
      }
    }
    if (in.take("apps") != nullptr) replace(in, "apps", id, false);
    if (in.take("pods") != nullptr) replace(in, "pods", id, true);
    if (in.take("groups") != nullptr) {
      std::set<std::string> kept;
      in.each("groups", [&](const Json& inner, const std::string& at) {
        if (!inner.is_object() || !inner.value("id", Json()).is_string()) {
          findings_.push_back({at, "needs an id"});
          return;
        }
        kept.insert(absolute_id(inner["id"].get<std::string>(), id));
        read(inner, id, at);
      });
      // Other groups below this one are removed with their apps.
      const auto is_removed = [&](const std::string& inner) {
        return inner != id && is_within(inner, id) &&
               std::ranges::none_of(
                   kept, [&](const std::string& group_id) { return is_within(inner, group_id); });
      };
      remove([&](const App& app) { return is_removed(group_of(app.id)); });
      for (const auto& [inner, its] : reading_.stored_groups()) {
        if (is_removed(inner)) removed_.push_back(inner);
      }
    }
    in.skip({"version", "enforceRole"});
    in.finish(FindingKind::unknown_field);
    tolerate(findings_);
  }

  std::vector<Target> take_targets() { return std::move(targets_); }
  const GroupDependencies& dependencies() const { return dependencies_; }
  GroupEdit edit() const {
    GroupEdit change{.removed = removed_};
    for (const std::string& id : read_) {
      const auto its = dependencies_.find(id);
      change.made[id] = its == dependencies_.end() ? std::set<std::string>() : its->second;
    }
    return change;
  }

 private:
  // The group has exactly these apps.
  void replace(ObjectReader& in, const char* list, const std::string& group, bool is_pod) {
    std::set<std::string> wanted;
    in.each(list, [&](const Json& item, const std::string& place) {
      if (!item.is_object() || !item.value("id", Json()).is_string()) {
        findings_.push_back({place, "needs an id"});
        return;
      }
      const std::string id = absolute_id(item["id"].get<std::string>(), group);
      if (std::string problem = problem_of_id(id); !problem.empty()) {
        findings_.push_back({place + "/id", problem});
      } else if (group_of(id) != group) {
        findings_.push_back({place + "/id", "is not in the group " + group});
      }
      wanted.insert(id);
      Json definition = item;
      definition.erase("version");
      targets_.push_back({.id = id, .definition = std::move(definition), .is_pod = is_pod});
    });
    remove([&](const App& app) {
      return app.is_pod == is_pod && group_of(app.id) == group && !wanted.contains(app.id);
    });
  }

  template <class F>
  void remove(F is_removed) {
    for (const App& app : reading_.apps()) {
      if (is_removed(app) && !reading_.is_protected(app)) targets_.push_back({.id = app.id});
    }
  }

  const Reading& reading_;
  Findings& findings_;
  GroupDependencies dependencies_;
  std::vector<Target> targets_;
  std::set<std::string> read_;  // The groups that the client has described.
  std::vector<std::string> removed_;
};

// Adds the change of groups to a plan that changes something.
Plan with_groups(Plan plan, GroupEdit edit, const Findings& notes = {}) {
  if (auto* changes = std::get_if<Changes>(&plan)) {
    changes->groups = std::move(edit);
    changes->notes.insert(changes->notes.end(), notes.begin(), notes.end());
  }
  return plan;
}

std::vector<const App*> apps_in(const Reading& reading, const std::string& group) {
  std::vector<const App*> apps;
  for (const App& app : reading.apps()) {
    // The root also has the apps of other teams, of which the client may know nothing.
    const bool is_of_others = group == "/" && !app.team.empty() && !reading.shares_groups(app);
    if (is_within(app.id, group) && !is_of_others && !reading.is_hidden(app)) apps.push_back(&app);
  }
  return apps;
}

Plan plan_scaling(const Reading& reading, const std::string& id, const Json& factor,
                  const ChangeOptions& options) {
  if (!factor.is_number() || !(factor.get<double>() >= 0)) {
    return invalid({{"/scaleBy", "is a number, such as 1.5"}});
  }
  std::vector<Target> targets;
  for (const App* app : apps_in(reading, id)) {
    const double wanted = std::ceil(app->row->record.instances * factor.get<double>());
    if (wanted > rules::instances_max) {
      return invalid({{"/scaleBy", "gives " + app->id + " over " +
                                       std::to_string(rules::instances_max) + " instances"}});
    }
    Target target{.id = app->id, .definition = app->definition, .is_pod = app->is_pod};
    const auto instances = static_cast<std::uint32_t>(wanted);
    if (app->is_pod) {
      (*target.definition)["scaling"]["instances"] = instances;
    } else {
      (*target.definition)["instances"] = instances;
    }
    targets.push_back(std::move(target));
  }
  return plan_deployment(reading, std::move(targets), reading.group_dependencies(), options);
}

// Each app goes back to the version that it had at that time.
Plan plan_group_rollback(const Reading& reading, const std::string& id, const std::string& version,
                         const ChangeOptions& options) {
  std::vector<Target> targets;
  for (const App* app : apps_in(reading, id)) {
    if (app->is_foreign) continue;
    const ServiceVersion* latest = nullptr;
    for (const ServiceVersion& one : app->row->record.versions) {
      if (version_of(one) <= version) latest = &one;
    }
    if (latest == nullptr) {
      return refusal(422, "App '" + app->id + "' did not exist at '" + version +
                              "', or that version was forgotten; delete the app first");
    }
    Json definition = definition_of(*latest, app->is_pod ? pod_note : app_note);
    if (!definition.is_object()) continue;
    targets.push_back({.id = app->id, .definition = std::move(definition), .is_pod = app->is_pod});
  }
  return plan_deployment(reading, std::move(targets), reading.group_dependencies(), options);
}

}  // namespace

Plan plan_new_group(const Reading& reading, const Json& group, const ChangeOptions& options) {
  if (!group.is_object()) return invalid({{"", "is an object"}});
  const std::string id = absolute_id(text_in(group, "id"));
  if (id != "/" && reading.has_group(id)) {
    return refusal(409, "Group " + id + " is already created. Use PUT to change this group.");
  }
  Findings findings;
  GroupUpdate update(reading, findings);
  update.read(group, "/", "");
  if (has_refusal(findings)) return invalid(findings);
  Plan plan =
      with_groups(plan_deployment(reading, update.take_targets(), update.dependencies(), options),
                  update.edit(), findings);
  if (auto* changes = std::get_if<Changes>(&plan)) {
    changes->respond = [respond = std::move(changes->respond)](const Reading& after) {
      HttpResponse response = respond(after);
      if (response.status == 200) response.status = 201;
      return response;
    };
  }
  return plan;
}

Plan plan_group_update(const Reading& reading, const std::string& id, const Json& update,
                       const ChangeOptions& options) {
  if (!update.is_object()) return invalid({{"", "is an object"}});
  if (update.contains("scaleBy") && !update["scaleBy"].is_null()) {
    if (!reading.has_group(id)) return unknown("Group", id);
    return plan_scaling(reading, id, update["scaleBy"], options);
  }
  const bool has_parts = update.contains("apps") || update.contains("groups") ||
                         update.contains("pods") || update.contains("dependencies");
  const Json version = update.value("version", Json());
  if (version.is_string() && !has_parts) {
    if (!reading.has_group(id)) return unknown("Group", id);
    return plan_group_rollback(reading, id, version.get<std::string>(), options);
  }
  Findings findings;
  GroupUpdate changed(reading, findings);
  Json whole = update;
  whole["id"] = id;
  changed.read(whole, "/", "");
  if (has_refusal(findings)) return invalid(findings);
  std::vector<Target> targets = changed.take_targets();
  // Apps that stay as they are may get other dependencies.
  for (const App* app : apps_in(reading, id)) {
    const bool is_known = std::ranges::find(targets, app->id, &Target::id) != targets.end();
    if (is_known || app->is_foreign) continue;
    targets.push_back({.id = app->id, .definition = app->definition, .is_pod = app->is_pod});
  }
  return with_groups(plan_deployment(reading, std::move(targets), changed.dependencies(), options),
                     changed.edit(), findings);
}

Plan plan_group_removal(const Reading& reading, const std::string& id,
                        const ChangeOptions& options) {
  if (!reading.has_group(id)) return unknown("Group", id);
  std::vector<Target> targets;
  for (const App* app : apps_in(reading, id)) {
    // The root also has the services of job files, of which the client may know nothing.
    if (id != "/" || !app->is_foreign) targets.push_back({.id = app->id});
  }
  return with_groups(
      plan_deployment(reading, std::move(targets), reading.group_dependencies(), options),
      {.removed = {id}});
}

}  // namespace cluster::marathon
