// Answers queries about the cluster's own CA.
#pragma once

#include "api/wire/identity_messages.hpp"
#include "master/operator/queries/queries.hpp"

namespace cluster::operators {

// The right that is needed to admit or revoke identities of this kind.
inline Right right_over(IdentityKind kind) {
  return kind == IdentityKind::agent ? Right::agents : Right::permissions;
}

wire::AdminBody authority_answer(const View&, const wire::GetAuthority&,
                                 const registry::CallerRights&);

}  // namespace cluster::operators
