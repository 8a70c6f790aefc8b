// The parts of a pod's conversion. Each reads some fields of a pod or a container.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "adapters/container/container_options.hpp"
#include "adapters/import/kubernetes/kubernetes_objects.hpp"

namespace cluster::importing::kubernetes {

// A volume of a pod. Its target follows from the containers.
struct PodVolume {
  VolumeMount mount{};
  // The files of a ConfigMap or Secret: the path within the volume, and the secret with the value.
  std::map<std::string, SecretUse> files{};
  bool is_converted = true;
  bool has_values = false;  // It consists of `files`.
};

struct PodContext {
  const Objects& objects;
  Workload& workload;
  StageSpec& stage;
  Findings& findings;
  std::map<std::string, PodVolume> volumes{};
  std::map<std::string, std::uint16_t> port_names{};
  Texts links{};                // See `Objects::service_links`.
  bool is_indexed = false;      // Its name ends in its number.
  std::string subdomain{};      // The Service of its StatefulSet.
  std::string container{};      // The one that is being read, as mounts name it.
  bool is_application = false;  // False: it becomes a job file.
  const std::string& space() const { return workload.object->space; }
};

// A container asks for these, by Kubernetes' names: "memory" in bytes.
struct Amounts {
  std::map<std::string, double> requests{};
  std::map<std::string, double> limits{};
};

struct Variables {
  Texts values{};
  Texts secrets{};  // Variables whose values only the task will know, with their secrets.
  Texts links{};
};

// kubernetes_pod.cpp. Reads the template of a pod. Its first container is the task's command.
void read_pod_template(const Json&, const std::string& place, PodContext&);
// "500m", "1.5", "128Mi", "1G"
Result<double> read_quantity(const Json&);

// kubernetes_variables.cpp
Variables read_variables(FieldReader<container_fields>&, const Amounts&, PodContext&);
// Returns the program and its arguments. `replaces_entrypoint` says whether the image's own
// entrypoint is left out.
std::vector<std::string> read_command(FieldReader<container_fields>&, const Variables&,
                                      bool& replaces_entrypoint, PodContext&);

// kubernetes_volumes.cpp
void read_volumes(FieldReader<pod_fields>&, PodContext&);
void read_mounts(FieldReader<container_fields>&, PodContext&);

// kubernetes_options.cpp. Collects the options of a pod's containers, for which the pod has
// defaults.
class PodOptions {
 public:
  PodOptions(FieldReader<pod_fields>&, PodContext&);
  // Call it for each container in the order of the task's list. Returns the container's user.
  std::string read(FieldReader<container_fields>&, bool is_main);
  // Call it when the task has all its containers and mounts.
  void apply();

 private:
  struct Identity {
    std::string user{};
    std::string group{};
    bool forbids_root = false;
    Texts profiles{};  // For "seccomp" and "apparmor".
  };
  struct OfContainer {
    container::ContainerOptions options{};
    std::string place{};  // Below the pod's spec.
  };

  template <const FieldTable& table>
  static void read_identity(FieldReader<table>& context, Identity&);
  void read_host_name();
  void read_name_resolution();
  void report(const container::Losses&, const OfContainer&);

  FieldReader<pod_fields>& in_;
  PodContext& pod_;
  Identity defaults_;
  OfContainer main_;  // It also has the options of the whole pod.
  std::vector<OfContainer> others_;
};

// kubernetes_placement.cpp
void read_placement(FieldReader<pod_fields>&, PodContext&);

// kubernetes_probes.cpp
std::vector<HealthCheck> read_probes(FieldReader<container_fields>&, PodContext&);
void read_lifecycle(FieldReader<container_fields>&, PodContext&, bool is_main);

template <class T>
void add_once(std::vector<T>& list, T value) {
  if (std::find(list.begin(), list.end(), value) == list.end()) list.push_back(std::move(value));
}

}  // namespace cluster::importing::kubernetes
