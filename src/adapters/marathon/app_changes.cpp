#include <algorithm>
#include <array>
#include <iterator>
#include <map>
#include <set>
#include <utility>

#include "adapters/marathon/api_defaults.hpp"
#include "adapters/marathon/app_ownership.hpp"
#include "adapters/marathon/app_roles.hpp"
#include "adapters/marathon/changes.hpp"
#include "adapters/marathon/conversion/app_conversion.hpp"
#include "adapters/marathon/deployment_ids.hpp"
#include "adapters/marathon/pages.hpp"
#include "adapters/marathon/path_id.hpp"
#include "adapters/marathon/service_ports.hpp"
#include "api/model/host_privileges.hpp"
#include "api/model/image_pins.hpp"
#include "base/task/spec_rules.hpp"
#include "cluster/project_names.hpp"

namespace cluster::marathon {
namespace {

// Clients send these back when they have read an app and changed something.
constexpr std::array read_only_fields = {
    "versionInfo",    "tasks",       "tasksStaged",     "tasksRunning", "tasksHealthy",
    "tasksUnhealthy", "deployments", "lastTaskFailure", "taskStats",    "readinessCheckResults"};

Json without_read_only(Json definition) {
  if (!definition.is_object()) return definition;
  for (const char* field : read_only_fields) definition.erase(field);
  for (auto at = definition.begin(); at != definition.end();) {
    at = at->is_null() ? definition.erase(at) : std::next(at);
  }
  return definition;
}

// Returns the fields that decide whether an app must be deployed again.
Json deployed_part(Json definition) {
  definition.erase("version");
  definition.erase("instances");
  definition.erase("scaling");
  return definition;
}

std::uint32_t instances_in(const Json& definition, bool is_pod) {
  Findings findings;  // The conversion reports them.
  const Json& holder = is_pod ? field_in(definition, "scaling") : definition;
  return ObjectReader(holder, "", findings).whole("instances", 1, rules::instances_max);
}

HttpResponse locked(const App& app) {
  return answer({{"message",
                  "App is locked by one or more deployments. Override with the option "
                  "'?force=true'. View details at '/v2/deployments/" +
                      app.deployment + "'."},
                 {"deployments", Json::array({{{"id", app.deployment}}})}},
                409);
}

bool is_locked(const App& app) {
  return app.activity == Activity::starting || app.activity == Activity::restarting;
}

HttpResponse unknown_app(const std::string& id) {
  return refusal(404, "App '" + id + "' does not exist");
}

bool forces_pull(const Json& definition) {
  const std::string text = printed(definition);
  return text.find("\"forcePullImage\":true") != text.npos ||
         text.find("\"forcePull\":true") != text.npos;
}

bool has_same_tasks(const App& current, const JobSpec& job) {
  if (current.job == nullptr) return false;
  StageSpec stage = job.stages.front();
  stage.instances = current.job->spec.stages.front().instances;
  if (has_confined_stage(current.job->spec)) confine_stage(stage, false);
  return stage == current.job->spec.stages.front();
}

// An earlier version of this program may have converted the current definition differently. If that
// definition and `job` mean the same tasks, `job` gets the stored ones, so that none restarts.
bool keep_stored_tasks(const TeamScope& scope, const App& current, bool is_resident, JobSpec& job) {
  Json definition = definition_of(*current.version, app_note);
  if (!definition.is_object()) return false;
  ConvertedService before = convert_app(definition, assigned_ports_of(&current), is_resident);
  assign_to_team(scope, &current, definition, before);
  settle_roles(&current, definition, before);
  add_api_defaults(definition, before);
  StageSpec& stage = job.stages.front();
  const std::uint32_t instances = before.job.stages.front().instances = stage.instances;
  if (stage != before.job.stages.front()) return false;
  stage = current.job->spec.stages.front();
  stage.instances = instances;
  return true;
}

// True if the app would get other volumes although the change does not add residency.
bool loses_volumes(const App& current, const Json& definition, const StageSpec& next) {
  const bool adds_residency =
      definition.contains("residency") && !current.definition.contains("residency");
  if (current.job == nullptr || adds_residency) return false;
  const StageSpec& now = current.job->spec.stages.front();
  return has_persistent_volume(now) && has_persistent_volume(next) &&
         now.settings.ordered != next.settings.ordered;
}

// Returns the version whose images the app keeps; null: its tags are looked up again.
const ServiceVersion* source_of_images(const Target& target, const App& current,
                                       const JobSpec& job) {
  if (target.is_restart) return forces_pull(*target.definition) ? nullptr : current.version;
  if (has_same_tasks(current, job)) return current.version;
  // A rollback sends the definition of an earlier version.
  for (const ServiceVersion& version : current.row->record.versions) {
    const bool is_named = target.definition->value("version", Json()) == version_of(version);
    if (is_named && version.number != current.version->number) return &version;
  }
  return nullptr;
}

// Each app gets a copy of its groups' dependencies, so a small request can make large ones.
constexpr std::size_t planned_bytes_max = 64u << 20;
constexpr std::size_t planned_app_bytes = 4u << 10;
constexpr std::size_t planned_name_bytes = 64;

// Collects the requests of one change.
class Planner {
 public:
  Planner(const Reading& reading, const GroupDependencies& groups, const ChangeOptions& options,
          const std::vector<Target>& targets)
      : reading_(reading),
        groups_(groups),
        options_(options),
        service_ports_(service_ports_elsewhere(reading)) {
    const auto add_app = [this](const std::string& id, const Json& definition) {
      ids_.insert(id);
      services_.insert(service_of(id));
      if (!definition.is_object()) return;
      const std::vector<std::uint32_t> ports = service_ports(definition);
      service_ports_.insert(ports.begin(), ports.end());
    };
    for (const App& app : reading.apps()) add_app(app.id, app.definition);
    for (const Target& target : targets) add_app(target.id, target.definition.value_or(Json()));
    is_single_ = targets.size() == 1;
  }

