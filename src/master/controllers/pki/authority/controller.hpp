// The leader's own work on the CA: its creation, revocations that follow from other changes, the
// steps of a rotation, and the removal of old records. Pure, and without memory.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "api/pki/signer.hpp"
#include "master/authority/documents.hpp"

namespace cluster::pki {

// The master that created or restored the cluster supplies these records.
struct Founder {
  AuthorityRecord authority{};  // Used only if the state has none.
  IdentityRecord identity{};
};

struct ControllerInput {
  WallTime now{};
  std::vector<std::string> members{};  // Empty while they are changing.
  std::vector<std::string> removed_members{};
  std::optional<Founder> founder{};
  std::function<Result<NewRoot>(const SealedKey& previous)> make_root{};
};

// Returns the most urgent change. Call it again once that is applied.
std::optional<ClusterCommand> next_change(const ClusterState&, const Documents&,
                                          const ControllerInput&);

}  // namespace cluster::pki
