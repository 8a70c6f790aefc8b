// A subscribed framework: its stream of events, and the effect of its calls.
//
// Used on the gateway's thread only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "adapters/mesos/codec.hpp"
#include "adapters/operator_api/master/master_facts.hpp"
#include "adapters/scheduler_api/constraints.hpp"
#include "adapters/scheduler_api/events.hpp"
#include "adapters/scheduler_api/framework.hpp"
#include "adapters/scheduler_api/inverse_offers.hpp"
#include "adapters/scheduler_api/master_link.hpp"
#include "adapters/scheduler_api/task_spec.hpp"
#include "node/gateway/http.hpp"
#include "runtime/host.hpp"
#include "schema/mesos/scheduler.pb.h"

namespace cluster::gateway {

using SchedulerCall = mesos::scheduler::Call;

class SchedulerSession : public std::enable_shared_from_this<SchedulerSession> {
 public:
  struct Environment {
    std::shared_ptr<NodeSide> node;
    std::shared_ptr<Executor> loop;
    bool is_private = false;  // See `MasterDriver::open_scheduler`.
    std::function<std::unique_ptr<runtime::Alarm>(std::function<void()>)> make_alarm;
    std::function<MasterFacts()> facts;
    std::function<std::shared_ptr<const MaintenancePlan>()> maintenance;
    // The master has accepted the framework, whose id is known now.
    std::function<void(const std::shared_ptr<SchedulerSession>&)> on_subscribed;
    std::function<void(const std::shared_ptr<SchedulerSession>&)> on_end;
  };

  SchedulerSession(const Environment&, mesos::Format, Caller, std::shared_ptr<HttpReply>);

  // `project` is empty unless the request selects one.
  void subscribe(const SchedulerCall::Subscribe&, const std::string& project);
  // Performs a call that was checked. Returns the response.
  HttpResponse call(const SchedulerCall&);
  void tell_lost(const AgentId&);
  void follow(std::shared_ptr<const MaintenancePlan>);
  void end();

  const std::string& framework_id() const { return id_; }  // As the framework knows it.
  // It differs by the project if the framework has chosen its id.
  const FrameworkId& cluster_id() const { return framework_; }
  const std::string& stream_id() const { return stream_id_; }

 private:
  struct OfferNote {
    std::string role;
    AgentId agent;
    AgentResources resources;  // Operations and launches of one call have left this.
    bool can_set_user = false;
    std::string http{};  // Where the agent serves HTTP.
    bool ignores_user = false;
  };
  struct Group {
    std::string name{};      // Its tasks end together; empty: each for itself.
    std::string executor{};  // The id that the framework gave their executor.
  };
  struct ExecutorNote {
    std::string role;
    TaskId task;       // The task that is the executor.
    std::string info;  // Its ExecutorInfo.
  };
  // An update that the framework has to acknowledge.
  struct Pending {
    std::string role;
    std::string uuid;
    std::uint64_t sequence = 0;
  };
  struct PendingOperation {  // The same for an operation.
    std::string role;
    OperationId id;
    std::string uuid;
  };

  void on_event(LinkEvent);
  void on(RoleMessage&);
  void on(const wire::Subscribed&);
  void on(const wire::SchedulerError&);
  void on(const std::string& role, wire::Offers&, bool ignores_user);
  void on(const std::string& role, const wire::Update&, const TaskPlace&);
  void on(const std::string& role, const wire::OperationUpdate&);
  void on(const wire::ExecutorMessage&);
  void on(const RefusedLaunch&);
  void on(const KnownExecutor&);
  void on_executor_end(const TaskStatus&, const std::string& executor);
  void on_redirect();
  bool wants_offers(const std::string& role) const;
  bool wants(const std::string& role, const wire::Offer&) const;