  void add(const Target& target) {
    if (planned_bytes_ > planned_bytes_max) {
      return refuse(refusal(
          422,
          "The apps of this change and their dependencies take over 64 MiB; change fewer at once"));
    }
    const App* current = reading_.find(target.id);
    if (current != nullptr && reading_.is_hidden(*current)) {
      return refuse(
          refusal(403, "The id '" + target.id + "' belongs to somebody else; choose another one"));
    }
    if (!target.definition) {
      if (current == nullptr) return refuse(unknown_app(target.id));
      if (is_locked(*current) && !options_.force) return refuse(locked(*current));
      return remove(*current);
    }
    for (const App& app : reading_.leaving()) {
      if (app.id != target.id) continue;
      return refuse(refusal(409, "App '" + app.id + "' is still being removed; try again soon"));
    }
    Json definition = without_read_only(*target.definition);
    definition["id"] = target.id;
    report(target.id, drop_unknown_fields(definition, target.is_pod));
    std::set<std::uint32_t> assigned = assigned_ports_of(current);
    if (!target.is_pod) {
      const std::vector<std::uint32_t> chosen = service_ports(definition);
      assign_service_ports(current, service_ports_, definition);
      for (const std::uint32_t port : service_ports(definition)) {
        if (std::ranges::find(chosen, port) == chosen.end()) assigned.insert(port);
      }
    }
    if (current == nullptr) return deploy(target, std::move(definition), nullptr, assigned);
    if (current->is_pod != target.is_pod) {
      return refuse(
          refusal(409, "'" + target.id + "' is " + (current->is_pod ? "a pod" : "an app")));
    }
    const std::uint32_t instances = instances_in(definition, target.is_pod);
    const bool has_changed =
        deployed_part(definition) != deployed_part(without_read_only(current->definition)) ||
        groups_around(target.id) != definition_of(*current->version, group_note);
    if (!has_changed && !target.is_restart && instances == current->row->record.instances) return;
    if (is_locked(*current) && !options_.force) return refuse(locked(*current));
    if (!has_changed && target.is_restart && current->is_foreign) {
      return add_step(target.id, "RestartApplication",
                      wire::ChangeServiceRequest{.name = current->service,
                                                 .action = wire::ServiceAction::restart});
    }
    if (!has_changed && !target.is_restart) {
      return add_step(target.id, "ScaleApplication",
                      wire::ChangeServiceRequest{.name = current->service,
                                                 .action = wire::ServiceAction::scale,
                                                 .number = instances,
                                                 .reason = deployment_reason(options_.version)});
    }
    if (current->is_foreign) {
      return refuse(refusal(422, "'" + target.id +
                                     "' is a service that was not created through "
                                     "this API; deploy its job file again with `cluster deploy`"));
    }
    deploy(target, std::move(definition), current, assigned);
  }

