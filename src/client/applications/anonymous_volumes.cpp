// Adds and renews the volumes that an application's services have without naming them.
#include <fmt/format.h>

#include <algorithm>
#include <sstream>

#include "api/model/colocation.hpp"
#include "api/model/image_volumes.hpp"
#include "client/applications/application_run.hpp"
#include "client/applications/rollout_services.hpp"
#include "client/lookups/feature_objects.hpp"
#include "client/start.hpp"
#include "client/teams/mounts/local_paths.hpp"
#include "client/volumes/volume_finder.hpp"

namespace cluster::calls {
namespace {

// The note has a line for each path at which `mount_covered_volumes` has added a volume.
constexpr const char* covered_note_prefix = "application.covered.";

// Returns the image's VOLUME paths; none if the leader cannot look them up.
Result<std::set<std::string>> declared_image_volumes(const ApplicationRun& run,
                                                     const JobSpec& job) {
  const TaskSettings& tasks = job.stages.front().settings;
  if (!tasks.image_volumes) return std::set<std::string>();
  JobSpec bare{.name = job.name + "-volumes", .kind = JobKind::service};
  bare.service_settings.pin_images = false;
  TaskSettings& settings = bare.stages.emplace_back().settings;
  settings.image = tasks.image;
  settings.role = tasks.role;
  settings.image_volumes = true;
  auto paths = added_image_volumes(run.client, bare);
  if (paths || is_failover(paths.error())) return paths;
  return std::set<std::string>();
}

// Returns the directory of this machine that the mount shows, or an empty text.
std::string mounted_local_directory(const ApplicationSpec& spec, const TaskSettings& tasks,
                                    const VolumeMount& mount) {
  const std::string& place = mount.kind == VolumeKind::sandbox ? mount.source : mount.initial_files;
  const auto upload = std::ranges::find(tasks.uploads, place, &Upload::path);
  const bool is_upload = !place.empty() && upload != tasks.uploads.end();
  const std::string& path = is_upload ? upload->source : mount.source;
  const bool is_local = std::ranges::count(spec.local_paths, path) > 0;
  return is_local && transfers::is_local_directory(path) ? path : "";
}

// Earlier versions have kept the data in the mounted directory, so a volume never hides files.
bool may_cover_with_volume(ApplicationRun& run, const JobSpec& job, const std::string& path,
                           bool has_volume) {
  const TaskSettings& tasks = job.stages.front().settings;
  const VolumeMount* above = nullptr;
  for (const VolumeMount& mount : tasks.volumes) {
    if (is_mounted_within(path, mount.target)) above = &mount;
  }
  if (above == nullptr || is_mounted_within(above->target, path)) return false;
  if (has_volume) return true;
  const std::string directory = mounted_local_directory(run.spec, tasks, *above);
  if (directory.empty()) return false;
  const auto [place, is_free] = transfers::find_mount_point(directory, *above, path);
  run.warn(job.name,
           is_free ? fmt::format("the image's VOLUME {} gets a volume, so its files are not in {}",
                                 path, place)
                   : fmt::format("{} hides the image's VOLUME {}; add that path to `volumes` to "
                                 "get the image's files",
                                 place, path));
  return is_free;
}

// A deployed service stays outside the project's group, whose agent may lack its other files.
Result<void> pin_to_agent(ApplicationRun& run, JobSpec& job) {
  const auto deployed = run.deployed_spec(job.name);
  if (!deployed && deployed.error().code != Errc::not_found) return deployed.error();
  const bool stays_outside = deployed && deployed->stages.front().settings.colocate.empty();
  join_colocation_group(job.stages.front().settings, stays_outside ? "" : application_group);
  return {};
}

// Returns the names of the first instance's anonymous volumes.
Result<std::set<std::string>> anonymous_volumes_of(const ApplicationRun& run, const JobSpec& job) {
  auto paths = declared_image_volumes(run, job);
  if (!paths) return paths;
  const TaskSettings& tasks = job.stages.front().settings;
  const auto deployed = run.client.service_api().spec(job.name).get();
  if (!deployed && deployed.error().code != Errc::not_found) return deployed.error();
  if (deployed && paths->empty()) {
    for (const VolumeMount& mount : deployed->stages.front().settings.volumes)
      paths->insert(mount.target);
  }
  // A volume that the next version does not mount may have data that the user still wants.
  std::set<std::string> names;
  for (const std::string& path : unmounted_volumes({paths->begin(), paths->end()}, tasks))
    names.insert(run.key(anonymous_volume(job.name, path)));
  for (const VolumeMount& mount : tasks.volumes) {
    if (!mount.keep && mount.source == anonymous_volume(job.name, mount.target))
      names.insert(run.key(mount.source));
  }
  return names;
}

bool is_volume_of_any_instance(const std::set<std::string>& first, const std::string& volume) {
  const std::size_t dash = volume.find_last_not_of("0123456789");
  return first.contains(volume) ||
         (dash != volume.npos && volume[dash] == '-' && first.contains(volume.substr(0, dash)));
}

// Counts disconnected agents as skipped, although they were not asked.
Result<KnownVolumes> volumes_for_renewal(const ApplicationRun& run) {
  auto known = learn_volumes(run.call);
  if (!known) return known;
  const auto agents = run.client.agent_api().list().get();
  if (!agents) return agents.error();
  for (const AgentInfo& agent : *agents) {
    const auto is_its = [&](const VolumesOfAgent& one) { return one.agent.id == agent.id; };
    if (agent.state != AgentPresence::gone && std::ranges::none_of(known->answers, is_its) &&
        std::ranges::count(known->skipped, agent.id.value(), &SkippedAgent::agent) == 0)
      known->skipped.push_back({agent.id.value(), agent.hostname, "it is not connected"});
  }
  return known;
}

// Fails if a volume could not be deleted, so that no service stops in vain.
Result<void> check_renewable(const ApplicationRun& run, const KnownVolumes& known,
                             const std::string& service, const std::set<std::string>& names) {
  for (const VolumeUser& user : known.users) {
    if (!is_volume_of_any_instance(names, user.home.volume)) continue;
    if (std::ranges::count(known.skipped, user.home.agent, &SkippedAgent::agent) > 0) {
      return Error{Errc::unreachable, fmt::format("cannot renew {}: agent {} does not respond",
                                                  user.home.volume, user.home.agent)};
    }
    if (user.is_needed && user.service != run.key(service)) {
      return Error{Errc::conflict, fmt::format("cannot renew {} while {} uses it; stop that first",
                                               user.home.volume, user.service)};
    }
  }
  return {};
}

// After the removal, the masters have no running instances to protect from a version that cannot
// fit.
Result<void> check_replaceable(const ApplicationRun& run, const ApplicationJob& job) {
  const auto row = start(run.client, get_service_row, run.key(job.spec.name)).get();
  if (!row && row.error().code != Errc::not_found) return row.error();
  if (!row || row->record.is_stopping || run.options.force) return {};
  const auto plan = plan_application_service(run, job, job.spec);
  return plan ? Result<void>() : plan.error();
}

// Scaling down would let a failed deployment return to a version whose data is gone.
Result<void> remove_for_renewal(const Client& client, const std::string& service) {
  const auto removal = client.service_api().remove(service).get();
  if (!removal) return removal.error().code == Errc::not_found ? Result<void>() : removal.error();
  const auto gone = client.service_api().wait(*removal).get();
  return gone ? Result<void>() : gone.error();
}

}  // namespace

Result<std::set<std::string>> added_image_volumes(const Client& client, const JobSpec& job) {
  const auto plan = client.job_api().plan(job).get();
  if (!plan) return plan.error();
  std::vector<std::string> paths;
  for (const SpecChange& change : plan->changes) {
    const std::string_view first = "volumes[/";
    if (!change.before.empty() || !change.field.starts_with(first) ||
        !change.field.ends_with("].target"))
      continue;
    paths.push_back(change.field.substr(first.size(), change.field.rfind(']') - first.size()));
  }
  return unmounted_volumes(paths, job.stages.front().settings);
}

Result<void> mount_covered_volumes(ApplicationRun& run) {
  for (ApplicationJob& job : run.spec.jobs) {
    TaskSettings& tasks = job.spec.stages.front().settings;
    const std::string key = covered_note_prefix + job.spec.name;
    const auto is_local = [&](const VolumeMount& mount) {
      return !mounted_local_directory(run.spec, tasks, mount).empty();
    };
    if (!tasks.image_volumes || tasks.ordered || job.spec.service_settings.every_agent ||
        (!run.notes.contains(key) && std::ranges::none_of(tasks.volumes, is_local)))
      continue;
    std::set<std::string> before;
    std::istringstream lines(run.notes.contains(key) ? run.notes.at(key) : "");
    for (std::string line; std::getline(lines, line);) before.insert(line);
    const auto declared = declared_image_volumes(run, with_image_digests(run, job, job.spec));
    if (!declared) return declared.error();
    std::string note;
    for (const std::string& path : declared->empty() ? before : *declared) {
      if (!may_cover_with_volume(run, job.spec, path, before.contains(path))) continue;
      const auto child = std::ranges::find_if(
          tasks.volumes, [&](const auto& one) { return is_mounted_within(one.target, path); });
      tasks.volumes.insert(child, VolumeMount{.kind = VolumeKind::persistent,
                                              .source = anonymous_volume(job.spec.name, path),
                                              .target = path,
                                              .per_instance = true});
      note += path + "\n";
    }
    if (note.empty() && before.empty()) continue;
    if (!note.empty() && tasks.placement.empty()) {
      if (auto pinned = pin_to_agent(run, job.spec); !pinned) return pinned;
    }
    if (auto noted = run.set_notes({{key, note}}); !noted) return noted;
  }
  return {};
}

Result<void> renew_anonymous_volumes(ApplicationRun& run) {
  if (!run.options.renew_anonymous_volumes) return {};
  const auto known = volumes_for_renewal(run);
  if (!known) return known.error();
  if (const auto& failure = known->failure) return *failure;
  // An interrupted renewal may have left a volume of which the masters know nothing.
  for (const SkippedAgent& one : known->skipped)
    run.warn("", "volumes on " + one.hostname + " are not renewed: " + one.problem);
  std::map<std::string, std::vector<VolumePlace>> by_service;
  for (const ApplicationJob& job : run.spec.jobs) {
    const std::string& service = job.spec.name;
    // A database that is only deployed as a dependency keeps its data.
    if (job.spec.kind != JobKind::service ||
        (!run.options.only.empty() && std::ranges::count(run.options.only, service) == 0))
      continue;
    const auto names = anonymous_volumes_of(run, with_image_digests(run, job, job.spec));
    if (!names) return names.error();
    if (auto checked = check_renewable(run, *known, service, *names); !checked) return checked;
    if (auto checked = check_replaceable(run, job); !checked) return checked;
    for (const auto& [agent, volumes] : known->answers) {
      for (const wire::VolumeRow& row : volumes.rows) {
        if (is_volume_of_any_instance(*names, row.name))
          by_service[service].push_back({.row = row, .agent = agent});
      }
    }
  }
  if (by_service.empty()) run.warn("", "found no anonymous volume to renew");
  for (const auto& [key, note] : job_notes_in_stop_order(run)) {
    const std::string service = key.substr(job_note_prefix.size());
    for (const VolumePlace& place : by_service[service]) {
      if (auto stopped = remove_for_renewal(run.client, service); !stopped) return stopped;
      const auto deleted =
          run.client.volume_api().remove(place.row.name, {.agent = place.agent.id.value()}).get();
      if (!deleted) return deleted.error();
      run.report({.name = service, .text = "deleted the volume " + place.row.name});
    }
  }
  return {};
}

}  // namespace cluster::calls
