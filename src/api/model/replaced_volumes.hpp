// In Kubernetes a claim template replaces the pod's volume of the same name. Earlier versions
// mounted the pod's volume, so the importer tells a deployment where data may be.
#pragma once

#include <string_view>

namespace cluster {

// With the template's volume, this is a note of the service that the deployment removes. Its value
// is the replaced persistent volume, or an absolute path of the machine.
inline constexpr std::string_view replaced_volume_note = "kubernetes.replaced_volume.";

}  // namespace cluster
