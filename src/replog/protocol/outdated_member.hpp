// Words the refusal of a member whose release is too old to run beside this one.
#pragma once

#include <string>

namespace cluster::replog {

inline std::string outdated_member_refusal(const std::string& member) {
  return "member " + member +
         " runs a release older than 1.1.0 and is refused: upgrade all members to 1.1.0 first, or "
         "stop all members and upgrade them together";
}

}  // namespace cluster::replog
