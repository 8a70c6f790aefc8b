// Tests how messages of Mesos' executor API become those of the agent's executors, and back.
#include "adapters/operator_api/agent/executor_messages.hpp"

#include "adapters/mesos/ids.hpp"
#include "api/wire/spec_codec.hpp"
#include "tests/catch.hpp"

namespace cluster::gateway::test {
namespace {

using ExecutorCall = mesos::executor::Call;
using ExecutorApiEvent = mesos::executor::Event;

const TaskKey runner{FrameworkId("f"), TaskId(mesos::executor_task_id("runner", "1"))};

mesos::AgentInfo agent_of_test() {
  mesos::AgentInfo agent;
  agent.set_hostname("host");
  agent.mutable_id()->set_value("a");
  return agent;
}

ExecutorCall call_of(const char* executor = "runner") {
  ExecutorCall call;
  call.mutable_executor_id()->set_value(executor);
  call.mutable_framework_id()->set_value("f");
  return call;
}

mesos::TaskStatus status_of(const char* task, double at) {
  mesos::TaskStatus status;
  status.mutable_task_id()->set_value(task);
  status.set_state(mesos::TASK_RUNNING);
  status.set_source(mesos::TaskStatus::SOURCE_EXECUTOR);
  status.set_uuid("0123456789abcdef");
  status.set_timestamp(at);
  return status;
}

ExecutorApiEvent event_for(const agentlib::ExecutorEvent& from) {
  const auto event = event_of(from, runner, agent_of_test());
  REQUIRE(event);
  CHECK(event->IsInitialized());
  return *event;
}

}  // namespace

TEST_CASE("an executor learns who it is and which agent runs it", "[gateway][executor]") {
  ExecutorApiEvent::Subscribed who;
  who.mutable_executor_info()->mutable_executor_id()->set_value("runner");
  who.mutable_framework_info()->set_name("marathon");
  who.mutable_framework_info()->set_user("root");
  who.mutable_framework_info()->mutable_id()->set_value("f");
  TaskSpec spec{.id = runner.task};
  spec.settings.is_executor = true;
  spec.data = Bytes(who.SerializePartialAsString());
  const ExecutorApiEvent event = event_for(wire::ExecutorSubscribed{
      .agent = AgentId("a"), .hostname = "host", .spec = wire::encode(spec)});
  CHECK(event.type() == ExecutorApiEvent::SUBSCRIBED);
  CHECK(event.subscribed().executor_info().executor_id().value() == "runner");
  CHECK(event.subscribed().framework_info().id().value() == "f");
  CHECK(event.subscribed().agent_info().id().value() == "a");
  CHECK(event.subscribed().has_container_id());
}

TEST_CASE("a task is launched as its framework described it", "[gateway][executor]") {
  mesos::TaskInfo info;
  info.set_name("web");
  info.mutable_task_id()->set_value("web:1");
  info.mutable_agent_id()->set_value("a");
  info.set_data(std::string("\0\xff", 2));
  TaskSpec spec{.id = TaskId(mesos::to_cluster_id("web:1"))};
  spec.data = Bytes(info.SerializeAsString());
  const ExecutorApiEvent event =
      event_for(wire::LaunchInExecutor{.task = spec.id, .spec = wire::encode(spec)});
  CHECK(event.type() == ExecutorApiEvent::LAUNCH);
  CHECK(event.launch().task().SerializeAsString() == info.SerializeAsString());
}

TEST_CASE("kills, messages and acknowledgements keep what they say", "[gateway][executor]") {
  const ExecutorApiEvent kill =
      event_for(wire::KillInExecutor{.task = TaskId("web_x3A1"), .grace = std::chrono::seconds(2)});
  CHECK(kill.kill().task_id().value() == "web:1");
  CHECK(kill.kill().kill_policy().grace_period().nanoseconds() == 2'000'000'000);
  CHECK(event_for(wire::ExecutorData{Bytes("hi")}).message().data() == "hi");
  const ExecutorApiEvent stored =
      event_for(wire::ExecutorUpdateStored{.task = TaskId("t"), .id = "0123456789abcdef"});
  CHECK(stored.type() == ExecutorApiEvent::ACKNOWLEDGED);
  CHECK(stored.acknowledged().uuid() == "0123456789abcdef");
  CHECK(event_for(wire::ShutDownExecutor{}).type() == ExecutorApiEvent::SHUTDOWN);
}

TEST_CASE("an update needs a UUID, the right source and the right executor",
          "[gateway][executor]") {
  const mesos::TaskStatus good = status_of("t", 1);
  CHECK(problem_of_update(call_of(), good).empty());
  mesos::TaskStatus bad = good;
  bad.clear_uuid();
  CHECK_FALSE(problem_of_update(call_of(), bad).empty());
  bad.set_uuid("short");
  CHECK_FALSE(problem_of_update(call_of(), bad).empty());
  bad = good;
  bad.set_source(mesos::TaskStatus::SOURCE_AGENT);
  CHECK_FALSE(problem_of_update(call_of(), bad).empty());
  bad = good;
  bad.set_state(mesos::TASK_STAGING);
  CHECK_FALSE(problem_of_update(call_of(), bad).empty());
  bad = good;
  bad.mutable_executor_id()->set_value("other");
  CHECK_FALSE(problem_of_update(call_of(), bad).empty());
}

TEST_CASE("everything in an executor's status reaches the framework", "[gateway][executor]") {
  mesos::TaskStatus status = status_of("web:1", 1.5);
  status.set_healthy(false);
  status.mutable_labels()->add_labels()->set_key("k");
  const wire::ExecutorUpdate update = update_of(call_of(), status, agent_of_test());
  CHECK(update.id == "0123456789abcdef");
  CHECK(update.status.task == TaskId("web_x3A1"));
  CHECK(update.status.state == TaskState::running);
  CHECK(update.status.healthy == false);
  CHECK(update.status.at == WallTime(std::chrono::milliseconds(1500)));
  mesos::TaskStatus whole;
  REQUIRE(
      whole.ParseFromArray(update.status.data.data(), static_cast<int>(update.status.data.size())));
  CHECK(whole.labels().labels(0).key() == "k");
  CHECK(whole.executor_id().value() == "runner");
  CHECK(whole.agent_id().value() == "a");
}

TEST_CASE("a returning executor's updates are taken in their order in time",
          "[gateway][executor]") {
  ExecutorCall call = call_of();
  call.set_type(ExecutorCall::SUBSCRIBE);
  for (double at : {3.0, 1.0, 2.0}) {
    const std::string task = "t" + std::to_string(static_cast<int>(at));
    *call.mutable_subscribe()->add_unacknowledged_updates()->mutable_status() =
        status_of(task.c_str(), at);
  }
  call.mutable_subscribe()->add_unacknowledged_tasks()->mutable_task_id()->set_value("a:b");
  const wire::SubscribeExecutor subscription = subscription_of(runner, call, agent_of_test());
  CHECK(subscription.executor == runner.task);
  CHECK(subscription.tasks == std::vector{TaskId("a_x3Ab")});
  REQUIRE(subscription.updates.size() == 3);
  CHECK(subscription.updates[0].status.task == TaskId("t1"));
  CHECK(subscription.updates[2].status.task == TaskId("t3"));
}

}  // namespace cluster::gateway::test
