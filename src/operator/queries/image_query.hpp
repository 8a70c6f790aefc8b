// Says which agents should store built images. Rendezvous hashing chooses them, so the state has no
// record of images, and few replicas move when an agent joins or leaves.
#pragma once

#include "operator/queries/queries.hpp"
#include "wire/image_messages.hpp"

namespace cluster::operators {

wire::AdminBody image_locations(const View&, const wire::LocateImages&,
                                const registry::CallerRights&);

}  // namespace cluster::operators
