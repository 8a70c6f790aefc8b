#include "adapters/import/kubernetes/kubernetes_storage.hpp"

#include <cmath>
#include <string>

#include "adapters/import/kubernetes/kubernetes_pod.hpp"
#include "base/task/external_volumes.hpp"

namespace cluster::importing::kubernetes {
namespace {

// Returns 0 if the claim asks for no size.
std::uint64_t read_claimed_size(FieldReader<claim_resources_fields>& in) {
  constexpr double size_max = 1e18;
  const Json* requests = in.take("requests");
  if (requests == nullptr || !requests->is_object() || !requests->contains("storage")) return 0;
  const auto size = read_quantity((*requests)["storage"]);
  if (size && *size >= 0 && *size <= size_max) return static_cast<std::uint64_t>(std::ceil(*size));
  in.refuse("requests", "has a storage that is no size such as 10Gi");
  return 0;
}

}  // namespace

ExternalVolume read_storage_class(const Object& object) {
  FieldReader<storage_class_fields> in(*object.value, object.place, *object.findings);
  accept_default(in, "reclaimPolicy", "Retain");
  for (const char* field : {"apiVersion", "kind", "metadata"}) in.ObjectReader::take(field);
  ExternalVolume volume{.driver = in.text("provisioner"),
                        .mount_options = in.texts("mountOptions")};
  // Kubernetes itself reads the parameters with this prefix.
  const std::string own = "csi.storage.k8s.io/";
  for (const auto& [name, value] : in.map("parameters")) {
    if (name == own + "fstype") {
      volume.file_system = value;
    } else if (name.starts_with(own)) {
      in.refuse("parameters", "has " + name + ", which was left out: plug-ins get no secrets here");
    } else {
      volume.parameters[name] = value;
    }
  }
  if (is_driver_name(volume.driver)) return volume;
  in.refuse("provisioner", "is no CSI plug-in, so its volumes are directories of a machine");
  return {};
}

VolumeMount read_claim_template(FieldReader<claim_template_fields>& in, const Objects& objects) {
  in.take("accessModes");  // Each instance has a volume of its own.
  if (in.text("volumeMode", "Filesystem") != "Filesystem") {
    in.refuse("volumeMode", "is not Filesystem, but tasks get volumes only as directories");
  }
  VolumeMount volume{.kind = VolumeKind::persistent};
  if (const std::string name = in.text("storageClassName"); !name.empty()) {
    const ExternalVolume* external = objects.storage_class(name);
    if (external != nullptr) volume.csi = *external;
    if (external == nullptr) {
      in.refuse("storageClassName",
                "names a StorageClass that is in no file, so the volume is a directory of a "
                "machine; import both together");
    }
  }
  FieldReader<claim_resources_fields> resources(in, "resources");
  const std::uint64_t size = read_claimed_size(resources);
  if (is_external(volume)) {
    volume.size_max = size;
  } else if (size != 0) {
    in.note("resources", "has no effect: a volume without a StorageClass has no limit");
  }
  return volume;
}

}  // namespace cluster::importing::kubernetes
