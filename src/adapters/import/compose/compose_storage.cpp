// The volumes, secrets and configs of a service of Docker Compose.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "adapters/import/application_volumes.hpp"
#include "adapters/import/compose/compose_parts.hpp"
#include "base/task/backup_policy.hpp"
#include "base/task/docker_socket.hpp"
#include "base/text/parse.hpp"

namespace cluster::importing::compose {
namespace {

// Older files write the name as `external: {name: NAME}`.
std::string external_name(const Json& definition, const std::string& key) {
  std::string name = scalar_text(field_in(definition, "name"));
  if (name.empty()) name = scalar_text(field_in(field_in(definition, "external"), "name"));
  return job_name(name.empty() ? key : name);
}

// Returns `mode` in octal, with the bits of `added`.
std::string octal_mode(ObjectReader& in, unsigned mode, unsigned added = 0) {
  if (const Json* given = in.take("mode")) {
    const std::string text = scalar_text(*given);
    std::string_view digits = text;
    mode = take_number<unsigned>(digits, given->is_string() ? 8 : 10).value_or(mode);
  }
  return fmt::format("{:04o}", (mode | added) & 07777U);
}

class StorageReader {
 public:
  StorageReader(Project& project, ImportedJob& job)
      : project_(project),
        findings_(project.findings),
        job_(job),
        settings_(job.job.stages.front().settings) {}

  std::vector<container::Tmpfs> read(ServiceFields& in) {
    in.each("volumes", [&](const Json& item, const std::string& at) { read_mount(item, at); });
    for (const std::string& one : in.texts("tmpfs")) {
      const std::vector<std::string> parts = split<std::string>(one, ":");
      tmpfs_.push_back(
          {.target = joined_path("/", parts.front()), .options = parts.size() > 1 ? parts[1] : ""});
    }
    in.each("secrets",
            [&](const Json& item, const std::string& at) { read_value(item, at, true); });
    in.each("configs",
            [&](const Json& item, const std::string& at) { read_value(item, at, false); });
    return std::move(tmpfs_);
  }

 private:
  void add(VolumeMount mount) {
    mount.target = joined_path("/", mount.target);
    std::erase_if(settings_.volumes,
                  [&](const VolumeMount& one) { return one.target == mount.target; });
    settings_.volumes.push_back(std::move(mount));
  }

  void read_mount(const Json& item, const std::string& place) {
    if (!item.is_object()) {
      return findings_.push_back(
          fatal_finding(place, "is '" + scalar_text(item) + "'; write [SOURCE:]TARGET[:ro]"));
    }
    FieldReader<volume_fields> in(item, place, findings_);
    FieldReader<tmpfs_fields> memory(in, "tmpfs");
    FieldReader<bind_fields> bind(in, "bind");
    FieldReader<volume_option_fields> options(in, "volume");
    const std::string type = in.text("type", "volume");
    VolumeMount mount{.kind = VolumeKind::persistent,
                      .source = in.text("source"),
                      .target = joined_path("/", in.text("target")),
                      .read_only = in.truth("read_only", false)};
    if (type == "tmpfs") {
      std::string text = fmt::format("{},size={:.0f}", mount.read_only ? "ro" : "rw",
                                     std::min(bytes_of(memory, "size"), 1e15));
      if (memory.has("mode")) text += ",mode=" + octal_mode(memory, 01777);
      return tmpfs_.push_back({.target = mount.target, .options = std::move(text)});
    }
    if (type == "bind" && !mount.source.empty()) {
      mount.create = bind.truth("create_host_path", false);
      if (is_docker_socket_path(mount.source)) {
        add(docker_socket_mount(mount.target));
        add_docker_identity(settings_);
        return findings_.push_back(
            {place,
             "leads to the cluster's Docker API (`cluster apis enable docker`) with your "
             "permissions in this project; it does not list this file's services unless `docker "
             "compose` starts them"});
      }
      bind_source(mount);
    } else if (type != "volume") {
      return in.fatal("type", "is " + type + "; write volume, tmpfs, or bind with a source");
    } else if (mount.source.empty()) {
      mount.source = anonymous_volume(job_.job.name, mount.target);
      mount.per_instance = true;
      mount.backup = project_.backup;
    } else {
      read_named_volume(mount, place);
    }
    mount.sub_path = options.text("subpath");
    if (mount.kind == VolumeKind::host && !mount.sub_path.empty())
      mount.source += joined_path("/", std::exchange(mount.sub_path, {}));
    add(std::move(mount));
  }

  void bind_source(VolumeMount& mount) {
    const bool is_relative = !mount.source.starts_with('/');
    mount.kind = VolumeKind::host;
    mount.source = project_.files.absolute(mount.source);
    mount.map_ids = true;
    mount.keep = mount.must_exist = false;
    mount.backup = {};
    if (is_relative) job_.local_paths.push_back(mount.source);
  }

