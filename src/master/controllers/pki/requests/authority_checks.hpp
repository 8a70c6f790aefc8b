// Checks requests about the CA against this master's own certificates, which the state lacks.
#pragma once

#include "api/wire/admin_body.hpp"
#include "runtime/host.hpp"

namespace cluster::operators {

// Succeeds for all other requests. Node thread only.
Result<void> check_own_certificates(runtime::Host&, const wire::AdminBody& request);

}  // namespace cluster::operators
