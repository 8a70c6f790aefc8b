// The scheduler driver against the master in tests/jni/mesos_master.py.
#include "adapters/v1client/scheduler_driver.hpp"

#include <signal.h>

#include <algorithm>
#include <condition_variable>
#include <cstdio>
#include <memory>
#include <utility>

#include "adapters/v1client/protobuf.hpp"
#include "tests/catch.hpp"
#include "tests/unit/v1client/scripted_server.hpp"

using namespace cluster;
using namespace cluster::v1client;

namespace {

class TestMaster {
 public:
  explicit TestMaster(int port = 0)
      : output_(::popen(
            ("exec python3 '" + std::string(CLUSTER_TEST_MASTER) + "' " + std::to_string(port))
                .c_str(),
            "r")) {
    REQUIRE(output_ != nullptr);
    REQUIRE(std::fscanf(output_, " port %d, process %d", &port_, &process_) == 2);
  }
  ~TestMaster() {
    ::kill(process_, SIGTERM);
    ::pclose(output_);
  }
  TestMaster(const TestMaster&) = delete;
  TestMaster& operator=(const TestMaster&) = delete;

  int port() const { return port_; }

  // Reads what the master prints until it has received a call of this type.
  bool has_received(CallType type) {
    int received = 0;
    int size = 0;
    while (std::fscanf(output_, " call %d, %d bytes", &received, &size) == 2) {
      if (received == static_cast<int>(type)) return true;
    }
    return false;
  }

 private:
  std::FILE* output_;
  int port_ = 0;
  int process_ = 0;
};

// Notes its calls, and launches a task on the first offer.
class TestScheduler final : public Scheduler {
 public:
  SchedulerDriver* driver = nullptr;
  std::string command = "true";

  // Waits until a call was noted, and returns what was noted before and with it.
  std::vector<std::string> until(const std::string& call) {
    std::unique_lock lock(mutex_);
    const auto is_there = [&] {
      return std::find(calls_.begin(), calls_.end(), call) != calls_.end();
    };
    const bool is_in_time = changed_.wait_for(lock, std::chrono::seconds(60), is_there);
    INFO("waiting for " << call);
    REQUIRE(is_in_time);
    return std::exchange(calls_, {});
  }

  std::vector<std::string> all() {
    const std::lock_guard lock(mutex_);
    return calls_;
  }

  void registered(std::string_view framework_id, std::string_view master) override {
    note(bytes_of(framework_id, 1).empty() || master.empty() ? "incomplete" : "registered");
  }
  void reregistered(std::string_view) override { note("reregistered"); }
  void disconnected() override { note("disconnected"); }
  void resource_offers(const std::vector<std::string_view>& offers) override {
    const std::string_view offer = offers.front();
    const std::string id(bytes_of(offer, 1));
    if (std::exchange(has_launched_, true)) {
      driver->decline(id, {});
      return;
    }
    driver->accept({id}, {launch_operation({task(bytes_of(offer, 3))})}, {});
  }
  void offer_rescinded(std::string_view) override { note("rescinded"); }
  void status_update(std::string_view status) override {
    note("state " + std::to_string(find_number(status, 2).value_or(99)));
  }
  void framework_message(std::string_view, std::string_view, std::string_view) override {}
  void agent_lost(std::string_view) override { note("agent lost"); }
  void executor_lost(std::string_view, std::string_view, int) override { note("executor lost"); }
  void error(std::string_view text) override { note("error: " + std::string(text)); }

  std::string task(std::string_view agent_id) const {
    return MessageWriter()
        .bytes(1, "test")
        .bytes(2, MessageWriter().bytes(1, "task-1").take())
        .bytes(3, agent_id)
        .bytes(7, MessageWriter().bytes(3, command).take())
        .take();
  }

 private:
  void note(std::string call) {
    const std::lock_guard lock(mutex_);
    calls_.push_back(std::move(call));
    changed_.notify_all();
  }

  std::mutex mutex_;
  std::condition_variable changed_;
  std::vector<std::string> calls_;
  bool has_launched_ = false;
};

SchedulerDriverOptions options_for(const std::string& master) {
  return {.master = master, .framework_info = MessageWriter().bytes(1, "").bytes(2, "test").take()};
}

}  // namespace

TEST_CASE("a scheduler runs a task, and its framework ends with it", "[v1client][driver]") {
  TestMaster master;
  TestScheduler scheduler;
  // Nothing listens on the first port.
  SchedulerDriver driver(options_for("127.0.0.1:1,127.0.0.1:" + std::to_string(master.port())),
                         scheduler);
  scheduler.driver = &driver;
  CHECK(driver.kill({}) == DriverStatus::not_started);

  CHECK(driver.start() == DriverStatus::running);
  CHECK(scheduler.until("state 2") == std::vector<std::string>{"registered", "state 1", "state 2"});
  CHECK(driver.stop(false) == DriverStatus::stopped);
  CHECK(driver.join() == DriverStatus::stopped);
  CHECK(driver.kill({}) == DriverStatus::stopped);
  CHECK(master.has_received(CallType::acknowledge));
  CHECK(master.has_received(CallType::teardown));
}

TEST_CASE("a scheduler returns to a restarted master, and learns what was lost",
          "[v1client][driver]") {
  auto master = std::make_unique<TestMaster>();
  const int port = master->port();
  TestScheduler scheduler;
  SchedulerDriver driver(options_for("127.0.0.1:" + std::to_string(port)), scheduler);
  scheduler.driver = &driver;
  scheduler.command = "exec sleep 600";
  driver.start();
  scheduler.until("state 1");

  master.reset();
  scheduler.until("disconnected");
  driver.accept({"offer"}, {launch_operation({scheduler.task({})})}, {});
  CHECK(scheduler.until("state 5") == std::vector<std::string>{"state 5"});

  master = std::make_unique<TestMaster>(port);
  scheduler.until("reregistered");
  CHECK(driver.abort() == DriverStatus::aborted);
  CHECK(driver.stop(false) == DriverStatus::aborted);
  CHECK(driver.stop(false) == DriverStatus::stopped);
}

TEST_CASE("what a scheduler changes while it subscribes is sent after the response",
          "[v1client][driver]") {
  const CallType type = GENERATE(CallType::revive, CallType::suppress, CallType::update_framework);
  test::ScriptedServer master;
  TestScheduler scheduler;
  SchedulerDriverOptions options = options_for(to_string(master.endpoint()));
  if (type == CallType::revive) options.suppressed_roles = {"*"};
  SchedulerDriver driver(options, scheduler);
  driver.start();
  const auto subscription = master.next_call();

  if (type == CallType::revive) driver.revive({});
  if (type == CallType::suppress) driver.suppress({});
  if (type == CallType::update_framework) {
    driver.update_framework(MessageWriter().bytes(1, "").bytes(2, "other").take(), {}, {});
  }
  const auto events = subscription.accept_subscription();

  const auto call = master.next_call();
  call.reply->respond({.status = 202});
  CHECK(call_type(call.body) == type);
  driver.stop(true);
  events->close();
}

TEST_CASE("a driver without a valid master is aborted and says why", "[v1client][driver]") {
  TestScheduler scheduler;
  SchedulerDriver driver(options_for("somewhere"), scheduler);
  CHECK(driver.start() == DriverStatus::aborted);
  const auto calls = scheduler.all();
  REQUIRE(calls.size() == 1);
  CHECK_THAT(calls.front(), Catch::Contains("somewhere"));
}
