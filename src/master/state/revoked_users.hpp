// The cluster's own CA marks the users whose keys are all revoked. They keep their grants, but
// their tasks lose their identity, because a thief may have submitted them.
#pragma once

#include <string>

namespace cluster::registry {

inline std::string revoked_user_document(const std::string& user) {
  return "revoked-user/" + user.substr(0, 240);
}

}  // namespace cluster::registry
