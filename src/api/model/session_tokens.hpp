// The descriptions that mark the access tokens of the web UI.
#pragma once

namespace cluster {

inline constexpr const char* session_description = "web UI";

// A login link carries a short-lived token, which the gateway exchanges for a session. That gives
// nobody more than before: whoever may create this token may also create a longer one.
inline constexpr const char* login_link_description = "web UI login link";

}  // namespace cluster
