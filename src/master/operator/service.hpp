// Answers every request that an operator's tool may send to a master, whether the master leads or
// not. Requests arrive on the admin lane of the master's listener, or from a gateway in the same
// process (`handle`).
//
// Each request is admitted only if its sender may do it (access.hpp). Refused ones, and changes
// that the state does not record itself, appear in the audit trail.
//
// Queries are answered on another thread, from a view of the state that is taken when that thread
// is free. One view serves all requests that wait for it. So the node thread spends little time on
// lists, however long they are and however many tools ask.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "api/wire/member_messages.hpp"
#include "base/bytes/secret_box.hpp"
#include "cluster/log.hpp"
#include "cluster/metrics.hpp"
#include "master/driver.hpp"
#include "master/operator/audit_writer.hpp"
#include "master/operator/catch_up_gate.hpp"
#include "master/operator/changes/changes.hpp"
#include "master/operator/changes/instances.hpp"
#include "master/operator/features/feature_handover.hpp"
#include "master/operator/log_requests.hpp"
#include "master/operator/master_disks.hpp"
#include "master/operator/peer_watch.hpp"
#include "master/operator/queries/queries.hpp"
#include "master/operator/queries/query_thread.hpp"
#include "master/operator/queries/waiting_scope.hpp"
#include "master/operator/request.hpp"
#include "master/operator/request_listener.hpp"
#include "master/operator/shared_keys.hpp"
#include "master/replica/driver.hpp"
#include "master/state/share_ledger.hpp"
#include "runtime/host.hpp"

namespace cluster::registry {
class KeyService;
}

namespace cluster::master {
class RequestResolver;
}

namespace cluster::operators {

struct Composition;
class HomeRequests;
class Requests;
struct Query;
struct WaitingList;

// Does one short step of a list of waiting tasks. The last one sets the rows and returns true.
using WaitingStep = std::function<bool(std::vector<wire::TaskRow>&)>;

// The parts of a master that answer requests. They must outlive the service.
struct ServiceParts {
  Log& log;
  registry::RegistryDriver& registry;
  master::MasterDriver& master;
  const Composition& features;
  registry::KeyService* keys = nullptr;  // Null: requests about users' keys fail.
  // See `LogRequests`.
  LogRequests::ReadState read_state = {};
  // Begins to list the tasks of jobs that are not launched, with the reason in `why`.
  std::function<WaitingStep(const master::Core&, const WaitingScope&)> waiting_tasks = {};
  CountService count_service = {};               // None: the numbers of instances are not known.
  std::function<Metrics()> metrics = {};         // Returns the metrics of the process.
  std::shared_ptr<SecretBox> secrets = nullptr;  // Null: no secret can be stored.
  // Returns null if deployments do not wait for the digests of their images.
  std::function<master::RequestResolver*()> images = [] { return nullptr; };
  // Returns the `BackupSchedule` of this master's own backups, unless the operator has set one.
  std::function<std::optional<wire::AdminBody>()> own_backups = {};
};

struct ServiceOptions {
  NodeId self;
  ClusterUid cluster;
  Duration ping_interval = std::chrono::seconds(1);  // For checking which other masters respond.
  std::string version;
  std::int64_t process = 0;  // The process id, shown to operators.
  RequestLimits limits;
  ListenerLimits listener;
};

// Used only on the node thread.
class Service {
 public:
  // Starts serving the admin lane of the listener.
  Service(runtime::Host&, runtime::ListenerId, ServiceParts, ServiceOptions);
  ~Service();
  Service(const Service&) = delete;
  Service& operator=(const Service&) = delete;

  // Requests that only the leader can answer get an AdminRedirect from other masters.
  void handle(Request, Reply);
  // The relay passes it the sessions of clients that followers have forwarded.
  relay::AdminLane& admin_lane() { return listener_; }

  // Calls `read` once with a view of the state, on the thread that answers queries. All readers
  // that wait at that time get the same view; it has the outstanding offers. It has the tasks that
  // wait, and the numbers of services' instances, only if one of the readers wants them. Null: this
  // master does not lead; then `read` may be called at once. If this object is destroyed first,
  // `read` is not called. The view has the waiting tasks of `jobs` at any detail.
  void read(std::function<void(const View*)> read, ViewDetail = ViewDetail::basic,
            const std::vector<std::string>& jobs = {});

  // A part that examines rights itself waits for this first: see `CatchUpGate::after_start`.
  void after_start(std::function<void()> then) { gate_.after_start(std::move(then)); }

