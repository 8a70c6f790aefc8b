// Turns Marathon's definitions of apps and pods into services. Pure.
//
// docs/reference/marathon.md lists the fields. What this cluster cannot do is a finding and never
// ignored silently.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "adapters/json/object_reader.hpp"
#include "api/model/job.hpp"
#include "api/model/service.hpp"

namespace cluster::marathon {

using namespace json;
using json::Finding;  // Not `cluster::Finding`.

struct ConvertedService {
  JobSpec job{};  // Has no id yet. It may have 0 instances.
  ServiceSettings settings{};
  Findings findings{};
};

// `assigned`: service ports that no user has chosen. Clients get no port for them.
// `is_resident`: it runs as an ordered service, and keeps those volumes whatever its constraints.
ConvertedService convert_app(const Json& app, const std::set<std::uint32_t>& assigned = {},
                             bool is_resident = false);
ConvertedService convert_pod(const Json& pod);

// An app may also depend on a group, which means all apps in it. Replaces the names of groups in
// `depends_on`, which belongs to `service`. `services` are those of all apps.
void resolve_groups(const std::string& service, const std::set<std::string>& services,
                    std::vector<std::string>& depends_on);

}  // namespace cluster::marathon
