// A connection to a master shows these facts about its other end.
#pragma once

#include "api/model/access.hpp"

namespace cluster::master {

struct SessionPeer {
  // Nobody else can read its messages: it uses TLS, or both ends are on this machine.
  bool is_private = true;
  bool has_certificate = false;
  Caller caller{};
};

}  // namespace cluster::master
