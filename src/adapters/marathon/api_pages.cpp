#include "adapters/marathon/api_pages.hpp"

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>
#include <vector>

#include "adapters/marathon/pages.hpp"
#include "adapters/marathon/path_id.hpp"

namespace cluster::marathon {
namespace {

bool has_labels(const Json& definition, const std::vector<LabelRule>& rules) {
  const Json labels = definition.value("labels", Json::object());
  return std::ranges::all_of(rules, [&](const LabelRule& rule) {
    const bool is_there = labels.is_object() && labels.contains(rule.label);
    if (rule.values.empty()) return is_there;
    const bool is_equal =
        is_there && std::ranges::any_of(rule.values, [&](const std::string& value) {
          return labels[rule.label] == value;
        });
    return is_equal != rule.is_negated;
  });
}

HttpResponse list_apps(const Reading& reading, const HttpRequest& request,
                       const std::string& group) {
  const auto parameter = [&](const char* name) {
    const auto found = request.parameters.find(name);
    return found == request.parameters.end() ? std::string() : found->second;
  };
  std::vector<LabelRule> labels;
  if (!read_selector(parameter("label"), labels)) {
    return refusal(400,
                   "Bad label selector; write label==value, label!=value, label in (a, b), "
                   "label notin (a, b) or label");
  }
  const std::vector<std::string> embed = values_of(request, "embed");
  Parts parts = read_parts(embed);
  if (embed.empty()) parts.counts = true;
  const std::string cmd = parameter("cmd");
  const std::string id = parameter("id");
  Json apps = Json::array();
  for (const App& app : reading.apps()) {
    const Json command = app.definition.value("cmd", Json(""));
    const bool has_command =
        cmd.empty() ||
        (command.is_string() && command.get<std::string>().find(cmd) != std::string::npos);
    const bool is_wanted = !app.is_pod && is_within(app.id, group) && has_command &&
                           app.id.find(id) != std::string::npos &&
                           has_labels(app.definition, labels);
    if (is_wanted) apps.push_back(app_page(reading, app, parts));
  }
  return answer({{"apps", std::move(apps)}});
}

HttpResponse versions_page(const App& app, const std::string& version) {
  Json versions = Json::array();
  const auto& all = app.row->record.versions;
  for (auto one = all.rbegin(); one != all.rend(); ++one) {
    if (version.empty()) versions.push_back(version_of(*one));
    if (version.empty() || version_of(*one) != version) continue;
    Json definition = definition_of(*one, app.is_pod ? pod_note : app_note);
    return answer(definition.is_object() ? definition : app.definition);
  }
  if (!version.empty()) return unknown("Version", version);
  return answer({{"versions", std::move(versions)}});
}

HttpResponse show_app(const Reading& reading, const RequestPath& path, const HttpRequest& request) {
  const App* app = reading.find(path.id);
  if (app == nullptr || app->is_pod) return unknown("App", path.id);
  if (path.part == "versions") return versions_page(*app, path.name);
  if (path.part == "tasks") {
    Json tasks = Json::array();
    for (const wire::TaskRow* task : app->tasks) tasks.push_back(task_page(*app, *task));
    return answer({{"tasks", std::move(tasks)}});
  }
  Parts parts = Parts::all();
  const Parts asked = read_parts(values_of(request, "embed"));
  parts.statistics = asked.statistics;
  parts.readiness = asked.readiness;
  return answer({{"app", app_page(reading, *app, parts)}});
}

HttpResponse show_pod(const Reading& reading, const RequestPath& path) {
  if (path.id == "/") {
    Json pods = Json::array();
    for (const App& app : reading.apps()) {
      if (app.is_pod) pods.push_back(path.part == "status" ? pod_status(app) : pod_page(app));
    }
    return answer(pods);
  }
  const App* pod = reading.find(path.id);
  if (pod == nullptr || !pod->is_pod) return unknown("Pod", path.id);
  if (path.part == "status") return answer(pod_status(*pod));
  if (path.part != "versions") return answer(pod_page(*pod));
  if (!path.name.empty()) return versions_page(*pod, path.name);
  Json versions = Json::array();
  for (const ServiceVersion& one : pod->row->record.versions) versions.push_back(version_of(one));
  return answer(versions);
}

HttpResponse show_group(const Reading& reading, const RequestPath& path,
                        const HttpRequest& request) {
  if (path.part == "versions" && path.name.empty()) {
    std::set<std::string, std::greater<>> versions;
    for (const App& app : reading.apps()) {
      if (!is_within(app.id, path.id)) continue;
      for (const ServiceVersion& one : app.row->record.versions) versions.insert(version_of(one));
    }
    return answer(Json(versions));
  }
  const auto page = group_page(reading, path.id, read_parts(values_of(request, "embed")));
  return page ? answer(*page) : unknown("Group", path.id);
}

HttpResponse list_tasks(const Reading& reading, const HttpRequest& request) {
  if (request.header("accept").starts_with("text/plain")) {
    return {.content_type = "text/plain; charset=utf-8", .body = tasks_text(reading)};
  }
  std::vector<std::string> wanted = values_of(request, "status");
  std::ranges::move(values_of(request, "status[]"), std::back_inserter(wanted));
  Json tasks = Json::array();
  for (const App& app : reading.apps()) {
    for (const wire::TaskRow* task : app.tasks) {
      const char* status = task->status.state == TaskState::running ? "running" : "staging";
      if (wanted.empty() || std::ranges::find(wanted, status) != wanted.end()) {
        tasks.push_back(task_page(app, *task));
      }
    }
  }
  return answer({{"tasks", std::move(tasks)}});
}

HttpResponse list_deployments(const Reading& reading) {
  Json deployments = Json::array();
  for (const Deployment& one : deployments_of(reading)) {
    deployments.push_back(deployment_page(one));
  }
  return answer(deployments);
}

}  // namespace

Page page_for(const RequestPath& path, const HttpRequest& request) {
  if (path.kind == "apps") {
    return [path, request](const Reading& reading) {
      const bool is_list = path.id == "/" || path.is_group;
      return is_list ? list_apps(reading, request, path.id) : show_app(reading, path, request);
    };
  }
  if (path.kind == "pods") {
    return [path](const Reading& reading) { return show_pod(reading, path); };
  }
  if (path.kind == "groups") {
    return [path, request](const Reading& reading) { return show_group(reading, path, request); };
  }
  if (path.kind == "tasks" && path.part.empty()) {
    return [request](const Reading& reading) { return list_tasks(reading, request); };
  }
  if (path.kind == "deployments") return list_deployments;
  if (path.kind == "queue") {
    const bool with_offers =
        std::ranges::count(values_of(request, "embed"), "lastUnusedOffers") > 0;
    return
        [with_offers](const Reading& reading) { return answer(queue_page(reading, with_offers)); };
  }
  if (path.kind == "plugins" && path.id == "/") {
    return [](const Reading&) { return answer({{"plugins", Json::array()}}); };
  }
  return nullptr;
}

}  // namespace cluster::marathon
