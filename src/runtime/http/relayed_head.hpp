// Rewrites the head of a request that a `TokenRelay` passes on. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace cluster::http {

// `head` ends with its empty line. The result has the token, and tells the server to read no
// further request, which would lack it. Only headers that cannot undo this are kept. None: it is
// malformed.
std::optional<std::string> relayed_head(std::string_view head, std::string_view token);

}  // namespace cluster::http