  // Takes a part of an identified caller's share, for something that stays open at this master.
  Result<registry::ShareHold> take_share(const Caller& caller, registry::ShareClaim claim) {
    claim.owner = registry::share_owner(parts_.registry.state(), caller);
    return shares_->take(parts_.registry.state(), claim);
  }
  const registry::ShareLedger& shares() const { return *shares_; }

  // Counts and audits a request that a gateway has denied by itself. Its body is not used.
  void record_refusal(const Request& request, const std::string& what, const std::string& why) {
    ++denied_;
    audit_.refused(request, why, what);
  }

  // Audits a change that a gateway has made by itself.
  void record_change(const Request& request, const std::string& what) {
    audit_.done(request, "", what);
  }

  // Tells the other masters where this one serves HTTP.
  void set_http(std::string endpoint) { http_ = std::move(endpoint); }
  void set_https(bool is_https) { is_https_ = is_https; }
  // Sets the source of `MasterStatus::apis`. Null: this master has none.
  void set_apis(std::function<std::vector<wire::ApiListener>()> apis) { apis_ = std::move(apis); }
  SecretBox* secrets() const { return parts_.secrets.get(); }  // It may be null.
  // Returns where a master serves HTTP; "" if it does not, or is not connected to this one.
  std::string http_of(NodeId member);
  bool is_https(NodeId member) const {
    return member == options_.self ? is_https_ : peers_.is_https(member);
  }
  // Called when a result of `http_of` has changed. Null: nobody observes it.
  void on_http(std::function<void()> observer) { peers_.on_http(std::move(observer)); }

  // Call it when `ServiceParts::count_service` returns something new for a service.
  void on_counts(const std::string& service) { changes_.on_counts(service); }

  // Grows with each change of what this master knows beyond the log. Answers to queries may differ
  // if this number or the log's position has changed.
  std::uint64_t live_changes() const { return changes_.live_changes(); }

  // Returns the features that stored objects use and this master lacks.
  std::vector<std::string> needed_features() const { return handover_.needed(); }

  // Adds the sessions and requests of tools to the master's metrics.
  void add_to(Metrics& of_master) const;

 private:
  void lead(bool leading);
  // Answers a request that every master can answer, once its grants and tokens are recent enough.
  void answer_after_catch_up(Request, Reply);
  // `is_current`: this master knows even the latest grants and tokens.
  void answer_here(Request, Reply, bool is_current);
  void refuse(const Request&, const Error& why, const Reply&);
  // Everybody may find the leader, but the counts have only what the sender may see.
  wire::MasterStatus status_for(const Caller& sender);
  void set_alarm();

  // service_views.cpp
  struct Batch;
  void answer_queries();
  bool has_readers() const;
  std::shared_ptr<Batch> take_batch(Time now, const master::Core&);
  void continue_batch(std::shared_ptr<Batch>, master::Timestamp, master::Core*);
  View view_for(const Batch&, master::Timestamp, master::Core&) const;

  runtime::Host& host_;
  const ServiceParts parts_;
  const RequestTable& table_;
  const ServiceOptions options_;
  const std::shared_ptr<registry::ShareLedger> shares_ = std::make_shared<registry::ShareLedger>();
  CatchUpGate gate_;
  LogRequests log_requests_;
  AuditWriter audit_;
  std::uint64_t denied_ = 0;  // Requests whose senders lacked a right.
  PeerWatch peers_;
  MasterDisks disks_{host_, parts_.log, parts_.master, peers_};
  SharedKeys shared_keys_;
  FeatureHandover handover_;
  Changes changes_;
  Instances instances_;
  std::unique_ptr<HomeRequests> home_;
  std::string http_;
  bool is_https_ = false;
  std::function<std::vector<wire::ApiListener>()> apis_;
  std::unique_ptr<Requests> requests_;  // Set while this master leads.
  std::vector<std::function<void(const View*)>> readers_;
  ViewDetail detail_ = ViewDetail::basic;  // The most that one of the readers wants.
  WaitingScope readers_scope_;
  std::shared_ptr<WaitingList> paged_waiting_;  // The later pages of a list of all tasks reuse it.
  std::uint64_t refused_ = 0;                   // The count of earlier terms.
  std::unique_ptr<runtime::Alarm> alarm_;
  bool is_answering_ = false;  // A batch is under way.
  runtime::Lifeline lifeline_;
  RequestListener listener_;
  QueryThread thread_;  // Declared last: its work must end first.
};

}  // namespace cluster::operators
