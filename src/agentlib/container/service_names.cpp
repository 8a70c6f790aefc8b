#include "agentlib/container/service_names.hpp"

#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <set>
#include <sstream>
#include <string_view>
#include <system_error>
#include <vector>

#include "agentlib/container/hosts_file.hpp"
#include "agentlib/process/task_directory.hpp"
#include "base/files/whole_file.hpp"
#include "base/text/lower_case.hpp"
#include "cluster/project_names.hpp"

namespace cluster::agentlib {

namespace {

constexpr const char* names_directory = "/services";
constexpr const char* names_name = "hosts";
constexpr const char* problems_name = "problems";
constexpr const char* ports_name = "port_problems";
constexpr const char* traffic_name = "traffic";

std::vector<std::string> entries_of(const std::string& directory) {
  std::vector<std::string> entries;
  std::error_code error;
  for (std::filesystem::directory_iterator at(directory, error), end; !error && at != end;
       at.increment(error)) {
    entries.push_back(at->path().string());
  }
  return entries;
}

// Returns the lines without the names that a task's own lines have. Resolvers may return all
// addresses of a name, and that of the service first.
std::string lines_beside(std::string_view own, std::string_view lines) {
  std::set<std::string> taken;
  hosts_without(own, [&](const std::string& name) {
    taken.insert(lower_case(name));
    return true;
  });
  // The comment above the lines says which block the addresses are from.
  const std::size_t head =
      lines.starts_with('#') ? std::min(lines.find('\n') + 1, lines.size()) : 0;
  return std::string(lines.substr(0, head)) +
         hosts_without(lines.substr(head),
                       [&](const std::string& name) { return taken.contains(lower_case(name)); });
}

// Calls `use` with the first word of each line and with the rest.
template <class Use>
void for_each_entry(std::string_view lines, Use use) {
  while (!lines.empty()) {
    const std::string_view line = lines.substr(0, lines.find('\n'));
    lines.remove_prefix(std::min(line.size() + 1, lines.size()));
    const std::size_t space = std::min(line.find(' '), line.size());
    use(line.substr(0, space), line.substr(std::min(space + 1, line.size())));
  }
}

// Returns the lines as tasks of the project see them: other projects have only their longest names.
std::string lines_in_project(std::string_view project, std::string_view lines) {
  std::string text;
  for_each_entry(lines, [&](std::string_view address, std::string_view names) {
    const std::string_view owner = project_of_name(names);
    text += address;
    if (address == "#" || (project.empty() && owner.empty())) {
      text.append(" ").append(names).append("\n");
      return;
    }
    std::string name;
    for (std::istringstream words{std::string(names)}; words >> name;) {
      name = std::string(unqualified_name(name));
      if (owner == project) text += " " + name;
    }
    name = name.substr(0, name.rfind('.') + 1).append(owner.empty() ? default_project : owner);
    if (owner == project) text += " " + name + " " + name + ".svc";
    text += " " + name + ".svc.cluster.local\n";
  });
  return text;
}

int set_names(const std::string& hosts, const std::string& lines) {
  return set_end(hosts, service_names_mark, [&](std::string_view own) {
    const std::string_view mark = project_mark;
    const std::size_t at = own.rfind(mark);
    const std::string_view rest = at == own.npos ? "" : own.substr(at + mark.size());
    return lines_beside(own, lines_in_project(rest.substr(0, rest.find('\n')), lines));
  });
}

int store_if_changed(const std::string& agent_directory, const char* name,
                     const std::string& lines) {
  const std::string directory = agent_directory + names_directory;
  if (read_file(directory + "/" + name).value_or(std::string()) == lines) return 0;
  std::error_code error;
  std::filesystem::create_directories(directory, error);
  return error ? error.value() : write_file(directory, name, lines, {});
}

std::vector<wire::NameRow> traffic_rows(const std::string& file) {
  std::vector<wire::NameRow> rows;
  std::istringstream lines(read_file(file).value_or(std::string()));
  wire::NameRow row{.service = {}, .address = {}, .problem = {}, .client = "*"};
  while (lines >> row.service >> row.requests >> row.errors) rows.push_back(row);
  return rows;
}

}  // namespace

std::string services_directory(const std::string& agent_directory) {
  return agent_directory + names_directory;
}

std::vector<std::string> all_run_directories(const std::string& agent_directory) {
  std::vector<std::string> runs;
  for (const std::string& framework : entries_of(tasks_directory(agent_directory))) {
    for (const std::string& task : entries_of(framework)) runs.push_back(task + "/run");
  }
  return runs;
}

std::string service_names_file(const std::string& agent_directory) {
  return agent_directory + names_directory + "/" + names_name;
}

// Whoever changes the names updates only files that exist already, so this looks again after it has
// written.
int add_service_names(const std::string& hosts, const std::string& names_file) {
  std::string names = read_file(names_file).value_or(std::string());
  for (;;) {
    if (const int error = set_names(hosts, names)) return error;
    std::string now = read_file(names_file).value_or(std::string());
    if (now == names) return 0;
    names = std::move(now);
  }
}

int set_service_names(const std::string& agent_directory, const std::string& lines) {
  std::error_code error;
  std::filesystem::create_directories(agent_directory + names_directory, error);
  if (error) return error.value();
  int failed = write_file(agent_directory + names_directory, names_name, lines, {});
  if (failed != 0) return failed;
  const auto update = [&](const std::string& run) {
    // A task that has ended, or that does not know the names, has no such file or no mark.
    const int problem = set_names(run + "/hosts", lines);
    if (problem != 0 && problem != ENOENT) failed = problem;
  };
  for (const std::string& run : all_run_directories(agent_directory)) {
    update(run);
    for (const std::string& container : entries_of(run + "/containers")) update(container);
  }
  return failed;
}

// Resolvers run as another user, so the agent's umask must not apply to the directory or the table.
std::string make_dns_directory(const std::string& names_file) {
  const auto directory = std::filesystem::path(names_file).replace_filename("dns");
  std::error_code error;
  std::filesystem::create_directories(directory, error);
  ::chmod(directory.c_str(), 0755);
  return directory.string();
}

int set_dns_records(const std::string& agent_directory, const std::string& table) {
  const std::string directory = make_dns_directory(service_names_file(agent_directory));
  if (const int error = write_file(directory, "records", table, {})) return error;
  return ::chmod((directory + "/records").c_str(), 0644) == 0 ? 0 : errno;
}

int set_port_problems(const std::string& agent_directory, const std::string& lines) {
  return store_if_changed(agent_directory, ports_name, lines);
}

std::string port_problem_of(const std::string& names_file, const std::string& task) {
  const auto path = std::filesystem::path(names_file).replace_filename(ports_name);
  std::istringstream lines(read_file(path.string()).value_or(""));
  for (std::string service, job, why; std::getline(lines >> service >> job >> std::ws, why);) {
    if (task.starts_with(job + ".")) return why;
  }
  return {};
}

int set_name_problems(const std::string& agent_directory, const std::string& lines) {
  return store_if_changed(agent_directory, problems_name, lines);
}

int set_service_traffic(const std::string& agent_directory, const std::string& lines) {
  return store_if_changed(agent_directory, traffic_name, lines);
}

std::vector<wire::NameRow> names_of_service(const std::string& agent_directory,
                                            const std::string& service) {
  const std::string directory = agent_directory + names_directory + "/";
  if (service == "*") return traffic_rows(directory + traffic_name);
  const auto is_meant = [&](std::string_view name) {
    return name == service || (name.starts_with(service + "-") &&
                               name.ends_with("." + std::string(unqualified_name(service))));
  };
  std::vector<wire::NameRow> rows;
  const std::string names = read_file(directory + names_name).value_or(std::string());
  for_each_entry(names, [&](std::string_view address, std::string_view all) {
    // The last name is the longest one: "db.cluster".
    std::string_view name = all.substr(all.rfind(' ') + 1);
    name = name.substr(0, name.rfind('.'));
    if (address != "#" && is_meant(name)) {
      rows.push_back(
          {.service = std::string(name), .address = std::string(address), .problem = {}});
    }
  });
  const std::string problems = read_file(directory + problems_name).value_or(std::string());
  for_each_entry(problems, [&](std::string_view name, std::string_view why) {
    if (name == "*")
      return rows.push_back({.service = {}, .address = {}, .problem = std::string(why)});
    if (!is_meant(name)) return;
    const auto known = std::ranges::find(rows, name, &wire::NameRow::service);
    wire::NameRow& row = known == rows.end() ? rows.emplace_back() : *known;
    row.service = name;
    row.problem.append(row.problem.empty() ? "" : "; ").append(why);
  });
  for_each_entry(read_file(directory + ports_name).value_or(""),
                 [&](std::string_view name, std::string_view rest) {
                   if (name != service) return;
                   rows.push_back({.service = service,
                                   .address = {},
                                   .problem = {},
                                   .client = std::string(wire::published_port_client)});
                   rows.back().problem = rest.substr(rest.find(' ') + 1);
                 });
  return rows;
}

}  // namespace cluster::agentlib
