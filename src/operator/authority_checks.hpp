// Checks requests about the CA against this master's own certificates, which the state lacks.
#pragma once

#include "runtime/host.hpp"
#include "wire/admin_body.hpp"

namespace cluster::operators {

// Succeeds for all other requests. Node thread only.
Result<void> check_own_certificates(runtime::Host&, const wire::AdminBody& request);

}  // namespace cluster::operators
