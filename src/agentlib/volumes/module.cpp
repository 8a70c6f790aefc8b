#include "agentlib/volumes/module.hpp"

#include <thread>
#include <utility>

#include "agentlib/modules/volumes_module.hpp"
#include "agentlib/volumes/csi/external_volumes.hpp"
#include "agentlib/volumes/operations/backup_store.hpp"
#include "agentlib/volumes/operations/backup_verifier.hpp"
#include "agentlib/volumes/operations/volume_operations.hpp"
#include "agentlib/volumes/volume_copies.hpp"

namespace cluster::agentlib {

namespace {

class CopyRequests final : public VolumeRequests {
 public:
  CopyRequests(runtime::Host& host, TaskMonitor& monitor, VolumeCopyOptions options)
      : verifier_(start_backup_verifier(options.directory + "/volumes",
                                        host.logger().with_part("volumes"))),
        copies_(host, monitor, std::move(options)) {}

  bool serve(runtime::SessionId session, const wire::AdminBody& body,
             const TaskCommands::Answer& answer) override {
    const auto* change = body.get_if<wire::ChangeVolume>();
    if (change == nullptr || change->action >= wire::VolumeAction::snapshot)
      return copies_.operations().serve(session, body, answer);
    copies_.serve(*change, [answer](Result<wire::VolumeProgress> now) {
      answer(now ? Result<wire::AdminBody>(*std::move(now)) : std::move(now).error());
    });
    return true;
  }

  void on_close(runtime::SessionId session) override { copies_.operations().on_close(session); }
  void set_shared(bool is_shared) override { copies_.operations().set_shared(is_shared); }

 private:
  std::jthread verifier_;
  VolumeCopies copies_;
};

class AgentVolumes final : public VolumesModule {
 public:
  std::shared_ptr<ExternalStorage> open_external(const AgentOptions& options,
                                                 Logger logger) const override {
    return std::make_shared<ExternalVolumes>(options.directory, options.csi_plugins,
                                             std::move(logger));
  }

  std::unique_ptr<VolumeRequests> open_requests(runtime::Host& host, TaskMonitor& monitor,
                                                VolumeCopyOptions options) const override {
    return std::make_unique<CopyRequests>(host, monitor, std::move(options));
  }

  Backups list_backups(const std::string& directory, const Backups& before) const override {
    return list_held_backups(directory, before);
  }
};

}  // namespace

void add_volumes(AgentModules& modules) { modules.volumes = std::make_shared<AgentVolumes>(); }

}  // namespace cluster::agentlib
