// A login link carries a short-lived access token, which the gateway exchanges for a session.
//
// That gives nobody more than before: whoever may create this token may also create a longer one.
#pragma once

namespace cluster::calls {

// The gateway exchanges only tokens with this description.
inline constexpr const char* login_link_description = "web UI login link";

}  // namespace cluster::calls
