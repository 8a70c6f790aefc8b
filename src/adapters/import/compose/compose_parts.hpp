// The parts of the conversion of Docker Compose's files.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "adapters/container/option_syntax.hpp"
#include "adapters/import/compose/compose_fields.hpp"
#include "adapters/import/compose/compose_loader.hpp"
#include "adapters/import/compose/compose_merge.hpp"
#include "adapters/import/formats.hpp"

namespace cluster::importing::compose {

// compose_text.cpp

// Takes words from a line as Docker Compose does. It stops at a shell operator such as &&.
std::vector<std::string> take_words(std::string_view& line);
double bytes_of(ObjectReader&, std::string_view name);  // Reads "512m". 0: it is missing.
Duration duration_of(ObjectReader&, std::string_view name, Duration otherwise);
bool is_external_object(const Json& definition);  // For a volume, network, secret or config.
// Keeps the characters that Docker Compose allows: "My App_1" becomes "myapp_1".
std::string compose_project_name(std::string_view);

// Says how the other services refer to a service.
struct ServiceReferences {
  bool must_complete = false;
  bool must_be_healthy = false;
  bool has_clients = false;  // Another one depends on it while it runs, or names it as a host.
  std::string replica{};     // The name of one of its containers: "shop-web-2".
  std::set<std::uint16_t> ports{};
};

struct Project {
  const Loader& files;
  bool is_application = false;  // False: the services become separate job files.
  std::map<std::string, ServiceReferences> references{};
  Findings findings{};
  VolumeBackupPolicy backup{};  // For the volumes that have none.

  // Returns the top-level entry of a volume, network, secret or config. If there is none, it
  // reports `place` and returns null.
  const Json* definition(const std::string& kind, const std::string& name,
                         const std::string& place);
  // Warns about the `name` of a volume or network, with which Docker shares it between projects.
  void check_shared_name(ObjectReader& definition, const std::string& advice) const;
};

using ServiceFields = FieldReader<service_fields>;

// compose_storage.cpp. Reads volumes, secrets and configs. Returns the tmpfs mounts.
std::vector<container::Tmpfs> read_storage(ServiceFields&, Project&, ImportedJob&);
// Reads the policy in `x-cluster` of the file or of a volume.
VolumeBackupPolicy read_backup_policy(ObjectReader&, const VolumeBackupPolicy& otherwise);

// compose_network.cpp. Reads networks, ports and names.
void read_network(ServiceFields&, const std::string& name, Project&, ImportedJob&);

// compose_deploy.cpp. Reads the instances, their resources and where they run, and when they
// restart. The network and the mounts have been read.
void read_deployment(ServiceFields&, const std::string& name, Project&, ImportedJob&);

// compose_names.cpp. `jobs` has all services, by their names in the file.
void scope_aliases(const Json& model, std::map<std::string, ImportedJob>& jobs);

// compose_owners.cpp. Sets `file_owner`, unless the file does.
void name_file_owners(const std::vector<JobSpec*>&);

// compose_options.cpp. The image, the network and the other mounts have been read.
void read_options(ServiceFields&, std::vector<container::Tmpfs>, StageSpec&);

// compose_service.cpp. Dependencies are added later.
ImportedJob read_service(const Json&, const std::string& name, const std::string& place, Project&);

}  // namespace cluster::importing::compose
