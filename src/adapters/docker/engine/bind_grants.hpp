// Lets the owner of a local cluster without root bind the machine's files into containers. Each
// grant is for one container, because other users of the machine may reach the same project.
#pragma once

#include <string>
#include <vector>

#include "adapters/docker/common/request.hpp"
#include "adapters/docker/engine/container.hpp"

namespace cluster::docker {

struct BindGrant {
  std::vector<std::string> agent_directories{};
  std::vector<std::string> paths{};
};

// Returns what the mounts need beyond `--host-path`; nothing on other kinds of clusters. Fails if
// they need something and the client is not the owner.
Result<BindGrant> plan_bind_grant(const Request&, const TaskSettings&);

// The container's record must exist, because this also deletes the grants of removed containers.
Result<void> store_bind_grant(const Scope&, const Container&, const BindGrant&);

}  // namespace cluster::docker
