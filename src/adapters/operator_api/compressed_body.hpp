// Reads the bodies of requests that clients have compressed with gzip, as Mesos' servers do.
#pragma once

#include <optional>

#include "node/gateway/http.hpp"

namespace cluster::gateway {

// True if the body means something only after `decompress_body`.
bool is_compressed(const HttpRequest&);

// Replaces a compressed body by its contents. A small body can have large contents, so the sender
// must have been admitted. Returns the response if that fails: status 400 if it is damaged, 413 if
// it is too large, and 415 if it is compressed otherwise.
std::optional<HttpResponse> decompress_body(HttpRequest&);

}  // namespace cluster::gateway