  // Sends the inverse offers that are due.
  void ask_for_agents();
  template <class Answer>
  void answer_inverse_offers(const Answer&);
  void accept(const SchedulerCall::Accept&);
  std::string problem_of_offers(const SchedulerCall::Accept&) const;
  void refuse(const SchedulerCall::Accept&, const std::string& why);
  void refuse_operation(const mesos::Offer::Operation&, const std::string& why);
  // Adds an operation on reservations or volumes to `launches`.
  void operate(const mesos::Offer::Operation&, OfferNote&, std::vector<MasterLink::Launch>&);
  std::string try_operate(const mesos::Offer::Operation&, OfferNote&,
                          std::vector<MasterLink::Launch>&);
  std::string problem_of_operation(const OperationRecord&, const OfferNote&) const;
  void return_offers(const google::protobuf::RepeatedPtrField<mesos::OfferID>&, Duration refuse);
  void launch(const mesos::TaskInfo&, OfferNote&, std::vector<MasterLink::Launch>&);
  void launch_group(const mesos::Offer::Operation::LaunchGroup&, OfferNote&,
                    std::vector<MasterLink::Launch>&);
  // Kills the other tasks of a group of which the master has refused one.
  void end_refused_group(const TaskStatus&);
  // These return what is wrong with the task; empty if it is valid.
  std::string try_launch_group(const mesos::Offer::Operation::LaunchGroup&, const OfferNote&,
                               std::vector<MasterLink::Launch>&);
  std::string try_launch(const mesos::TaskInfo&, const OfferNote&, const Group&,
                         std::vector<MasterLink::Launch>&);
  std::string give_to_executor(const mesos::ExecutorInfo&, const OfferNote&, const TaskOrigin&,
                               TaskSpec&, AgentResources& used,
                               std::optional<MasterLink::Launch>& launch);
  const ExecutorNote* find_executor(const mesos::AgentID&, const mesos::ExecutorID&) const;
  void acknowledge(const SchedulerCall::Acknowledge&);
  void acknowledge(const SchedulerCall::AcknowledgeOperationStatus&);
  HttpResponse update_framework(const SchedulerCall::UpdateFramework&);
  // Takes over a description, its suppressed roles and its constraints, or returns what is wrong.
  std::string describe(const mesos::FrameworkInfo& info,
                       const google::protobuf::RepeatedPtrField<std::string>& suppressed_roles,
                       const mesos::scheduler::OfferConstraints& constraints);
  // Returns the named roles, or all if none is named; none if the framework lacks one of them.
  std::vector<std::string> find_roles(
      const google::protobuf::RepeatedPtrField<std::string>& named) const;
  void tell_suppressed_roles();

  void open_stream();
  void send(const SchedulerEvent&);
  void fail(const std::string& message);  // Sends the event ERROR, which ends the session.
  void beat();

  const Environment& environment_;
  const mesos::Format format_;
  const Caller caller_;
  std::shared_ptr<HttpReply> reply_;  // Until the stream begins.
  std::shared_ptr<HttpStream> stream_;
  std::unique_ptr<MasterLink> link_;
  std::unique_ptr<runtime::Alarm> heartbeat_;
  InverseOffers inverse_offers_;
  std::unique_ptr<runtime::Alarm> ask_again_;  // For the next inverse offers.
  mesos::FrameworkInfo info_;
  FrameworkTraits traits_;
  std::map<std::string, OfferFilter> filters_;  // By role.
  std::string id_;
  FrameworkId framework_;
  std::string stream_id_;
  std::set<std::string> suppressed_;  // Roles for which it wants no offers now.
  bool is_over_ = false;
  std::map<OfferId, OfferNote> offers_;
  std::map<TaskId, Pending> pending_;
  std::map<std::string, PendingOperation> pending_operations_;  // By Mesos' ids.
  std::vector<std::vector<TaskId>> starting_groups_;  // No task of theirs was heard of yet.
  std::uint32_t last_group_ = 0;
  std::map<std::pair<AgentId, std::string>, ExecutorNote> executors_;  // By agent and Mesos' id.
};

}  // namespace cluster::gateway
