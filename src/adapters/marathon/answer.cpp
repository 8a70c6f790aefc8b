#include "adapters/marathon/answer.hpp"

#include <algorithm>
#include <cctype>
#include <map>
#include <utility>
#include <vector>

#include "runtime/http/warning.hpp"

namespace cluster::marathon {
namespace {

int status_of(const Error& error, bool is_anonymous) {
  switch (error.code) {
    case Errc::invalid_argument: return 422;
    case Errc::too_large: return 413;
    case Errc::permission: return is_anonymous ? 401 : 403;
    case Errc::not_found: return 404;
    case Errc::already_exists:
    case Errc::failed: return 409;
    default: return 503;  // Also in the first seconds of a new cluster.
  }
}

// "/healthChecks/0/path" is "/healthChecks(0)/path" for Marathon.
std::string marathon_path(std::string_view pointer) {
  std::string path;
  while (!pointer.empty()) {
    const std::size_t end = std::min(pointer.find('/', 1), pointer.size());
    const std::string_view step = pointer.substr(1, end - 1);
    const bool is_index = !step.empty() && std::ranges::all_of(step, [](unsigned char c) {
      return std::isdigit(c) != 0;
    });
    path += is_index ? "(" + std::string(step) + ")" : "/" + std::string(step);
    pointer.remove_prefix(end);
  }
  return path.empty() ? "/" : path;
}

}  // namespace

HttpResponse answer(const Json& page, int status) {
  return {.status = status,
          .content_type = "application/json",
          .body = printed(page),
          .headers = {{"Cache-Control", "no-cache, no-store, must-revalidate"},
                      {"X-Content-Type-Options", "nosniff"}}};
}

HttpResponse refusal(int status, const std::string& message) {
  HttpResponse response = answer({{"message", message}}, status);
  if (status == 401) response.headers.emplace_back("WWW-Authenticate", "Basic realm=\"cluster\"");
  return response;
}

HttpResponse unknown(const std::string& kind, const std::string& name) {
  return refusal(404, kind + " '" + name + "' does not exist");
}

HttpResponse refusal(const Error& error, const Caller& caller) {
  const bool is_anonymous = caller.name.empty() && !caller.is_trusted;
  if (is_anonymous && error.code == Errc::permission) {
    return refusal(401,
                   "send an access token as the password of Basic authentication, or as "
                   "`Authorization: Bearer TOKEN`; `cluster tokens make` creates one. For clients "
                   "that cannot, `cluster apis env mesos` prints an address that needs none");
  }
  return refusal(status_of(error, is_anonymous),
                 error.context.empty() ? std::string(to_string(error.code)) : error.context);
}

bool has_refusal(const Findings& findings) {
  return std::ranges::any_of(findings, &Finding::is_refusal);
}

HttpResponse invalid(const Findings& findings) {
  std::map<std::string, std::vector<std::string>> errors;
  for (const Finding& finding : findings) {
    if (finding.is_refusal) errors[marathon_path(finding.place)].push_back(finding.what);
  }
  Json details = Json::array();
  for (const auto& [path, texts] : errors) details.push_back({{"path", path}, {"errors", texts}});
  return answer({{"message", "Object is not valid"}, {"details", std::move(details)}}, 422);
}

void add_warnings(const Findings& findings, HttpResponse& response) {
  for (const Finding& finding : findings) {
    if (finding.is_refusal) continue;
    http::add_warning(marathon_path(finding.place) + " " + finding.what, response);
  }
}

}  // namespace cluster::marathon