  Plan plan() {
    if (refusal_) return *std::move(refusal_);
    if (has_refusal(findings_)) return invalid(findings_);
    sort_by_dependencies();
    if (has_refusal(findings_)) return invalid(findings_);
    if (options_.dry_run) {
      Json steps = Json::array();
      for (const Step& step : steps_) {
        steps.push_back({{"actions", Json::array({{{"action", step.action}, {"app", step.id}}})}});
      }
      return answer({{"steps", std::move(steps)}});
    }
    Changes changes{.kills = std::move(kills_), .notes = std::move(findings_)};
    for (Step& step : steps_) changes.requests.push_back(std::move(step.request));
    return changes;
  }

 private:
  struct Step {
    std::string id;
    const char* action;
    wire::AdminBody request;
    std::vector<std::string> after{};  // Services that it depends on.
  };

  void refuse(HttpResponse response) {
    if (!refusal_) refusal_ = std::move(response);
  }

  void add_step(const std::string& id, const char* action, wire::AdminBody request) {
    steps_.push_back({.id = id, .action = action, .request = std::move(request)});
  }

  // Calls `take` with each group that the app is in, and with its dependencies.
  template <class F>
  void for_each_group(const std::string& id, F take) const {
    const App* app = reading_.find(id);
    const bool keeps_groups = app != nullptr && !reading_.shares_groups(*app);
    const GroupDependencies noted = keeps_groups ? noted_groups(*app) : GroupDependencies();
    const GroupDependencies& groups = keeps_groups ? noted : groups_;
    for (std::string group = id;; group = group_of(group)) {
      if (const auto found = groups.find(group); found != groups.end()) take(group, found->second);
      if (group == "/") return;
    }
  }

  // The dependencies of the groups that the app is in; null: there are none.
  Json groups_around(const std::string& id) const {
    Json around;
    for_each_group(id, [&](const std::string& group, const std::set<std::string>& dependencies) {
      if (!dependencies.empty()) around[group] = dependencies;
    });
    return around;
  }

  // An app depends on all apps of the groups on which its own groups depend.
  void add_group_dependencies(const std::string& id, std::vector<std::string>& depends_on) const {
    std::set<std::string> all(depends_on.begin(), depends_on.end());
    for_each_group(id, [&](const std::string&, const std::set<std::string>& dependencies) {
      for (const std::string& dependency : dependencies) {
        if (is_within(id, dependency)) continue;
        if (ids_.contains(dependency)) all.insert(service_of(dependency));
        for (auto other = ids_.lower_bound(dependency + "/");
             other != ids_.end() && is_within(*other, dependency); ++other)
          all.insert(service_of(*other));
      }
    });
    depends_on.assign(all.begin(), all.end());
  }

  void report(const std::string& id, Findings findings) {
    for (Finding& finding : findings) {
      if (!is_single_) finding.what += " (" + id + ")";
      findings_.push_back(std::move(finding));
    }
  }

  // Sets the definition's version. It stays, and instances go on, if nothing that concerns them has
  // changed. That includes instances which lack the API's defaults.
  ConvertedService convert(const Target& target, Json& definition, const App* current,
                           const std::set<std::uint32_t>& assigned) const {
    const bool is_resident = current != nullptr && current->job != nullptr &&
                             current->job->spec.stages.front().settings.ordered;
    const auto with_version = [&](const std::string& version) {
      definition["version"] = version;
      ConvertedService converted =
          target.is_pod ? convert_pod(definition) : convert_app(definition, assigned, is_resident);
      assign_to_team(reading_.scope(), current, definition, converted);
      settle_roles(current, definition, converted);
      return converted;
    };
    if (current != nullptr && current->job != nullptr && !target.is_restart) {
      ConvertedService same = with_version(version_of(*current->version));
      if (has_same_tasks(*current, same.job)) return same;
      add_api_defaults(definition, same);
      if (!target.is_pod && keep_stored_tasks(reading_.scope(), *current, is_resident, same.job))
        return same;
      if (!has_stop_delay_label(definition))
        same.job.stages.front().settings.stop_delay =
            current->job->spec.stages.front().settings.stop_delay;
      if (has_same_tasks(*current, same.job)) return same;
    }
    ConvertedService service = with_version(options_.version);
    add_api_defaults(definition, service);
    return service;
  }

