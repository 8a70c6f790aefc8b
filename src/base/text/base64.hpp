// Base64 of RFC 4648, as JSON and HTTP's Basic authentication use it.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace cluster {

void append_base64(std::string_view bytes, std::string& out);
// The padding at the end may be missing. Returns nothing if another character is in the text.
std::optional<std::string> from_base64(std::string_view text);

// This variant has no padding, and '-' and '_' instead of '+' and '/' (RFC 4648, 5).
std::string to_base64url(std::string_view bytes);
std::optional<std::string> from_base64url(std::string_view text);

}  // namespace cluster
