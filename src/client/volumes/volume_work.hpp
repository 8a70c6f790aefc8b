// Runs the blocking functions of src/client/volumes/volume_backups for a `Client`: connects them to
// agents, cancels them with their call, and turns what they report into a result or a stream.
#pragma once

#include <functional>

#include "client/receipts.hpp"
#include "client/steps/step_runner.hpp"
#include "client/volumes/volume_backups/agents.hpp"
#include "client/volumes/volume_finder.hpp"
#include "cluster/client.hpp"

namespace cluster::calls {

struct VolumeContext {
  const Call& call;
  StepRunner& steps;
  backups::Agents& agents;
  const std::function<void(VolumeResult)>& report;  // Adds to the result.
  const bool& has_error_output;                     // A command has written to its standard error.
  CallKey key{};
};
using VolumeWork = std::function<Result<void>(const VolumeContext&)>;

// Returns work that only reports its first result if it has succeeded with this key before. That
// lacks the output of commands, which may be secret.
VolumeWork keyed_work(CallKey, VolumeWork);

Op<VolumeResult> run_volume_work(const Client&, VolumeWork);
Stream<VolumeResult> stream_volume_work(const Client&, VolumeWork);

backups::AgentLink agent_link_of(const Call&, std::stop_token stop = {});
backups::Part part_of(const VolumePlace&);
VolumeRef ref_of(const backups::Part&);

}  // namespace cluster::calls
