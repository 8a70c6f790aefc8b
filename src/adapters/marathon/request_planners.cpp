// Chooses the plan for the method and path of a change.
#include <algorithm>
#include <string>
#include <variant>
#include <vector>

#include "adapters/marathon/api.hpp"
#include "base/task/app_task_id.hpp"
#include "runtime/http/parameters.hpp"

namespace cluster::marathon {

MarathonApi::Planner MarathonApi::planner_for(const Call& call, const Json& body,
                                              const ChangeOptions& options, Right& right) {
  const RequestPath& path = call.path;
  const HttpRequest& request = call.request;
  const KillOptions kill{.scale = is_set(request, "scale"),
                         .wipe = is_set(request, "wipe"),
                         .deployment = options.version};
  if (path.kind == "apps") return app_planner(call, body, options, right);
  if (path.kind == "groups") return group_planner(call, body, options);
  if (path.kind == "pods" && path.part.empty()) {
    const bool is_new = request.method == "POST" && path.id == "/";
    if (request.method == "DELETE" && path.id != "/") {
      return [id = path.id, options](const Reading& reading) {
        Plan plan = plan_removal(reading, id, options);
        if (auto* changes = std::get_if<Changes>(&plan)) {
          changes->respond = [options](const Reading&) {
            HttpResponse response = answer(Json::object(), 202);
            response.headers.emplace_back("Marathon-Deployment-Id", options.version);
            return response;
          };
        }
        return plan;
      };
    }
    if (is_new || (request.method == "PUT" && path.id != "/")) {
      return [id = is_new ? "" : path.id, pod = body, options](const Reading& reading) {
        return plan_pod(reading, id, pod, options);
      };
    }
  }
  if (path.kind == "pods" && path.part == "instances" && request.method == "DELETE") {
    right = Right::kill;
    return
        [path, kill, ids = body, has_body = !request.body.empty()](const Reading& reading) -> Plan {
          const App* pod = reading.find(path.id);
          if (pod == nullptr || !path.name.empty() || !has_body)
            return plan_task_removal(reading, path.id, path.name, "", kill);
          if (!ids.is_array()) return refusal(400, "Send a list of the instances' ids");
          std::vector<std::string> tasks;
          for (const wire::TaskRow* row : pod->tasks) {
            for (const std::string& id : {row->key.task.value(), app_task_id(row->key.task)}) {
              if (std::find(ids.begin(), ids.end(), Json(id)) != ids.end()) tasks.push_back(id);
            }
          }
          if (tasks.size() != ids.size())
            return refusal(404, "Not all of these are instances of pod '" + path.id + "'");
          return plan_kill(reading, tasks, kill);
        };
  }
  if (path.kind == "deployments" && request.method == "DELETE") {
    return [id = path.name, options](const Reading& reading) {
      return plan_deployment_end(reading, id, options);
    };
  }
  if (path.kind == "tasks" && path.part == "delete" && request.method == "POST") {
    right = Right::kill;
    return [body, kill](const Reading& reading) -> Plan {
      Findings findings;
      ObjectReader in(body, "", findings);
      const std::vector<std::string> tasks = in.texts("ids");
      in.finish();
      return findings.empty() ? plan_kill(reading, tasks, kill) : invalid(findings);
    };
  }
  if (path.kind == "queue" && path.part == "delay" && request.method == "DELETE") {
    return [id = path.id](const Reading& reading) -> Plan {
      if (reading.find(id) == nullptr) return unknown("App", id);
      HttpResponse response{.status = 204};
      add_warnings({{"/delay", "is not reset; it is 10 s at most", false}}, response);
      return response;
    };
  }
  return nullptr;
}

MarathonApi::Planner MarathonApi::app_planner(const Call& call, const Json& body,
                                              const ChangeOptions& options, Right& right) {
  const RequestPath& path = call.path;
  const std::string& method = call.request.method;
  const bool keeps_others = method == "PATCH" || http::flag_of(call.request, "partialUpdate", true);
  if (path.id == "/" && method == "POST") {
    return [body, options](const Reading& reading) { return plan_new_app(reading, body, options); };
  }
  if (path.id == "/" && (method == "PUT" || method == "PATCH")) {
    return [body, keeps_others, options](const Reading& reading) {
      return plan_updates(reading, body, keeps_others, options);
    };
  }
  if (path.id == "/") return nullptr;
  if (path.part.empty() && (method == "PUT" || method == "PATCH")) {
    return [id = path.id, body, keeps_others, options](const Reading& reading) {
      return plan_update(reading, id, body, keeps_others, options);
    };
  }
  if (path.part.empty() && method == "DELETE") {
    ChangeOptions forced = options;  // Unlike every other change.
    forced.force = options.force || !call.request.parameters.contains("force");
    return [id = path.id, forced](const Reading& reading) {
      return plan_removal(reading, id, forced);
    };
  }
  if (path.part == "restart" && method == "POST") {
    return [id = path.id, options](const Reading& reading) {
      return plan_restart(reading, id, options);
    };
  }
  if (path.part == "tasks" && method == "DELETE") {
    right = Right::kill;
    const auto host = call.request.parameters.find("host");
    return [path, host = host == call.request.parameters.end() ? "" : host->second,
            kill = KillOptions{.scale = is_set(call.request, "scale"),
                               .wipe = is_set(call.request, "wipe"),
                               .deployment = options.version}](const Reading& reading) {
      return plan_task_removal(reading, path.id, path.name, host, kill);
    };
  }
  return nullptr;
}

MarathonApi::Planner MarathonApi::group_planner(const Call& call, const Json& body,
                                                const ChangeOptions& options) {
  const RequestPath& path = call.path;
  const std::string& method = call.request.method;
  if (method == "POST") {
    return [id = path.id, body, options](const Reading& reading) {
      Json group = body;
      if (id != "/" && group.is_object()) group["id"] = id;
      return plan_new_group(reading, group, options);
    };
  }
  if (method == "PUT" || method == "PATCH") {
    return [path, body, options](const Reading& reading) {
      const Json update = path.name.empty() ? body : Json{{"version", path.name}};
      return plan_group_update(reading, path.id, update, options);
    };
  }
  if (method != "DELETE") return nullptr;
  return [id = path.id, options](const Reading& reading) {
    return plan_group_removal(reading, id, options);
  };
}

}  // namespace cluster::marathon
