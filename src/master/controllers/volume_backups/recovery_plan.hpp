// Plans the restore of a scheduled backup: what comes with it, and which agent gets it. Pure.
#pragma once

#include "api/wire/protection_messages.hpp"
#include "master/controllers/services/evacuation/facts.hpp"
#include "master/controllers/volume_backups/histories.hpp"

namespace cluster::protection {

// The facts must have the agents' reports.
Result<VolumeRecovery> plan_recovery(const services::EvacuationFacts&,
                                     const wire::RecoverVolumeRequest&);

}  // namespace cluster::protection
