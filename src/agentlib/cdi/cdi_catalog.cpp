#include "agentlib/cdi/cdi_catalog.hpp"

#include <algorithm>
#include <filesystem>
#include <map>
#include <set>
#include <tuple>
#include <utility>

#include "base/files/whole_file.hpp"

namespace cluster::agentlib {
namespace {

constexpr std::size_t cdi_file_size_max = 4 << 20;

struct CdiEntry {
  const CdiSpec* spec;
  const CdiDevice* device;
  std::set<std::string> files;

  std::string name() const { return spec->kind + "=" + device->name; }
  // "management.nvidia.com/gpu" is for tools that administer the GPUs.
  bool is_gpu() const {
    return spec->kind.ends_with("/gpu") && !spec->kind.starts_with("management.");
  }
  bool has_file_of(const Gpu& gpu) const {
    return std::ranges::any_of(gpu.files, [&](const auto& file) { return files.contains(file); });
  }
};

// Returns GPUs before other kinds, and in each specification single devices before groups.
std::vector<CdiEntry> cdi_entries(const CdiCatalog& catalog) {
  std::vector<CdiEntry> entries;
  std::set<std::string> names;
  for (const CdiSpec& spec : catalog.specs) {
    for (const CdiDevice& device : spec.devices) {
      CdiEntry entry{&spec, &device, {}};
      // A driver in a container has its own copy of /dev.
      for (const MountPlan& node : device.edits.nodes)
        entry.files.insert(node.source.starts_with("/dev/") ? node.source : node.target);
      if (names.insert(entry.name()).second && !entry.files.empty())
        entries.push_back(std::move(entry));
    }
  }
  std::ranges::stable_sort(entries, {}, [](const CdiEntry& entry) {
    return std::tuple(!entry.is_gpu(), entry.spec, entry.files.size(), entry.device->name == "all");
  });
  return entries;
}

void merge_cdi_edits(CdiEdits& all, const CdiEdits& more) {
  const auto append = [](auto& list, const auto& items) {
    for (const auto& item : items) {
      if (std::ranges::count(list, item) == 0) list.push_back(item);
    }
  };
  append(all.environment, more.environment);
  append(all.nodes, more.nodes);
  append(all.mounts, more.mounts);
  append(all.hooks, more.hooks);
  append(all.groups, more.groups);
}

}  // namespace

CdiCatalog read_cdi_catalog(const std::vector<std::string>& directories) {
  CdiCatalog catalog;
  for (auto directory = directories.rbegin(); directory != directories.rend(); ++directory) {
    std::set<std::string> paths;
    std::error_code error;
    for (std::filesystem::directory_iterator at(*directory, error), end; !error && at != end;
         at.increment(error)) {
      const std::string path = at->path().string();
      std::error_code ignored;
      if ((path.ends_with(".json") || path.ends_with(".yaml")) && at->is_regular_file(ignored))
        paths.insert(path);
    }
    for (const std::string& path : paths) {
      const auto text = read_file(path, cdi_file_size_max);
      if (!text) {
        catalog.problems.push_back(path + ": it is not readable, or larger than 4 MiB");
      } else if (auto spec = parse_cdi_spec(*text)) {
        catalog.specs.push_back(*std::move(spec));
      } else {
        catalog.problems.push_back(path + ":" + spec.error().context);
      }
    }
  }
  return catalog;
}

Gpus gpus_in_catalog(const CdiCatalog& catalog) {
  std::vector<CdiEntry> entries = cdi_entries(catalog);
  std::ranges::stable_sort(entries, {}, [](const CdiEntry& entry) { return entry.files.size(); });
  std::vector<CdiEntry> singles;
  std::map<std::string, int> users;
  for (const CdiEntry& entry : entries) {
    const auto is_part = [&](const CdiEntry& one) {
      return std::ranges::includes(entry.files, one.files);
    };
    if (!entry.is_gpu() || std::ranges::any_of(singles, is_part)) continue;
    singles.push_back(entry);
    for (const std::string& file : entry.files) ++users[file];
  }
  Gpus found{.variable = ""};
  std::set<std::string> shared;
  for (const CdiEntry& entry : singles) {
    Gpu gpu{.id = entry.name()};
    for (const std::string& file : entry.files) {
      if (users[file] == 1) {
        gpu.files.push_back(file);
      } else {
        shared.insert(file);
      }
    }
    for (const MountPlan& node : entry.spec->edits.nodes) {
      if (node.source.starts_with("/dev/")) shared.insert(node.source);
    }
    if (!gpu.files.empty()) found.all.push_back(std::move(gpu));
  }
  found.shared_files.assign(shared.begin(), shared.end());
  return found;
}

Result<CdiEdits> edits_for_gpus(const CdiCatalog& catalog, const Gpus& gpus,
                                const std::vector<std::string>& devices) {
  std::vector<Gpu> own;
  std::vector<Gpu> others;
  const auto is_given = [&](const auto& file) { return std::ranges::count(devices, file) > 0; };
  for (const Gpu& gpu : gpus.all) {
    if (!gpu.files.empty())
      (std::ranges::all_of(gpu.files, is_given) ? own : others).push_back(gpu);
  }
  const std::vector<CdiEntry> entries = cdi_entries(catalog);
  const auto has_others = [&](const CdiEntry& entry) {
    return std::ranges::any_of(others, [&](const Gpu& gpu) { return entry.has_file_of(gpu); });
  };
  CdiEdits edits;
  for (const Gpu& gpu : own) {
    const auto found = std::ranges::find_if(entries, [&](const CdiEntry& entry) {
      return entry.has_file_of(gpu) && !has_others(entry);
    });
    if (found != entries.end()) {
      merge_cdi_edits(edits, found->spec->edits);
      merge_cdi_edits(edits, found->device->edits);
    } else if (!catalog.problems.empty()) {
      return Error{Errc::unsupported, "cannot use the CDI specification " + catalog.problems[0]};
    } else if (!edits.nodes.empty() || std::ranges::any_of(entries, has_others)) {
      return Error{Errc::unsupported, "the CDI specification has no device for only " +
                                          gpu.files[0] + "; generate it again"};
    }
  }
  for (const Gpu& gpu : others) {
    std::erase_if(edits.nodes, [&](const MountPlan& node) {
      return std::ranges::count(gpu.files, node.source) > 0;
    });
  }
  return edits;
}

}  // namespace cluster::agentlib
