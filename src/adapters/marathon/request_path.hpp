// The path and the parameters of a request to Marathon's API. Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "node/gateway/http.hpp"

namespace cluster::marathon {

using gateway::HttpRequest;

// True for paths that belong to this API: "/v2/..." and "/ping".
bool is_marathon_path(std::string_view path);

// "/v2/apps//shop/web/tasks/T" has the kind "apps", the id "/shop/web", the part "tasks" and the
// name "T". Ids may begin with a slash or not.
struct RequestPath {
  std::string kind{};
  std::string id{};  // "/" if the path has none.
  std::string
      part{};  // "tasks", "versions", "restart", "delay", "status", "instances" or "delete".
  std::string name{};     // The name of a task, a version or an instance.
  bool is_group = false;  // The id ends in "/*": all apps of a group.
};
RequestPath read_path(std::string_view path);

// All values of a parameter that may be repeated.
std::vector<std::string> values_of(const HttpRequest&, std::string_view parameter);
bool is_set(const HttpRequest&, const std::string& parameter);  // "true", or no value.

// Selects apps by their labels: "tier==web, env!=test, region in (eu, us), owner". Returns nothing
// for text that is no selector.
struct LabelRule {
  std::string label{};
  std::vector<std::string> values{};  // Empty: any value will do.
  bool is_negated = false;
};
bool read_selector(std::string_view text, std::vector<LabelRule>& rules);

}  // namespace cluster::marathon
