// The session's events: from the master to the framework's stream.

#include "adapters/scheduler_api/session.hpp"

#include <algorithm>
#include <utility>

#include "adapters/mesos/ids.hpp"
#include "adapters/operator_api/convert.hpp"
#include "adapters/operator_api/master/master_info.hpp"
#include "adapters/scheduler_api/stream_id.hpp"
#include "base/reasons/reasons.hpp"
#include "base/task/framework_names.hpp"
#include "node/gateway/agent_address.hpp"
#include "runtime/net/threads/alarm.hpp"

namespace cluster::gateway {
namespace {

constexpr Duration heartbeat_interval = std::chrono::seconds(15);
// How long offers that the framework cannot use are withheld.
constexpr Duration unwanted_offer_refusal = std::chrono::hours(1);

// True if the framework wants offers of this size in the role. It may name several least ones.
bool is_large_enough(const AgentResources& resources, const mesos::FrameworkInfo& framework,
                     const std::string& role) {
  const auto filters = framework.offer_filters().find(role);
  if (filters == framework.offer_filters().end()) return true;
  const auto& least = filters->second.min_allocatable_resources().quantities();
  const Resources total = resources.total();
  return least.empty() || std::ranges::any_of(least, [&](const auto& one) {
           return std::ranges::all_of(one.quantities(), [&](const auto& amount) {
             const Scalar revocable = total.scalar(std::string(revocable_prefix) + amount.first);
             return (total.scalar(amount.first) + revocable).to_double() >= amount.second.value();
           });
         });
}

// The words that clients of Mesos look for.
std::string mesos_message(const Error& error) {
  switch (error.code) {
    case Errc::fenced: return "Framework failed over";
    case Errc::closed:
    case Errc::not_found: return "Framework has been removed";
    default: return error.context;
  }
}

}  // namespace

SchedulerSession::SchedulerSession(const Environment& environment, mesos::Format format,
                                   Caller caller, std::shared_ptr<HttpReply> reply)
    : environment_(environment),
      format_(format),
      caller_(std::move(caller)),
      reply_(std::move(reply)),
      stream_id_(make_stream_id()) {}

void SchedulerSession::subscribe(const SchedulerCall::Subscribe& call, const std::string& project) {
  std::string problem = problem_of(call.framework_info());
  if (problem.empty()) {
    problem = describe(call.framework_info(), call.suppressed_roles(), call.offer_constraints());
  }
  if (!problem.empty()) return fail(problem);
  const std::weak_ptr<SchedulerSession> weak = weak_from_this();
  link_ =
      std::make_unique<MasterLink>(environment_.node, environment_.loop, environment_.make_alarm,
                                   environment_.is_private, caller_,
                                   MasterLink::Handlers{.on_event =
                                                            [weak](LinkEvent event) {
                                                              if (auto self = weak.lock())
                                                                self->on_event(std::move(event));
                                                            },
                                                        .on_end =
                                                            [weak] {
                                                              if (auto self = weak.lock())
                                                                self->end();
                                                            }});
  wire::Subscribe first = to_subscribe(info_);
  first.framework = FrameworkId(framework_id_in(project, first.framework.value()));
  link_->subscribe(std::move(first), traits_.roles);
}

void SchedulerSession::on_event(LinkEvent event) {
  if (is_over_) return;
  if (const auto* found = std::get_if<Reconciled>(&event)) {
    // Executors are tasks here, but not for Mesos.
    if (!mesos::executor_id_of(found->task.value())) send(reconciled_event(*found, traits_));
    return;
  }
  if (const auto* operation = std::get_if<ReconciledOperation>(&event)) {
    return send(reconciled_event(*operation));
  }
  if (const auto* executor = std::get_if<KnownExecutor>(&event)) return on(*executor);
  if (const auto* refused = std::get_if<RefusedLaunch>(&event)) return on(*refused);
  on(std::get<RoleMessage>(event));
}

void SchedulerSession::on(RoleMessage& event) {
  wire::SchedulerMessage& message = event.message;
  if (const auto* subscribed = message.get_if<wire::Subscribed>()) {
    on(*subscribed);
  } else if (const auto* error = message.get_if<wire::SchedulerError>()) {
    on(*error);
  } else if (auto* offers = message.get_if<wire::Offers>()) {
    on(event.role, *offers, event.ignores_user);
  } else if (const auto* update = message.get_if<wire::Update>()) {
    on(event.role, *update, event.place);
  } else if (const auto* rescind = message.get_if<wire::Rescind>()) {
    if (offers_.erase(rescind->offer) > 0) send(rescind_event(rescind->offer));
  } else if (const auto* operation = message.get_if<wire::OperationUpdate>()) {
    on(event.role, *operation);
  } else if (const auto* data = message.get_if<wire::ExecutorMessage>()) {
    on(*data);
  } else if (message.is<wire::SchedulerRedirect>()) {
    on_redirect();
  }
}

// Another master leads now. The client finds it when it subscribes again.
void SchedulerSession::on_redirect() {
  if (reply_) {
    std::exchange(reply_, nullptr)
        ->respond({.status = 503, .content_type = "text/plain", .body = "No leader elected\n"});
  }
  end();
}

void SchedulerSession::on(const wire::Subscribed& subscribed) {
  if (stream_) return;  // The framework's information was changed.
  framework_ = subscribed.framework;
  // A framework keeps the id that it has chosen. Its executors get the one that agents know.
  id_ = info_.id().value();
  info_.mutable_id()->set_value(mesos::to_mesos_id(framework_.value()));
  if (id_.empty() || id_.starts_with(framework_id_prefix)) id_ = info_.id().value();
  environment_.on_subscribed(shared_from_this());
  open_stream();

  SchedulerEvent event;
  event.set_type(SchedulerEvent::SUBSCRIBED);
  event.mutable_subscribed()->mutable_framework_id()->set_value(id_);
  event.mutable_subscribed()->set_heartbeat_interval_seconds(
      std::chrono::duration<double>(heartbeat_interval).count());
  write(environment_.facts(), *event.mutable_subscribed()->mutable_master_info());
  send(event);
  heartbeat_ = environment_.make_alarm([this] { beat(); });
  beat();
  tell_suppressed_roles();
  follow(environment_.maintenance());
}

void SchedulerSession::on(const RefusedLaunch& refused) {
  if (refused.is_in_group) end_refused_group({.task = refused.task});
  mesos::TaskID task;
  task.set_value(mesos::to_mesos_id(refused.task.value()));
  send(refused_event(task, nullptr, mesos::TASK_ERROR,
                     refused.is_in_group ? mesos::TaskStatus::REASON_TASK_GROUP_INVALID
                                         : mesos::TaskStatus::REASON_TASK_INVALID,
                     "Task has duplicate ID: " + mesos::to_mesos_id(refused.duplicate.value())));
}

void SchedulerSession::on(const wire::SchedulerError& error) {
  // A teardown ends the stream without an error.
  if (error.fatal && stream_ && error.error.code == Errc::closed) return end();
  if (error.fatal) return fail(mesos_message(error.error));
}

void SchedulerSession::tell_lost(const AgentId& agent) {
  SchedulerEvent event;
  event.set_type(SchedulerEvent::FAILURE);
  event.mutable_failure()->mutable_agent_id()->set_value(mesos::to_mesos_id(agent.value()));
  send(event);
}

bool SchedulerSession::wants_offers(const std::string& role) const {
  return std::ranges::find(traits_.roles, role) != traits_.roles.end() &&
         !suppressed_.contains(role);
}

bool SchedulerSession::wants(const std::string& role, const wire::Offer& offer) const {
  const auto filter = filters_.find(role);
  const AgentResources resources = resources_of(offer, traits_);
  return wants_offers(role) && !resources.empty() &&
         (filter == filters_.end() || filter->second.allows(offer)) &&
         is_large_enough(resources, info_, role) &&
         (traits_.takes_gpus || resources.total().scalar("gpus") == Scalar());
}

void SchedulerSession::on(const std::string& role, wire::Offers& offers, bool ignores_user) {
  SchedulerEvent event;
  event.set_type(SchedulerEvent::OFFERS);
  wire::Decline declined{.refuse = wants_offers(role) ? unwanted_offer_refusal : Duration()};
  for (wire::Offer& offer : offers.offers) {
    if (!wants(role, offer)) {
      declined.offers.push_back(offer.id);
      continue;
    }
    const auto http = offer.attributes.find(http_attribute);
    mesos::Offer& told = *event.mutable_offers()->add_offers();
    write(offer, id_, role, traits_, told);
    inverse_offers_.complete(offer.agent, told);
    offers_[offer.id] = {.role = role,
                         .agent = offer.agent,
                         .resources = resources_of(offer, traits_),
                         .can_set_user = std::ranges::binary_search(offer.features, "user"),
                         .http = http == offer.attributes.end() ? "" : http->second,
                         .ignores_user = ignores_user};
    for (auto one = executors_.lower_bound({offer.agent, ""});
         one != executors_.end() && one->first.first == offer.agent; ++one) {
      told.add_executor_ids()->set_value(one->first.second);
    }
  }
  if (!declined.offers.empty()) link_->send(role, std::move(declined));
  if (event.offers().offers_size() == 0) return;
  send(event);
  ask_for_agents();
}

// Offers tell when their agent will be unavailable, so a change makes new ones necessary.
void SchedulerSession::follow(std::shared_ptr<const MaintenancePlan> plan) {
  const InverseOffers::Changes changes = inverse_offers_.follow(std::move(plan));
  for (const SchedulerEvent& event : changes.events) send(event);
  std::erase_if(offers_, [&](const auto& one) {
    const auto& [offer, note] = one;
    if (!changes.agents.contains(note.agent)) return false;
    send(rescind_event(offer));
    link_->send(note.role, wire::Decline{.offers = {offer}, .refuse = {}});
    return true;
  });
  ask_for_agents();
}

void SchedulerSession::ask_for_agents() {
  if (!inverse_offers_.has_plan()) return;
  std::set<AgentId> offered;
  for (const auto& [offer, note] : offers_) offered.insert(note.agent);
  const Time now = net::steady_now();
  SchedulerEvent event = inverse_offers_.make(framework_, offered, now);
  if (event.has_inverse_offers()) {
    for (mesos::InverseOffer& offer : *event.mutable_inverse_offers()->mutable_inverse_offers())
      offer.mutable_framework_id()->set_value(id_);
    send(event);
  }
  if (!ask_again_) ask_again_ = environment_.make_alarm([this] { ask_for_agents(); });
  ask_again_->set(inverse_offers_.deadline(now));
}

void SchedulerSession::on(const std::string& role, const wire::Update& update,
                          const TaskPlace& place) {
  const TaskStatus& status = update.status;
  if (!starting_groups_.empty()) end_refused_group(status);
  const auto executor = mesos::executor_id_of(status.task.value());
  // The agent says this of a task whose executor has not begun it.
  const bool is_waiting = status.state == TaskState::starting && status.data.empty() &&
                          status.detail() == reasons::executor_starting;
  const bool is_hidden =
      executor || is_waiting || (status.state == TaskState::killing && !traits_.knows_killing);
  if (is_hidden) {
    if (status.sequence > 0) link_->acknowledge(role, {status.task, status.sequence});
    if (executor && is_terminal(status.state)) on_executor_end(status, *executor);
    return;
  }
  const SchedulerEvent event = update_event(status, traits_, place);
  if (status.sequence > 0) {
    pending_[status.task] = {role, event.update().status().uuid(), status.sequence};
  }
  send(event);
}

void SchedulerSession::on(const std::string& role, const wire::OperationUpdate& update) {
  const SchedulerEvent event = operation_event(update.operation, update.is_kept);
  const mesos::OperationStatus& status = event.update_operation_status().status();
  if (update.is_kept) {
    pending_operations_[status.operation_id().value()] = {role, update.operation.id,
                                                          status.uuid().value()};
  }
  send(event);
}

void SchedulerSession::open_stream() {
  HttpResponse head{.content_type = std::string(mesos::media_type(format_))};
  head.headers.emplace_back("Mesos-Stream-Id", stream_id_);
  stream_ = std::exchange(reply_, nullptr)->stream(std::move(head));
  stream_->on_closed([weak = weak_from_this()] {
    if (auto self = weak.lock()) self->end();
  });
}

void SchedulerSession::send(const SchedulerEvent& event) {
  if (stream_) stream_->write(mesos::to_record(event, format_));
}

void SchedulerSession::fail(const std::string& message) {
  if (!stream_) open_stream();
  send(error_event(message));
  end();
}

void SchedulerSession::beat() {
  SchedulerEvent event;
  event.set_type(SchedulerEvent::HEARTBEAT);
  send(event);
  heartbeat_->set(net::steady_now() + heartbeat_interval);
}

void SchedulerSession::end() {
  if (std::exchange(is_over_, true)) return;
  if (stream_) stream_->close();
  heartbeat_.reset();
  ask_again_.reset();
  link_.reset();
  environment_.on_end(shared_from_this());
}

}  // namespace cluster::gateway
