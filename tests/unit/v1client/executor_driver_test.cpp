// The executor driver against an agent whose responses the test gives.
#include "adapters/v1client/executor_driver.hpp"

#include "tests/unit/v1client/scripted_server.hpp"

using namespace cluster;
using namespace cluster::v1client;

namespace {

class IdleExecutor final : public v1client::Executor {
  void registered(std::string_view, std::string_view, std::string_view) override {}
  void reregistered(std::string_view) override {}
  void disconnected() override {}
  void launch_task(std::string_view) override {}
  void kill_task(std::string_view) override {}
  void framework_message(std::string_view) override {}
  void shutdown() override {}
  void error(std::string_view) override {}
};

}  // namespace

TEST_CASE("an update that is made while the executor driver subscribes is sent after the response",
          "[v1client][executor]") {
  constexpr std::uint64_t task_finished = 2;
  test::ScriptedServer agent;
  IdleExecutor executor;
  ExecutorDriver driver(ExecutorSettings{.agent = agent.endpoint(),
                                         .framework_id = "f",
                                         .executor_id = "e",
                                         .agent_id = "a",
                                         .has_checkpoint = true},
                        executor, Logger());
  driver.start();
  const auto subscription = agent.next_call();

  const std::string task = MessageWriter().bytes(1, "one").take();
  driver.send_update(MessageWriter().bytes(1, task).number(2, task_finished).take());
  const auto events = subscription.accept_subscription();

  const auto update = agent.next_call();
  update.reply->respond({.status = 202});
  const std::string_view status = bytes_of(bytes_of(update.body, 5), 1);
  CHECK(bytes_of(status, 1) == task);
  CHECK(find_number(status, 2) == task_finished);
  driver.stop();
  events->close();
}