  void remove(const App& app) {
    add_step(app.id, "StopApplication",
             wire::ChangeServiceRequest{.name = app.service,
                                        .action = wire::ServiceAction::remove,
                                        .reason = deployment_reason(options_.version)});
    std::ranges::move(kills_after_removal(app), std::back_inserter(kills_));
  }

  void deploy(const Target& target, Json definition, const App* current,
              const std::set<std::uint32_t>& assigned) {
    ConvertedService service = convert(target, definition, current, assigned);
    tolerate(service.findings);
    if (auto refused = refusal_of_role(reading_.scope(), target.id, service.job))
      return refuse(*std::move(refused));
    if (current != nullptr && loses_volumes(*current, definition, service.job.stages.front())) {
      service.findings.push_back({"/container/volumes",
                                  "would begin empty, because a single instance that is bound to a "
                                  "host has other volumes than a resident app; keep the constraint "
                                  "and the number of instances, or create another app"});
    }
    report(target.id, std::move(service.findings));
    auto& notes = service.settings.notes;
    notes[target.is_pod ? pod_note : app_note] = printed(definition);
    notes[deployment_note] = options_.version;
    if (!target.is_pod) notes[ports_note] = printed(Json{{"ports", assigned}});
    const Json around = groups_around(target.id);
    if (!around.is_null()) notes[group_note] = printed(around);
    resolve_groups(service_of(target.id), services_, service.settings.depends_on);
    add_group_dependencies(target.id, service.settings.depends_on);
    for (std::string& name : service.settings.depends_on)
      name = qualified_name(reading_.scope().project, name);
    std::vector<std::string> after = service.settings.depends_on;
    planned_bytes_ += planned_app_bytes;
    for (const auto& [name, note] : notes) planned_bytes_ += note.size();
    for (const std::string& name : after) planned_bytes_ += planned_name_bytes + name.size();
    check(target.id, service);
    const ServiceVersion* kept =
        current == nullptr ? nullptr : source_of_images(target, *current, service.job);
    ImagePins images;
    if (kept != nullptr) images = kept_images(service.job.stages.front().settings, kept->images);
    steps_.push_back({.id = target.id,
                      .action = current == nullptr ? "StartApplication" : "RestartApplication",
                      .request = wire::DeployRequest{.job = std::move(service.job),
                                                     .settings = std::move(service.settings),
                                                     .images = std::move(images)},
                      .after = std::move(after)});
  }

  // Applies the cluster's own rules, so that a change of several apps is refused before its first
  // request.
  void check(const std::string& id, const ConvertedService& service) {
    if (has_refusal(findings_)) return;
    JobSpec job = service.job;
    job.id = JobId(job.name + ".1");
    job.stages.front().instances = std::max(job.stages.front().instances, 1u);
    std::string problem = problem_of(job);
    if (problem.empty()) problem = problem_of(service.settings);
    if (!problem.empty()) findings_.push_back({"", "app " + id + ": " + problem});
  }

  // Apps on which others depend come first.
  void sort_by_dependencies() {
    std::map<std::string, std::vector<std::string>> after;
    for (const App& app : reading_.apps()) after[app.service] = app.version->settings.depends_on;
    for (const Step& step : steps_) after[reading_.service_named(step.id)] = step.after;
    std::vector<std::string> order;
    std::map<std::string, int> marks;  // 1: its dependencies are visited. 2: done.
    // Without recursion, because anybody may write a long chain.
    for (const Step& first : steps_) {
      std::vector<std::string> path{reading_.service_named(first.id)};
      while (!path.empty()) {
        const std::string service = path.back();
        if (marks[service] == 2) {
          path.pop_back();
          continue;
        }
        marks[service] = 1;
        bool is_done = true;
        for (const std::string& other : after[service]) {
          if (marks[other] == 2) continue;
          if (marks[other] == 1) {
            findings_.push_back({"/dependencies", "has a circle: " + service + " and " + other +
                                                      " depend on each other"});
            return;
          }
          path.push_back(other);
          is_done = false;
          break;
        }
        if (!is_done) continue;
        marks[service] = 2;
        order.push_back(service);
        path.pop_back();
      }
    }
    const auto place = [&](const Step& step) {
      return std::ranges::find(order, reading_.service_named(step.id)) - order.begin();
    };
    std::ranges::stable_sort(steps_, {}, place);
  }

