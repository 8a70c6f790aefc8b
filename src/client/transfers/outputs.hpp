// Downloads the outputs of batches (`TaskSettings::outputs`). This blocks.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <stop_token>
#include <string>
#include <vector>

#include "api/admin/agent_target.hpp"
#include "api/model/records.hpp"
#include "api/wire/admin_body.hpp"
#include "cluster/op.hpp"
#include "cluster/result.hpp"

namespace cluster::transfers {

struct OutputAgents {
  std::map<AgentId, Endpoint> endpoints{};  // Lists all agents that are not gone.
  std::function<Op<wire::AdminBody>(admin::AgentTarget, wire::AdminBody)> ask{};
  Duration patience{};  // How long to retry without progress.
  std::stop_token cancel{};
};

struct OmittedOutputs {
  std::vector<std::string> links{};
  std::string loss{};  // Names the tasks whose outputs are lost or unreachable.
};

// Copies the outputs of the stage's successful tasks to `directory`/STAGE, which must not exist:
// below 0, 1 and so on if the stage is an array or has several tasks. That directory appears only
// when it is complete. Returns the number of these tasks; without any, nothing is created.
// Lost outputs and links that lead outside are errors, unless `omitted` collects them.
Result<std::size_t> download_outputs(const OutputAgents&, const JobRecord&, std::size_t stage,
                                     const std::string& directory, bool by_input = false,
                                     OmittedOutputs* omitted = nullptr);

// Returns a different file name for each input, which `by_input` uses instead of the index. Special
// characters are percent-encoded, and "~INDEX" ends a name that is empty, cut or taken.
std::vector<std::string> directories_of_inputs(const std::vector<std::string>& inputs);

// Returns once a crash of this machine cannot lose what was downloaded to the directory.
Result<void> sync_downloads(const std::string& directory);

}  // namespace cluster::transfers
