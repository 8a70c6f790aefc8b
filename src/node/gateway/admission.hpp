// Verifies who sends an HTTP request, by the cluster's tokens. Every protocol over HTTP comes
// through here before it is served. Node thread only, because it reads the state.
#pragma once

#include <string>

#include "api/model/access.hpp"
#include "base/bytes/secret_box.hpp"
#include "cluster/result.hpp"
#include "cluster/types.hpp"
#include "master/state/cluster_state.hpp"
#include "node/gateway/http.hpp"

namespace cluster::gateway {

struct AdmissionRules {
  // False only in an insecure cluster, where a client without any credential may do everything.
  bool needs_proof = false;
};

// Returns the sender. Fails with `permission` if its token is not valid. In a cluster without
// grants, such a token is removed instead, because it may be the password of another system or the
// cookie of an earlier cluster. The token of a task is always verified, with `keys`.
Result<Caller> admit(HttpRequest&, const AdmissionRules&, const ClusterState&, WallTime now,
                     SecretBox* keys = nullptr);

// The name that the audit trail records.
std::string audit_name(const Caller&);

}  // namespace cluster::gateway