  const Reading& reading_;
  const GroupDependencies& groups_;
  const ChangeOptions& options_;
  std::set<std::string> ids_;  // Includes the ids of new apps.
  std::set<std::string> services_;
  std::set<std::uint32_t> service_ports_;
  bool is_single_ = true;
  std::size_t planned_bytes_ = 0;
  std::vector<Step> steps_;
  std::vector<wire::AdminBody> kills_;
  Findings findings_;
  std::optional<HttpResponse> refusal_;
};

// Goes back to the definition of an earlier version.
Plan plan_rollback(const Reading& reading, const App& app, const std::string& version,
                   const ChangeOptions& options) {
  for (const ServiceVersion& one : app.row->record.versions) {
    if (version_of(one) != version) continue;
    Json definition = definition_of(one, app.is_pod ? pod_note : app_note);
    if (!definition.is_object()) break;
    Target target{.id = app.id, .definition = std::move(definition), .is_pod = app.is_pod};
    return plan_deployment(reading, {std::move(target)}, reading.group_dependencies(), options);
  }
  return refusal(404, "App '" + app.id + "' has no version '" + version + "'");
}

}  // namespace

Json merged(Json definition, const Json& update) {
  // Two fields that say the same in two ways. The one that is written replaces the other.
  constexpr std::array<std::pair<const char*, const char*>, 3> pairs = {
      {{"cmd", "args"}, {"portDefinitions", "ports"}, {"fetch", "uris"}}};
  const auto has = [&](const char* field) {
    return update.contains(field) && !update[field].is_null();
  };
  for (const auto& [one, other] : pairs) {
    if (has(one) && !has(other)) definition.erase(other);
    if (has(other) && !has(one)) definition.erase(one);
  }
  for (const auto& [name, value] : update.items()) {
    if (!value.is_null()) definition[name] = value;
  }
  return definition;
}

Plan plan_deployment(const Reading& reading, std::vector<Target> targets,
                     const GroupDependencies& dependencies, const ChangeOptions& options) {
  std::vector<std::string> ids;
  Planner planner(reading, dependencies, options, targets);
  for (const Target& target : targets) {
    ids.push_back(target.id);
    planner.add(target);
  }
  Plan plan = planner.plan();
  if (auto* changes = std::get_if<Changes>(&plan)) {
    changes->respond = [ids = std::move(ids), version = options.version](const Reading& after) {
      return deployment_answer(after, ids, version);
    };
  }
  return plan;
}

HttpResponse deployment_answer(const Reading& reading, const std::vector<std::string>& ids,
                               const std::string& request, int status) {
  std::string version;
  std::string deployment = request;
  bool is_found = false;
  for (const std::string& id : ids) {
    const App* app = reading.find(id);
    for (const App& leaving : reading.leaving()) {
      if (leaving.id == id) app = &leaving;
    }
    if (app == nullptr) continue;
    version = std::max(version, version_of(*app->version));
    is_found = is_found || app->deployment == request;
    // The restart of a service from a job file has no note, but a later time.
    if (app->is_foreign) deployment = std::max(deployment, app->deployment);
  }
  return answer({{"version", version.empty() ? request : version},
                 {"deploymentId", is_found ? request : deployment}},
                status);
}

Plan plan_new_app(const Reading& reading, Json app, const ChangeOptions& options) {
  if (!app.is_object()) return invalid({{"", "is an object"}});
  const std::string id = absolute_id(text_in(app, "id"));
  if (std::string problem = problem_of_id(id); !problem.empty()) return invalid({{"/id", problem}});
  if (reading.find(id) != nullptr) {
    return refusal(409, "An app with id [" + id + "] already exists.");
  }
  app.erase("version");
  Plan plan = plan_deployment(reading, {{.id = id, .definition = std::move(app)}},
                              reading.group_dependencies(), options);
  if (auto* changes = std::get_if<Changes>(&plan)) {
    changes->respond = [id](const Reading& after) {
      const App* made = after.find(id);
      if (made == nullptr) return unknown_app(id);
      return answer(app_page(after, *made, Parts::all()), 201);
    };
  }
  return plan;
}

Plan plan_updates(const Reading& reading, const Json& updates, bool keeps_others,
                  const ChangeOptions& options) {
  if (!updates.is_array()) return invalid({{"", "is a list of apps"}});
  std::vector<Target> targets;
  for (std::size_t i = 0; i < updates.size(); ++i) {
    const Json& update = updates[i];
    const std::string place = "/" + std::to_string(i);
    if (!update.is_object()) return invalid({{place, "is an object"}});
    const std::string whole = absolute_id(text_in(update, "id"));
    if (std::string problem = problem_of_id(whole); !problem.empty()) {
      return invalid({{place + "/id", problem}});
    }
    const App* app = reading.find(whole);
    Json definition = app != nullptr && keeps_others
                          ? merged(without_read_only(app->definition), update)
                          : update;
    definition.erase("version");
    targets.push_back({.id = whole, .definition = std::move(definition)});
  }
  return plan_deployment(reading, std::move(targets), reading.group_dependencies(), options);
}

Plan plan_update(const Reading& reading, const std::string& id, const Json& update,
                 bool keeps_others, const ChangeOptions& options) {
  if (!update.is_object()) return invalid({{"", "is an object"}});
  const App* app = reading.find(id);
  const Json version = update.value("version", Json());
  if (app != nullptr && version.is_string() && version != app->definition["version"]) {
    const bool has_others = std::ranges::any_of(update.items(), [](const auto& field) {
      return field.key() != "version" && field.key() != "id" && !field.value().is_null();
    });
    if (has_others) {
      return invalid({{"/version",
                       "is an earlier version, to which the app goes back; that may only be "
                       "combined with the id"}});
    }
    return plan_rollback(reading, *app, version.get<std::string>(), options);
  }
  Json whole = update;
  whole["id"] = id;
  Plan plan = plan_updates(reading, Json::array({std::move(whole)}), keeps_others, options);
  auto* changes = std::get_if<Changes>(&plan);
  if (changes != nullptr && app == nullptr) {
    changes->respond = [id, otherwise = options.version](const Reading& after) {
      return deployment_answer(after, {id}, otherwise, 201);
    };
  }
  return plan;
}

Plan plan_restart(const Reading& reading, const std::string& id, const ChangeOptions& options) {
  const App* app = reading.find(id);
  if (app == nullptr) return unknown_app(id);
  Target target{.id = id, .definition = app->definition, .is_pod = app->is_pod, .is_restart = true};
  return plan_deployment(reading, {std::move(target)}, reading.group_dependencies(), options);
}

Plan plan_removal(const Reading& reading, const std::string& id, const ChangeOptions& options) {
  return plan_deployment(reading, {{.id = id}}, reading.group_dependencies(), options);
}

Plan plan_pod(const Reading& reading, const std::string& id, Json pod,
              const ChangeOptions& options) {
  if (!pod.is_object()) return invalid({{"", "is an object"}});
  const bool is_new = id.empty();
  const std::string whole = is_new ? absolute_id(text_in(pod, "id")) : id;
  if (std::string problem = problem_of_id(whole); !problem.empty()) {
    return invalid({{"/id", problem}});
  }
  const App* current = reading.find(whole);
  if (is_new && current != nullptr) {
    return refusal(409, "A pod with id [" + whole + "] already exists.");
  }
  if (!is_new && current == nullptr) return refusal(404, "Pod '" + whole + "' does not exist");
  pod.erase("version");
  Plan plan =
      plan_deployment(reading, {{.id = whole, .definition = std::move(pod), .is_pod = true}},
                      reading.group_dependencies(), options);
  if (auto* changes = std::get_if<Changes>(&plan)) {
    changes->respond = [whole, is_new](const Reading& after) {
      const App* made = after.find(whole);
      if (made == nullptr) return refusal(404, "Pod '" + whole + "' does not exist");
      HttpResponse response = answer(pod_page(*made), is_new ? 201 : 200);
      response.headers.emplace_back("Marathon-Deployment-Id", made->deployment);
      return response;
    };
  }
  return plan;
}

}  // namespace cluster::marathon
