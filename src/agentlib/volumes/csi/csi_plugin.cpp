// The numbers of fields and capabilities are those of the specification.
#include "agentlib/volumes/csi/csi_plugin.hpp"

#include <chrono>
#include <utility>

#include "agentlib/volumes/csi/grpc_call.hpp"

namespace cluster::agentlib {

namespace {

constexpr Duration csi_question_max = std::chrono::seconds(5);
// Work that takes longer is asked for again.
constexpr Duration csi_work_max = std::chrono::minutes(2);

enum PluginService : std::uint64_t { service_controller = 1, service_topology = 2 };
enum ControllerCapability : std::uint64_t {
  controller_creates = 1,
  controller_publishes = 2,
  controller_takes_snapshots = 5,
  controller_publishes_read_only = 8,
  controller_expands = 9,
};
enum NodeCapability : std::uint64_t { node_stages = 1, node_measures = 2, node_expands = 3 };

Result<void> read_no_content(std::string_view) { return {}; }

// A VolumeCapability: a file system, and who may use it.
ProtoWriter capability_of(const VolumeRecord& volume) {
  return ProtoWriter()
      .message(2, ProtoWriter().text(1, volume.file_system).texts(2, volume.mount_options))
      .message(3, ProtoWriter().number(1, static_cast<std::uint64_t>(volume.access)));
}

// A CapacityRange without an upper limit, because storage systems round up.
ProtoWriter capacity_of(std::uint64_t bytes) { return ProtoWriter().number(1, bytes); }

ProtoWriter volume_request(const VolumeRecord& volume) { return ProtoWriter().text(1, volume.id); }

}  // namespace

CsiPlugin::CsiPlugin(std::string socket, std::stop_token closing)
    : socket_(std::move(socket)), closing_(std::move(closing)) {}

template <class T>
Result<T> CsiPlugin::call(std::string_view method, const ProtoWriter& request,
                          Result<T> (*read)(std::string_view), Duration time_max) const {
  const auto response = call_grpc({.socket = socket_,
                                   .method = "csi.v1." + std::string(method),
                                   .request = request.bytes(),
                                   .time_max = time_max},
                                  closing_);
  Result<T> result = response ? read(*response) : response.error();
  if (result) return result;
  Error error = std::move(result).error();
  if (response) error.outcome = Outcome::maybe;
  error.context = std::string(method.substr(method.find('/') + 1)) + ": " + error.context;
  return error;
}

Result<CsiPlugin> CsiPlugin::open(std::string socket, std::stop_token closing) {
  CsiPlugin plugin(std::move(socket), std::move(closing));
  if (auto asked = plugin.ask_info(); !asked) return std::move(asked).error();
  return plugin;
}

Result<void> CsiPlugin::ask_info() {
  const auto ask = [this](std::string_view method, auto read) {
    return call(method, ProtoWriter(), read, csi_question_max);
  };
  const auto name = ask("Identity/GetPluginInfo", read_plugin_name);
  if (!name) return name.error();
  const auto services = ask("Identity/GetPluginCapabilities", read_csi_capabilities);
  if (!services) return services.error();
  auto controller = services->contains(service_controller)
                        ? ask("Controller/ControllerGetCapabilities", read_csi_capabilities)
                        : std::set<std::uint64_t>();
  // A plug-in announces the controller service even if that runs on another machine.
  if (!controller && controller.error().code == Errc::unsupported)
    controller = std::set<std::uint64_t>();
  if (!controller) return controller.error();
  const auto of_node = ask("Node/NodeGetCapabilities", read_csi_capabilities);
  if (!of_node) return of_node.error();
  // Only plug-ins that attach volumes have to know this call.
  const bool attaches = controller->contains(controller_publishes);
  auto node = ask("Node/NodeGetInfo", read_csi_node);
  if (!node && node.error().code == Errc::unsupported && !attaches) node = CsiNode{};
  if (!node) return node.error();
  info_ = {.name = *name,
           .node = *node,
           .has_topology = services->contains(service_topology) && !node->topology.empty(),
           .creates = controller->contains(controller_creates),
           .attaches = attaches,
           .attaches_read_only = controller->contains(controller_publishes_read_only),
           .takes_snapshots = controller->contains(controller_takes_snapshots),
           .expands = controller->contains(controller_expands),
           .stages = of_node->contains(node_stages),
           .measures = of_node->contains(node_measures),
           .expands_on_node = of_node->contains(node_expands)};
  return {};
}

Result<CsiVolume> CsiPlugin::create(const std::string& name, const VolumeRecord& volume,
                                    const ExternalVolume& settings, std::uint64_t bytes) const {
  ProtoWriter request;
  request.text(1, name).message(3, capability_of(volume)).map(4, settings.parameters);
  if (bytes != 0) request.message(2, capacity_of(bytes));
  if (!settings.snapshot.empty()) {
    request.message(6, ProtoWriter().message(1, ProtoWriter().text(1, settings.snapshot)));
  }
  if (info_.has_topology) {
    const ProtoWriter here = ProtoWriter().map(1, info_.node.topology);
    request.message(7, ProtoWriter().message(1, here).message(2, here));  // Required, preferred.
  }
  return call("Controller/CreateVolume", request, read_csi_volume, csi_work_max);
}

Result<void> CsiPlugin::remove(const VolumeRecord& volume) const {
  return call("Controller/DeleteVolume", volume_request(volume), read_no_content, csi_work_max);
}

Result<CsiExpansion> CsiPlugin::expand(const VolumeRecord& volume, std::uint64_t bytes) const {
  return call(
      "Controller/ControllerExpandVolume",
      volume_request(volume).message(2, capacity_of(bytes)).message(4, capability_of(volume)),
      read_csi_expansion, csi_work_max);
}

Result<CsiSnapshot> CsiPlugin::snapshot(const VolumeRecord& volume, const std::string& name) const {
  return call("Controller/CreateSnapshot", volume_request(volume).text(2, name), read_csi_snapshot,
              csi_work_max);
}

Result<TextMap> CsiPlugin::attach(const VolumeRecord& volume) const {
  return call("Controller/ControllerPublishVolume",
              volume_request(volume)
                  .text(2, volume.node)
                  .message(3, capability_of(volume))
                  .number(4, info_.attaches_read_only && volume.access == VolumeAccess::readers)
                  .map(6, volume.context),
              read_publish_context, csi_work_max);
}

Result<void> CsiPlugin::detach(const VolumeRecord& volume, const std::string& node) const {
  return call("Controller/ControllerUnpublishVolume", volume_request(volume).text(2, node),
              read_no_content, csi_work_max);
}

Result<void> CsiPlugin::stage(const VolumeRecord& volume, const MountPlaces& places,
                              const TextMap& context) const {
  return call("Node/NodeStageVolume",
              volume_request(volume)
                  .map(2, context)
                  .text(3, places.staging)
                  .message(4, capability_of(volume))
                  .map(6, volume.context),
              read_no_content, csi_work_max);
}

Result<void> CsiPlugin::unstage(const VolumeRecord& volume, const MountPlaces& places) const {
  return call("Node/NodeUnstageVolume", volume_request(volume).text(2, places.staging),
              read_no_content, csi_work_max);
}

Result<void> CsiPlugin::publish(const VolumeRecord& volume, const MountPlaces& places,
                                const TextMap& context) const {
  return call("Node/NodePublishVolume",
              volume_request(volume)
                  .map(2, context)
                  .text(3, staging_of(places))
                  .text(4, places.target)
                  .message(5, capability_of(volume))
                  .number(6, volume.access == VolumeAccess::readers)
                  .map(8, volume.context),
              read_no_content, csi_work_max);
}

Result<void> CsiPlugin::unpublish(const VolumeRecord& volume, const MountPlaces& places) const {
  return call("Node/NodeUnpublishVolume", volume_request(volume).text(2, places.target),
              read_no_content, csi_work_max);
}

Result<void> CsiPlugin::expand_on_node(const VolumeRecord& volume,
                                       const MountPlaces& places) const {
  return call("Node/NodeExpandVolume",
              volume_request(volume)
                  .text(2, places.target)
                  .message(3, capacity_of(volume.bytes))
                  .text(4, staging_of(places))
                  .message(5, capability_of(volume)),
              read_no_content, csi_work_max);
}

Result<CsiUsage> CsiPlugin::measure(const VolumeRecord& volume, const MountPlaces& places) const {
  return call("Node/NodeGetVolumeStats",
              volume_request(volume).text(2, places.target).text(3, staging_of(places)),
              read_csi_usage, csi_question_max);
}

std::string_view CsiPlugin::staging_of(const MountPlaces& places) const {
  return info_.stages ? std::string_view(places.staging) : std::string_view();
}

}  // namespace cluster::agentlib
