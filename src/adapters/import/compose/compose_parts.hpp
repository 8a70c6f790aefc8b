// The parts of the conversion of Docker Compose's files.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "adapters/import/compose/compose_fields.hpp"
#include "adapters/import/compose/compose_loader.hpp"
#include "adapters/import/compose/compose_merge.hpp"
#include "adapters/import/formats.hpp"

namespace cluster::importing::compose {

// compose_text.cpp

// Takes words from a line as Docker Compose does. It stops at a shell operator such as &&.
std::vector<std::string> take_words(std::string_view& line);
std::vector<std::string> split_at(const std::string&,
                                  char separator);  // It returns at least one part.
// "512m" -> bytes
Result<double> read_size(const Json&);
Duration duration_of(ObjectReader&, std::string_view name, Duration otherwise);
// Keeps the characters that Docker Compose allows: "My App_1" becomes "myapp_1".
std::string compose_project_name(std::string_view);

// Says how the other services refer to a service.
struct ServiceReferences {
  bool must_complete = false;
  bool has_clients = false;
  std::set<std::uint16_t> ports{};
  std::set<std::string> aliases{};
};

struct Project {
  const Loader& files;
  std::map<std::string, ServiceReferences> references{};
  Findings findings{};

  // Returns the top-level entry of a volume, network, secret or config. If there is none, it
  // reports `place` and returns null.
  const Json* definition(const std::string& kind, const std::string& name,
                         const std::string& place);
};

using ServiceFields = FieldReader<service_fields>;

// compose_storage.cpp. Reads volumes, secrets and configs.
void read_storage(ServiceFields&, Project&, ImportedJob&);

// compose_network.cpp. Reads networks, ports and names.
void read_network(ServiceFields&, const std::string& name, Project&, ImportedJob&);

// compose_deploy.cpp. Reads the instances, their resources and where they run, and says whether the
// job is a service. The rest of the job has been read.
void read_deployment(ServiceFields&, const std::string& name, Project&, ImportedJob&);

// compose_service.cpp. Dependencies are added later.
ImportedJob read_service(const Json&, const std::string& name, const std::string& place, Project&);

}  // namespace cluster::importing::compose
