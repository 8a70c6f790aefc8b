// Derives the `Trust` of the cluster from the CA's documents and the members of the log.
#pragma once

#include "cluster/log.hpp"
#include "master/authority/documents.hpp"

namespace cluster::pki {

class CurrentTrust {
 public:
  // Both must outlive this object.
  CurrentTrust(const ClusterState& state, Log& log) : state_(state), log_(log) {}

  const Trust& get();  // It includes the signing key, and is empty before there is a CA.

 private:
  const ClusterState& state_;
  Log& log_;
  Trust trust_;
};

}  // namespace cluster::pki
