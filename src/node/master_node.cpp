#include "node/master_node.hpp"

#include <unistd.h>

#include <algorithm>
#include <utility>

#include "api/wire/backup_messages.hpp"
#include "base/certificate_expiry.hpp"
#include "base/check.hpp"
#include "base/random.hpp"
#include "master/control/controller_roles.hpp"
#include "master/jobs/driver.hpp"
#include "master/jobs/pending.hpp"
#include "node/master_relay.hpp"
#include "node/master_surroundings.hpp"
#include "node/own_backups.hpp"
#include "replog/open.hpp"

namespace cluster::node {
namespace {

constexpr Duration look_interval = std::chrono::seconds(1);

Duration ping_interval_of(const MasterNodeOptions& options) {
  if (options.ping_interval > Duration{}) return options.ping_interval;
  return std::min<Duration>(options.agent_timeout / 5, std::chrono::seconds(1));
}

std::string random_token() {
  std::string token = "own";
  for (int i = 0; i < 4; ++i) token += "-" + std::to_string(system_random());
  return token;
}

}  // namespace

Endpoint own_endpoint(Endpoint bound) {
  if (bound.host == "0.0.0.0") bound.host = "127.0.0.1";
  if (bound.host == "::") bound.host = "::1";
  return bound;
}

Result<std::unique_ptr<MasterNode>> MasterNode::start(runtime::Host& host,
                                                      registry::RegistryDriver& registry,
                                                      const MasterNodeOptions& options,
                                                      NodeComposition features) {
  LogOptions of_log = options.log;
  of_log.state_machine = &registry;
  of_log.content = LogContent::node;
  auto log = replog::open_listening(host, std::move(of_log));
  if (!log) return std::move(log).error();
  auto node = std::make_unique<MasterNode>(host, registry, *std::move(log), std::move(features));
  const std::string& directory = options.log.directory;
  const bool is_on_disk = host.disks() == nullptr;
  const auto found =
      is_on_disk ? list_own_backups(directory, host.wall_now()) : std::vector<OwnBackup>();
  runtime::run_on_node(host, [&] {
    node->begin(options);
    if (is_on_disk)
      node->backups_ = std::make_unique<OwnBackups>(*node->surroundings_, directory, found);
  });
  return node;
}

MasterNode::MasterNode(runtime::Host& host, registry::RegistryDriver& registry, Log log,
                       NodeComposition features)
    : host_(host),
      features_(std::move(features)),
      listener_(replog::listener_of(log)),
      registry_(registry),
      log_(std::move(log)) {
  runtime::run_on_node(host_, [this] {
    CLUSTER_CHECK(host_.delivery()->is_current(), "a node's parts continue on the node thread");
    endpoint_ = host_.transport().endpoint(listener_);
  });
}

MasterNode::~MasterNode() {
  runtime::run_on_node(host_, [this] {
    alarm_.reset();
    lifeline_ = {};
    backups_.reset();
    controllers_.reset();
    authority_.reset();
    surroundings_.reset();
    relay_.reset();
    operators_.reset();
    master_.reset();
    keeper_.reset();
    keys_.reset();
    digests_.reset();
  });
  log_.reset();  // This also closes its listener.
}

void MasterNode::begin(const MasterNodeOptions& options) {
  http_.set_blocked_ranges(options.blocked_ranges);
  master_ = std::make_unique<master::MasterDriver>(
      host_, listener_, *log_, registry_,
      master::MasterOptions{.self = log_->self(),
                            .cluster = replog::cluster_of(*log_),
                            .members = options.log.members,
                            .ping_interval = ping_interval_of(options),
                            .agent_timeout = options.agent_timeout,
                            .agent_gone_after = options.agent_gone_after,
                            .partition_timeout = options.partition_timeout,
                            .agent_loss_burst_percent = options.agent_loss_burst_percent,
                            .offer_timeout = options.offer_timeout,
                            .format_agreement_max = std::chrono::seconds(2),
                            .serves_tasks = options.leads_tasks,
                            .secrets = options.secrets,
                            .own_token = random_token(),
                            .own_endpoint = own_endpoint(endpoint_),
                            .on_report = [this, forward = options.on_report](
                                             const TaskKey& key, const TaskStatus& status) {
                              if (forward) forward(key, status);
                              if (controllers_) controllers_->on_report(key, status);
                            }});
  digests_ =
      std::make_unique<MasterDigests>(host_, *log_, registry_,
                                      MasterDigestOptions{.interval = options.digest_interval,
                                                          .directory = options.log.directory,
                                                          .version = options.version});
  keys_ = std::make_unique<MasterKeys>(host_, *log_, registry_);
  operators_ = std::make_unique<operators::Service>(
      host_, listener_,
      operators::ServiceParts{
          .log = *log_,
          .registry = registry_,
          .master = *master_,
          .features = features_.master,
          .keys = &keys_->service(),
          .read_state =
              [this](const wire::ReadSnapshot& request, std::function<void(Result<Bytes>)> done) {
                digests_->watch().read_state(request, std::move(done));
              },
          .waiting_tasks =
              [this](const master::Core& core, const operators::WaitingScope& scope) {
                jobs::PendingListing begun{.rows_max = operators::waiting_rows_max,
                                           .held_back = master_->held_back_agents(),
                                           .features = core.all_features(),
                                           .named = scope.names,
                                           .with_others = scope.has_others};
                return
                    [this, listing = std::move(begun)](std::vector<wire::TaskRow>& rows) mutable {
                      const auto* scheduler = controller<jobs::JobScheduler>();
                      if (scheduler != nullptr && !scheduler->continue_listing(listing))
                        return false;
                      rows = std::move(listing.result.rows);
                      return true;
                    };
              },
          .count_service =
              [this](const std::string& service) {
                const auto* manager = controller<master::InstanceCounter>();
                return manager != nullptr ? manager->counts(service)
                                          : std::vector<wire::VersionCount>();
              },
          .metrics = [this] { return process_metrics(); },
          .secrets = options.secrets,
          .images = [this] { return controller<master::RequestResolver>(); },
          .own_backups = [this]() -> std::optional<wire::AdminBody> {
            auto schedule = backups_ ? backups_->schedule() : std::nullopt;
            if (!schedule) return std::nullopt;
            return wire::AdminBody(*std::move(schedule));
          }},
      operators::ServiceOptions{.self = log_->self(),
                                .cluster = replog::cluster_of(*log_),
                                .ping_interval = ping_interval_of(options),
                                .version = options.version,
                                .process = ::getpid()});
  relay_ = std::make_unique<MasterRelay>(host_, listener_, *master_, *operators_);
  start_controllers(options);
  if (options.keeper) {
    keeper_ = std::make_unique<forming::Keeper>(host_, listener_, *log_, *options.keeper);
  }
  registry_.on_unreadable(lifeline_.guard([this](const Error& why) {
    // This is posted, because it must not run inside the log's own call.
    host_.post(lifeline_.guard([this, why] {
      replog::stop_for_good(*log_, why);
      fail(why);
    }));
  }));
  alarm_ = host_.make_alarm([this] { look_at_log(); });
  look_at_log();
}

// Returns the reason to stop once this member's removal is settled. A leader that removes itself
// leads until then, and the callers that requested the removal must get its response.
std::optional<Error> MasterNode::settled_removal() {
  const Members now = log_->members();
  bool is_member = std::any_of(now.members.begin(), now.members.end(),
                               [this](const MemberInfo& m) { return m.id == log_->self(); });
  bool is_settled = !now.members.empty() && !is_member && now.since < log_->range().end &&
                    !log_->leadership().is_self;
  if (!std::exchange(was_removed_, is_settled) || !is_settled) return std::nullopt;
  return Error{Errc::closed, "member " + std::to_string(log_->self().value()) +
                                 " was removed from the cluster by entry " +
                                 std::to_string(now.since.value()) +
                                 "; its directory is of no use any more"};
}

// Checks the log with an empty read, which fails if the replica has stopped for good.
void MasterNode::look_at_log() {
  if (auto removal = settled_removal()) return fail(*removal);
  Position end = log_->range().end;
  log_->read(end, end).then(lifeline_.guard([this](Result<std::vector<Entry>> entries) {
    if (entries || !is_of_disk(entries.error().code)) {
      return alarm_->set(host_.now() + look_interval);
    }
    fail(entries.error());
  }));
}

void MasterNode::fail(const Error& error) {
  failure_ = error;
  if (on_failed_) std::exchange(on_failed_, nullptr)(*failure_);
}

void MasterNode::leave(Promise<void> promise, Duration timeout) {
  // A node that does not manage the members automatically still needs a keeper to leave.
  const bool is_for_this = keeper_ == nullptr;
  if (is_for_this) {
    keeper_ = std::make_unique<forming::Keeper>(host_, listener_, *log_, MemberKeeperOptions{});
  }
  Promise<void> left(host_.delivery());
  left.op().then(lifeline_.guard(
      [this, is_for_this, promise = std::move(promise)](Result<void> result) mutable {
        if (is_for_this) keeper_.reset();
        promise.complete(std::move(result));
      }));
  keeper_->leave(std::move(left), {.timeout = timeout});
}

void MasterNode::on_failed(std::function<void(const Error&)> observer) {
  runtime::run_on_node(host_, [&] {
    if (failure_) return observer(*failure_);
    on_failed_ = std::move(observer);
  });
}

void MasterNode::start_controllers(const MasterNodeOptions& options) {
  const master::ControllerParts own{host_, *log_, registry_, *master_};
  surroundings_ = std::make_unique<MasterSurroundings>(own);
  master::Surroundings outside = surroundings_->functions();
  outside.http = http_.client();
  for (const auto connect : features_.connectors) connect(outside, *surroundings_, options);
  outside.secrets = options.secrets;
  outside.on_counts = [this](const std::string& service) { operators_->on_counts(service); };
  outside.on_failed = [this](const Error& why) { fail(why); };
  outside.leads_tasks = options.leads_tasks;
  outside.job_history = options.job_history;
  outside.job_age_max = options.job_age_max;
  outside.size_limits = options.size_limits;
  controllers_ = std::make_unique<master::ControllerHost>(own, std::move(outside),
                                                          features_.master.controllers());
  if (features_.serve_enrollment != nullptr && host_.transport().uses_tls())
    authority_ = features_.serve_enrollment(listener_, own, *controllers_);
}

gateway::MasterParts MasterNode::parts() {
  return {.host = host_,
          .log = *log_,
          .registry = registry_,
          .master = *master_,
          .operators = *operators_,
          .metrics = [this] { return process_metrics(); },
          .http = http_.client()};
}

Metrics MasterNode::process_metrics() const {
  Metrics all = host_.metrics();
  add_certificate_metrics(host_.transport().certificate_expiry(host_.wall_now()), all);
  Metrics own = metrics();
  all.insert(all.end(), std::make_move_iterator(own.begin()), std::make_move_iterator(own.end()));
  return all;
}

Metrics MasterNode::metrics() const {
  Metrics all = log_->metrics();
  auto add = [&all](Metrics more) {
    all.insert(all.end(), std::make_move_iterator(more.begin()),
               std::make_move_iterator(more.end()));
  };
  add(registry_.metrics());
  Metrics of_master = master_->metrics();
  operators_->add_to(of_master);
  add(std::move(of_master));
  add(relay_->metrics());
  add(digests_->watch().metrics());
  add(keys_->service().metrics());
  if (backups_) add(backups_->metrics());
  if (controllers_) add(controllers_->metrics());
  return all;
}

}  // namespace cluster::node
