#include <algorithm>
#include <cstdlib>
#include <utility>

#include "adapters/import/formats.hpp"
#include "adapters/import/kubernetes/kubernetes_pod.hpp"
#include "api/model/colocation.hpp"
#include "api/model/replaced_volumes.hpp"
#include "base/task/container_selection.hpp"
#include "base/task/setting_checks.hpp"

namespace cluster::importing::kubernetes {
namespace {

constexpr const char* usual_file_mode = "0644";
constexpr const char* empty_dir_mode = "0777";

// Manifests write 0644, 0o644 or 420.
std::string file_mode_of(std::string text, const std::string& otherwise) {
  if (text.empty()) return otherwise;
  if (text.starts_with("0o")) text.erase(1, 1);
  const auto bits = std::strtoul(text.c_str(), nullptr, 0);
  return "0" + std::to_string(bits >> 6 & 7) + std::to_string(bits >> 3 & 7) +
         std::to_string(bits & 7);
}

// A volume whose files are the values of a ConfigMap or a Secret. The cluster stores them as
// secrets, because a job file has no files.
void read_files(FieldReader<value_files_fields>& in, bool is_secret, PodVolume& known,
                PodContext& pod, const std::string& usual_mode = usual_file_mode) {
  const std::string source = is_secret ? in.text("secretName", in.text("name")) : in.text("name");
  const bool is_optional = in.truth("optional", false);
  const std::string mode = file_mode_of(in.text("defaultMode"), usual_mode);
  const Texts* values =
      is_secret ? pod.objects.secret(pod.space(), source) : pod.objects.config(pod.space(), source);
  known.has_values = true;
  std::string missing;
  const auto add = [&](const std::string& key, const std::string& path,
                       const std::string& its_mode) {
    const std::string stored = pod.objects.secret_name(pod.space(), source, key);
    if (values != nullptr && values->contains(key)) {
      (is_secret ? pod.workload.job.private_values : pod.workload.job.values)[stored] =
          values->at(key);
    } else if (is_optional) {
      return;
    } else {
      missing += (missing.empty() ? "" : ", ") + stored;
    }
    known.files[path] = {.name = stored, .mode = its_mode};
  };
  bool has_items = false;
  in.each("items", [&](const Json& item, const std::string& at) {
    FieldReader<value_file_fields> file(item, at, pod.findings);
    const std::string key = file.text("key");
    add(key, file.text("path", key), file_mode_of(file.text("mode"), mode));
    has_items = true;
  });
  if (!has_items && values != nullptr) {
    for (const auto& value : *values) add(value.first, value.first, mode);
  } else if (!has_items && !is_optional) {
    pod.findings.push_back(
        fatal_finding(in.place(), "names " + source +
                                      ", which is in none of these files, so its keys are not "
                                      "known; add an entry of secrets for each file"));
  }
  if (missing.empty()) return;
  pod.findings.push_back(
      {in.place(),
       "has files that must be stored first, each with cluster secrets set NAME --file FILE: " +
           missing});
}

std::string volume_of_claim(const std::string& claim, const PodContext& pod) {
  return job_name(pod.objects.has_namespaces() ? pod.space() + "-" + claim : claim);
}

// Reports a volume of the pod that gives way to the claim template with the volume `own`.
void replace_volume(const Json& item, const std::string& place, const std::string& own,
                    PodContext& pod) {
  Findings ignored;
  ObjectReader in(item, place, ignored);
  const std::string claim = ObjectReader(in, "persistentVolumeClaim").text("claimName");
  const std::string earlier =
      claim.empty() ? ObjectReader(in, "hostPath").text("path") : volume_of_claim(claim, pod);
  const std::string what = "has no effect: the claim template of the same name replaces it";
  if (earlier.empty()) return pod.findings.push_back({place, what, false});
  if (pod.is_application)
    pod.workload.job.settings.notes[std::string(replaced_volume_note) + own] = earlier;
  // Only a deployment can look for data, and only in volumes.
  pod.findings.push_back({place, what + ", so the instances do not see data in " + earlier,
                          !pod.is_application || claim.empty()});
}

void read_volume(const Json& item, const std::string& place, PodContext& pod) {
  FieldReader<volume_fields> in(item, place, pod.findings);
  const std::string name = in.text("name");
  PodVolume& known = pod.volumes[name];
  if (FieldReader<host_path_fields> host(in, "hostPath"); !host.is_missing()) {
    const std::string type = host.text("type");
    known.mount = {.source = host.text("path"),
                   .map_ids = true,
                   .create = type.empty() || type == "DirectoryOrCreate"};
    host.refuse("path", "must be allowed on the agents: --host-path " + known.mount.source);
  } else if (FieldReader<empty_dir_fields> empty(in, "emptyDir"); in.has("emptyDir")) {
    const bool is_memory = empty.text("medium") == "Memory";
    known.mount.kind = is_memory ? VolumeKind::tmpfs : VolumeKind::sandbox;
    known.mount.source = (is_memory ? "" : "volumes/") + job_name(name);
    if (!is_memory) known.mount.mode = empty_dir_mode;
    const Json* limit = empty.take("sizeLimit");
    const auto size = limit == nullptr ? Result<double>(0.0) : read_quantity(*limit);
    if (!size) empty.refuse("sizeLimit", size.error().context);
    if (size && is_memory) known.mount.size_max = static_cast<std::uint64_t>(*size);
    if (size && !is_memory && *size > 0) {
      empty.refuse("sizeLimit", "limits only volumes in memory; `disk` limits all of the task");
    }
  } else if (FieldReader<volume_claim_fields> claim(in, "persistentVolumeClaim");
             !claim.is_missing()) {
    const std::string source = claim.text("claimName");
    // Other volumes of an ordered service belong to all of its instances.
    const bool is_shared =
        pod.objects.is_shared_claim(pod.space(), source) || pod.stage.settings.ordered;
    known.mount = {.kind = VolumeKind::persistent,
                   .source = volume_of_claim(source, pod),
                   .read_only = claim.truth("readOnly", false),
                   .shared = is_shared};
    known.mount.keep = known.mount.must_exist = pod.objects.is_existing_claim(pod.space(), source);
    if (pod.stage.settings.ordered) {
      claim.refuse("claimName",
                   "became a volume of each machine; add a placement rule for one machine, so that "
                   "all tasks find the same data");
    }
  } else if (FieldReader<value_files_fields> config(in, "configMap"); !config.is_missing()) {
    read_files(config, false, known, pod);
  } else if (FieldReader<value_files_fields> secret(in, "secret"); !secret.is_missing()) {
    read_files(secret, true, known, pod);
  } else if (FieldReader<projected_fields> sources(in, "projected"); !sources.is_missing()) {
    const std::string mode = file_mode_of(sources.text("defaultMode"), usual_file_mode);
    known.has_values = true;
    sources.each("sources", [&](const Json& one, const std::string& at) {
      FieldReader<projection_fields> source(one, at, pod.findings);
      if (FieldReader<value_files_fields> map(source, "configMap"); !map.is_missing()) {
        read_files(map, false, known, pod, mode);
      }
      if (FieldReader<value_files_fields> key(source, "secret"); !key.is_missing()) {
        read_files(key, true, known, pod, mode);
      }
    });
  } else {
    const auto is_given = [](const auto& field) { return !field.is_null(); };
    // The reader reports its kind. One without any is an empty directory.
    known.is_converted = std::count_if(item.begin(), item.end(), is_given) <= 1;
    known.mount = {
        .kind = VolumeKind::sandbox, .source = "volumes/" + job_name(name), .mode = empty_dir_mode};
  }
}

// The files of ConfigMaps and Secrets that one container sees, by their paths.
using ValueFiles = std::map<std::string, SecretUse>;

void mount_files(const PodVolume& volume, const std::string& path, const std::string& sub_path,
                 ValueFiles& files, PodContext& pod) {
  if (const auto single = volume.files.find(sub_path); single != volume.files.end()) {
    files[path] = single->second;
    return;
  }
  // An empty directory hides what the image has there.
  add_for_container(pod.stage.settings.volumes,
                    {.kind = VolumeKind::tmpfs, .target = path, .read_only = true, .mode = "0755"},
                    pod.container);
  const std::string folder = sub_path.empty() ? "" : sub_path + "/";
  for (const auto& [file, use] : volume.files) {
    if (file.starts_with(folder)) files.emplace(path + "/" + file.substr(folder.size()), use);
  }
}

// Claims that earlier versions deployed have another layout. The deployment of an application finds
// out which one its project has (src/formats/applications), while job files must keep the old one.
void set_sub_path(FieldReader<mount_fields>& in, const std::string& sub_path, VolumeMount& mount,
                  bool is_application) {
  const std::string advice = "; for a new volume or one of `cluster deploy`, write source = \"" +
                             mount.source + "\" and sub_path = \"" + sub_path + "\"";
  if (mount.kind == VolumeKind::host) {
    mount.source += "/" + sub_path;
  } else if (mount.kind != VolumeKind::persistent || is_application) {
    mount.sub_path = sub_path;
  } else if (mount.csi.driver.empty()) {
    mount.source = volume_named_after(mount.source + "/" + sub_path);
    in.refuse("subPath", "became the separate volume " + mount.source + advice);
  } else {
    in.refuse("subPath", "was not converted: the whole volume appears at " + mount.target + advice);
  }
}

std::set<std::string> mounted_volume_names(FieldReader<pod_fields>& pod) {
  std::set<std::string> names;
  Findings reported_later;
  for (const Json* list : {pod.take("initContainers"), pod.take("containers")}) {
    if (list == nullptr) continue;
    for (const Json& container : *list) {
      ObjectReader(container, "", reported_later)
          .each("volumeMounts", [&](const Json& item, const std::string& at) {
            names.insert(ObjectReader(item, at, reported_later).text("name"));
          });
    }
  }
  return names;
}

}  // namespace

void read_volumes(FieldReader<pod_fields>& in, PodContext& pod) {
  const std::set<std::string> mounted = mounted_volume_names(in);
  const std::map<std::string, PodVolume> templates = pod.volumes;
  in.each("volumes", [&](const Json& item, const std::string& at) {
    const std::string name = ObjectReader(item, at, pod.findings).text("name");
    if (!mounted.contains(name)) {
      pod.findings.push_back({at, "has no effect: no container mounts it", false});
    } else if (const auto own = templates.find(name); own != templates.end()) {
      replace_volume(item, at, own->second.mount.source, pod);
    } else {
      read_volume(item, at, pod);
    }
  });
}

void read_mounts(FieldReader<container_fields>& in, PodContext& pod) {
  ValueFiles files;
  in.each("volumeMounts", [&](const Json& item, const std::string& at) {
    FieldReader<mount_fields> one(item, at, pod.findings);
    const auto volume = pod.volumes.find(one.text("name"));
    std::string path = one.text("mountPath");
    while (path.size() > 1 && path.ends_with('/')) path.pop_back();
    if (!path.empty() && !path.starts_with('/')) path.insert(0, "/");
    std::string sub_path = one.text("subPath");
    accept_default(one, "mountPropagation", "None");
    accept_default(one, "recursiveReadOnly", "Disabled");
    const bool is_read_only = one.truth("readOnly", false);
    if (volume == pod.volumes.end()) return one.refuse("name", "names no volume of the pod");
    if (!volume->second.is_converted) {
      return one.fatal("name", "names a volume that was not converted, so " + path + " is missing");
    }
    while (sub_path.ends_with('/')) sub_path.pop_back();
    if (sub_path.starts_with('/') || rules::has_step_up(sub_path))
      return one.fatal("subPath", "must be a relative path without \"..\"");
    if (volume->second.has_values) return mount_files(volume->second, path, sub_path, files, pod);
    VolumeMount mount = volume->second.mount;
    mount.target = path;
    mount.read_only = mount.read_only || is_read_only;
    if (!sub_path.empty()) set_sub_path(one, sub_path, mount, pod.is_application);
    // The deployment of an application finds out whether the volume is missing.
    if (mount.must_exist && !pod.is_application)
      tell_required_volume(mount.source, at, pod.findings);
    add_for_container(pod.stage.settings.volumes, std::move(mount), pod.container);
  });
  for (auto& [path, use] : files) {
    use.file = path;
    add_for_container(pod.stage.settings.secrets, std::move(use), pod.container);
  }
}

}  // namespace cluster::importing::kubernetes
