// Says which agents should store built images. Rendezvous hashing chooses them, so the state has no
// record of images, and few replicas move when an agent joins or leaves.
#pragma once

#include "api/wire/image_messages.hpp"
#include "master/operator/queries/queries.hpp"

namespace cluster::operators {

wire::AdminBody image_locations(const View&, const wire::LocateImages&,
                                const registry::CallerRights&);

}  // namespace cluster::operators
