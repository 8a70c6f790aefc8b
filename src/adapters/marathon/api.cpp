#include "adapters/marathon/api.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "adapters/hosting/project_access.hpp"
#include "adapters/marathon/deployment_ids.hpp"
#include "adapters/marathon/document_changes.hpp"
#include "adapters/marathon/path_id.hpp"
#include "adapters/marathon/routes.hpp"
#include "adapters/marathon/task_metadata.hpp"
#include "api/lists/text.hpp"
#include "cluster/project_names.hpp"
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

}  // namespace

MarathonApi::MarathonApi(const gateway::MasterParts& parts, MarathonSettings settings,
                         std::function<gateway::LeaderNews()> leader)
    : parts_(parts), settings_(std::move(settings)), leader_(std::move(leader)), events_(parts) {}

bool MarathonApi::is_ready(const HttpRequest& request) const {
  return hosting::without_project(request.path) == "/ping" || has_ready_leader(parts_, leader_());
}

void MarathonApi::handle(HttpRequest request, std::shared_ptr<HttpReply> reply) {
  const std::string project = hosting::take_project(request);
  if (request.path == "/ping") {
    return reply->respond({.content_type = "text/plain; charset=utf-8", .body = "pong"});
  }
  const ClusterState& state = parts_.registry.state();
  auto caller = gateway::admit(request, settings_.admission, state, parts_.host.wall_now(),
                               parts_.master.token_keys());
  if (!caller) return reply->respond(refusal(401, caller.error().context));
  auto call = std::make_shared<Call>(Call{
      .path = read_path(request.path), .caller = *std::move(caller), .reply = std::move(reply)});
  call->request = std::move(request);
  // A follower may not know a new project yet.
  if (parts_.master.is_leading() && !select_team(*call, project)) return;
  const std::string& kind = call->path.kind;
  if (is_reading(call->request)) {
    if (!check_right(*call, Right::view)) return;
    if (kind == "leader") return respond_leader(*call);
    if (!parts_.master.is_leading()) return redirect(*call);
    if (kind == "info") return respond_info(*call);
    if (kind == "eventSubscriptions") return respond_subscriptions(*call);
    if (kind == "events") {
      return events_.open(call->reply->stream({.content_type = "text/event-stream",
                                               .headers = {{"Cache-Control", "no-store"}}}),
                          gateway::caller_of(call->request), values_of(call->request, "event_type"),
                          call->request.address, call->scope.project);
    }
    Page page = page_for(call->path, call->request);
    if (!page) return call->reply->respond(refusal(404, "There is no " + call->request.path));
    return read(*call, std::move(page), call->scope.rights);
  }
  if (!parts_.master.is_leading()) return redirect(*call);
  if (auto refused = refusal_of_route(call->request, call->path)) {
    return call->reply->respond(*std::move(refused));
  }
  call->reply = http::with_warning(
      std::move(call->reply), http::warning_of_parameters(call->request, parameters_of_changes()));
  if (kind == "leader") {
    if (check_right(*call, Right::members)) abdicate(call);
    return;
  }
  if (kind == "eventSubscriptions") {
    // Whoever names a URL lets this master send requests to it, as with an approval URL.
    if (check_right(*call, Right::run)) change_subscription(call);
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
  if (call->scope.project == every_project)
    return call->reply->respond(refusal(400, project_needed().context));
  if (!check_right(*call, right, object_of_change(*call))) return;
  // Parsing a large body would stall the node thread.
  change(call, [call, options](const Reading& reading) -> Plan {
    const auto body =
        call->request.body.empty() ? Result<Json>(Json()) : parse_json(call->request.body);
    if (!body) return refusal(400, "Invalid JSON: " + body.error().context);
    Right checked = Right::run;
    return planner_for(*call, *body, options, checked)(reading);
  });
}

bool MarathonApi::select_team(Call& call, const std::string& project) const {
  auto scope = select_scope(parts_.registry.state(), call.caller, project);
  if (!scope) {
    call.reply->respond(refusal(scope.error(), call.caller));
    return false;
  }
  call.scope = *std::move(scope);
  // Clients derive an app's id from that of its task, which has the project's prefix.
  const std::string prefix = "/" + call.scope.project + project_separator;
  if (!call.scope.project.empty() && call.path.id.starts_with(prefix) && call.path.id != prefix)
    call.path.id.replace(0, prefix.size(), "/");
  return true;
}

bool MarathonApi::check_right(const Call& call, Right right, const AccessObject& object) const {
  const registry::AccessControl access(parts_.registry.state());
  const bool is_any = object == AccessObject();
  if (is_any && access.rights_of(call.caller).allows_some(right)) return true;
  const auto denial = is_any && !call.scope.project.empty()
                          ? access.denial_without_object(call.caller, right)
                          : access.denial(call.caller, right, object);
  if (denial.empty()) return true;
  call.reply->respond(refusal(call.scope.explained(denial.as(Errc::permission)), call.caller));
  return false;
}

// Returns an empty object unless the path names one app.
AccessObject MarathonApi::object_of_change(const Call& call) const {
  if (call.path.kind == "groups" || call.path.is_group || call.path.id == "/") return {};
  const ClusterState& state = parts_.registry.state();
  const std::string service = qualified_name(call.scope.project, service_of(call.path.id));
  AccessObject object = registry::object_of_service(state, service);
  // The role of a new app is checked when its definition has been read.
  const std::set<std::string> roles = call.scope.roles_for(service);
  if (object.role.empty() && !roles.empty() &&
      !state.documents().contains(document_of_service(service)))
    object.role = *roles.begin();
  return object;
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
  const std::string role = call.scope.role();
  HttpResponse info =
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
                {"mesos_role", role.empty() ? "*" : role},
                {"webui_url", url}}}});
  // Clients reject unknown fields in the body.
  if (!call.scope.project.empty())
    info.headers.emplace_back("Marathon-Project", call.scope.project);
  call.reply->respond(std::move(info));
}

std::string MarathonApi::next_version() {
  last_version_ = std::max(parts_.host.wall_now(), last_version_ + std::chrono::milliseconds(1));
  return operators::iso_text(last_version_);
}

void MarathonApi::read(const Call& call, Page page, const registry::CallerRights& rights,
                       bool with_waiting_tasks) {
  parts_.operators.read(
      [reply = call.reply, page = std::move(page), rights,
       scope = call.scope](const operators::View* view) {
        if (view == nullptr) {
          return reply->respond(refusal(503, "This master has stopped leading"));
        }
        // The notes of services may have been written by anybody.
        try {
          reply->respond(page(Reading(*view, rights, scope)));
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
      Plan plan_made = planner(Reading(*view, registry::CallerRights::everything(), call->scope));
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
    events_.send(call.scope.project, event);
    if (event.fields.contains("appDefinition"))
      event.fields["appDefinition"]["id"] =
          id_in_project(every_project, event.services.front()).value_or("");
    events_.send(std::string(every_project), event);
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
        error = call->scope.explained(std::move(error));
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
    const AccessObject group = object_of_group(call->scope, id);
    // Whoever may only change some apps can't make their group last longer than these.
    if (!changes->requests.empty() && !access.allows(call->caller, Right::run, group))
      return respond_after(*call, changes);
    if (!check_right(*call, Right::run, group)) return;
  }
  change_document(
      parts_,
      {.document = groups_document_of(call->scope),
       .what = "change group " + qualified_name(call->scope.project, ids.front()),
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
