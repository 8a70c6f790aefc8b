// Ends deployments and tasks.
#include <algorithm>
#include <iterator>
#include <map>
#include <set>
#include <utility>

#include "adapters/marathon/api_defaults.hpp"
#include "adapters/marathon/changes.hpp"
#include "adapters/marathon/deployment_ids.hpp"
#include "adapters/marathon/pages.hpp"
#include "base/task/app_task_id.hpp"

namespace cluster::marathon {
namespace {

using Action = wire::ServiceAction;

wire::ChangeServiceRequest undo(const App& app) {
  const ServiceRecord& service = app.row->record;
  if (app.scaling != nullptr)
    return {.name = app.service, .action = Action::scale, .number = app.scaling->from};
  if (app.activity == Activity::scaling && !service.decisions.empty()) {
    return {.name = app.service, .action = Action::scale, .number = service.decisions.back().from};
  }
  if (app.activity == Activity::scaling)
    return {.name = app.service, .action = Action::scale, .number = service.instances};
  // Before its first deployment, the app did not exist.
  return {.name = app.service,
          .action = app.activity == Activity::restarting ? Action::cancel : Action::remove};
}

// Ends the deployment, and all instances stay as they are.
wire::ChangeServiceRequest leave(const App& app) {
  return {.name = app.service, .action = Action::cancel, .number = app.row->record.deployment->to};
}

std::vector<const wire::TaskRow*> launched_tasks(const App& app) {
  std::vector<const wire::TaskRow*> tasks = app.tasks;
  tasks.insert(tasks.end(), app.retired.begin(), app.retired.end());
  return tasks;
}

}  // namespace

Plan plan_deployment_end(const Reading& reading, const std::string& id,
                         const ChangeOptions& options) {
  const bool force = options.force;
  for (const Deployment& deployment : deployments_of(reading)) {
    if (deployment.id != id) continue;
    Changes changes;
    std::vector<std::string> ids;
    std::string next = options.version;
    for (const App* app : deployment.apps) {
      if (app->activity == Activity::stopping) {
        return refusal(409, "App '" + app->id + "' is being removed, which cannot be undone");
      }
      if (force && app->activity == Activity::scaling) {
        return refusal(409, "App '" + app->id +
                                "' is being scaled, which cannot be left half done. Delete the "
                                "deployment without ?force=true, or scale the app again");
      }
      wire::ChangeServiceRequest request = force ? leave(*app) : undo(*app);
      request.reason = deployment_reason(options.version);
      if (request.action == Action::cancel) next = id;  // The deployment itself rolls back.
      if (request.action == Action::remove)
        std::ranges::move(kills_after_removal(*app), std::back_inserter(changes.kills));
      changes.requests.emplace_back(std::move(request));
      ids.push_back(app->id);
    }
    if (force) {
      changes.respond = [](const Reading&) { return answer(Json::object(), 202); };
      return changes;
    }
    changes.respond = [ids = std::move(ids), next](const Reading& after) {
      return deployment_answer(after, ids, next);
    };
    return changes;
  }
  return unknown("Deployment", id);
}

std::vector<wire::AdminBody> kills_after_removal(const App& app) {
  std::vector<wire::AdminBody> kills;
  if (app.is_foreign || has_stop_delay_label(app.definition)) return kills;
  for (const wire::TaskRow* task : launched_tasks(app)) {
    if (app.jobs.at(task->job->job)->spec.stages.front().settings.stop_delay == Duration())
      continue;
    kills.emplace_back(
        wire::KillTaskRequest{.framework = task->key.framework, .task = task->key.task});
  }
  return kills;
}

Plan plan_kill(const Reading& reading, const std::vector<std::string>& tasks,
               const KillOptions& options) {
  if (options.scale && options.wipe) {
    return refusal(400, "You cannot use scale and wipe at the same time.");
  }
  Changes changes;
  const std::set<std::string> named(tasks.begin(), tasks.end());
  Json killed = Json::array();
  std::map<const App*, std::uint32_t> counts;
  for (const App& app : reading.apps()) {
    for (const wire::TaskRow* task : launched_tasks(app)) {
      if (!named.contains(task->key.task.value()) && !named.contains(app_task_id(task->key.task)))
        continue;
      if (options.wipe && app.job != nullptr &&
          has_persistent_volume(app.job->spec.stages.front())) {
        return refusal(422, "App '" + app.id +
                                "' has a persistent volume; remove it with `cluster volumes` when "
                                "the app is scaled to 0");
      }
      if (std::ranges::count(app.retired, task) == 0) ++counts[&app];
      killed.push_back(task_page(app, *task));
      changes.requests.emplace_back(
          wire::KillTaskRequest{.framework = task->key.framework, .task = task->key.task});
    }
  }
  if (!options.scale) {
    changes.respond = [killed = std::move(killed)](const Reading&) {
      return answer({{"tasks", killed}});
    };
    return changes;
  }
  // Instances that are being killed are the first that a service gives up.
  std::vector<std::string> ids;
  for (const auto& [app, count] : counts) {
    const std::uint32_t instances = app->row->record.instances;
    changes.requests.emplace_back(
        wire::ChangeServiceRequest{.name = app->service,
                                   .action = Action::scale,
                                   .number = instances - std::min(instances, count),
                                   .reason = deployment_reason(options.deployment)});
    ids.push_back(app->id);
  }
  changes.respond = [ids = std::move(ids), id = options.deployment](const Reading& after) {
    return deployment_answer(after, ids, id);
  };
  return changes;
}

Plan plan_task_removal(const Reading& reading, const std::string& id, const std::string& task,
                       const std::string& host, const KillOptions& options) {
  const App* app = reading.find(id);
  if (app == nullptr) return unknown("App", id);
  std::vector<std::string> tasks;
  Json page;  // Describes the task that is named.
  for (const wire::TaskRow* row : task.empty() ? app->tasks : launched_tasks(*app)) {
    const std::string& name = row->key.task.value();
    const bool is_wanted = (task.empty() || is_id_of_app_task(task, row->key.task)) &&
                           (host.empty() || host == "*" || host == row->hostname);
    if (!is_wanted) continue;
    tasks.push_back(name);
    if (!task.empty()) page = task_page(*app, *row);
  }
  if (tasks.empty() && !task.empty()) return unknown("Task", task);
  Plan plan = plan_kill(reading, tasks, options);
  auto* changes = std::get_if<Changes>(&plan);
  if (changes != nullptr && !task.empty() && !options.scale) {
    changes->respond = [page](const Reading&) { return answer({{"task", page}}); };
  }
  return plan;
}

}  // namespace cluster::marathon
