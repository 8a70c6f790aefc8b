#include "agentlib/modules/missing_modules.hpp"

#include <algorithm>
#include <filesystem>
#include <optional>
#include <string_view>

#include "agentlib/container/network_options.hpp"
#include "agentlib/container/service_names.hpp"
#include "agentlib/guard/guard.hpp"
#include "agentlib/modules/volumes_module.hpp"
#include "agentlib/storage/volume_record.hpp"
#include "api/model/host_ports.hpp"
#include "api/model/volume_copy_support.hpp"
#include "api/wire/monitor_messages.hpp"
#include "api/wire/spec_codec.hpp"
#include "api/wire/volume_messages.hpp"
#include "base/files/volume_names.hpp"
#include "base/files/whole_file.hpp"
#include "base/task/external_volumes.hpp"
#include "base/task/task_needs.hpp"

namespace cluster::agentlib {

namespace {

std::optional<FeatureId> missing_module_of(std::string_view need, const AgentModules& modules) {
  if (!modules.images && (need == "image" || need.starts_with("image."))) return FeatureId::images;
  if (!modules.volumes && need == need_of_plugins) return FeatureId::volumes;
  const bool is_of_network = need == "allow_from" || need == "network.cluster" ||
                             need == "network.names" || need == need_of_task_address ||
                             need == need_of_internal_network || need == feature_host_ports;
  if (!modules.network && is_of_network) return FeatureId::network;
  return std::nullopt;
}

bool configures_images(const AgentOptions& options) {
  const AgentOptions plain;
  return options.images || options.registry != plain.registry ||
         !options.registry_auth_file.empty() || !options.insecure_registries.empty() ||
         options.image_bytes_max != plain.image_bytes_max || options.cached_images_on_auth_error;
}

bool configures_task_network(const TaskNetworkOptions& options) {
  const TaskNetworkOptions plain;
  return (options.range != plain.range && options.range != "none") ||
         options.subnet_bits != plain.subnet_bits || options.backend != plain.backend ||
         options.vxlan_port != plain.vxlan_port || options.wireguard_port != 0 ||
         !options.site.empty() || !options.router_directory.empty();
}

// Names with a comma are the agent's own notes, and do not count.
bool has_data_entry(const std::string& directory, std::string_view suffix = {}) {
  std::error_code error;
  for (std::filesystem::directory_iterator at(directory, error), last; !error && at != last;
       at.increment(error)) {
    const std::string name = at->path().filename().string();
    if (name.ends_with(suffix) && name.find(',') == std::string::npos) return true;
  }
  return false;
}

class RefusedVolumeRequests final : public VolumeRequests {
 public:
  // Another agent may pass the error on, so it names this one.
  explicit RefusedVolumeRequests(const AgentId& self)
      : error_(missing_feature_error("agent " + self.value(), FeatureId::volumes)) {}

  bool serve(runtime::SessionId, const wire::AdminBody& body,
             const TaskCommands::Answer& answer) override {
    if (const auto* control = body.get_if<wire::ControlExec>();
        control != nullptr && control->probe) {
      answer(control->session == wire::probe_of_moves
                 ? wire::AdminBody(wire::VolumeOperationStatus{})
                 : wire::AdminBody(wire::Done{}));
      return true;
    }
    const auto* change = body.get_if<wire::ChangeVolume>();
    const bool is_refused = change != nullptr
                                ? !wire::changes_identity(change->action)
                                : body.is<wire::StartVolumeOperation, wire::StepVolumeOperation>();
    if (is_refused) answer(error_);
    return is_refused;
  }

  void on_close(runtime::SessionId) override {}

 private:
  const Error error_;
};

}  // namespace

Error missing_module_error(FeatureId feature) {
  return missing_feature_error("this agent", feature);
}

Result<void> check_option_modules(const AgentOptions& options, const AgentModules& modules) {
  if (!modules.images && configures_images(options))
    return missing_feature_error("an option for images or registries is set, but this agent",
                                 FeatureId::images);
  if (!modules.volumes && !options.csi_plugins.empty())
    return missing_feature_error("`csi_plugins` is set, but this agent", FeatureId::volumes);
  if (!modules.network && configures_task_network(options.network))
    return missing_feature_error("`network` is set, but this agent", FeatureId::network);
  return {};
}

Result<void> check_task_modules(const TaskSettings& settings, const AgentModules& modules) {
  for (const std::string& need : needs_of(settings)) {
    if (const auto missing = missing_module_of(need, modules))
      return missing_module_error(*missing);
  }
  return {};
}

void mark_missing_modules(std::vector<AgentFeature>& features, const AgentModules& modules) {
  for (AgentFeature& feature : features) {
    if (const auto missing = missing_module_of(feature.name, modules))
      feature.missing = missing_module_error(*missing).context;
  }
  if (!modules.volumes)
    features.push_back({feature_volume_copies, missing_module_error(FeatureId::volumes).context});
}

bool needs_network_module(const Bytes& task_spec) {
  const auto spec = wire::decode_task_spec(task_spec.view());
  return spec && std::ranges::any_of(needs_of(spec->settings), [](const std::string& need) {
           return missing_module_of(need, {}) == FeatureId::network;
         });
}

void warn_of_unmanaged_data(const std::string& directory, const AgentModules& modules,
                            const Logger& logger) {
  const auto warn = [&](FeatureId feature) {
    logger.warning("the directory has data that the agent keeps but does not manage", "why",
                   missing_module_error(feature).context);
  };
  if (!modules.images && (has_data_entry(directory + "/images/layers") ||
                          has_data_entry(directory + "/built-images/blobs/sha256")))
    warn(FeatureId::images);
  if (!modules.volumes && (has_data_entry(directory + "/volumes/backups,") ||
                           has_data_entry(directory + "/volumes", name_of_incoming("")) ||
                           !read_volume_records(directory).empty()))
    warn(FeatureId::volumes);
  if (!modules.network &&
      (has_guard_rules(directory) || has_data_entry(network_directory(directory), subnet_file) ||
       !read_file(service_names_file(directory)).value_or("").empty()))
    warn(FeatureId::network);
}

std::unique_ptr<VolumeRequests> refuse_volume_requests(const AgentId& self) {
  return std::make_unique<RefusedVolumeRequests>(self);
}

}  // namespace cluster::agentlib
