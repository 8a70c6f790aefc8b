#include "adapters/v1client/scheduler_driver.hpp"

#include <algorithm>
#include <utility>

#include "adapters/v1client/protobuf.hpp"

namespace cluster::v1client {

SchedulerDriver::SchedulerDriver(SchedulerDriverOptions options, Scheduler& scheduler)
    : options_(std::move(options)),
      scheduler_(scheduler),
      framework_(make_framework(options_.framework_info, options_.suppressed_roles)) {}

DriverStatus SchedulerDriver::start() {
  auto masters = find_masters(options_.master);
  const bool is_valid = masters.has_value();
  if (life_.start(options_.client, is_valid ? *std::move(masters) : nullptr, *this) && !is_valid) {
    scheduler_.error(masters.error().context);
  }
  return status();
}

DriverStatus SchedulerDriver::stop(bool has_failover) {
  std::string last_call;
  {
    const std::lock_guard lock(mutex_);
    if (is_subscribed_ && !has_failover) last_call = teardown_call(framework_);
  }
  return life_.stop(std::move(last_call));
}

void SchedulerDriver::on_connected() {
  const std::lock_guard lock(mutex_);
  if (life_.client().subscribe(subscribe_call(framework_))) in_subscription_ = framework_;
}

void SchedulerDriver::on_disconnected() {
  {
    const std::lock_guard lock(mutex_);
    if (!std::exchange(is_subscribed_, false)) return;
  }
  life_.call([this] { scheduler_.disconnected(); });
}

void SchedulerDriver::on_refused(Refusal refusal) {
  const CallType type = call_type(refusal.call);
  if (type == CallType::subscribe) {
    return on_error("The master refused the framework: " + refusal.text);
  }
  // The master does not know the subscription any more.
  if (refusal.status == 403 && type != CallType::update_framework) life_.client().reconnect();
}

void SchedulerDriver::on_event(std::string event) {
  const EventType type = event_type(event);
  if (type == EventType::subscribed) {
    life_.client().set_silence_max(silence_max_of(event));
    return on_subscribed(event_body(event));
  }
  if (type == EventType::update) return on_update(std::string(bytes_of(event_body(event), 1)));
  if (type == EventType::error) return on_error(std::string(bytes_of(event_body(event), 1)));
  life_.call([this, type, event = std::move(event)] { pass_event(type, event_body(event)); });
}

// Calls the scheduler for an event that needs nothing else. The numbers are those of the body's
// fields.
void SchedulerDriver::pass_event(EventType type, std::string_view body) {
  if (type == EventType::offers) {
    scheduler_.resource_offers(all_bytes_of(body, 1));
  } else if (type == EventType::rescind) {
    scheduler_.offer_rescinded(bytes_of(body, 1));
  } else if (type == EventType::message) {
    scheduler_.framework_message(bytes_of(body, 2), bytes_of(body, 1), bytes_of(body, 3));
  } else if (type == EventType::failure) {
    const std::string_view agent_id = bytes_of(body, 1);
    const auto executor_id = find_bytes(body, 2);
    if (!executor_id) return scheduler_.agent_lost(agent_id);
    scheduler_.executor_lost(*executor_id, agent_id,
                             static_cast<int>(find_number(body, 3).value_or(0)));
  }
}

void SchedulerDriver::on_subscribed(std::string_view subscribed) {
  const std::string id(bytes_of(subscribed, 1));
  const std::string master(bytes_of(subscribed, 3));
  bool is_new = false;
  {
    const std::lock_guard lock(mutex_);
    framework_.id = id;
    is_subscribed_ = true;
    for (std::string& call : changing_calls(in_subscription_, framework_)) {
      life_.client().send(std::move(call));
    }
    is_new = !std::exchange(was_registered_, true);
  }
  life_.call([this, is_new, id, master] {
    if (is_new) {
      scheduler_.registered(id, master);
    } else {
      scheduler_.reregistered(master);
    }
  });
}

void SchedulerDriver::on_update(std::string status) {
  life_.call([this, status = std::move(status)] {
    scheduler_.status_update(status);
    if (options_.has_implicit_acknowledgements) acknowledge(status);
  });
}

void SchedulerDriver::on_error(std::string text) {
  // At once, because another subscription would end the scheduler that has taken over.
  life_.client().close();
  life_.call([this, text = std::move(text)] {
    abort();
    scheduler_.error(text);
  });
}

DriverStatus SchedulerDriver::send(const std::function<std::string()>& make) {
  const std::lock_guard lock(mutex_);
  if (!life_.is_running() || !is_subscribed_) return status();
  if (std::string call = make(); !call.empty()) life_.client().send(std::move(call));
  return status();
}

DriverStatus SchedulerDriver::accept(const std::vector<std::string>& offer_ids,
                                     const std::vector<std::string>& operations,
                                     std::string_view filters) {
  const std::lock_guard lock(mutex_);
  if (!life_.is_running()) return status();
  if (!is_subscribed_ ||
      !life_.client().send(accept_call(framework_, offer_ids, operations, filters))) {
    for (const auto task : launched_tasks(operations)) on_update(lost_status(framework_, task));
  }
  return status();
}

DriverStatus SchedulerDriver::decline(std::string_view offer_id, std::string_view filters) {
  return send([&] { return decline_call(framework_, offer_id, filters); });
}

DriverStatus SchedulerDriver::kill(std::string_view task_id) {
  return send([&] { return kill_call(framework_, task_id); });
}

DriverStatus SchedulerDriver::revive(const std::vector<std::string>& roles) {
  const std::lock_guard lock(mutex_);
  if (!life_.is_running()) return status();
  // Also remembered for the next subscription.
  std::erase_if(framework_.suppressed_roles, [&](const std::string& role) {
    return roles.empty() || std::find(roles.begin(), roles.end(), role) != roles.end();
  });
  if (is_subscribed_) life_.client().send(roles_call(framework_, CallType::revive, roles));
  return status();
}

DriverStatus SchedulerDriver::suppress(const std::vector<std::string>& roles) {
  const std::lock_guard lock(mutex_);
  if (!life_.is_running()) return status();
  for (const auto& role : roles.empty() ? framework_.roles() : roles) {
    auto& suppressed = framework_.suppressed_roles;
    if (std::find(suppressed.begin(), suppressed.end(), role) == suppressed.end()) {
      suppressed.push_back(role);
    }
  }
  if (is_subscribed_) life_.client().send(roles_call(framework_, CallType::suppress, roles));
  return status();
}

DriverStatus SchedulerDriver::acknowledge(std::string_view status) {
  const bool is_acknowledged = has_uuid(status) && has_agent(status);  // Not those of the master.
  return send(
      [&] { return is_acknowledged ? acknowledge_call(framework_, status) : std::string(); });
}

DriverStatus SchedulerDriver::reconcile(const std::vector<std::string>& statuses) {
  return send([&] { return reconcile_call(framework_, statuses); });
}

DriverStatus SchedulerDriver::send_message(std::string_view executor_id, std::string_view agent_id,
                                           std::string_view data) {
  return send([&] { return message_call(framework_, agent_id, executor_id, data); });
}

DriverStatus SchedulerDriver::request(const std::vector<std::string>& requests) {
  return send([&] { return request_call(framework_, requests); });
}

DriverStatus SchedulerDriver::update_framework(std::string_view info,
                                               std::vector<std::string> suppressed_roles,
                                               std::string_view offer_constraints) {
  const std::lock_guard lock(mutex_);
  if (!life_.is_running()) return status();
  std::string id = std::move(framework_.id);
  framework_ = make_framework(info, std::move(suppressed_roles));
  framework_.id = std::move(id);
  framework_.offer_constraints = offer_constraints;
  if (is_subscribed_) life_.client().send(update_framework_call(framework_));
  return status();
}

}  // namespace cluster::v1client
