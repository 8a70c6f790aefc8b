#include "adapters/marathon/api.hpp"

#include <algorithm>
#include <utility>

#include "adapters/marathon/deployment_ids.hpp"
#include "adapters/marathon/document_changes.hpp"
#include "adapters/marathon/path_id.hpp"
#include "adapters/marathon/routes.hpp"
#include "adapters/marathon/task_metadata.hpp"
#include "api/lists/text.hpp"
#include "base/task/app_task_id.hpp"
#include "master/driver.hpp"
#include "master/operator/service.hpp"
#include "master/replica/driver.hpp"
#include "master/state/access_control.hpp"
#include "master/state/access_objects.hpp"
#include "node/gateway/authentication.hpp"
#include "runtime/http/parameters.hpp"
#include "runtime/http/warning.hpp"

namespace cluster::marathon {
namespace {

// The version of Marathon whose API this is. Clients compare it.
constexpr const char* marathon_version = "1.11.24";

// DC/OS and its clients write "Authorization: token=..." instead of "Bearer ...".
void accept_token(HttpRequest& request) {
  constexpr std::string_view prefix = "token=";
  for (auto& [name, value] : request.headers) {
    if (name == "authorization" && value.starts_with(prefix)) {
      value = "Bearer " + value.substr(prefix.size());
    }
  }
}

}  // namespace

MarathonApi::MarathonApi(const gateway::MasterParts& parts, MarathonSettings settings,
                         std::function<gateway::LeaderNews()> leader)
    : parts_(parts), settings_(std::move(settings)), leader_(std::move(leader)), events_(parts) {}

bool MarathonApi::is_ready(const HttpRequest& request) const {
  return request.path == "/ping" || has_ready_leader(parts_, leader_(), request);
}

void MarathonApi::handle(HttpRequest request, std::shared_ptr<HttpReply> reply) {
  if (request.path == "/ping") {
    return reply->respond({.content_type = "text/plain; charset=utf-8", .body = "pong"});
  }
  accept_token(request);
  const ClusterState& state = parts_.registry.state();
  auto caller = gateway::admit(request, settings_.admission, state, parts_.host.wall_now(),
                               parts_.master.token_keys());
  if (!caller) return reply->respond(refusal(401, caller.error().context));
  auto call = std::make_shared<Call>(Call{
      .path = read_path(request.path), .caller = *std::move(caller), .reply = std::move(reply)});
  call->request = std::move(request);
  const registry::AccessControl access(state);
  const auto refuse_without = [&](Right right, const AccessObject& object) {
    std::string why = access.refusal(call->caller, right, object);
    const bool is_allowed =
        object == AccessObject() ? access.rights_of(call->caller).allows_some(right) : why.empty();
    if (!is_allowed) {
      call->reply->respond(refusal(Error{Errc::permission, std::move(why)}, call->caller));
    }
    return !is_allowed;
  };
  const std::string& kind = call->path.kind;
  if (is_reading(call->request)) {
    if (refuse_without(Right::view, {})) return;
    if (kind == "leader") return respond_leader(*call);
    if (!parts_.master.is_leading()) return redirect(*call);
    if (kind == "info") return respond_info(*call);
    if (kind == "eventSubscriptions") return respond_subscriptions(*call);
    if (kind == "events") {
      return events_.open(call->reply->stream({.content_type = "text/event-stream",
                                               .headers = {{"Cache-Control", "no-store"}}}),
                          gateway::caller_of(call->request), values_of(call->request, "event_type"),
                          call->request.address);
    }
    Page page = page_for(call->path, call->request);
    if (!page) return call->reply->respond(refusal(404, "There is no " + call->request.path));
    return read(*call, std::move(page), access.rights_of(call->caller));
  }
  if (!parts_.master.is_leading()) return redirect(*call);
  if (auto refused = refusal_of_route(call->request, call->path)) {
    return call->reply->respond(*std::move(refused));
  }
  call->reply = http::with_warning(
      std::move(call->reply), http::warning_of_parameters(call->request, parameters_of_changes()));
  if (kind == "leader") {
    if (!refuse_without(Right::members, {})) abdicate(call);
    return;
  }
  if (kind == "eventSubscriptions") {
    // Whoever names a URL lets this master send requests to it, as with an approval URL.
    if (!refuse_without(Right::run, {})) change_subscription(call);
    return;
  }
  const ChangeOptions options{.version = next_version(),
                              .force = is_set(call->request, "force"),
                              .dry_run = is_set(call->request, "dryRun")};
  Right right = Right::run;
  if (!planner_for(*call, Json(), options, right)) {
    return call->reply->respond(
        refusal(404, "There is no " + call->request.method + " " + call->request.path));
  }
  const bool is_one_app = kind != "groups" && !call->path.is_group && call->path.id != "/";
  const AccessObject object =
      is_one_app ? registry::object_of_service(state, service_of(call->path.id)) : AccessObject();
  if (refuse_without(right, object)) return;
  // Parsing a large body would stall the node thread.
  change(call, [call, options](const Reading& reading) -> Plan {
    const auto body =
        call->request.body.empty() ? Result<Json>(Json()) : parse_json(call->request.body);
    if (!body) return refusal(400, "Invalid JSON: " + body.error().context);
    Right checked = Right::run;
    return planner_for(*call, *body, options, checked)(reading);
  });
}

void MarathonApi::redirect(const Call& call) const {
  const gateway::LeaderNews news = leader_();
  if (!news.leader) return call.reply->respond(refusal(503, "There is no leader at present"));
  const std::string there = (settings_.is_secure ? "https://" : "http://") +
                            to_string(*news.leader) + call.request.target;
  call.reply->respond({.status = 307, .headers = {{"Location", there}}});
}

void MarathonApi::respond_leader(const Call& call) const {
  const gateway::LeaderNews news = leader_();
  if (!news.is_self && !news.leader) {
    return call.reply->respond(refusal(404, "There is no leader"));
  }
  call.reply->respond(
      answer({{"leader", to_string(news.is_self ? settings_.http : *news.leader)}}));
}

void MarathonApi::respond_info(const Call& call) const {
  const std::string url =
      (settings_.is_secure ? "https://" : "http://") + to_string(settings_.http);
  call.reply->respond(
      answer({{"name", settings_.cluster_name.empty() ? "marathon" : settings_.cluster_name},
              {"version", marathon_version},
              {"elected", true},
              {"leader", to_string(settings_.http)},
              {"frameworkId", apps_framework().value()},
              {"http_config", {{"http_port", settings_.http.port}}},
              {"zookeeper_config", Json::object()},
              {"marathon_config",
               {{"ha", true},
                {"framework_name", framework_name},
                {"hostname", settings_.http.host},
                {"mesos_leader_ui_url", url},
                {"webui_url", url}}}}));
}

std::string MarathonApi::next_version() {
  last_version_ = std::max(parts_.host.wall_now(), last_version_ + std::chrono::milliseconds(1));
  return operators::iso_text(last_version_);
}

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

void MarathonApi::read(const Call& call, Page page, const registry::CallerRights& rights,
                       bool with_waiting_tasks) {
  parts_.operators.read(
      [reply = call.reply, page = std::move(page), rights](const operators::View* view) {
        if (view == nullptr) {
          return reply->respond(refusal(503, "This master has stopped leading"));
        }
        // The notes of services may have been written by anybody.
        try {
          reply->respond(page(Reading(*view, rights)));
        } catch (const Json::exception& error) {
          reply->respond(
              refusal(500, std::string("A service has no valid definition: ") + error.what()));
        }
      },
      with_waiting_tasks ? operators::ViewDetail::waiting_tasks : operators::ViewDetail::basic);
}

void MarathonApi::change(const std::shared_ptr<Call>& call, const Planner& planner) {
  auto begin = lifeline_.guard(
      [this, call](std::shared_ptr<Changes> changes) { apply(call, std::move(changes), 0); });
  // Whoever may change an app need not be allowed to view it.
  parts_.operators.read([call, planner, begin, &host = parts_.host](const operators::View* view) {
    if (view == nullptr) {
      return call->reply->respond(refusal(503, "This master has stopped leading"));
    }
    try {
      Plan plan_made = planner(Reading(*view, registry::CallerRights::everything()));
      if (auto* response = std::get_if<HttpResponse>(&plan_made)) {
        return call->reply->respond(std::move(*response));
      }
      if (is_set(call->request, "dryRun")) {
        return call->reply->respond(
            refusal(400, "This change has no dry run; nothing was changed"));
      }
      auto changes = std::make_shared<Changes>(std::get<Changes>(std::move(plan_made)));
      host.post([begin, changes]() mutable { begin(changes); });
    } catch (const Json::exception& error) {
      call->reply->respond(
          refusal(422, std::string("The definition is not valid: ") + error.what()));
    }
  });
}

void MarathonApi::tell_listeners(const Call& call, const Changes& changes) {
  const std::string& method = call.request.method;
  const char* of_pods = method == "POST"  ? "pod_created_event"
                        : method == "PUT" ? "pod_updated_event"
                                          : "pod_deleted_event";
  for (const wire::AdminBody& request : changes.requests) {
    AppEvent event{.type = call.path.kind == "pods" ? of_pods : "api_post_event",
                   .fields = {{"clientIp", call.request.address}, {"uri", call.request.path}}};
    if (const auto* deploy = request.get_if<wire::DeployRequest>()) {
      event.services = {deploy->job.name};
      const auto app = deploy->settings.notes.find(app_note);
      if (app != deploy->settings.notes.end()) {
        if (auto definition = parse_json(app->second)) event.fields["appDefinition"] = *definition;
      }
    } else if (const auto* change = request.get_if<wire::ChangeServiceRequest>()) {
      event.services = {change->name};
    } else {
      continue;
    }
    events_.send(event);
  }
}

void MarathonApi::apply(const std::shared_ptr<Call>& call, std::shared_ptr<Changes> changes,
                        std::size_t next) {
  if (next == changes->requests.size()) return finish(call, changes);
  const auto* request = changes->requests[next].get_if<wire::ChangeServiceRequest>();
  if (request != nullptr && request->action == wire::ServiceAction::remove)
    events_.on_removal(request->name, deployment_in(request->reason));
  auto go_on = lifeline_.guard([this, call, changes, next] { apply(call, changes, next + 1); });
  parts_.operators.handle(
      {.body = changes->requests[next],
       .who = gateway::audit_name(call->caller),
       .cancel = {},
       .caller = call->caller},
      [call, changes, next, go_on, &host = parts_.host](const wire::AdminBody& response) {
        if (response.is<wire::Done>()) return host.post(go_on);
        const auto* failure = response.get_if<wire::Failure>();
        Error error = failure != nullptr
                          ? failure->error
                          : Error{Errc::no_leader, "this master has stopped leading"};
        if (next > 0) {
          error.context += "; " + std::to_string(next) + " of " +
                           std::to_string(changes->requests.size()) + " changes were made before";
        }
        call->reply->respond(refusal(error, call->caller));
      });
}

// Stores the groups after their apps.
void MarathonApi::finish(const std::shared_ptr<Call>& call,
                         const std::shared_ptr<Changes>& changes) {
  tell_listeners(*call, *changes);
  const registry::AccessControl access(parts_.registry.state());
  if (access.rights_of(call->caller).allows_some(Right::kill)) {
    for (const wire::AdminBody& kill : changes->kills) {
      parts_.operators.handle({.body = kill,
                               .who = gateway::audit_name(call->caller),
                               .cancel = {},
                               .caller = call->caller},
                              [](const wire::AdminBody&) {});
    }
  }
  const GroupEdit& groups = changes->groups;
  if (groups.empty()) return respond_after(*call, changes);
  std::vector<std::string> ids = groups.removed;
  for (const auto& [id, dependencies] : groups.made) ids.push_back(id);
  for (const std::string& id : ids) {
    std::string why = access.refusal(call->caller, Right::run, object_of_group(id));
    if (why.empty()) continue;
    // Whoever may only change some apps can't make their group last longer than these.
    if (!changes->requests.empty()) return respond_after(*call, changes);
    return call->reply->respond(refusal(Error{Errc::permission, std::move(why)}, call->caller));
  }
  change_document(
      parts_,
      {.document = groups_document,
       .what = "change group " + ids.front(),
       .caller = call->caller,
       .edit = [changes](std::string_view text) { return edit_groups(text, changes->groups); }},
      lifeline_.guard([this, call, changes](const Result<void>& result) {
        if (result) return respond_after(*call, changes);
        call->reply->respond(refusal(result.error(), call->caller));
      }));
}

void MarathonApi::respond_after(const Call& call, const std::shared_ptr<Changes>& changes) {
  read(
      call,
      [changes](const Reading& reading) {
        HttpResponse response = changes->respond(reading);
        add_warnings(changes->notes, response);
        return response;
      },
      registry::CallerRights::everything(), false);
}

}  // namespace cluster::marathon
