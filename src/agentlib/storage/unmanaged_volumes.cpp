#include "agentlib/storage/unmanaged_volumes.hpp"

#include <set>
#include <utility>

#include "agentlib/extensions/launcher_layer.hpp"
#include "agentlib/modules/missing_modules.hpp"
#include "agentlib/monitor/persistent_volumes.hpp"
#include "agentlib/storage/volume_record.hpp"
#include "api/wire/spec_codec.hpp"
#include "base/task/external_volumes.hpp"

namespace cluster::agentlib {

namespace {

// Withholds the end of a task whose volume is still attached, because the masters would start it on
// another machine. The next agent with the module releases the volume and reports the end.
class WithholdingLauncher final : public LauncherLayer {
 public:
  WithholdingLauncher(std::unique_ptr<Launcher> inner, std::set<std::string> attached,
                      Logger logger)
      : LauncherLayer(std::move(inner)),
        attached_(std::move(attached)),
        logger_(std::move(logger)) {}

  void start(LaunchObserver& observer, const std::vector<TaskRow>& known) override {
    users_.clear();
    for (const TaskRow& row : known) {
      if (is_terminal(row.status.state) || row.is_restarting) continue;
      const auto spec = wire::decode_task_spec(row.spec.view());
      if (!spec) continue;
      for (const VolumeMount& volume : spec->settings.volumes) {
        if (is_external(volume) && attached_.contains(volume.source)) users_.insert(row.key);
      }
    }
    LauncherLayer::start(observer, known);
  }

 private:
  void on_task_ended(const TaskKey& key, const TaskEnd& end) override {
    if (!users_.contains(key)) return observer().on_task_ended(key, end);
    logger_.error("a task cannot end before its external volume is released", "task", key.task,
                  "why", missing_module_error(FeatureId::volumes).context);
  }

  const std::set<std::string> attached_;
  const Logger logger_;
  std::set<TaskKey> users_;
};

class UnmanagedVolumes final : public ExternalStorage {
 public:
  explicit UnmanagedVolumes(const std::string& agent_directory)
      : directory_(agent_directory + "/volumes"), records_(read_volume_records(agent_directory)) {}

  std::unique_ptr<Launcher> wrap(runtime::Host& host, std::unique_ptr<Launcher> inner) override {
    std::set<std::string> attached;
    for (const auto& [name, record] : records_) {
      if (!record || record->step != AttachStep::detached) attached.insert(name);
    }
    return std::make_unique<WithholdingLauncher>(std::move(inner), std::move(attached),
                                                 host.logger().with_part("agent"));
  }

  bool is_unused() const override { return records_.empty(); }
  bool has(const std::string& name) const override { return records_.contains(name); }

  std::map<std::string, CsiHandle> handles() const override {
    std::map<std::string, CsiHandle> all;
    for (const auto& [name, record] : records_) {
      if (auto handle = record ? reported_handle(*record) : std::nullopt)
        all[name] = *std::move(handle);
    }
    return all;
  }

  std::vector<wire::VolumeRow> list() override {
    std::vector<wire::VolumeRow> rows;
    for (const auto& [name, stored] : records_) {
      const VolumeRecord record = stored.value_or(VolumeRecord{.driver = "unknown"});
      rows.push_back({.name = name,
                      .bytes_max = record.bytes,
                      .driver = record.driver,
                      .id = record.id,
                      .problem = refusal().context});
      add_identity(directory_, rows.back());
    }
    return rows;
  }

  Result<void> attach(const TaskSpec&, bool, const PrepareCall&) override { return refusal(); }
  Result<void> remove(const std::string&) override { return refusal(); }
  Result<wire::VolumeProgress> snapshot(const std::string&, const std::string&, Duration) override {
    return refusal();
  }

  std::vector<AgentFeature> with_features(std::vector<AgentFeature> all) const override {
    return all;
  }
  void watch_plugins(std::function<void()>) override {}
  void set_standing(std::string, bool) override {}
  void close() override {}
  std::string mount_of(const std::string&) const override { return {}; }

 private:
  static Error refusal() { return missing_module_error(FeatureId::volumes); }

  const std::string directory_;
  const StoredVolumeRecords records_;
};

}  // namespace

std::shared_ptr<ExternalStorage> open_unmanaged_volumes(const std::string& agent_directory) {
  return std::make_shared<UnmanagedVolumes>(agent_directory);
}

}  // namespace cluster::agentlib
