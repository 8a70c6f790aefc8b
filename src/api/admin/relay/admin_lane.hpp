// The server of a master's admin lane, as the relay sees it. Node thread only.
#pragma once

#include "runtime/transport.hpp"

namespace cluster::relay {

class AdminLane : public runtime::SessionHandler {
 public:
  // Serves a session of another lane as if this client had dialed the admin lane. The caller passes
  // on the further events of the session, while this object `has` it.
  virtual void adopt(runtime::SessionId, const runtime::PeerIdentity&, const Endpoint& from) = 0;
  virtual bool has(runtime::SessionId) const = 0;
};

}  // namespace cluster::relay
