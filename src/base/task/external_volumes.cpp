#include "base/task/external_volumes.hpp"

#include <limits>

#include "base/task/setting_checks.hpp"
#include "base/task/spec_rules.hpp"

namespace cluster {

namespace {

std::string problem_of_csi(const std::string& place, const VolumeMount& volume) {
  const ExternalVolume& csi = volume.csi;
  if (csi == ExternalVolume{}) return {};
  if (volume.kind != VolumeKind::persistent) {
    return place + ".csi is only used with the kind \"persistent\"";
  }
  if (!is_driver_name(csi.driver)) {
    return place + ".csi.driver is " + rules::quoted_setting(csi.driver) +
           "; write the name of a plug-in: " + std::string(driver_name_form);
  }
  if (!csi.id.empty() && !csi.snapshot.empty()) {
    return place + ".csi has id and snapshot; a volume either exists, or is made from a snapshot";
  }
  if (volume.size_max > std::numeric_limits<std::int64_t>::max()) {
    return place + ".size_max is more than a plug-in can be asked for";
  }
  // CSI limits each map and the list of options so.
  constexpr std::size_t texts_size_max = 4096;
  std::size_t size = 0;
  for (const auto& [name, value] : csi.parameters) size += name.size() + value.size();
  if (size > texts_size_max) return place + ".csi.parameters has over 4 KiB";
  size = 0;
  for (const std::string& option : csi.mount_options) size += option.size();
  return size > texts_size_max ? place + ".csi.mount_options has over 4 KiB" : "";
}

}  // namespace

bool is_driver_name(std::string_view name) { return name.size() <= 63 && rules::is_id(name); }

std::string need_of_driver(std::string_view driver) {
  return std::string(need_of_plugins).append(".").append(driver);
}

std::string problem_of_external_volumes(const TaskSettings& settings) {
  std::string problem = rules::problem_of_items("volumes", settings.volumes, problem_of_csi);
  if (!problem.empty()) return problem;
  for (const VolumeMount& volume : settings.volumes) {
    if (!is_external(volume)) continue;
    for (const VolumeMount& other : settings.volumes) {
      if (other.kind != VolumeKind::persistent || other.source != volume.source) continue;
      if (other.csi == volume.csi && other.shared == volume.shared) continue;
      return "volumes has " + rules::quoted_setting(volume.source) +
             " twice; give both the same csi and shared";
    }
  }
  return {};
}

std::string problem_of_external_writers(const TaskSettings& settings, std::uint32_t instances) {
  for (const VolumeMount& volume : settings.volumes) {
    if (!has_one_writer(volume)) continue;
    const std::string what = "the external volume " + rules::quoted_setting(volume.source);
    if (!settings.ordered) {
      return what +
             " may have only one writer, which only a service with ordered = true ensures; "
             "write that, or make the volume read_only or shared";
    }
    if (!volume.csi.id.empty() && instances > 1) {
      return what +
             " has a csi.id, so all instances would write to the same one; leave it out, "
             "or have one instance";
    }
  }
  return {};
}

}  // namespace cluster
