// Converts the mounts of containers and services.
#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <utility>

#include "adapters/container/container_options.hpp"
#include "adapters/container/option_findings.hpp"
#include "adapters/docker/resources/attachments.hpp"
#include "api/model/colocation.hpp"
#include "base/bytes/sha256.hpp"
#include "base/task/docker_socket.hpp"
#include "base/text/parse.hpp"

namespace cluster::docker {
namespace {

std::vector<std::string> mount_words(const std::string& text, std::string_view separator) {
  return text.empty() ? std::vector<std::string>() : split<std::string>(text, separator);
}

std::string clean_mount_path(const std::string& path) {
  std::string clean = std::filesystem::path(path).lexically_normal().string();
  if (clean.size() > 1 && clean.ends_with('/')) clean.pop_back();
  return clean;
}

// Mounts are `shared`, because Docker leaves it to its users how many containers write at a time.
void make_bind_mount(VolumeMount& mount, const std::string& path) {
  mount.kind = VolumeKind::host;
  mount.source = clean_mount_path(path);
  mount.map_ids = true;
  mount.shared = true;
}

// Returns TmpfsOptions in the form of mount(8).
std::string read_tmpfs_options(ObjectReader& parent) {
  ObjectReader in(parent, "TmpfsOptions");
  std::string text = parent.truth("ReadOnly", false) ? "ro" : "rw";
  if (const double size = std::min(in.number("SizeBytes", 0), 1e15); size >= 1)
    text += fmt::format(",size={:.0f}", size);
  if (const std::uint32_t mode = in.whole("Mode", 0, UINT32_MAX)) {
    const bool is_sticky = (mode & (1U << 20)) != 0;  // Go's FileMode has its own bit for it.
    text += fmt::format(",mode={:o}", (mode & 07777U) | (is_sticky ? 01000U : 0U));
  }
  in.each("Options", [&](const Json& option, const std::string&) {
    char separator = ',';
    for (const Json& word : option) text += std::exchange(separator, '=') + plain_text(word);
  });
  in.finish();
  return text;
}

void make_volume_mount(VolumeMount& mount, const std::string& name, const std::string& owner_id) {
  mount.shared = !name.empty() || !owner_id.empty();
  mount.kind = mount.shared ? VolumeKind::persistent : VolumeKind::sandbox;
  mount.source = name;
  if (name.empty())
    mount.source =
        mount.shared ? sha256_hex(owner_id + mount.target) : volume_named_after(mount.target);
}

// The mounts stay sorted, so that none hides another. Returns false if the target is taken.
bool insert_mount(VolumeMount mount, std::vector<VolumeMount>& mounts) {
  if (std::ranges::count(mounts, mount.target, &VolumeMount::target) > 0) return false;
  const auto next = std::ranges::find_if(
      mounts, [&](const VolumeMount& one) { return one.target > mount.target; });
  mounts.insert(next, std::move(mount));
  return true;
}

class MountReader {
 public:
  MountReader(Findings& findings, const std::string& owner_id, TaskSettings& settings)
      : findings_(findings), owner_id_(owner_id), settings_(settings) {}

  VolumeDefinitions read(ObjectReader& in) {
    for (const std::string& bind : in.texts("Binds")) read_bind(bind, in.place_of("Binds"));
    in.each("Mounts", [&](const Json& item, const std::string& place) { read_mount(item, place); });
    for (const auto& [target, options] : in.map("Tmpfs")) add_tmpfs({target, options}, in, "Tmpfs");
    in.texts("VolumesFrom");  // `inherit_volumes` applies these two.
    in.text("VolumeDriver");
    add_docker_identity(settings_);
    return std::move(definitions_);
  }

 private:
  void read_bind(const std::string& text, const std::string& place) {
    std::vector<std::string> parts = mount_words(text, ":");
    if (parts.size() == 1) parts.insert(parts.begin(), "");
    if (parts.size() == 2) parts.emplace_back();
    if (parts.size() != 3)
      return findings_.push_back({place, "has '" + text + "'; write [SOURCE:]TARGET[:ro]"});
    VolumeMount mount{.target = clean_mount_path(parts[1])};
    for (const std::string& option : mount_words(parts[2], ",")) {
      if (option == "ro") mount.read_only = true;
      if (has_word("ro rw z Z private rprivate cached delegated consistent", option)) continue;
      const bool is_known = has_word("nocopy shared rshared slave rslave", option);
      findings_.push_back(
          {place, "has the option " + option + ", which is not supported", !is_known});
    }
    mount.create = parts[0].starts_with('/');
    if (mount.create) {
      make_bind_mount(mount, parts[0]);
    } else {
      make_volume_mount(mount, parts[0], owner_id_);
    }
    add(std::move(mount), place);
  }

