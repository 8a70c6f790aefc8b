#include "adapters/marathon/stored_settings.hpp"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "adapters/marathon/path_id.hpp"
#include "cluster/project_names.hpp"

namespace cluster::marathon {
namespace {

constexpr std::size_t groups_size_max = 256u << 10;
// Each may keep a connection busy until it times out, and the master has other requests to send.
constexpr std::size_t callbacks_max = 50;
constexpr std::ptrdiff_t project_callbacks_max = 10;
constexpr std::size_t url_size_max = 2000;

std::string problem_of_url(std::string_view url) {
  const std::string_view host = url.starts_with("http://")    ? url.substr(7)
                                : url.starts_with("https://") ? url.substr(8)
                                                              : std::string_view();
  if (host.empty() || host.starts_with('/')) {
    return "callbackUrl is missing, or no URL that begins with http:// or https://";
  }
  if (url.size() > url_size_max) return "callbackUrl has over 2000 bytes";
  const bool is_printable =
      std::ranges::all_of(url, [](char character) { return character > ' ' && character <= '~'; });
  return is_printable ? "" : "callbackUrl has spaces or other characters that no URL has";
}

}  // namespace

GroupDependencies read_groups(std::string_view text) {
  GroupDependencies groups;
  const Json stored = parse_object(text);
  for (const auto& [group, dependencies] : stored.items()) {
    const std::vector<std::string> its = texts_in(stored, group);
    groups[group] = {its.begin(), its.end()};
  }
  return groups;
}

AccessObject object_of_group(const TeamScope& scope, const std::string& group) {
  const std::string project = scope.project == every_project ? "" : scope.project;
  return {.role = scope.role(),
          .job = qualified_name(project, service_of(group) + "_"),
          .is_job = true};
}

std::string groups_document_of(const TeamScope& scope) {
  if (scope.project == every_project) return groups_document;
  if (!scope.project.empty()) return "marathon/project-groups/" + scope.project;
  const std::string role = scope.role();
  return role.empty() ? groups_document : "marathon/role-groups/" + role;
}

Result<std::string> edit_groups(std::string_view text, const GroupEdit& edit) {
  GroupDependencies groups = read_groups(text);
  std::erase_if(groups, [&](const auto& entry) {
    return std::ranges::any_of(
        edit.removed, [&](const std::string& removed) { return is_within(entry.first, removed); });
  });
  for (const auto& [group, dependencies] : edit.made) groups[group] = dependencies;
  std::string changed = printed(Json(groups));
  if (changed.size() > groups_size_max) {
    return Error{Errc::too_large, "the names of all groups take over 256 KiB"};
  }
  return changed;
}

std::vector<Callback> read_callbacks(std::string_view text) {
  std::vector<Callback> callbacks;
  const Json stored = parse_object(text);
  for (const auto& [url, owner] : stored.items()) {
    if (!owner.is_object()) continue;
    callbacks.push_back({.url = url,
                         .principal = text_in(owner, "principal"),
                         .groups = texts_in(owner, "groups"),
                         .token = text_in(owner, "token"),
                         .project = text_in(owner, "project"),
                         .project_id = text_in(owner, "project_id")});
  }
  return callbacks;
}

std::string callbacks_text(const std::vector<Callback>& callbacks) {
  Json all = Json::object();
  for (const Callback& one : callbacks) {
    all[one.url] = {{"principal", one.principal}, {"groups", one.groups}};
    if (!one.token.empty()) all[one.url]["token"] = one.token;
    if (!one.project.empty()) all[one.url]["project"] = one.project;
    if (!one.project_id.empty()) all[one.url]["project_id"] = one.project_id;
  }
  return printed(all);
}

Result<std::string> add_callback(std::string_view text, const Callback& callback) {
  if (std::string problem = problem_of_url(callback.url); !problem.empty()) {
    return Error{Errc::invalid_argument, std::move(problem)};
  }
  std::vector<Callback> callbacks = read_callbacks(text);
  std::erase_if(callbacks, [&](const Callback& one) { return one.url == callback.url; });
  if (callbacks.size() >= callbacks_max) {
    return Error{Errc::invalid_argument, "there are 50 callback URLs already; remove one first"};
  }
  if (!callback.project.empty() &&
      std::ranges::count(callbacks, callback.project, &Callback::project) >=
          project_callbacks_max) {
    return Error{Errc::invalid_argument,
                 "this project has 10 callback URLs already; remove one first"};
  }
  callbacks.push_back(callback);
  return callbacks_text(callbacks);
}

Result<std::string> remove_callback(std::string_view text, const std::string& url) {
  std::vector<Callback> callbacks = read_callbacks(text);
  if (std::erase_if(callbacks, [&](const Callback& one) { return one.url == url; }) == 0) {
    return Error{Errc::not_found, "there is no callback URL '" + url + "'"};
  }
  return callbacks_text(callbacks);
}

}  // namespace cluster::marathon
