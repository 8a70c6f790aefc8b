#include "agentlib/templates/service_files.hpp"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <system_error>
#include <tuple>
#include <utility>

#include "base/files/whole_file.hpp"
#include "base/task/spec_rules.hpp"

namespace cluster::agentlib {

std::string service_files_directory(const std::string& agent_directory) {
  return agent_directory + "/services/instances";
}

std::optional<std::vector<wire::InstanceRow>> read_instances(const std::string& directory,
                                                             const std::string& service) {
  std::error_code error;
  if (!std::filesystem::is_directory(directory, error)) return std::nullopt;
  const auto text =
      rules::is_scoped_id(service) ? read_file(directory + "/" + service) : std::nullopt;
  if (!text) return std::vector<wire::InstanceRow>();
  auto instances = wire::parse_message<wire::InstanceRows>(*text);
  return instances ? std::move(instances->rows) : std::vector<wire::InstanceRow>();
}

std::set<std::string> ServiceFiles::update(const wire::InstanceRows& instances) {
  std::map<std::string, std::string> texts = std::exchange(unwritten_, {});
  std::error_code error;
  std::filesystem::create_directories(directory_, error);
  if (!instances.is_change) {  // These are all.
    services_of_.clear();
    for (std::filesystem::directory_iterator at(directory_, error), end; !error && at != end;
         at.increment(error)) {
      texts[at->path().filename().string()].clear();
    }
  }
  for (const std::string& group : instances.changed) {
    const auto known = services_of_.extract(group);
    if (!known) continue;
    for (const std::string& service : known.mapped()) texts[service].clear();
  }
  std::map<std::string, wire::InstanceRows> services;
  for (const wire::InstanceRow& row : instances.rows) {
    if (!rules::is_scoped_id(row.service)) continue;        // No template can name it.
    if (row.task.empty() && row.address.empty()) continue;  // It only declares names.
    services[row.service].rows.push_back(row);
    services_of_[wire::group_of(row)].insert(row.service);
  }
  for (auto& [service, its] : services) {
    std::ranges::sort(its.rows, {},
                      [](const wire::InstanceRow& row) { return std::tuple(row.index, row.task); });
    texts[service] = wire::to_json(its);
  }
  std::set<std::string> changed;
  for (auto& [service, text] : texts) {
    const std::string path = directory_ + "/" + service;
    if (read_file(path).value_or(std::string()) == text) continue;
    const int failed = !text.empty() ? write_file(directory_, service, text, {})
                       : ::unlink(path.c_str()) != 0 && errno != ENOENT ? errno
                                                                        : 0;
    if (failed == 0) {
      changed.insert(service);
    } else {
      unwritten_[service] = std::move(text);
    }
  }
  return changed;
}

}  // namespace cluster::agentlib
