// Serves the paths /package/ of DC/OS's package service, Cosmos. It stores nothing: an installed
// package is a service whose environment names the package.
#pragma once

#include "adapters/hosting/optional_api.hpp"

namespace cluster::dcos {

// Fails only with `permission`. Other errors are responses in the service's own format.
Result<http::HttpResponse> serve_packages(hosting::Exchange&, const hosting::Scope&);

}  // namespace cluster::dcos
