// Gives a node its identity by the secret that all copies share: see `Enrollment::secret`.
#pragma once

#include <cstddef>
#include <memory>

#include "api/pki/holder/holder.hpp"
#include "cluster/node.hpp"
#include "runtime/host.hpp"

namespace cluster::node {

// Checks the options, and derives the keys.
Result<std::shared_ptr<const pki::SharedSecret>> open_shared_secret(const NodeOptions&);

// Returns how many copies found the cluster together.
std::size_t count_founders(const NodeOptions&);

// Founds a cluster or joins one, unless the directory has a usable identity. It blocks until the
// deadline at most.
Result<void> enroll_by_secret(runtime::Host&, const NodeOptions&, const pki::SharedSecret&,
                              Time deadline);

Error revoked_copy_error(const std::string& directory);

// Returns where a copy listens if its options leave the host or the port open. `recorded` is the
// endpoint that the members know for it, if it is one of them.
Endpoint listen_address_of(const NodeOptions&, const Endpoint& recorded);

}  // namespace cluster::node
