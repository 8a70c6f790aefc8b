// The calls that deploy and change services.
#pragma once

#include <optional>

#include "api/model/image_pins.hpp"
#include "api/wire/receipt_messages.hpp"
#include "api/wire/service_messages.hpp"
#include "client/call.hpp"
#include "cluster/client/plans.hpp"
#include "cluster/client/services.hpp"

namespace cluster::calls {

// The masters look up the images that have no digest in `pins`.
Op<Deployment> deploy_service(Call, JobSpec, ChangeOptions, ImagePins pins);
Op<ChangePlan> plan_change(Call, std::optional<JobSpec>, PlanOptions, ImagePins pins);
// Yields the spec of the version with this number, or for 0 that of the intended one.
Op<JobSpec> get_service_spec(Call, std::string name, std::uint32_t number);
// Sends a change of the service's record, and yields what it has begun.
Op<Deployment> change_service(Call, wire::ChangeServiceRequest, ChangeOptions);
Op<Deployment> commit_service_change(Call, wire::ChangeServiceRequest, ChangeOptions,
                                     wire::ReceiptWish);
// Yields the result of a repeated change that has deployed a version.
Op<Deployment> deployment_in(Call, std::string service, wire::Receipt);

}  // namespace cluster::calls
