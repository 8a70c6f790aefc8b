// Admits the clients of Mesos' APIs.
#pragma once

#include <optional>
#include <string_view>

#include "node/gateway/admission.hpp"

namespace cluster::gateway {

// Removes the prefix under which Mesos' masters serve the same paths.
std::string_view without_master_prefix(std::string_view path);

// True for Mesos' endpoints that anybody may ask, such as /health. Only the whole path counts,
// because "/state/health" is served as "/state".
bool is_open_endpoint(std::string_view path);

// Returns the response to a request that must not be served: its sender
// is not known, may not register frameworks (the scheduler API), or may view nothing (every
// other endpoint). The endpoints filter their lists, and check the permissions for changes.
std::optional<HttpResponse> refuse_mesos(HttpRequest&, const AdmissionRules&, const ClusterState&,
                                         WallTime now, SecretBox* keys = nullptr);

}  // namespace cluster::gateway
