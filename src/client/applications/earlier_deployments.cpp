// Adapts an application's jobs to what earlier deployments have left in its project.
#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <set>

#include "api/model/colocation.hpp"
#include "client/applications/application_run.hpp"

namespace cluster::calls {
namespace {

// The project has this note until its first deployment has succeeded.
constexpr const char* installing_note = "application.installing";

// With a job's name, it says that the job has stored data while it had its machine's host name.
constexpr const char* machine_name_note = "application.machine_name.";

// With "JOB/VOLUME", it says that this external volume was created with `sub_path`s.
constexpr const char* sub_paths_note = "volume.sub_paths.";

// Earlier versions made a separate volume for each `subPath` of a Kubernetes claim, and mounted an
// external volume whole. Data that was stored so keeps its layout.
class SubPathLayouts {
 public:
  explicit SubPathLayouts(ApplicationRun& run) : run_(run) {}

  Result<void> adopt(JobSpec& job, VolumeMount& mount) {
    const auto service = run_.client.service_spec(job.name).get();
    if (!service && service.error().code != Errc::not_found) return service.error();
    const TaskSettings deployed = service ? service->stages.front().settings : TaskSettings();
    if (!mount.csi.driver.empty()) return adopt_whole_volume(job.name, deployed, mount);
    const std::string name = volume_named_after(mount.source + "/" + mount.sub_path);
    if (has_mount(deployed, mount.source, mount.sub_path)) return {};
    if (!has_mount(deployed, name, "") && !exists(job.name, name)) return {};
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
    if (has_mount(deployed, mount.source, mount.sub_path) ||
        (!has_mount(deployed, mount.source, "") && !exists(job, mount.source)))
      return run_.set_notes({{note, "true"}});
    run_.report({.kind = ApplicationEventKind::warning,
                 .name = job,
                 .text = fmt::format(
                     "{} keeps the whole volume {}, which was created without the subPath {}",
                     mount.target, mount.source, mount.sub_path)});
    mount.sub_path.clear();
    return {};
  }

  bool exists(const std::string& job, const std::string& name) {
    if (!volumes_) list_volumes();
    return std::ranges::any_of(*volumes_, [&](const VolumeInfo& one) {
      return one.name == run_.key(name) ||
             (one.name.starts_with(run_.key(job) + ".") && one.name.ends_with("." + name));
    });
  }

  void list_volumes() {
    const auto list = run_.client.volumes().get();
    volumes_ = list ? list->volumes : std::vector<VolumeInfo>();
    if (list && list->skipped.empty()) return;
    run_.report(
        {.kind = ApplicationEventKind::warning,
         .text = "could not check whether a subPath has earlier data in a separate volume: " +
                 (list ? "some agents did not respond" : list.error().context)});
  }

  ApplicationRun& run_;
  std::optional<std::vector<VolumeInfo>> volumes_;
};

// Earlier versions gave pods the host name of their machine.
Result<void> note_machine_name(ApplicationRun& run, const std::string& job) {
  const auto service = run.client.service_spec(job).get();
  if (!service) return service.error().code == Errc::not_found ? Result<void>() : service.error();
  const TaskSettings& deployed = service->stages.front().settings;
  const bool has_data = std::ranges::any_of(deployed.volumes, [](const VolumeMount& one) {
    return !one.read_only && (one.kind == VolumeKind::persistent || one.kind == VolumeKind::host);
  });
  if (!has_data || deployed.own_system_files || !deployed.hostname.empty()) return {};
  return run.set_notes({{machine_name_note + job, "true"}});
}

}  // namespace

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

Result<void> select_due_jobs(ApplicationRun& run) {
  const bool is_installing =
      run.notes.contains(installing_note) || std::ranges::none_of(run.notes, [](const auto& note) {
        return note.first.starts_with(job_note_prefix);
      });
  std::set<std::string> left_out;
  for (const ApplicationJob& job : run.spec.jobs) {
    const auto note = run.notes.find(std::string(job_note_prefix) + job.spec.name);
    const bool has_succeeded =
        note != run.notes.end() && note->second.find(" succeeded ") != std::string::npos;
    if (!(job.upgrade_only && is_installing) && !(job.install_only && has_succeeded)) continue;
    left_out.insert(job.spec.name);
    run.spec.inactive.push_back(job.spec.name);
    run.report({.kind = ApplicationEventKind::unchanged,
                .name = job.spec.name,
                .text = has_succeeded ? "has run at the installation" : "runs only at upgrades"});
  }
  std::erase_if(run.spec.jobs, [&](const auto& job) { return left_out.contains(job.spec.name); });
  for (ApplicationJob& job : run.spec.jobs)
    std::erase_if(job.after, [&](const auto& other) { return left_out.contains(other.name); });
  if (!is_installing || left_out.empty()) return {};
  return run.set_notes({{installing_note, "true"}});
}

Result<void> complete_installation(ApplicationRun& run) {
  return run.steps.run({{.is_done = [&] { return !run.notes.contains(installing_note); },
                         .run =
                             [&] {
                               return run.set_notes({{installing_note, ""}});
                             }}});
}

}  // namespace cluster::calls
