// Adapts an application's jobs to what the deployments of earlier releases have left in its
// project.
#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "api/model/colocation.hpp"
#include "api/model/replaced_volumes.hpp"
#include "formats/applications/earlier_applications.hpp"

namespace cluster::calls {
namespace {

// With a job's name, it says that the job has stored data while it had its machine's host name.
constexpr const char* machine_name_note = "application.machine_name.";

// With "JOB/VOLUME", it says that this external volume was created with `sub_path`s.
constexpr const char* sub_paths_note = "volume.sub_paths.";

// Returns null if the project has no such volume.
template <class Predicate>
Result<const VolumeInfo*> find_stored(ApplicationRun& run, const std::string& name,
                                      Predicate is_meant) {
  const auto list = project_volumes(run);
  if (!list) return list.error();
  if (*list != nullptr) {
    const auto found = std::ranges::find_if((*list)->volumes, is_meant);
    if (found != (*list)->volumes.end()) return &*found;
  }
  if (auto known = check_volumes_known(run, name); !known) return known.error();
  return static_cast<const VolumeInfo*>(nullptr);
}

bool is_instance_volume(const VolumeInfo& volume, const std::string& job_key,
                        const std::string& name) {
  return volume.name.starts_with(job_key + ".") && volume.name.ends_with("." + name);
}

// Earlier versions made a separate volume for each `subPath` of a Kubernetes claim, and mounted an
// external volume whole. Data that was stored so keeps its layout.
class SubPathLayouts {
 public:
  explicit SubPathLayouts(ApplicationRun& run) : run_(run) {}

  Result<void> adopt(JobSpec& job, VolumeMount& mount) {
    const auto service = run_.deployed_spec(job.name);
    if (!service && service.error().code != Errc::not_found) return service.error();
    const TaskSettings deployed = service ? service->stages.front().settings : TaskSettings();
    if (!mount.csi.driver.empty()) return adopt_whole_volume(job.name, deployed, mount);
    const std::string name = volume_named_after(mount.source + "/" + mount.sub_path);
    if (has_mount(deployed, mount.source, mount.sub_path)) return {};
    const auto is_separate = has_mount(deployed, name, "") ? true : exists(job.name, name);
    if (!is_separate) return is_separate.error();
    if (!*is_separate) return {};
    run_.report(
        {.name = job.name,
         .text = fmt::format("{} keeps its data in the separate volume {}", mount.target, name)});
    // The separate volumes of one claim may be on different agents.
    if (std::string& group = job.stages.front().settings.colocate; !group.empty())
      group = deployed.colocate.empty() ? name : std::string(unqualified_name(deployed.colocate));
    mount.source = name;
    mount.sub_path.clear();
    return {};
  }

 private:
  static bool has_mount(const TaskSettings& settings, const std::string& source,
                        const std::string& sub_path) {
    return std::ranges::any_of(settings.volumes, [&](const VolumeMount& one) {
      return unqualified_name(one.source) == source && one.sub_path == sub_path;
    });
  }

  Result<void> adopt_whole_volume(const std::string& job, const TaskSettings& deployed,
                                  VolumeMount& mount) {
    const std::string note = sub_paths_note + job + "/" + mount.source;
    // Only job files name a volume by its id.
    if (run_.notes.contains(note) || !mount.csi.id.empty()) return {};
    const auto is_whole = has_mount(deployed, mount.source, mount.sub_path) ? false
                          : has_mount(deployed, mount.source, "")           ? true
                                                                  : exists(job, mount.source);
    if (!is_whole) return is_whole.error();
    if (!*is_whole) return run_.set_notes({{note, "true"}});
    run_.report({.kind = ApplicationEventKind::warning,
                 .name = job,
                 .text = fmt::format(
                     "{} keeps the whole volume {}, which was created without the subPath {}",
                     mount.target, mount.source, mount.sub_path)});
    mount.sub_path.clear();
    return {};
  }

  Result<bool> exists(const std::string& job, const std::string& name) {
    const auto found = find_stored(run_, name, [&](const VolumeInfo& one) {
      return one.name == run_.key(name) || is_instance_volume(one, run_.key(job), name);
    });
    if (!found) return found.error();
    return *found != nullptr;
  }

  ApplicationRun& run_;
};

// See `replaced_volume_note`.
class ReplacedVolume {
 public:
  ReplacedVolume(ApplicationRun& run, JobSpec& job, std::string own, std::string earlier)
      : run_(run), job_(job), own_(std::move(own)), earlier_(std::move(earlier)) {}

  Result<void> settle() {
    const auto service = run_.deployed_spec(job_.name);
    if (!service && service.error().code != Errc::not_found) return service.error();
    if (service && !is_mounted(service->stages.front().settings)) return {};
    const auto own = find_stored(run_, own_, [&](const VolumeInfo& one) {
      return is_instance_volume(one, run_.key(job_.name), own_);
    });
    if (!own) return own.error();
    const bool has_own = *own != nullptr;
    bool is_certain = service.has_value();
    if (!service) {
      if (has_own) return {};
      const auto found = find_earlier();
      if (!found) return found.error();
      const VolumeInfo* left = *found;
      if (left == nullptr) return {};
      // Another job may have a claim with this name.
      is_certain = left->creator.empty() || unqualified_name(left->creator) == job_.name;
    }
    if (is_certain && !has_own) {
      if (job_.stages.front().instances == 1 && job_.service_settings.scaling.rules.empty())
        return keep();
      if (!run_.options.force)
        return Error{
            Errc::conflict,
            fmt::format("{} has data in {}, but each instance now gets a volume of its own; "
                        "{}, or deploy with --force to start with empty ones",
                        job_.name, shown(), remedy())};
    }
    run_.warn(job_.name,
              fmt::format("uses a volume {} for each instance; its earlier data stays in {}", own_,
                          shown()));
    return {};
  }

