// One complete master: a shared listener, the log, the registry as its state machine (with users'
// keys), the master's driver, the service for operators' tools, and the controllers while this
// master leads.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "api/admin/client.hpp"
#include "cluster/formation.hpp"
#include "cluster/log.hpp"
#include "cluster/machine_provider.hpp"
#include "cluster/size_limits.hpp"
#include "master/control/host.hpp"
#include "master/driver.hpp"
#include "master/operator/service.hpp"
#include "master/replica/driver.hpp"
#include "node/composition.hpp"
#include "node/gateway/gateway.hpp"
#include "node/http_requests.hpp"
#include "node/master_digests.hpp"
#include "node/master_keys.hpp"
#include "replog/forming/keeper.hpp"
#include "runtime/host.hpp"
#include "runtime/transport.hpp"

namespace cluster::node {

class MasterRelay;
class MasterSurroundings;
class OwnBackups;

// Returns the endpoint at which a process reaches its own listener.
Endpoint own_endpoint(Endpoint bound);

// See `NodeOptions`.
struct MasterNodeOptions {
  LogOptions log;
  bool leads_tasks = true;
  Duration agent_timeout = std::chrono::seconds(15);
  Duration agent_gone_after{};
  Duration partition_timeout{};
  std::uint32_t agent_loss_burst_percent = 5;
  Duration ping_interval{};
  Duration digest_interval = std::chrono::seconds(60);
  std::string version;
  std::function<void(const TaskKey&, const TaskStatus&)> on_report{};  // See `MasterOptions`.
  std::shared_ptr<SecretBox> secrets;
  std::optional<MemberKeeperOptions> keeper;  // None: members are changed by hand.
  Duration offer_timeout{};
  std::uint32_t job_history = 0;
  Duration job_age_max{};
  ClusterSizeLimits size_limits{};
  std::string secrets_key_file{};
  std::function<std::shared_ptr<MachineProvider>(const std::string&)> machine_providers{};
  std::vector<std::string> blocked_ranges{};  // The URLs of confined jobs must not lead there.
};

class MasterNode {
 public:
  // `start` and destruction may happen on any thread except the node thread. The host must deliver
  // on the node thread (inner_host.hpp). Host and registry must outlive this object; the registry
  // becomes the log's state machine.
  static Result<std::unique_ptr<MasterNode>> start(runtime::Host&, registry::RegistryDriver&,
                                                   const MasterNodeOptions&, NodeComposition);
  // The log must use this registry.
  MasterNode(runtime::Host&, registry::RegistryDriver&, Log, NodeComposition);
  MasterNode(const MasterNode&) = delete;
  MasterNode& operator=(const MasterNode&) = delete;
  ~MasterNode();

  // The observer is called at most once, on the node thread, when the log has stopped for good: its
  // disk failed, or this member was removed.
  void on_failed(std::function<void(const Error&)> observer);

  // Removes this member from the cluster. Node thread only.
  void leave(Promise<void>, Duration timeout);

  Log& log() { return *log_; }
  Endpoint endpoint() const { return endpoint_; }
  bool is_leading() const { return master_->is_leading(); }  // Node thread only, like `metrics`.
  Metrics metrics() const;
  std::vector<std::string> needed_features() const { return operators_->needed_features(); }
  // For the gateway, while this object lives. Node thread only.
  gateway::MasterParts parts();

 private:
  void begin(const MasterNodeOptions&);  // Node thread only.
  Metrics process_metrics() const;
  void start_controllers(const MasterNodeOptions&);
  template <class T>
  T* controller() const {
    return controllers_ ? controllers_->find<T>() : nullptr;
  }
  void look_at_log();
  std::optional<Error> settled_removal();
  void fail(const Error&);

  runtime::Host& host_;
  const NodeComposition features_;
  runtime::ListenerId listener_;
  Endpoint endpoint_;
  registry::RegistryDriver& registry_;
  std::optional<Log> log_;
  std::unique_ptr<MasterDigests> digests_;
  std::unique_ptr<MasterKeys> keys_;
  std::unique_ptr<forming::Keeper> keeper_;
  std::unique_ptr<master::MasterDriver> master_;
  std::unique_ptr<MasterRelay> relay_;
  std::shared_ptr<void> authority_;  // Serves the enrollment lane.
  std::unique_ptr<operators::Service> operators_;
  HttpRequests http_{host_};
  std::unique_ptr<MasterSurroundings> surroundings_;
  std::unique_ptr<OwnBackups> backups_;  // Null on a simulated disk.
  std::unique_ptr<master::ControllerHost> controllers_;
  std::function<void(const Error&)> on_failed_;
  std::optional<Error> failure_;
  bool was_removed_ = false;  // The result of the last check.
  std::unique_ptr<runtime::Alarm> alarm_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::node
