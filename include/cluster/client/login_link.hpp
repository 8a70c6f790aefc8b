// The records of `AccessApi::create_login_link`, which logs a browser in to the web UI.
#pragma once

#include <string>

#include "cluster/fields.hpp"

namespace cluster {

struct LoginLinkOptions {
  // Default: the caller, with its groups. Another one needs the right "permissions".
  std::string principal{};
  CLUSTER_FIELDS(principal)
};

struct LoginLink {
  std::string url{};
  std::string principal{};  // Empty: the cluster is insecure, so the link needs no login.
  CLUSTER_FIELDS(url, principal)
};

}  // namespace cluster
