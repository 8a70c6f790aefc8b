#include "base/files/host_paths.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <set>
#include <sstream>
#include <string_view>

#include "base/files/owned_file.hpp"
#include "base/files/whole_file.hpp"
#include "cluster/project_names.hpp"

namespace cluster::agentlib {
namespace {

constexpr const char* grants_marker = "_agent";
constexpr const char* read_only_mark = "ro ";
constexpr std::string_view map_ids_mark = ":map-ids";

std::string grants_directory(const std::string& directory) { return directory + "/host-paths/"; }

std::vector<std::string> paths_of_grant(const std::string& directory, const HostPathUser& user,
                                        const std::string& mark) {
  std::istringstream lines(read_file(grants_directory(directory) + user.project).value_or(""));
  std::vector<std::string> paths;
  std::string role;
  if (!std::getline(lines, role) || !(user.role + "/").starts_with(role + "/")) return paths;
  for (std::string line; std::getline(lines, line);) {
    if (line.starts_with(mark + "/")) paths.push_back(line.substr(mark.size()));
  }
  return paths;
}

}  // namespace

void mark_agent_directory(const std::string& directory, const AgentId& agent) {
  ::mkdir(grants_directory(directory).c_str(), 0700);
  if (!may_grant_host_paths(directory, agent))
    write_file(grants_directory(directory), grants_marker, agent.value(), {});
}

bool may_grant_host_paths(const std::string& directory, const AgentId& agent) {
  return read_file(grants_directory(directory) + grants_marker, agent.value().size()) ==
         agent.value();
}

bool is_own_rootless_agent(const std::string& directory) {
  struct stat status {};
  return ::stat((grants_directory(directory) + grants_marker).c_str(), &status) == 0 &&
         status.st_uid == ::geteuid() && status.st_uid != 0;
}

bool is_on_other_machine(const std::string& directory, const AgentId& agent) {
  constexpr std::size_t marker_size_max = 4096;
  if (const auto id = read_file(grants_directory(directory) + grants_marker, marker_size_max))
    return *id != agent.value();
  return ::access(directory.c_str(), F_OK) != 0 && errno != EACCES;
}

std::optional<std::string> grantable_path(const std::string& path, const std::string& application) {
  std::filesystem::path shared = std::filesystem::path("/") / application;
  while (shared.has_relative_path() && !is_within_paths(path, {shared.string()}))
    shared = shared.parent_path();
  const auto expected =
      real_host_path(shared.string()) / std::filesystem::path(path).lexically_relative(shared);
  std::string real = real_host_path(path);
  if (expected.lexically_normal().lexically_relative(real) != ".") return std::nullopt;
  return real;
}

std::vector<std::string> granted_host_paths(const std::string& directory,
                                            const HostPathUser& user) {
  return paths_of_grant(directory, user, "");
}

std::vector<std::string> readable_host_paths(const std::string& directory,
                                             const HostPathUser& user) {
  return paths_of_grant(directory, user, read_only_mark);
}

Result<void> grant_host_paths(const std::string& directory, const HostPathUser& user,
                              const std::vector<std::string>& paths,
                              const std::vector<std::string>& readable) {
  std::string text = user.role + "\n";
  bool has_grown = false;
  for (const bool is_writable : {true, false}) {
    const std::string mark = is_writable ? "" : read_only_mark;
    const std::vector<std::string> before = paths_of_grant(directory, user, mark);
    std::set<std::string> all(before.begin(), before.end());
    for (const std::string& path : is_writable ? paths : readable) {
      if (!path.starts_with('/') || path.find('\n') != std::string::npos) {
        return Error{Errc::invalid_argument,
                     "a path that tasks may mount begins with / and has no line break, unlike \"" +
                         path + "\""};
      }
      has_grown |= all.insert(path).second;
    }
    for (const std::string& path : all) text += mark + path + "\n";
  }
  if (!has_grown) return {};
  const int code = write_file(grants_directory(directory), user.project, text, {.durable = true});
  if (code != 0) return system_error("write to " + grants_directory(directory), code);
  return {};
}

void revoke_host_paths(const std::string& directory, const std::string& project) {
  ::unlink((grants_directory(directory) + project).c_str());
  for (const std::string& name : job_grant_names(directory, project))
    ::unlink((grants_directory(directory) + job_grantee(project, name).project).c_str());
}

HostPathUser job_grantee(const std::string& project, const std::string& name) {
  return {.project = (project.empty() ? std::string(default_project) : project) + "." + name,
          .role = "*"};
}

std::vector<std::string> job_grant_names(const std::string& directory, const std::string& project) {
  const std::string prefix = job_grantee(project, "").project;
  std::vector<std::string> names;
  std::error_code error;
  for (std::filesystem::directory_iterator at(grants_directory(directory), error), last;
       !error && at != last; at.increment(error)) {
    const std::string file = at->path().filename().string();
    // A second dot marks a file that is being written.
    if (file.starts_with(prefix) && std::ranges::count(file, '.') == 1)
      names.push_back(file.substr(prefix.size()));
  }
  return names;
}

std::vector<std::string> paths_granted_to_job(const std::string& directory,
                                              const HostPathUser& user) {
  for (const std::string& name : job_grant_names(directory, user.project)) {
    if (unqualified_name(user.job).starts_with(name + "-"))
      return granted_host_paths(directory, job_grantee(user.project, name));
  }
  return {};
}

bool has_only_system_links(const std::string& path) {
  constexpr std::size_t links_max = 40;
  std::vector<std::filesystem::path> paths{path};
  for (std::size_t i = 0; i < paths.size(); ++i) {
    for (auto part = paths[i]; part.has_relative_path(); part = part.parent_path()) {
      struct stat status {};
      if (::lstat(part.c_str(), &status) != 0 || !S_ISLNK(status.st_mode)) continue;
      if (status.st_uid != 0 || paths.size() > links_max) return false;
      std::error_code ignored;
      paths.push_back(part.parent_path() / std::filesystem::read_symlink(part, ignored));
    }
  }
  return true;
}

std::string why_source_is_missing(const VolumeMount& mount) {
  const auto is_missing = [](const std::filesystem::path& path) {
    return ::access(path.c_str(), F_OK) != 0 && errno == ENOENT;
  };
  std::filesystem::path parent = real_host_path(mount.source);
  if (!is_missing(parent)) return {};
  if (!mount.create) return "does not exist";
  while (parent.has_relative_path() && is_missing(parent)) parent = parent.parent_path();
  if (::access(parent.c_str(), W_OK) == 0) return {};
  return "does not exist, and you may not create it in " + parent.string();
}

std::string real_host_path(const std::string& path) {
  std::error_code error;
  std::string real = std::filesystem::weakly_canonical(path, error).string();
  if (error) real = std::filesystem::path(path).lexically_normal().string();
  if (real.size() > 1 && real.ends_with('/')) real.pop_back();
  return real;
}

bool is_within_paths(const std::string& path, const std::vector<std::string>& directories) {
  return std::ranges::any_of(directories, [&](const std::string& one) {
    return one == "/" || path == one || path.starts_with(one + "/");
  });
}

std::vector<std::string> unmarked_host_paths(std::vector<std::string> host_paths) {
  for (std::string& path : host_paths) {
    if (path.ends_with(map_ids_mark)) path.resize(path.size() - map_ids_mark.size());
  }
  return host_paths;
}

bool may_map_ids(const std::string& path, const std::vector<std::string>& host_paths,
                 const std::string& directory, const HostPathUser& user) {
  std::vector<std::string> allowed;
  if (is_project_name(user.project)) allowed = granted_host_paths(directory, user);
  for (const std::string& one : host_paths) {
    if (one.ends_with(map_ids_mark))
      allowed.push_back(real_host_path(one.substr(0, one.size() - map_ids_mark.size())));
  }
  return is_within_paths(path, allowed);
}

}  // namespace cluster::agentlib
