#include "gateway/web/routes.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "wire/access_messages.hpp"
#include "wire/member_messages.hpp"
#include "wire/resource_messages.hpp"
#include "wire/schedule_messages.hpp"
#include "wire/task_messages.hpp"

namespace cluster::gateway {
namespace {

template <class Query>
wire::AdminBody plain_query(const WebCall&) {
  return Query{};
}
wire::AdminBody task_query(const WebCall& call) {
  return wire::GetTask{{FrameworkId(call.path[1]), TaskId(call.path[2])}};
}
wire::AdminBody job_query(const WebCall& call) { return wire::GetJob{.job = JobId(call.path[1])}; }
wire::AdminBody explanation_query(const WebCall& call) {
  return wire::GetExplanation{.name = call.path[1]};
}
wire::AdminBody instances_query(const WebCall& call) {
  return wire::GetInstances{.service = call.path[1]};
}

wire::AdminBody job_stop(const WebCall& call) { return wire::StopJobRequest{JobId(call.path[1])}; }
wire::AdminBody task_kill(const WebCall& call) {
  return wire::KillTaskRequest{FrameworkId(call.path[1]), TaskId(call.path[2])};
}
template <wire::ServiceAction action>
wire::AdminBody service_action(const WebCall& call) {
  return wire::ChangeServiceRequest{
      .name = call.path[1], .action = action, .is_forced = http::flag_of(call.request, "force")};
}
template <wire::ScheduleAction action>
wire::AdminBody schedule_action(const WebCall& call) {
  return wire::ChangeScheduleRequest{.name = call.path[1], .action = action};
}
template <AgentRecord::Service to>
wire::AdminBody agent_action(const WebCall& call) {
  return wire::ChangeAgentRequest{.agent = AgentId(call.path[1]), .to = to};
}
wire::AdminBody agent_removal(const WebCall& call) {
  return wire::ChangeAgentRequest{.agent = AgentId(call.path[1]),
                                  .to = wire::ChangeAgentRequest::Gone{}};
}
template <class Request>
wire::AdminBody removal_by_id(const WebCall& call) {
  return Request{call.path[1]};
}

WebRoute get_route(std::string_view path, WebHandler handler,
                   decltype(WebRoute::query) query = nullptr) {
  return {.method = "GET", .path = path, .handler = handler, .query = query};
}
WebRoute post_route(std::string_view path, decltype(WebRoute::action) read,
                    http::KnownParameters parameters = {}) {
  return {.method = "POST", .path = path, .action = read, .parameters = std::move(parameters)};
}
WebRoute post_route(std::string_view path, decltype(WebRoute::read_fields) read,
                    http::KnownParameters parameters = {}) {
  return {.method = "POST", .path = path, .read_fields = read, .parameters = std::move(parameters)};
}
WebRoute post_route(std::string_view path, decltype(WebRoute::read_file) read,
                    http::KnownParameters parameters = {}) {
  return {.method = "POST", .path = path, .read_file = read, .parameters = std::move(parameters)};
}

// A route may take `check` only if its request supports `operators::Request::is_dry_run`.
std::vector<WebRoute> make_routes() {
  const http::KnownParameters dry_run{.flags = {"check"}};
  return {
      get_route("session", WebHandler::session),
      get_route("login", WebHandler::login),
      get_route("login/callback", WebHandler::session),
      get_route("metrics/history", WebHandler::history, plain_query<wire::GetMetrics>),
      get_route("changes", WebHandler::changes),
      get_route("events", WebHandler::events),
      get_route("overview", WebHandler::overview, plain_query<wire::GetAgents>),
      get_route("demand", WebHandler::demand, plain_query<wire::GetTasks>),
      get_route("traffic", WebHandler::traffic, plain_query<wire::GetServices>),
      get_route("access", WebHandler::access, plain_query<wire::CheckAccess>),
      get_route("why/*", WebHandler::forward, explanation_query),
      get_route("agents", WebHandler::list, plain_query<wire::GetAgents>),
      get_route("tasks", WebHandler::list, plain_query<wire::GetTasks>),
      get_route("frameworks", WebHandler::list, plain_query<wire::GetFrameworks>),
      get_route("jobs", WebHandler::list, plain_query<wire::GetJobs>),
      get_route("schedules", WebHandler::list, plain_query<wire::GetSchedules>),
      get_route("roles", WebHandler::list, plain_query<wire::GetRoles>),
      get_route("reservations", WebHandler::list, plain_query<wire::GetBookings>),
      get_route("audit", WebHandler::list, plain_query<wire::GetAudit>),
      get_route("grants", WebHandler::list, plain_query<wire::GetAccess>),
      get_route("tokens", WebHandler::list, plain_query<wire::GetAccess>),
      get_route("agents/*", WebHandler::agent, plain_query<wire::GetAgents>),
      get_route("frameworks/*", WebHandler::framework, plain_query<wire::GetFrameworks>),
      get_route("jobs/*", WebHandler::forward, job_query),
      get_route("services", WebHandler::services, plain_query<wire::GetServices>),
      get_route("services/*", WebHandler::services, plain_query<wire::GetServices>),
      get_route("services/*/instances", WebHandler::instances, instances_query),
      get_route("tasks/*/*", WebHandler::forward, task_query),
      get_route("tasks/*/*/output", WebHandler::output),
      get_route("tasks/*/*/usage", WebHandler::usage),
      get_route("tasks/*/*/files", WebHandler::files),
      get_route("tasks/*/*/download", WebHandler::download),

      {.method = "POST", .path = "session", .handler = WebHandler::session},
      {.method = "DELETE", .path = "session", .handler = WebHandler::session},
      post_route("jobs", submitted_job, {.flags = {"check"}, .strings = {"param."}}),
      post_route("jobs/*/stop", job_stop, dry_run),
      post_route("jobs/*/retry", retry_of_job),
      post_route("jobs/*/scale", scale_of_service),
      post_route("services", deployed_job, {.flags = {"check", "force"}, .strings = {"param."}}),
      post_route("services/*/scale", scale_of_service, dry_run),
      post_route("services/*/rollback", rollback_of_service, {.flags = {"check", "force"}}),
      post_route("services/*/pause", service_action<wire::ServiceAction::pause>, dry_run),
      post_route("services/*/resume", service_action<wire::ServiceAction::resume>, dry_run),
      post_route("services/*/promote", service_action<wire::ServiceAction::promote>, dry_run),
      post_route("services/*/cancel", service_action<wire::ServiceAction::cancel>, dry_run),
      post_route("services/*/restart", service_action<wire::ServiceAction::restart>,
                 {.flags = {"check", "force"}}),
      post_route("services/*/remove", service_action<wire::ServiceAction::remove>, dry_run),
      post_route("schedules/*/pause", schedule_action<wire::ScheduleAction::pause>, dry_run),
      post_route("schedules/*/resume", schedule_action<wire::ScheduleAction::resume>, dry_run),
      post_route("schedules/*/run", schedule_action<wire::ScheduleAction::run>, dry_run),
      post_route("schedules/*/remove", schedule_action<wire::ScheduleAction::remove>, dry_run),
      post_route("plan", planned_change, {.strings = {"drain", "param."}}),
      post_route("tasks/*/*/kill", task_kill),
      post_route("agents/*/drain", agent_action<AgentRecord::Service::draining>),
      post_route("agents/*/deactivate", agent_action<AgentRecord::Service::deactivated>),
      post_route("agents/*/activate", agent_action<AgentRecord::Service::active>),
      post_route("agents/*/gone", agent_removal),
      post_route("roles/*/weight", weight_of_role),
      post_route("roles/*/quota", quota_of_role),
      post_route("grants", new_grant),
      post_route("grants/*/remove", removal_by_id<wire::RemoveGrantRequest>),
      post_route("tokens", new_token),
      post_route("tokens/*/remove", removal_by_id<wire::RemoveTokenRequest>),
  };
}

bool matches_path(std::string_view pattern, std::span<const std::string> path) {
  for (const std::string& segment : path) {
    const std::string_view wanted = pattern.substr(0, pattern.find('/'));
    if (wanted.empty() || (wanted != "*" && wanted != segment)) return false;
    pattern.remove_prefix(std::min(wanted.size() + 1, pattern.size()));
  }
  return pattern.empty();
}

std::string allowed_methods(const WebCall& call) {
  std::string methods;
  for (const WebRoute& route : web_routes()) {
    if (!matches_path(route.path, call.path)) continue;
    methods.append(methods.empty() ? "" : ", ")
        .append(route.method == "GET" ? "GET, HEAD" : route.method);
  }
  return methods;
}

// Names the methods of this path, or else the other actions on the same object.
std::string route_hint(const WebCall& call) {
  if (const std::string methods = allowed_methods(call); !methods.empty())
    return "; use " + methods;
  if (call.path.size() < 3) return {};
  const auto object = std::span(call.path).first(call.path.size() - 1);
  std::string hint;
  for (const WebRoute& route : web_routes()) {
    const std::size_t slash = route.path.rfind('/');
    if (route.method != "POST" || !matches_path(route.path.substr(0, slash), object)) continue;
    hint.append(hint.empty() ? "; the actions are " : ", ").append(route.path.substr(slash + 1));
  }
  return hint;
}

Result<WebChange> change_of_route(const WebRoute& route, const WebCall& call,
                                  const ReadJobFile& read_job) {
  if (route.read_file != nullptr) return route.read_file(call, read_job);
  if (route.read_fields != nullptr) return route.read_fields(call);
  if (route.action == nullptr) return Error{Errc::not_found, call.request.path + " is no change"};
  if (auto empty = expect_no_fields(call); !empty) return std::move(empty).error();
  return WebChange{.request = route.action(call)};
}

}  // namespace

std::span<const WebRoute> web_routes() {
  static const std::vector<WebRoute> routes = make_routes();
  return routes;
}

Result<const WebRoute*> find_route(const WebCall& call) {
  const std::string method = call.is_get() ? "GET" : call.request.method;
  for (const WebRoute& route : web_routes()) {
    if (route.method != method || !matches_path(route.path, call.path)) continue;
    if (call.is_get()) return &route;
    std::string problem = http::problem_of_parameters(call.request, route.parameters);
    if (problem.empty()) return &route;
    return Error{Errc::invalid_argument, std::move(problem)};
  }
  return Error{Errc::not_found,
               "there is no " + method + " " + call.request.path + route_hint(call)};
}

HttpResponse route_refusal(const WebCall& call, const Error& error) {
  HttpResponse response = json_refusal(error, call.caller);
  std::string methods = allowed_methods(call);
  if (error.code != Errc::not_found || methods.empty()) return response;
  response.status = 405;
  response.headers.emplace_back("Allow", std::move(methods));
  return response;
}

Result<WebChange> read_change(const WebCall& call, const ReadJobFile& read_job) {
  const auto route = find_route(call);
  if (!route) return route.error();
  auto change = change_of_route(**route, call, read_job);
  if (change) change->only_checks = http::flag_of(call.request, "check");
  return change;
}

}  // namespace cluster::gateway
