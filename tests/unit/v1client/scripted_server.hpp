// A master or an agent whose responses the test gives.
#pragma once

#include <condition_variable>
#include <deque>
#include <functional>
#include <mutex>

#include "adapters/v1client/protobuf.hpp"
#include "runtime/http/server.hpp"
#include "tests/catch.hpp"

namespace cluster::test {

class ScriptedServer {
 public:
  struct Call {
    std::string body;
    std::shared_ptr<http::HttpReply> reply;

    // Responds with a stream of events that begins with SUBSCRIBED.
    std::shared_ptr<http::HttpStream> accept_subscription() const {
      auto events = reply->stream({.content_type = "application/x-protobuf"});
      const std::string event = v1client::MessageWriter().number(1, 1).take();
      events->write(std::to_string(event.size()) + "\n" + event);
      return events;
    }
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
                              std::bind_front(&ScriptedServer::receive, this))
          .value();
};

}  // namespace cluster::test
