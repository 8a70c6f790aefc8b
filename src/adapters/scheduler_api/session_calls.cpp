// The session's calls: from the framework to the master.
#include <algorithm>
#include <cmath>
#include <set>
#include <utility>

#include "adapters/mesos/ids.hpp"
#include "adapters/operator_api/api_request.hpp"
#include "adapters/scheduler_api/session.hpp"
#include "runtime/net/threads/alarm.hpp"

namespace cluster::gateway {
namespace {

using Status = mesos::TaskStatus;
using Operation = mesos::Offer::Operation;

Duration refusal_of(const mesos::Filters& filters) {
  constexpr double seconds_default = 5;
  constexpr double seconds_max = 365.0 * 24 * 3600;
  double seconds = filters.refuse_seconds();
  if (!(seconds >= 0)) seconds = seconds_default;
  return Duration(std::llround(std::min(seconds, seconds_max) * 1e6));
}

TaskId task_of(const mesos::TaskID& id) { return TaskId(mesos::to_cluster_id(id.value())); }
AgentId agent_of(const mesos::AgentID& id) { return AgentId(mesos::to_cluster_id(id.value())); }

HttpResponse accepted() { return {.status = 202}; }

}  // namespace

HttpResponse SchedulerSession::call(const SchedulerCall& call) {
  switch (call.type()) {
    case SchedulerCall::TEARDOWN: link_->tear_down(); break;
    case SchedulerCall::ACCEPT: accept(call.accept()); break;
    case SchedulerCall::DECLINE:
      return_offers(call.decline().offer_ids(), refusal_of(call.decline().filters()));
      break;
    case SchedulerCall::REVIVE:
      for (const std::string& role : find_roles(call.revive().roles())) {
        suppressed_.erase(role);
        link_->send(role, wire::Revive{});
      }
      break;
    case SchedulerCall::SUPPRESS:
      for (const std::string& role : find_roles(call.suppress().roles())) {
        suppressed_.insert(role);
        link_->send(role, wire::Suppress{});
      }
      break;
    case SchedulerCall::KILL:
      link_->kill(
          {.task = task_of(call.kill().task_id()), .agent = agent_of(call.kill().agent_id())});
      break;
    case SchedulerCall::ACKNOWLEDGE: acknowledge(call.acknowledge()); break;
    case SchedulerCall::RECONCILE: {
      std::vector<AskedTask> tasks;
      for (const auto& task : call.reconcile().tasks()) {
        tasks.push_back({.task = task_of(task.task_id()), .agent = agent_of(task.agent_id())});
      }
      link_->reconcile(std::move(tasks));
      break;
    }
    case SchedulerCall::RECONCILE_OPERATIONS: {
      std::vector<std::string> ids;
      for (const auto& operation : call.reconcile_operations().operations()) {
        ids.push_back(operation.operation_id().value());
      }
      link_->reconcile_operations(std::move(ids));
      break;
    }
    case SchedulerCall::ACKNOWLEDGE_OPERATION_STATUS:
      acknowledge(call.acknowledge_operation_status());
      break;
    case SchedulerCall::MESSAGE: {
      const auto& message = call.message();
      if (const auto* known = find_executor(message.agent_id(), message.executor_id())) {
        link_->send(known->role, wire::ExecutorMessage{.agent = agent_of(message.agent_id()),
                                                       .executor = known->task,
                                                       .data = Bytes(ByteView(message.data()))});
      }
      break;
    }
    case SchedulerCall::SHUTDOWN: {
      const auto& shutdown = call.shutdown();
      if (const auto* known = find_executor(shutdown.agent_id(), shutdown.executor_id())) {
        link_->send(known->role, wire::Kill{known->task});
      }
      break;
    }
    case SchedulerCall::UPDATE_FRAMEWORK: return update_framework(call.update_framework());
    case SchedulerCall::ACCEPT_INVERSE_OFFERS:
      answer_inverse_offers(call.accept_inverse_offers());
      break;
    case SchedulerCall::DECLINE_INVERSE_OFFERS:
      answer_inverse_offers(call.decline_inverse_offers());
      break;
    // Requests never had an effect.
    default: break;
  }
  return accepted();
}

std::vector<std::string> SchedulerSession::find_roles(
    const google::protobuf::RepeatedPtrField<std::string>& named) const {
  if (named.empty()) return traits_.roles;
  const auto is_known = [&](const std::string& role) {
    return std::ranges::find(traits_.roles, role) != traits_.roles.end();
  };
  if (!std::ranges::all_of(named, is_known)) return {};  // Mesos drops the whole call.
  return {named.begin(), named.end()};
}

void SchedulerSession::tell_suppressed_roles() {
  for (const std::string& role : suppressed_) link_->send(role, wire::Suppress{});
}

void SchedulerSession::return_offers(const google::protobuf::RepeatedPtrField<mesos::OfferID>& ids,
                                     Duration refuse) {
  std::map<std::string, std::vector<OfferId>> by_role;
  for (const mesos::OfferID& id : ids) {
    const auto known = offers_.find(parse_offer(id.value()));
    if (known == offers_.end()) continue;
    by_role[known->second.role].push_back(known->first);
    offers_.erase(known);
  }
  for (auto& [role, offers] : by_role) {
    link_->send(role, wire::Decline{.offers = std::move(offers), .refuse = refuse});
  }
}

template <class Answer>
void SchedulerSession::answer_inverse_offers(const Answer& call) {
  inverse_offers_.answer(call.inverse_offer_ids(), refusal_of(call.filters()), net::steady_now());
  ask_for_agents();
}

void SchedulerSession::acknowledge(const SchedulerCall::Acknowledge& call) {
  const auto pending = pending_.find(task_of(call.task_id()));
  if (pending == pending_.end() || pending->second.uuid != call.uuid()) return;
  link_->acknowledge(pending->second.role, {pending->first, pending->second.sequence});
  pending_.erase(pending);
}

void SchedulerSession::acknowledge(const SchedulerCall::AcknowledgeOperationStatus& call) {
  const auto pending = pending_operations_.find(call.operation_id().value());
  if (pending == pending_operations_.end() || pending->second.uuid != call.uuid()) return;
  link_->send(pending->second.role, wire::OperationAcknowledgement{pending->second.id});
  pending_operations_.erase(pending);
}

std::string SchedulerSession::describe(
    const mesos::FrameworkInfo& info,
    const google::protobuf::RepeatedPtrField<std::string>& suppressed_roles,
    const mesos::scheduler::OfferConstraints& constraints) {
  FrameworkTraits traits = traits_of(info);
  for (const std::string& role : suppressed_roles) {
    if (std::ranges::find(traits.roles, role) == traits.roles.end()) {
      return "Suppressed role '" + role + "' is not contained in the list of roles";
    }
  }
  std::map<std::string, OfferFilter> filters;
  for (const auto& [role, its] : constraints.role_constraints()) {
    auto filter = OfferFilter::make(constraints, role);
    if (!filter) return filter.error().context;
    filters.emplace(role, *std::move(filter));
  }
  filters_ = std::move(filters);
  info_ = info;
  if (framework_) info_.mutable_id()->set_value(mesos::to_mesos_id(framework_.value()));
  traits_ = std::move(traits);
  suppressed_ = {suppressed_roles.begin(), suppressed_roles.end()};
  return {};
}

HttpResponse SchedulerSession::update_framework(const SchedulerCall::UpdateFramework& call) {
  const mesos::FrameworkInfo& wanted = call.framework_info();
  if (std::string problem = problem_of(wanted); !problem.empty()) return refusal(400, problem);
  const std::pair<const char*, bool> fixed[] = {
      {"user", wanted.user() == info_.user()},
      {"checkpoint", wanted.checkpoint() == info_.checkpoint()},
      {"principal", wanted.principal() == info_.principal()}};
  for (const auto& [name, is_same] : fixed) {
    if (!is_same) {
      return refusal(400, std::string("Updating 'FrameworkInfo.") + name + "' is unsupported");
    }
  }
  if (std::string problem = describe(wanted, call.suppressed_roles(), call.offer_constraints());
      !problem.empty()) {
    return refusal(400, problem);
  }
  // This also ends all filters, which may come from the old constraints.
  link_->subscribe(to_subscribe(info_), traits_.roles);
  tell_suppressed_roles();
  // All offers are void when the framework subscribes again. The master makes new ones.
  for (const auto& [offer, note] : std::exchange(offers_, {})) send(rescind_event(offer));
  return {};
}

// The master checks the offers too; this finds the reason that Mesos would give.
std::string SchedulerSession::problem_of_offers(const SchedulerCall::Accept& call) const {
  if (call.offer_ids_size() == 0) return "No offers specified";
  std::set<OfferId> seen;
  const OfferNote* first = nullptr;
  for (const auto& id : call.offer_ids()) {
    const OfferId offer = parse_offer(id.value());
    const auto known = offers_.find(offer);
    if (known == offers_.end()) return "Offer " + id.value() + " is no longer valid";
    if (!seen.insert(offer).second) return "Duplicate offer " + id.value() + " in offer list";
    if (first == nullptr) first = &known->second;
    if (first->agent != known->second.agent) {
      return "Aggregated offers must belong to one single agent";
    }
    if (first->role != known->second.role) {
      return "Aggregated offers must be allocated to one single role";
    }
  }
  return {};
}

void SchedulerSession::accept(const SchedulerCall::Accept& call) {
  const Duration refuse_time = refusal_of(call.filters());
  if (std::string problem = problem_of_offers(call); !problem.empty()) {
    refuse(call, problem);
    return return_offers(call.offer_ids(), refuse_time);
  }
  std::vector<OfferId> offers;
  OfferNote note;
  for (const auto& id : call.offer_ids()) {
    const auto node = offers_.extract(parse_offer(id.value()));
    if (!offers.empty()) node.mapped().resources.add(note.resources);
    note = std::move(node.mapped());
    offers.push_back(node.key());
  }
  std::vector<MasterLink::Launch> launches;
  for (const Operation& operation : call.operations()) {
    if (operation.type() == Operation::LAUNCH) {
      for (const auto& task : operation.launch().task_infos()) launch(task, note, launches);
    } else if (operation.type() == Operation::LAUNCH_GROUP) {
      launch_group(operation.launch_group(), note, launches);
    } else {
      operate(operation, note, launches);
    }
  }
  link_->accept(note.role, std::move(offers), std::move(launches), refuse_time);
}

void SchedulerSession::refuse(const SchedulerCall::Accept& call, const std::string& why) {
  const auto state = traits_.is_partition_aware ? mesos::TASK_DROPPED : mesos::TASK_LOST;
  const auto refuse_one = [&](const mesos::TaskInfo& task) {
    send(refused_event(task.task_id(), &task.agent_id(), state, Status::REASON_INVALID_OFFERS,
                       "Task launched with invalid offers: " + why));
  };
  for (const Operation& operation : call.operations()) {
    for (const auto& task : operation.launch().task_infos()) refuse_one(task);
    for (const auto& task : operation.launch_group().task_group().tasks()) refuse_one(task);
    if (operation.type() != Operation::LAUNCH && operation.type() != Operation::LAUNCH_GROUP) {
      refuse_operation(operation, why);
    }
  }
}

// As in Mesos, only frameworks that gave the operation an id hear of it.
void SchedulerSession::refuse_operation(const Operation& operation, const std::string& why) {
  if (!operation.has_id()) return;
  SchedulerEvent event;
  event.set_type(SchedulerEvent::UPDATE_OPERATION_STATUS);
  auto& status = *event.mutable_update_operation_status()->mutable_status();
  *status.mutable_operation_id() = operation.id();
  status.set_state(mesos::OPERATION_ERROR);
  status.set_message(why);
  send(event);
}

}  // namespace cluster::gateway