  void read_mount(const Json& item, const std::string& place) {
    ObjectReader in(item, place, findings_);
    VolumeMount mount{.target = clean_mount_path(in.text("Target")),
                      .read_only = in.truth("ReadOnly", false)};
    const std::string type = in.text("Type");
    if (type == "bind") {
      ObjectReader options(in, "BindOptions");
      make_bind_mount(mount, in.text("Source"));
      mount.create = options.truth("CreateMountpoint", false);
      if (!options.text("Propagation").ends_with("private")) warn_if_set(options, {"Propagation"});
      warn_if_set(options, {"ReadOnlyNonRecursive"});
      options.finish();
    } else if (type == "tmpfs") {
      add_tmpfs({mount.target, read_tmpfs_options(in)}, in, "TmpfsOptions");
    } else if (type == "volume" || type.empty()) {
      ObjectReader options(in, "VolumeOptions");
      ObjectReader driver(options, "DriverConfig");
      make_volume_mount(mount, in.text("Source"), owner_id_);
      definitions_[mount.source] = {{"Labels", options.map("Labels")},
                                    {"Driver", driver.text("Name")},
                                    {"DriverOpts", driver.map("Options")}};
      mount.sub_path = options.text("Subpath");
      warn_if_set(options, {"NoCopy"});
      options.finish();
    } else {
      return in.fatal("Type", "is " + type + "; write volume, bind or tmpfs");
    }
    in.skip({"Consistency"});
    in.finish();
    if (type != "tmpfs") add(std::move(mount), place);
  }

  void add_tmpfs(container::Tmpfs tmpfs, ObjectReader& in, const char* field) {
    tmpfs.target = clean_mount_path(tmpfs.target);
    TaskSettings converted;
    Labels environment;
    container::report_losses(container::apply_options({.tmpfs = {tmpfs}}, converted, environment),
                             container::LossAudience::api, in, {{container::Option::tmpfs, field}});
    for (VolumeMount& mount : converted.volumes) add(std::move(mount), in.place_of(field));
  }

  void add(VolumeMount mount, const std::string& place) {
    const std::string target = mount.target;
    if (mount.kind == VolumeKind::host && is_docker_socket_path(mount.source))
      mount = docker_socket_mount(target);
    if (!target.starts_with('/') || target == "/") {
      findings_.push_back(
          {place, "has the target '" + target + "'; write an absolute path below /"});
    } else if (mount.kind == VolumeKind::persistent && !is_object_name(mount.source)) {
      findings_.push_back({place, "has the source '" + mount.source +
                                      "'; write the name of a volume, or an absolute path"});
    } else if (!insert_mount(std::move(mount), settings_.volumes)) {
      findings_.push_back({place, "has the duplicate mount point " + target});
    }
  }

  Findings& findings_;
  const std::string& owner_id_;
  TaskSettings& settings_;
  VolumeDefinitions definitions_;
};

}  // namespace

VolumeDefinitions read_mounts(ObjectReader& in, const std::string& owner_id,
                              TaskSettings& settings) {
  return MountReader(in.findings(), owner_id, settings).read(in);
}

void add_anonymous_volume(const std::string& owner_id, const std::string& target,
                          TaskSettings& settings) {
  VolumeMount mount{.target = clean_mount_path("/" + target)};
  make_volume_mount(mount, "", owner_id);
  if (mount.target != "/") insert_mount(std::move(mount), settings.volumes);
}

bool is_own_volume(const std::string& owner_id, const VolumeMount& mount) {
  VolumeMount own{.target = mount.target};
  make_volume_mount(own, "", owner_id);
  return mount.kind == VolumeKind::persistent && mount.source == own.source;
}

void add_inherited_mount(const std::string& owner_id, const VolumeMount& mount,
                         TaskSettings& settings) {
  if (mount.kind != VolumeKind::persistent && mount.kind != VolumeKind::host &&
      !is_docker_socket(mount))
    return;
  VolumeMount own{.target = mount.target};
  make_volume_mount(own, "", owner_id);
  std::erase_if(settings.volumes, [&](const VolumeMount& one) { return one.source == own.source; });
  insert_mount(mount, settings.volumes);
  add_docker_identity(settings);
}

Result<void> apply_volume_driver(const Json& volume, VolumeMount& mount) {
  const std::string driver = text_in(volume, "Driver");
  if (driver != "local")
    return Error{Errc::not_found,
                 "the volume driver " + driver +
                     " is not supported; use local, or a CSI volume in a job file"};
  Labels options = map_in(volume, "Options");
  if (options.empty()) return {};
  const std::vector<std::string> flags = mount_words(options["o"], ",");
  if (std::ranges::count(flags, "bind") == 0 || !options["device"].starts_with('/'))
    return Error{Errc::invalid_argument,
                 "the only supported volume options are o=bind with device=PATH"};
  make_bind_mount(mount, options["device"]);
  if (std::ranges::count(flags, "ro") > 0) mount.read_only = true;
  return {};
}

Json mounts_json(const TaskSettings& settings) {
  Json all = Json::array();
  for (VolumeMount mount : settings.volumes) {
    if (is_docker_socket(mount)) make_bind_mount(mount, "/var/run/docker.sock");
    if (mount.target == "/" || mount.kind == VolumeKind::sandbox) continue;
    Json one = {{"Type", mount.kind == VolumeKind::host ? "bind" : "tmpfs"},
                {"Source", mount.source},
                {"Destination", mount.target},
                {"Mode", mount.read_only ? "ro" : "rw"},
                {"RW", !mount.read_only},
                {"Propagation", mount.kind == VolumeKind::host ? "rprivate" : ""}};
    if (mount.kind == VolumeKind::persistent)
      one.update({{"Type", "volume"}, {"Name", mount.source}, {"Driver", "local"}});
    all.push_back(std::move(one));
  }
  return all;
}

}  // namespace cluster::docker