  void read_named_volume(VolumeMount& mount, const std::string& place) {
    const std::string key = std::exchange(mount.source, job_name(mount.source));
    const Json* found = project_.definition("volumes", key, place);
    if (found == nullptr) return;
    FieldReader<named_volume_fields> in(*found, pointer("/volumes", key), findings_);
    in.skip({"name", "external"});
    mount.source = external_name(*found, key);
    mount.keep = mount.must_exist = is_external_object(*found);
    mount.backup = read_backup_policy(in, project_.backup);
    if (!mount.keep) project_.check_shared_name(in, "share data with others through a bind mount");
    if (in.text("driver", "local") != "local")
      in.fatal("driver", "is not supported; use a CSI volume in a job file");
    Texts options = in.map("driver_opts");
    if (options.empty()) return;
    if (options["o"].find("bind") != std::string::npos && !options["device"].empty()) {
      if (in.has("x-cluster")) in.fatal("x-cluster", "is set, but bind mounts are not backed up");
      mount.source = options["device"];
      return bind_source(mount);
    }
    findings_.push_back({.place = in.place_of("driver_opts"),
                         .what = "is not supported: the volume is a directory of a machine",
                         .is_fatal = options["type"] != "tmpfs"});
  }

  void read_value(const Json& item, const std::string& place, bool is_secret) {
    FieldReader<value_use_fields> use(item, place, findings_);
    const std::string kind = is_secret ? "secrets" : "configs";
    const std::string key = use.text("source");
    const std::string target =
        joined_path(is_secret ? "/run/secrets" : "/", use.text("target", key));
    // The file always belongs to the task's user, so another owner needs it to be readable by all.
    const bool names_owner = item.contains("uid") || item.contains("gid");
    const std::string mode = "0" + octal_mode(use, 0444, names_owner ? 0444 : 0).substr(1);
    const Json* found = project_.definition(kind, key, place);
    if (found == nullptr) return;
    FieldReader<value_fields> in(*found, pointer("/" + kind, key), findings_);
    in.skip({"name", "external"});
    const bool is_external = is_external_object(*found);
    const bool is_ambiguous =
        !is_secret && field_in(project_.files.model(), "secrets").contains(key);
    const std::string name =
        is_external ? external_name(*found, key) : (is_ambiguous ? "configs/" : "") + job_name(key);
    std::erase_if(settings_.secrets, [&](const SecretUse& one) { return one.file == target; });
    settings_.secrets.push_back({.name = name, .file = target, .mode = mode});
    if (in.has("file")) {
      const auto bytes = project_.files.read(in.text("file"));
      if (!bytes) return in.fatal("file", "needs " + bytes.error().context);
      job_.private_values[name] = *bytes;
      job_.secret_files[name] = project_.files.absolute(in.text("file"));
    } else if (in.has("environment")) {
      const std::string* value = lookup_in(project_.files.variables())(in.text("environment"));
      if (value == nullptr)
        return in.fatal("environment", "names " + in.text("environment") + ", which is not set");
      job_.private_values[name] = *value;
    } else if (in.has("content")) {
      job_.values[name] = in.text("content");
    }
  }

  Project& project_;
  Findings& findings_;
  ImportedJob& job_;
  TaskSettings& settings_;
  std::vector<container::Tmpfs> tmpfs_;
};

}  // namespace

VolumeBackupPolicy read_backup_policy(ObjectReader& parent, const VolumeBackupPolicy& otherwise) {
  const Json* given = parent.take("x-cluster");
  // A file may define the routes of its services here, as an anchor.
  if (given == nullptr || (given->size() == 1 && given->contains("expose"))) return otherwise;
  FieldReader<storage_extension_fields> extension(*given, parent.place_of("x-cluster"),
                                                  parent.findings());
  if (!extension.has("backup")) return otherwise;
  FieldReader<backup_fields> in(extension, "backup");
  VolumeBackupPolicy policy;
  policy.every = duration_of(in, "every", {});
  policy.keep = in.whole("keep", policy.keep, UINT32_MAX);
  policy.to = in.text("to");
  policy.credentials_secret = in.text("credentials_secret");
  policy.disabled = in.truth("disabled", false);
  const std::string problem = has_backup_setting(policy)
                                  ? problem_of_backup_policy("backup", policy)
                                  : "backup.every is missing";
  if (problem.empty()) return policy;
  extension.fatal("backup", "is not valid: " + problem);
  return {};
}

std::vector<container::Tmpfs> read_storage(ServiceFields& in, Project& project, ImportedJob& job) {
  return StorageReader(project, job).read(in);
}

}  // namespace cluster::importing::compose
