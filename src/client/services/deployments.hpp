// The calls that deploy and change services.
#pragma once

#include "client/call.hpp"
#include "cluster/client/services.hpp"
#include "wire/service_messages.hpp"

namespace cluster::calls {

// Sends a change of the service's record, and yields what it has begun.
Op<Deployment> change_service(Call, wire::ChangeServiceRequest, ChangeOptions);

}  // namespace cluster::calls
