#include <algorithm>
#include <cstdlib>
#include <utility>

#include "adapters/import/formats.hpp"
#include "adapters/import/kubernetes/kubernetes_pod.hpp"
#include "model/colocation.hpp"

namespace cluster::importing::kubernetes {
namespace {

constexpr const char* usual_file_mode = "0644";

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
    if (!is_memory) known.mount.source = "volumes/" + job_name(name);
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
    known.mount = {
        .kind = VolumeKind::persistent,
        .source = job_name(pod.objects.has_namespaces() ? pod.space() + "-" + source : source),
        .read_only = claim.truth("readOnly", false),
        .shared = is_shared};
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
    known.mount = {.kind = VolumeKind::sandbox, .source = "volumes/" + job_name(name)};
  }
}

void mount_files(const PodVolume& volume, const std::string& path, const std::string& sub_path,
                 PodContext& pod) {
  for (const auto& [file, use] : volume.files) {
    const bool is_folder = file.starts_with(sub_path + "/");
    if (!sub_path.empty() && sub_path != file && !is_folder) continue;
    const std::string below = sub_path.empty() ? "/" + file
                              : is_folder      ? file.substr(sub_path.size())
                                               : "";
    add_once(pod.stage.settings.secrets,
             SecretUse{.name = use.name, .file = path + below, .mode = use.mode});
  }
}

}  // namespace

void read_volumes(FieldReader<pod_fields>& in, PodContext& pod) {
  in.each("volumes", [&](const Json& item, const std::string& at) { read_volume(item, at, pod); });
}

void read_mounts(FieldReader<container_fields>& in, PodContext& pod) {
  auto& mounts = pod.stage.settings.volumes;
  in.each("volumeMounts", [&](const Json& item, const std::string& at) {
    FieldReader<mount_fields> one(item, at, pod.findings);
    const auto volume = pod.volumes.find(one.text("name"));
    std::string path = one.text("mountPath");
    while (path.size() > 1 && path.ends_with('/')) path.pop_back();
    std::string sub_path = one.text("subPath");
    const bool is_read_only = one.truth("readOnly", false);
    if (volume == pod.volumes.end()) return one.refuse("name", "names no volume of the pod");
    if (!volume->second.is_converted) {
      return one.fatal("name", "names a volume that was not converted, so " + path + " is missing");
    }
    while (sub_path.ends_with('/')) sub_path.pop_back();
    if (!volume->second.files.empty()) return mount_files(volume->second, path, sub_path, pod);
    VolumeMount target = volume->second.mount;
    if (target.source.empty() && target.kind != VolumeKind::tmpfs) return;  // It has no files.
    target.target = path;
    target.read_only = target.read_only || is_read_only;
    const bool has_path = target.kind == VolumeKind::host || target.kind == VolumeKind::sandbox;
    if (!sub_path.empty() && has_path) target.source += "/" + sub_path;
    if (!sub_path.empty() && target.kind == VolumeKind::persistent && target.csi.driver.empty()) {
      target.source = volume_named_after(target.source + "/" + sub_path);
      one.refuse("subPath", "became the separate volume " + target.source);
    } else if (!sub_path.empty() && !has_path) {
      one.refuse("subPath", "was not converted: the whole volume appears at " + path);
    }
    // All containers of a task see its volumes at the same paths.
    const auto same = std::ranges::find(mounts, path, &VolumeMount::target);
    if (same == mounts.end()) return mounts.push_back(std::move(target));
    if (same->kind != target.kind || same->source != target.source) {
      return one.fatal("mountPath", "is " + path +
                                        ", where another container has another volume; all "
                                        "containers of a task see the same ones");
    }
    same->read_only = same->read_only && target.read_only;
  });
}

}  // namespace cluster::importing::kubernetes
