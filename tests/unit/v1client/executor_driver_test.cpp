// The executor driver against an agent whose responses the test gives.
#include "adapters/v1client/executor_driver.hpp"

#include <condition_variable>
#include <deque>

#include "adapters/v1client/protobuf.hpp"
#include "http/server.hpp"
#include "tests/catch.hpp"

using namespace cluster;
using namespace cluster::v1client;

namespace {

class ScriptedAgent {
 public:
  struct Call {
    std::string body;
    std::shared_ptr<http::HttpReply> reply;
  };

  Endpoint endpoint() const { return server_->endpoint(); }

  Call next_call() {
    std::unique_lock lock(mutex_);
    REQUIRE(changed_.wait_for(lock, std::chrono::seconds(60), [this] { return !calls_.empty(); }));
    Call call = std::move(calls_.front());
    calls_.pop_front();
    return call;
  }

 private:
  void receive(http::HttpRequest request, std::shared_ptr<http::HttpReply> reply) {
    const std::lock_guard lock(mutex_);
    calls_.push_back({std::move(request.body), std::move(reply)});
    changed_.notify_all();
  }

  std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<Call> calls_;
  std::unique_ptr<http::HttpServer> server_ =
      http::HttpServer::start({.listen = {"127.0.0.1", 0}},
                              std::bind_front(&ScriptedAgent::receive, this))
          .value();
};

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
  ScriptedAgent agent;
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
  const auto events = subscription.reply->stream({.content_type = "application/x-protobuf"});
  const std::string subscribed = MessageWriter().number(1, 1).take();
  events->write(std::to_string(subscribed.size()) + "\n" + subscribed);

  const auto update = agent.next_call();
  update.reply->respond({.status = 202});
  const std::string_view status = bytes_of(bytes_of(update.body, 5), 1);
  CHECK(bytes_of(status, 1) == task);
  CHECK(find_number(status, 2) == task_finished);
  driver.stop();
  events->close();
}
