#include "adapters/marathon/routes.hpp"

#include <algorithm>
#include <vector>

#include "adapters/marathon/answer.hpp"
#include "node/gateway/option_names.hpp"

namespace cluster::marathon {
namespace {

struct ChangeRoute {
  std::string_view shape;  // See `shape_of_path`.
  std::vector<std::string_view> methods;
  bool has_dry_run = false;
};

const std::vector<ChangeRoute>& change_routes() {
  static const std::vector<ChangeRoute> routes{
      {"apps", {"GET", "POST", "PUT", "PATCH"}, true},
      {"apps/ID", {"GET", "PUT", "PATCH", "DELETE"}, true},
      {"apps/ID/restart", {"POST"}},
      {"apps/ID/tasks", {"GET", "DELETE"}},
      {"apps/ID/tasks/NAME", {"DELETE"}},
      {"apps/ID/versions", {"GET"}},
      {"groups", {"GET", "POST", "PUT", "PATCH", "DELETE"}, true},
      {"groups/ID", {"GET", "POST", "PUT", "PATCH", "DELETE"}, true},
      {"groups/versions", {"GET"}},
      {"groups/ID/versions", {"GET"}},
      {"groups/versions/NAME", {"GET", "PUT", "PATCH"}, true},
      {"groups/ID/versions/NAME", {"GET", "PUT", "PATCH"}, true},
      {"pods", {"GET", "POST"}, true},
      {"pods/ID", {"GET", "PUT", "DELETE"}, true},
      {"pods/ID/instances", {"DELETE"}},
      {"pods/ID/instances/NAME", {"DELETE"}},
      {"deployments", {"GET"}},
      {"deployments/NAME", {"DELETE"}},
      {"tasks", {"GET"}},
      {"tasks/delete", {"POST"}},
      {"queue/ID/delay", {"DELETE"}},
      {"leader", {"GET", "DELETE"}},
      {"eventSubscriptions", {"GET", "POST", "DELETE"}},
  };
  return routes;
}

std::string shape_of_path(const RequestPath& path) {
  return path.kind + (path.id == "/" ? "" : "/ID") + (path.is_group ? "/*" : "") +
         (path.part.empty() ? "" : "/" + path.part) + (path.name.empty() ? "" : "/NAME");
}

}  // namespace

gateway::HttpResponse method_refusal(const HttpRequest& request, const std::string& allowed) {
  gateway::HttpResponse response =
      refusal(405, "There is no " + request.method + " " + request.path + "; use " + allowed);
  response.headers.emplace_back("Allow", allowed);
  return response;
}

// Clients send Marathon's parameters also to routes for which they mean nothing.
http::KnownParameters parameters_of_changes() {
  return {.flags = {"force", "dryRun", "scale", "wipe", "partialUpdate"},
          .strings = {"host", "callbackUrl", "embed", "_timestamp"},
          .is_option = gateway::is_option_name};
}

std::optional<gateway::HttpResponse> refusal_of_route(const HttpRequest& request,
                                                      const RequestPath& path) {
  const auto route = std::ranges::find(change_routes(), shape_of_path(path), &ChangeRoute::shape);
  if (route == change_routes().end())
    return refusal(404, "There is no " + request.method + " " + request.path);
  if (std::ranges::find(route->methods, request.method) == route->methods.end()) {
    std::string allowed;
    for (const std::string_view method : route->methods)
      allowed.append(allowed.empty() ? "" : ", ").append(method);
    return method_refusal(request, allowed);
  }
  const std::string problem = http::problem_of_parameters(request, parameters_of_changes());
  if (!problem.empty()) return refusal(400, problem);
  if (!is_set(request, "dryRun") || route->has_dry_run) return std::nullopt;
  return refusal(400, request.method + " " + request.path + " has no dry run; nothing was changed");
}

}  // namespace cluster::marathon