 private:
  bool is_path() const { return earlier_.starts_with('/'); }
  std::string shown() const { return is_path() ? earlier_ : run_.key(earlier_); }
  std::string remedy() const {
    const std::string first = run_.key(job_.name) + ".0." + own_;
    return is_path() ? "save its files and remove it from the pod's `volumes`"
                     : fmt::format("give it to the first with `cluster volumes copy {} {}`",
                                   shown(), first);
  }
  bool is_own(const VolumeMount& mount) const {
    return mount.kind == VolumeKind::persistent && !mount.shared && mount.source == own_;
  }

  // Each `subPath` may have a separate volume.
  std::set<std::string> earlier_names() const {
    std::set<std::string> names{earlier_};
    for (const VolumeMount& mount : job_.stages.front().settings.volumes) {
      if (!is_own(mount) || mount.sub_path.empty()) continue;
      const std::string path = earlier_ + "/" + mount.sub_path;
      names.insert(is_path() ? path : volume_named_after(path));
    }
    return names;
  }

  bool is_mounted(const TaskSettings& deployed) const {
    const std::set<std::string> names = earlier_names();
    bool has_earlier = false;
    for (VolumeMount mount : deployed.volumes) {
      const bool is_host = mount.kind == VolumeKind::host;
      if (!is_host) mount.source = std::string(unqualified_name(mount.source));
      if (is_own(mount)) return false;
      has_earlier = has_earlier || ((is_host || mount.shared) && names.contains(mount.source));
    }
    return has_earlier;
  }

  Result<const VolumeInfo*> find_earlier() const {
    const std::set<std::string> names = earlier_names();
    return find_stored(run_, earlier_, [&](const VolumeInfo& one) {
      return names.contains(std::string(unqualified_name(one.name)));
    });
  }

  Result<void> keep() {
    for (VolumeMount& mount : job_.stages.front().settings.volumes) {
      if (!is_own(mount)) continue;
      mount.source = earlier_;
      mount.csi = {};
      mount.size_max = 0;
      mount.shared = !is_path();
      if (!is_path()) continue;
      mount.kind = VolumeKind::host;
      mount.map_ids = mount.create = true;
      if (!mount.sub_path.empty()) mount.source += "/" + std::exchange(mount.sub_path, {});
    }
    run_.warn(job_.name, fmt::format("keeps its data in {}, which further instances would share; "
                                     "before you add one, {} and deploy again",
                                     shown(), remedy()));
    return {};
  }

  ApplicationRun& run_;
  JobSpec& job_;
  const std::string own_;
  const std::string earlier_;
};

// Earlier versions gave pods the host name of their machine.
Result<void> note_machine_name(ApplicationRun& run, const std::string& job) {
  const auto service = run.deployed_spec(job);
  if (!service) return service.error().code == Errc::not_found ? Result<void>() : service.error();
  const TaskSettings& deployed = service->stages.front().settings;
  const bool has_data = std::ranges::any_of(deployed.volumes, [](const VolumeMount& one) {
    return !one.read_only && (one.kind == VolumeKind::persistent || one.kind == VolumeKind::host);
  });
  if (!has_data || deployed.own_system_files || !deployed.hostname.empty()) return {};
  return run.set_notes({{machine_name_note + job, "true"}});
}

}  // namespace

Result<void> keep_replaced_volumes(ApplicationRun& run) {
  for (ApplicationJob& job : run.spec.jobs) {
    auto& notes = job.spec.service_settings.notes;
    const auto is_replacement = [](const auto& note) {
      return note.first.starts_with(replaced_volume_note);
    };
    for (const auto& note : notes) {
      if (!is_replacement(note)) continue;
      ReplacedVolume volume(run, job.spec, note.first.substr(replaced_volume_note.size()),
                            note.second);
      if (auto settled = volume.settle(); !settled) return settled;
    }
    std::erase_if(notes, is_replacement);
  }
  return {};
}

Result<void> keep_separate_volumes(ApplicationRun& run) {
  SubPathLayouts layouts(run);
  for (ApplicationJob& job : run.spec.jobs) {
    for (VolumeMount& mount : job.spec.stages.front().settings.volumes) {
      if (mount.kind != VolumeKind::persistent || mount.sub_path.empty()) continue;
      if (auto adopted = layouts.adopt(job.spec, mount); !adopted) return adopted;
    }
  }
  return {};
}

Result<void> keep_host_names(ApplicationRun& run) {
  for (ApplicationJob& job : run.spec.jobs) {
    const std::string& name = job.spec.name;
    TaskSettings& settings = job.spec.stages.front().settings;
    const bool is_derived = settings.own_system_files && settings.hostname == name;
    if (job.spec.kind != JobKind::service || !is_derived) continue;
    if (auto noted = note_machine_name(run, name); !noted) return noted;
    const std::string note = machine_name_note + name;
    if (!run.notes.contains(note)) continue;
    const bool is_single = job.spec.stages.front().instances == 1;
    run.report(
        {.kind = ApplicationEventKind::warning,
         .name = name,
         .text = is_single
                     ? "keeps its machine's host name, because its data may be stored under that"
                     : "gets a host name for each instance; programs such as RabbitMQ will not "
                       "find data that they stored under the machine's name"});
    if (!is_single) {
      if (auto cleared = run.set_notes({{note, ""}}); !cleared) return cleared;
      continue;
    }
    settings.hostname.clear();
    settings.domainname.clear();
    settings.hostname_suffix = HostnameSuffix::none;
  }
  return {};
}

}  // namespace cluster::calls
