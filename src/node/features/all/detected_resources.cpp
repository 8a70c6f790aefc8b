// Completes a list of resources with those of the machine.
#include <fmt/format.h>

#include <filesystem>
#include <system_error>
#include <utility>

#include "agentlib/agent_setup.hpp"
#include "agentlib/extensions/gpu_setup.hpp"
#include "base/files/whole_file.hpp"
#include "cluster/node_setup.hpp"

namespace cluster {
namespace {

constexpr const char* detection_mark = "detects-resources";

Resources resources_of_machine(AgentOptions agent) {
  agent.resources = {};
  agent.reserved = {};
  return agentlib::resources_of(agent, agentlib::make_gpu_pool(agent, Logger())->gpus());
}

Resources with_detection(const OfferedResources& listed, const Resources& machine) {
  Resources all = listed.unreserved;
  for (const auto& [name, value] : machine.values()) {
    if (!listed.names.contains(name)) all.set(name, value);
  }
  return all;
}

// This is what the text means to an agent of release 1.0.
Resources without_detection(const OfferedResources& listed, const std::string& text,
                            const Resources& machine) {
  if (listed.unreserved.empty() && listed.reserved.empty()) return machine;
  Resources all = listed.unreserved;
  if (text.find("ports") == std::string::npos) all.set("ports", machine.values().at("ports"));
  return all;
}

}  // namespace

Result<std::string> offer_resources(AgentOptions& agent, const std::string& text,
                                    const OfferOptions& options) {
  if (agent.directory.empty())
    return Error{Errc::invalid_argument, "set the agent's directory first"};
  auto listed = OfferedResources::parse(text);
  if (!listed) return std::move(listed).error();
  std::error_code failure;
  const bool is_new = !std::filesystem::exists(agent.directory + "/checkpoint", failure);
  const bool is_marked = std::filesystem::exists(agent.directory + "/" + detection_mark, failure);
  if (!options.is_dry_run) std::filesystem::create_directories(agent.directory, failure);
  if (failure) {
    return Error{failure == std::errc::permission_denied ? Errc::permission : Errc::storage,
                 "cannot make the directory " + agent.directory + ": " + failure.message()};
  }

  // Without a list, the agent detects everything by itself.
  const Resources machine = listed->names.empty() ? Resources() : resources_of_machine(agent);
  const Resources detected = with_detection(*listed, machine);
  const Resources kept = without_detection(*listed, text, machine);
  const bool detects = options.detects.value_or(is_new || is_marked || detected == kept);
  if (detects && detected.empty() && listed->reserved.empty() && !listed->names.empty())
    return Error{Errc::invalid_argument, "the agent has no resources to offer"};
  if (detects && !is_marked && !options.is_dry_run) {
    const int code = agentlib::write_file(agent.directory, detection_mark, "", {.durable = true});
    // An existing agent must start on a full disk, and decides the same at its next start.
    if (code != 0 && is_new) {
      return Error{Errc::storage, fmt::format("cannot write to {}: {}", agent.directory,
                                              std::generic_category().message(code))};
    }
  }
  agent.resources = detects ? detected : kept;
  agent.reserved = std::move(listed->reserved);
  if (detects || options.detects.has_value()) return std::string();
  return fmt::format(
      "this agent is from an earlier version, and keeps its offer; with --detect-resources it "
      "would offer {}; --detect-resources=false ends this warning",
      detected.empty() ? "nothing" : detected.to_string());
}

}  // namespace cluster
