// Handles the requests of operators' tools while this master leads. Pure.
//
// A change is checked, proposed as a command, and answered when the command has been applied. The
// answer belongs to that command alone: whatever others do to the same object has its own results.
// A query is passed on, to be answered from a view of the state on another thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes/secret_box.hpp"
#include "master/core.hpp"
#include "operator/document_change.hpp"
#include "operator/request.hpp"
#include "registry/state/access_control.hpp"
#include "registry/state/cluster_state.hpp"
#include "wire/access_messages.hpp"
#include "wire/resource_messages.hpp"
#include "wire/schedule_messages.hpp"
#include "wire/service_messages.hpp"
#include "wire/task_messages.hpp"

namespace cluster::operators {

struct SimpleChange;

struct Query {
  wire::AdminBody body;
  Reply reply;
  registry::CallerRights rights;  // For lists: only these rows are shown.
};

// Belongs to one term of the leading master.
class Requests {
 public:
  // Returns numbers that nobody can guess.
  using RandomSource = std::function<std::uint64_t()>;

  // `state` must outlive this object and all results of its proposals. Without `secrets`, no secret
  // can be stored, and without `random` no token made.
  explicit Requests(const ClusterState& state, RequestLimits limits = {},
                    std::shared_ptr<SecretBox> secrets = nullptr, RandomSource random = {})
      : state_(state), limits_(limits), secrets_(std::move(secrets)), random_(std::move(random)) {}
  Requests(const Requests&) = delete;
  Requests& operator=(const Requests&) = delete;

  void on(master::Timestamp, master::Core&, Request, Reply, master::Effects&);
  // Call it after each applied entry. Answers requests that wait for a change of a job.
  void on_applied(const std::vector<ClusterEvent>&);
  void on_time(Time now);  // Answers requests whose time to wait has passed.
  Time deadline() const;
  // Ends the term: sends everybody who waits to `leader`. Results of proposals arrive separately.
  void stop(const std::optional<Endpoint>& leader);

  // Returns the queries that can be answered now, once.
  std::vector<Query> take_queries() { return std::exchange(queries_, {}); }
  bool has_queries() const { return !queries_.empty(); }
  std::size_t pending() const { return jobs_.size() + services_.size() + *changes_; }
  std::uint64_t refused() const { return refused_; }  // Because too many requests waited.

 private:
  // One request while it is handled.
  struct Call {
    master::Timestamp at;
    master::Core& core;
    const Request& request;
    const Reply& reply;
    master::Effects& effects;
  };
  // Returns the response to a change that the state refused.
  using OnRefused = std::function<wire::AdminBody(const std::string& why)>;
  struct JobWait {
    wire::GetJob request;
    Time until;
    Reply reply;
    std::stop_token cancel;
  };

  struct ServiceWait {
    wire::GetServices request;
    Caller caller;
    Time until;
    Reply reply;
    std::stop_token cancel;
  };

  // Replaces the document of a controller by what `make` returns.
  void change_document(const Call&, std::string document, std::string what, DocumentChange::Make);
  // Schedules (schedule_requests.cpp).
  void create_schedule(const Call&, const wire::DeployRequest&);
  void on(const Call&, const wire::ChangeScheduleRequest&);
  // Services (service_requests.cpp).
  void on(const Call&, const wire::DeployRequest&);
  void on(const Call&, const wire::ChangeServiceRequest&);
  void on(const Call&, const wire::GetServices&);
  void answer_services(const std::function<bool(const ServiceWait&)>& is_due);

  void on(const Call&, const wire::GetJob&);
  void on(const Call&, const wire::GetTask&);
  void on(const Call&, const wire::SubmitJobRequest&);
  void on(const Call&, const wire::StopJobRequest&);
  void on(const Call&, const wire::KillTaskRequest&);
  void on(const Call&, const wire::SetQuotaRequest&);       // quota_requests.cpp
  void on(const Call&, const wire::ChangeBookingRequest&);  // booking_requests.cpp
  void on(const Call&, const wire::RemoveFrameworkRequest&);
  void on(const Call&, const wire::SetSecretRequest&);
  void on(const Call&, const wire::ResealSecretRequest&);
  // Permissions (access_requests.cpp).
  void on(const Call&, const wire::SetGrantRequest&);
  void on(const Call&, const wire::RemoveGrantRequest&);
  void on(const Call&, const wire::MakeTokenRequest&);
  void on(const Call&, const wire::RemoveTokenRequest&);
  void on(const Call&, const wire::CheckAccess&);
  void on(const Call&, SimpleChange);
  template <class Other>
  void on(const Call&, const Other&);

  // Proposes the command and responds with `done` once it is applied. `what` describes it in the
  // audit trail.
  void propose(const Call&, std::string what, ClusterCommand, OnRefused,
               wire::AdminBody done = wire::Done{});
  // Returns true if the state's format is at least this one. Otherwise it fails the request.
  bool has_format(const Call&, std::uint32_t format) const;
  bool has_room(const Call&);
  // Returns true if the roles' limits allow a job as important as this one. Otherwise it fails the
  // request.
  bool is_allowed(const Call&, const JobSpec&) const;
  // Returns true if secrets can be stored. Otherwise it fails the request.
  bool has_secrets(const Call&) const;

  const ClusterState& state_;
  const RequestLimits limits_;
  const std::shared_ptr<SecretBox> secrets_;
  const RandomSource random_;
  std::vector<Query> queries_;
  std::vector<JobWait> jobs_;
  std::vector<ServiceWait> services_;
  // The number of changes that are being committed. Their results may outlive this object.
  const std::shared_ptr<std::size_t> changes_ = std::make_shared<std::size_t>(0);
  std::uint64_t refused_ = 0;
};

}  // namespace cluster::operators
