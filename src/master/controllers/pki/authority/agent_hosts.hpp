// Decides which hosts the certificate of an agent names (ADR 0087). Users send their tokens to
// whoever has a certificate for a host, so an agent's request alone is not enough. Pure.
#pragma once

#include <string>
#include <vector>

#include "master/controllers/pki/authority/admission.hpp"

namespace cluster::pki {

// Returns the requested names whose addresses `certify_agent_hosts` needs.
std::vector<std::string> names_to_resolve(const ClusterState&, const Request&);

// Sets the identity's hosts to those of the request that it may have.
void certify_agent_hosts(const ClusterState&, const Members&, const Applicant&, IdentityRecord&);

}  // namespace cluster::pki
