// The scheduler driver of Mesos' older API, over the v1 scheduler API. It behaves as the one in
// libmesos: frameworks in Java were written for that.
#pragma once

#include <functional>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "adapters/v1client/driver_life.hpp"
#include "adapters/v1client/scheduler_messages.hpp"

namespace cluster::v1client {

// A framework implements this. The driver calls it on one thread, and only while it is running.
// Messages are protobuf bytes.
class Scheduler {
 public:
  virtual ~Scheduler() = default;
  virtual void registered(std::string_view framework_id, std::string_view master) = 0;
  virtual void reregistered(std::string_view master) = 0;
  virtual void disconnected() = 0;
  virtual void resource_offers(const std::vector<std::string_view>& offers) = 0;
  virtual void offer_rescinded(std::string_view offer_id) = 0;
  virtual void status_update(std::string_view status) = 0;
  virtual void framework_message(std::string_view executor_id, std::string_view agent_id,
                                 std::string_view data) = 0;
  virtual void agent_lost(std::string_view agent_id) = 0;
  virtual void executor_lost(std::string_view executor_id, std::string_view agent_id,
                             int status) = 0;
  virtual void error(std::string_view text) = 0;  // The driver is aborted.
};

struct SchedulerDriverOptions {
  std::string master{};          // As `find_masters` reads it.
  std::string framework_info{};  // FrameworkInfo.
  std::vector<std::string> suppressed_roles{};
  // Status updates are acknowledged once the scheduler has returned from them.
  bool has_implicit_acknowledgements = true;
  ClientOptions client{.path = "/api/v1/scheduler"};
};

// Every action returns the driver's status. It does nothing unless the driver is running. May be
// used from any thread, also by the scheduler's functions. Destroying a running driver has the
// effect of `stop(true)`.
class SchedulerDriver final : private ClientObserver {
 public:
  // `scheduler` must outlive the driver.
  SchedulerDriver(SchedulerDriverOptions, Scheduler& scheduler);

  DriverStatus start();
  // With `has_failover` the framework and its tasks stay, and another driver can take over.
  DriverStatus stop(bool has_failover);
  DriverStatus abort() { return life_.abort(); }
  DriverStatus join() { return life_.join(); }  // Waits until the driver is stopped or aborted.
  DriverStatus status() const { return life_.status(); }

  DriverStatus accept(const std::vector<std::string>& offer_ids,
                      const std::vector<std::string>& operations, std::string_view filters);
  DriverStatus decline(std::string_view offer_id, std::string_view filters);
  DriverStatus kill(std::string_view task_id);
  DriverStatus revive(const std::vector<std::string>& roles);  // No roles: all.
  DriverStatus suppress(const std::vector<std::string>& roles);
  DriverStatus acknowledge(std::string_view status);
  DriverStatus reconcile(const std::vector<std::string>& statuses);
  DriverStatus send_message(std::string_view executor_id, std::string_view agent_id,
                            std::string_view data);
  DriverStatus request(const std::vector<std::string>& requests);
  DriverStatus update_framework(std::string_view info, std::vector<std::string> suppressed_roles,
                                std::string_view offer_constraints);

  bool has_implicit_acknowledgements() const { return options_.has_implicit_acknowledgements; }

 private:
  void on_connected() override;
  void on_event(std::string event) override;
  void on_disconnected() override;
  void on_refused(Refusal) override;

  void pass_event(EventType, std::string_view body);
  void on_subscribed(std::string_view subscribed);
  void on_update(std::string status);
  void on_error(std::string text);
  // Sends the call that `make` returns, if there is a subscription and the call is not empty.
  DriverStatus send(const std::function<std::string()>& make);

  const SchedulerDriverOptions options_;
  Scheduler& scheduler_;

  std::mutex mutex_;
  Framework framework_;
  Framework in_subscription_;  // As the last SUBSCRIBE call describes it.
  bool is_subscribed_ = false;
  bool was_registered_ = false;

  DriverLife life_;
};

}  // namespace cluster::v1client
