// The objects of all manifests that are imported together, which refer to each other by names and
// labels.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "adapters/import/document.hpp"
#include "adapters/import/formats.hpp"
#include "adapters/import/kubernetes/kubernetes_fields.hpp"

namespace cluster::importing::kubernetes {

// The annotations of an object that Helm creates only at certain events.
struct HelmHook {
  std::set<std::string> events{};  // "pre-install" ... Empty: the object is no hook.
  int weight = 0;
};

struct Object {
  const Json* value = nullptr;
  std::string place{};  // Within its document.
  Source* source = nullptr;
  Findings* findings = nullptr;
  std::string kind{};
  std::string name{};
  std::string space{};  // Its namespace.
  HelmHook hook{};
};

struct PodPort {
  std::string name{};
  std::uint16_t port = 0;  // That the container listens on.
  std::string protocol = "tcp";
};

// An object that runs pods, and what becomes of it.
struct Workload {
  const Object* object = nullptr;
  Texts labels{};  // The labels of its pods.
  std::string job_name{};
  ImportedJob job{};
  bool is_converted = false;
  bool is_on_host = false;  // Its pods use the machine's network.
  std::vector<PodPort> ports{};
};

class Objects {
 public:
  // The sources must outlive the objects.
  explicit Objects(const std::vector<Source*>& sources);
  static bool runs_pods(const std::string& kind);

  const std::vector<Object>& all() const { return all_; }
  std::vector<Workload>& workloads() { return workloads_; }

  // The values of a ConfigMap or a Secret. Null: it is in no file.
  const Texts* config(const std::string& space, const std::string& name) const;
  const Texts* secret(const std::string& space, const std::string& name) const;
  // The name under which the cluster stores a value: "db/password".
  std::string secret_name(const std::string& space, const std::string& name,
                          const std::string& key) const;
  // True if several machines' pods may write to the volume of this claim.
  bool is_shared_claim(const std::string& space, const std::string& name) const;
  // True if the claim stands for existing data: no file defines it, or it binds a PersistentVolume.
  bool is_existing_claim(const std::string& space, const std::string& name) const;
  // Null: it is in no file. One without a driver has no CSI plug-in.
  const ExternalVolume* storage_class(const std::string& name) const;

  bool has_namespaces() const { return has_namespaces_; }
  std::size_t namespaces_with_service(const std::string& name) const;
  // Returns the variables by which pods find the Services of a namespace: DB_SERVICE_HOST.
  Texts service_links(const std::string& space) const;

  // Returns the workloads whose pods have all these labels.
  std::vector<std::size_t> select(const std::string& space, const Texts& selector) const;
  const std::string& name_of(std::size_t workload) const { return workloads_[workload].job_name; }

 private:
  void add(const Json&, const std::string& place, Source&);
  void add_values(const Object&);
  void add_generated_values(const Object&);
  void add_service(const Object&);
  void add_workload(const Object&);
  void name_jobs();

  std::vector<Object> all_;
  std::vector<Workload> workloads_;
  std::map<std::string, Texts> configs_;  // By "NAMESPACE/NAME".
  std::map<std::string, Texts> secrets_;
  std::map<std::string, Texts> links_;                           // By namespace.
  std::map<std::string, std::set<std::string>> service_spaces_;  // By the Service's name.
  std::map<std::string, const Json*> claims_;
  std::set<std::string> static_classes_;  // The storage classes of PersistentVolumes.
  std::map<std::string, ExternalVolume> storage_classes_;  // They have no namespace.
  std::unordered_map<std::string, std::vector<std::size_t>> by_label_;
  std::set<std::string> pod_spaces_;  // Also of hooks that are left out.
  bool has_namespaces_ = false;       // There are several, so names need them.
};

// Marks an unsupported field as read if it has the value that the cluster implements.
inline void accept_default(ObjectReader& in, std::string_view name, const Json& value) {
  const Json* given = ObjectReader(in).take(name);
  if (given != nullptr && *given == value) in.take(name);
}

// Reads "selector": either labels, or an object with matchLabels. None: it has conditions that are
// more than labels with one value.
std::optional<Texts> read_selector(const Json&, const std::string& place, Findings&);

}  // namespace cluster::importing::kubernetes
