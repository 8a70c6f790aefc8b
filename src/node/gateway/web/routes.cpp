#include "node/gateway/web/routes.hpp"

#include <algorithm>
#include <map>
#include <tuple>
#include <utility>
#include <vector>

#include "base/field_json.hpp"
#include "base/text/parse.hpp"
#include "node/gateway/option_names.hpp"
#include "node/gateway/web/calls/arguments.hpp"
#include "node/gateway/web/routes/route_table.hpp"

namespace cluster::gateway {
namespace {

// The sections of the HTTP reference. Others follow in alphabetical order.
constexpr std::string_view subject_order[] = {"Services",     "Jobs",
                                              "Schedules",    "Tasks",
                                              "Planning",     "Projects",
                                              "Agents",       "Roles and frameworks",
                                              "Volumes",      "Node pools",
                                              "Secrets",      "Permissions",
                                              "Certificates", "Sessions",
                                              "Masters",      "Keys",
                                              "Monitoring",   "Client libraries"};

// Other routes yield the objects of these queries as records of `Client`.
constexpr std::string_view queries_with_two_forms[] = {"agents",    "agent", "jobs",        "job",
                                                       "schedules", "roles", "reservations"};
// It is no parameter in OpenAPI, where an operation has one schema for its response.
constexpr std::string_view form_note =
    "With `?form=record`, the response is that of `Client`, as on other routes, and takes no "
    "filters.";

// Returns the route that calls the method of a query, or null.
const WebRoute* record_route_of(const WebRoute& query) {
  static const auto routes = [] {
    std::map<std::string_view, WebRoute> all;
    for (const std::string_view id : queries_with_two_forms) {
      WebRoute& route = all[id] = *std::ranges::find(web_routes(), id, &WebRoute::id);
      route.handler = WebHandler::method;
      if (id == "job") route.path = "jobs/{name}";
    }
    return all;
  }();
  const auto found = routes.find(query.id);
  return found == routes.end() ? nullptr : &found->second;
}

Result<void> check_record_query(const WebRoute& route, const WebCall& call) {
  for (const auto& [name, value] : call.request.parameters) {
    if (name != "form" && !name.starts_with('_') &&
        std::ranges::count(route.parameters, name, &RouteParameter::name) == 0)
      return Error{Errc::invalid_argument, "form=record cannot be combined with " + name};
  }
  return {};
}

std::vector<WebRoute> make_routes() {
  RouteTable table;
  add_workload_routes(table);
  add_resource_routes(table);
  add_access_routes(table);
  add_cluster_routes(table);
  add_request_routes(table);
  std::vector<WebRoute> routes = std::move(table).routes();
  for (const std::string_view id : queries_with_two_forms)
    std::ranges::find(routes, id, &WebRoute::id)->description = form_note;
  std::ranges::stable_sort(routes, {}, [](const WebRoute& route) {
    return std::tuple(std::ranges::find(subject_order, route.subject), route.subject,
                      route.method != "GET");
  });
  return routes;
}

// Lists check the names against their columns. An option without a value means "true" elsewhere,
// but as a filter it would select the rows that lack the field.
Result<void> check_filters(const WebRoute& route, const WebCall& call) {
  const std::string_view target = call.request.target;
  for (const std::string& word :
       route_words(target.substr(std::min(target.find('?'), target.size() - 1) + 1), '&')) {
    if (word.find('=') != word.npos || !is_option_name(word) ||
        std::ranges::count(route.parameters, word, &RouteParameter::name) > 0)
      continue;
    return Error{Errc::invalid_argument,
                 "the filter " + word + " needs a value: write " + word + "=VALUE"};
  }
  return {};
}

Result<void> check_parameters(const WebRoute& route, const WebCall& call, std::string* warning) {
  if (route.is_list) return check_filters(route, call);
  if (route.response == "redirect") return {};  // A provider adds its own to a login.
  http::KnownParameters known{.misplaced = {project_parameter.name},
                              .is_option = call.is_get() ? is_query_option_name : is_option_name};
  // These routes yield records anyway.
  if (route.uses_client() && call.parameter("form") == "record") known.strings.emplace_back("form");
  for (const RouteParameter& one : route.parameters) {
    (one.type == "boolean" ? known.flags : known.strings).push_back(one.name);
    if (const std::string name(one.name); one.is_required && call.parameter(name).empty()) {
      return Error{Errc::invalid_argument, call.request.path + " needs the parameter " + name};
    }
  }
  const auto inputs = inputs_of(route);
  for (const RouteInput& one : inputs) {
    if (one.segment) continue;
    auto& accepted = one.is_flag ? known.flags : known.strings;
    (call.is_get() ? accepted : known.misplaced).emplace_back(one.name);
  }
  const auto members =
      route.body != nullptr ? fields::names_of(*route.body) : std::vector<std::string>();
  known.misplaced.insert(known.misplaced.end(), members.begin(), members.end());
  std::string problem = http::problem_of_parameters(call.request, known);
  if (!problem.empty()) return Error{Errc::invalid_argument, std::move(problem)};
  if (warning != nullptr) *warning = http::warning_of_parameters(call.request, known);
  return {};
}

// A guard that is ignored would turn a conditional change into an unconditional one.
Result<void> check_guards(const WebRoute& route, const WebCall& call) {
  if (call.is_get()) return {};
  const auto guard = call.guard();
  if (!guard) return guard.error();
  const bool lacks_key = guard->is_users_key && !route.guards.key;
  if (!lacks_key && (!guard->has_revision || route.guards.revision)) return {};
  return Error{Errc::invalid_argument, call.request.path + " does not support the header " +
                                           (lacks_key ? "Idempotency-Key" : "If-Match")};
}

bool matches_path(std::string_view pattern, std::span<const std::string> path) {
  for (const std::string& segment : path) {
    const std::string_view wanted = pattern.substr(0, pattern.find('/'));
    if (wanted.empty() || (wanted.front() != '{' && wanted != segment)) return false;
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
  if (route.handler != WebHandler::change)
    return Error{Errc::not_found, call.request.path + " is no change"};
  return action_on_object(call, route.id);
}

}  // namespace

std::vector<std::string> route_words(std::string_view text, char separator) {
  return split<std::string>(text, {&separator, 1}, EmptyFields::drop);
}

std::span<const WebRoute> web_routes() {
  static const std::vector<WebRoute> routes = make_routes();
  return routes;
}

Result<const WebRoute*> find_route(const WebCall& call, std::string* warning) {
  const std::string method = call.is_get() ? "GET" : call.request.method;
  for (const WebRoute& route : web_routes()) {
    if (route.method != method || !matches_path(route.path, call.path)) continue;
    if (const WebRoute* other =
            call.parameter("form") == "record" ? record_route_of(route) : nullptr) {
      if (auto checked = check_record_query(*other, call); !checked)
        return std::move(checked).error();
      return other;
    }
    if (auto checked = check_parameters(route, call, warning); !checked)
      return std::move(checked).error();
    if (auto checked = check_guards(route, call); !checked) return std::move(checked).error();
    return &route;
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
  if (!change) return change;
  change->only_checks = http::flag_of(call.request, "check");
  const wire::ChangeGuard guard = *call.guard();  // `find_route` has checked it.
  // A dry run must not yield an earlier result, but the id of a job follows from the key.
  if (!change->only_checks || change->job) change->options.idempotency_key = guard.key;
  if (guard.has_revision) change->options.expected_revision = guard.revision;
  change->options.force |= http::flag_of(call.request, "force");
  return change;
}

}  // namespace cluster::gateway
