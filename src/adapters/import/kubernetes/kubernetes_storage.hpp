// StorageClasses, and the claims of StatefulSets that name them, become external volumes.
#pragma once

#include "adapters/import/kubernetes/kubernetes_objects.hpp"
#include "cluster/task_settings.hpp"

namespace cluster::importing::kubernetes {

// The result has no driver if the provisioner is no CSI plug-in.
ExternalVolume read_storage_class(const Object&);

// Returns a persistent volume without source and target.
VolumeMount read_claim_template(FieldReader<claim_template_fields>&, const Objects&);

}  // namespace cluster::importing::kubernetes
