// The executor driver of Mesos' older API, over the v1 executor API.
#pragma once

#include <map>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "adapters/v1client/driver_life.hpp"
#include "adapters/v1client/executor_settings.hpp"

namespace cluster::v1client {

// A framework implements this. The driver calls it on one thread, and only while it is running.
// Messages are protobuf bytes.
class Executor {
 public:
  virtual ~Executor() = default;
  virtual void registered(std::string_view executor, std::string_view framework,
                          std::string_view agent) = 0;
  virtual void reregistered(std::string_view agent) = 0;
  virtual void disconnected() = 0;
  virtual void launch_task(std::string_view task) = 0;
  virtual void kill_task(std::string_view task_id) = 0;
  virtual void framework_message(std::string_view data) = 0;
  // The process is killed if it is still there after the grace period.
  virtual void shutdown() = 0;
  virtual void error(std::string_view text) = 0;  // The driver is aborted.
};

// Every action returns the driver's status. It does nothing unless the driver is running. May be
// used from any thread, also by the executor's functions.
class ExecutorDriver final : private ClientObserver {
 public:
  // `executor` must outlive the driver.
  ExecutorDriver(Result<ExecutorSettings> settings, Executor& executor, Logger log);

  DriverStatus start();  // Calls `error` if the settings are invalid.
  DriverStatus stop() { return life_.stop({}); }
  DriverStatus abort() { return life_.abort(); }
  DriverStatus join() { return life_.join(); }
  DriverStatus status() const { return life_.status(); }

  // Sends a TaskStatus, again and again until the agent has stored it.
  DriverStatus send_update(std::string_view status);
  DriverStatus send_message(std::string_view data);

 private:
  void on_connected() override;
  void on_event(std::string event) override;
  void on_disconnected() override;
  void on_refused(Refusal) override;

  void on_subscribed(std::string_view subscribed);
  void on_launch(std::string_view task);
  void on_acknowledged(std::string_view acknowledged);
  void shut_down();
  void fail(std::string text);
  std::string complete(std::string_view status) const;
  std::string subscribe_call() const;

  const Result<ExecutorSettings> settings_;
  Executor& executor_;
  const Logger log_;

  mutable std::mutex mutex_;
  bool is_subscribed_ = false;
  bool was_registered_ = false;
  int subscription_count_ = 0;
  // TaskInfos without an acknowledged update, by TaskID.
  std::map<std::string, std::string> tasks_;
  std::map<std::string, std::string> updates_;  // TaskStatuses not yet acknowledged, by UUID.
  std::vector<std::string> update_order_;       // Their UUIDs, oldest first.
  // The calls for updates that are newer than the SUBSCRIBE call. They wait for its response.
  std::vector<std::string> unsent_;

  DriverLife life_;
};

}  // namespace cluster::v1client
