// Remembers the files of a machine that no drain moves: host paths, snapshots and replaced volumes.
#include <cstddef>
#include <iterator>
#include <set>
#include <string>

#include "master/controllers/pools/fleet.hpp"
#include "master/state/backup_holders.hpp"

namespace cluster::pools {
namespace {

constexpr std::size_t machine_files_max = 20;

bool names_host_path(const std::string& file) { return file.starts_with('/'); }

}  // namespace

std::string track_files(const Step& step, const Pool& pool, Machine& machine) {
  std::set<std::string> files(machine.record.files.begin(), machine.record.files.end());
  const auto& reports = step.workload.live().volumes;
  if (machine.is_connected && reports.contains(machine.agent->id)) {
    std::erase_if(files, [](const std::string& file) { return !names_host_path(file); });
    for (const std::string& name : reports.at(machine.agent->id)->others)
      files.insert(one_line(name));
  }
  for (const std::string& path : machine.load.host_paths) files.insert(one_line(path));
  if (!pool.spec().keep_host_paths) std::erase_if(files, names_host_path);
  while (files.size() > machine_files_max) files.erase(std::prev(files.end()));
  machine.record.files.assign(files.begin(), files.end());
  std::string text;
  for (const std::string& file : files) {
    text.append(text.empty() ? "it has " : ", ")
        .append(names_host_path(file) ? "the writable host path " : "the volume copy ")
        .append(file);
  }
  if (machine.agent == nullptr) return text;
  const std::string saved = registry::needed_backup_on(step.workload.state(), machine.agent->id);
  if (!saved.empty())
    text.append(text.empty() ? "it has " : ", ").append("the newest backup of volume " + saved);
  return text;
}

}  // namespace cluster::pools
