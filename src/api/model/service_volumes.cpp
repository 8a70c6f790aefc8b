#include "api/model/service_volumes.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

#include "cluster/project_names.hpp"

namespace cluster {
namespace {

// Returns the name that the source of a lone mount has for an instance.
std::string own_name(const TaskSettings& settings, const std::string& service,
                     std::uint32_t instance, const VolumeMount& mount) {
  const std::string number = std::to_string(instance);
  if (settings.ordered)
    return service + "." + number + "." + std::string(unqualified_name(mount.source));
  return mount.per_instance && instance > 0 ? mount.source + "-" + number : mount.source;
}

// Returns the place of a volume in the ordered list.
template <class Homes>
auto place_in(Homes& homes, std::uint32_t instance, const std::string& volume) {
  return std::ranges::lower_bound(homes, std::tie(instance, volume), {}, [](const VolumeHome& one) {
    return std::tie(one.instance, one.volume);
  });
}

}  // namespace

bool is_lone(const VolumeMount& volume) {
  return volume.kind == VolumeKind::persistent && !volume.read_only && !volume.shared;
}

std::vector<std::string> volumes_of(const JobSpec& job, std::uint32_t instance) {
  if (job.service.empty() || instance >= instances_with_homes_max) return {};
  const TaskSettings& settings = job.stages.front().settings;
  std::vector<std::string> names;
  for (const VolumeMount& mount : settings.volumes) {
    if (!is_lone(mount)) continue;
    std::string name = own_name(settings, job.service, instance, mount);
    if (std::ranges::count(names, name) == 0) names.push_back(std::move(name));
  }
  return names;
}

std::vector<std::string> local_volumes_of(const JobSpec& job, std::uint32_t instance) {
  std::vector<std::string> names = volumes_of(job, instance);
  const TaskSettings& settings = job.stages.front().settings;
  for (const VolumeMount& volume : settings.volumes) {
    if (volume.csi.driver.empty()) continue;
    std::erase(names, own_name(settings, job.service, instance, volume));
  }
  return names;
}

std::vector<VolumeMount> mounts_of(const TaskSettings& settings, const std::string& service,
                                   std::uint32_t instance) {
  std::map<std::string, std::string> names;
  for (const VolumeMount& mount : settings.volumes) {
    if (is_lone(mount)) names.emplace(mount.source, own_name(settings, service, instance, mount));
  }
  std::vector<VolumeMount> mounts = settings.volumes;
  for (VolumeMount& mount : mounts) {
    if (mount.kind == VolumeKind::persistent && names.contains(mount.source))
      mount.source = names.at(mount.source);
    mount.per_instance = false;
    mount.backup = {};  // Only masters use it.
  }
  return mounts;
}

std::optional<std::string> owner_of_volume(std::string_view volume) {
  const std::size_t end_of_number = volume.rfind('.');
  if (end_of_number == volume.npos || end_of_number == 0) return std::nullopt;
  const std::size_t end_of_service = volume.rfind('.', end_of_number - 1);
  if (end_of_service == volume.npos || end_of_service == 0) return std::nullopt;
  const std::string_view number =
      volume.substr(end_of_service + 1, end_of_number - end_of_service - 1);
  const bool is_number = !number.empty() && number.find_first_not_of("0123456789") == number.npos;
  if (!is_number) return std::nullopt;
  return std::string(volume.substr(0, end_of_service));
}

const VolumeHome* find_home(const ServiceVolumes& volumes, std::uint32_t instance,
                            const std::string& volume) {
  const auto place = place_in(volumes.homes, instance, volume);
  const bool is_it =
      place != volumes.homes.end() && place->instance == instance && place->volume == volume;
  return is_it ? &*place : nullptr;
}

void set_home(ServiceVolumes& volumes, VolumeHome home) {
  const auto place = place_in(volumes.homes, home.instance, home.volume);
  const bool is_known = place != volumes.homes.end() && place->instance == home.instance &&
                        place->volume == home.volume;
  if (is_known) {
    *place = std::move(home);
  } else {
    volumes.homes.insert(place, std::move(home));
  }
}

bool has_home_on(const ServiceVolumes& volumes, const AgentId& agent) {
  return std::ranges::find(volumes.homes, agent.value(), &VolumeHome::agent) != volumes.homes.end();
}

const VolumeMount* find_mount(const JobSpec& job, const VolumeHome& home) {
  const TaskSettings& settings = job.stages.front().settings;
  for (const VolumeMount& mount : settings.volumes) {
    const std::string name = own_name(settings, job.service, home.instance, mount);
    if (is_lone(mount) && name == home.volume) return &mount;
  }
  return nullptr;
}

std::string written_host_path(const TaskSettings& settings) {
  // With `every_agent`, no instance replaces that of another agent.
  const PlacementRule one_per_agent{.attribute = "agent", .rule = PlacementOperator::unique};
  if (std::ranges::count(settings.placement, one_per_agent) > 0) return {};
  for (const VolumeMount& mount : settings.volumes) {
    if (mount.kind == VolumeKind::host && !mount.read_only && !mount.shared) return mount.source;
  }
  return {};
}

Duration unreachable_max_of(const JobSpec& job, std::size_t stage) {
  const TaskSettings& settings = job.stages[stage].settings;
  if (settings.unreachable_max > Duration::zero()) return settings.unreachable_max;
  const bool has_own = !job.service.empty() && std::ranges::any_of(settings.volumes, is_lone);
  return has_own || !written_host_path(settings).empty() ? pinned_unreachable_max
                                                         : Duration::zero();
}

bool is_disputed(const VolumeHome& home) {
  return home.newest > home.generation || !home.rival.empty();
}

bool is_unconfirmed(const VolumeHome& home) { return home.forgotten_max > home.generation; }

std::string obstacle_to_move(const VolumeHome& home) {
  if (!home.problem.empty() || !is_unconfirmed(home)) return home.problem;
  return "an agent that has not reported to the restored masters may have a newer copy";
}

std::uint64_t highest_generation(const VolumeHome& home) {
  // The agent may have created the first generation without the masters' knowledge.
  return std::max<std::uint64_t>({home.generation, home.newest, home.forgotten_max, 1});
}

void begin_generation(VolumeHome& home, VolumeOrigin origin) {
  home.generation = highest_generation(home) + 1;
  home.forgotten_max = 0;
  home.origin = origin;
  home.newest = 0;
  home.rival.clear();
  home.problem.clear();
}

void give_up(VolumeHome& home, const std::string& why) {
  if (home.csi.driver.empty()) {
    home.note = "it was replaced by an empty volume, because agent " + home.agent + " " + why;
  }
  home.agent.clear();
  home.problem.clear();
}

VolumeClaim claim_of(const VolumeHome& home, const VolumeMount& mount, std::string role,
                     const std::vector<std::string>& roles) {
  VolumeClaim claim{.role = std::move(role), .owner = home.role};
  claim.is_transfer = claim.role != home.role && std::ranges::count(roles, home.role) > 0;
  if (mount.csi.driver.empty()) {
    claim.id = home.id;
    claim.generation = std::max<std::uint64_t>(home.generation, 1);
    claim.origin = home.origin;
  } else if (mount.csi.driver == home.csi.driver && mount.csi.id.empty()) {
    claim.csi = home.csi;
  }
  return claim;
}

bool may_use_volume(const std::vector<std::string>& roles, std::string_view owner) {
  return std::ranges::any_of(roles,
                             [&](const std::string& role) { return may_use_volume(role, owner); });
}

std::string why_inaccessible(const ServiceVolumes& volumes, const JobSpec& job,
                             std::uint32_t instance, const std::vector<AgentFeature>& features) {
  for (auto at = place_in(volumes.homes, instance, "");
       at != volumes.homes.end() && at->instance == instance; ++at) {
    const VolumeHome& home = *at;
    if (home.csi.driver.empty()) continue;
    const VolumeMount* mount = find_mount(job, home);
    if (mount == nullptr || mount->csi.driver != home.csi.driver || !mount->csi.id.empty())
      continue;
    std::string places;
    bool is_accessible = home.csi.topology.empty();
    for (const CsiTopology& place : home.csi.topology) {
      std::vector<std::string> needs;
      for (const auto& segment : place) {
        if (!places.empty()) places += needs.empty() ? " or " : ",";
        places += segment.first + "=" + segment.second;
        needs.push_back(feature_of_topology(home.csi.driver, segment));
      }
      is_accessible = is_accessible || unmet_need(needs, features).empty();
    }
    if (!is_accessible) return "the volume " + home.volume + " is accessible only from " + places;
    if (!unmet_need({feature_of_csi_handles}, features).empty()) {
      return "the volume " + home.volume + " needs an agent of this version with the plug-in " +
             home.csi.driver;
    }
  }
  return {};
}

const VolumeMove* find_move(const ServiceVolumes& volumes, std::uint32_t instance) {
  const auto found = std::ranges::find(volumes.moves, instance, &VolumeMove::instance);
  return found == volumes.moves.end() ? nullptr : &*found;
}

void set_move(ServiceVolumes& volumes, VolumeMove move) {
  std::erase_if(volumes.moves,
                [&](const VolumeMove& one) { return one.instance == move.instance; });
  volumes.moves.push_back(std::move(move));
}

bool is_under_way(const VolumeMove& move) { return move.step != MoveStep::failed; }

const VolumeMove* move_under_way(const ServiceVolumes& volumes, std::uint32_t instance) {
  const VolumeMove* move = find_move(volumes, instance);
  return move != nullptr && is_under_way(*move) ? move : nullptr;
}

bool holds_back(const VolumeMove& move) {
  return is_under_way(move) && move.step != MoveStep::copying;
}

std::string document_of_volumes(std::string_view service) {
  return documents::volumes.name_of(service);
}

std::optional<std::string> service_of_volumes(std::string_view document) {
  return documents::volumes.key_of(document);
}

}  // namespace cluster
