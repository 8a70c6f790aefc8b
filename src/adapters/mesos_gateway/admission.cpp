#include "adapters/mesos_gateway/admission.hpp"

#include <algorithm>
#include <array>
#include <string>
#include <utility>

#include "master/state/access_control.hpp"

namespace cluster::gateway {
namespace {

// Load balancers and clients that look for the leader ask these without credentials.
constexpr std::array<std::string_view, 3> open_endpoints = {"/health", "/version", "/redirect"};

HttpResponse unauthorized(std::string why) {
  HttpResponse response = refusal(401, std::move(why));
  response.headers.emplace_back("WWW-Authenticate", "Basic realm=\"cluster\"");
  return response;
}

}  // namespace

std::string_view without_master_prefix(std::string_view path) {
  constexpr std::string_view prefix = "/master/";
  return path.starts_with(prefix) ? path.substr(prefix.size() - 1) : path;
}

bool is_open_endpoint(std::string_view path) {
  return std::ranges::find(open_endpoints, without_master_prefix(path)) != open_endpoints.end();
}

std::optional<HttpResponse> refuse_mesos(HttpRequest& request, const AdmissionRules& rules,
                                         const ClusterState& state, WallTime now, SecretBox* keys) {
  const auto caller = admit(request, rules, state, now, keys);
  if (!caller) return unauthorized(caller.error().context);
  const registry::AccessControl access(state);
  const std::string_view path = request.path;
  if (is_open_endpoint(path)) return std::nullopt;
  std::string why;
  if (without_master_prefix(path) == "/api/v1/scheduler") {
    // For which roles, the master decides when the framework subscribes.
    if (access.rights_of(*caller).allows_some(Right::framework)) return std::nullopt;
    why = access.refusal(*caller, Right::framework, {});
  } else if (!access.rights_of(*caller).allows_some(Right::view)) {
    why = access.refusal(*caller, Right::view, {});
  }
  if (why.empty()) return std::nullopt;
  return caller->name.empty() ? unauthorized(std::move(why)) : refusal(403, std::move(why));
}

}  // namespace cluster::gateway
