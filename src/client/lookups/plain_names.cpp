// `JobApi::resolve_name`: finds the project of a name that has none.
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <string>
#include <utility>
#include <vector>
#include "client/lookups/feature_objects.hpp"
#include "client/lookups/missing_feature.hpp"
#include "client/start.hpp"
#include "cluster/project_names.hpp"

namespace cluster::calls {
namespace {

Op<std::string> resolve_plain_name(Call call, std::string name) {
  if (name.empty() || !project_of_name(name).empty()) co_return name;
  if (!call.project().empty()) co_return qualified_name(call.project(), name);
  const wire::GetProjects request{.having = name};
  const auto projects = co_await list_projects(call, request);
  if (!projects && projects.error().code != Errc::permission &&
      !is_feature_missing(projects.error()))
    co_return projects.error();
  if (!projects || projects->empty()) co_return name;
  std::vector<std::string> names;
  for (const ProjectInfo& project : *projects) {
    if (project.name == default_project) co_return name;
    names.push_back(qualified_name(project.name, name));
  }
  if (names.size() == 1) co_return names.front();
  co_return Error{Errc::invalid_argument, fmt::format("several projects have '{}'; name one: {}",
                                                      name, fmt::join(names, ", "))};
}

}  // namespace
}  // namespace cluster::calls

namespace cluster {

Op<std::string> Client::JobApi::resolve_name(std::string name) const {
  return calls::start(client_, calls::resolve_plain_name, std::move(name));
}

}  // namespace cluster
