#include "adapters/marathon/leader_api.hpp"

#include <utility>

#include "adapters/hosting/project_access.hpp"
#include "adapters/marathon/answer.hpp"
#include "adapters/marathon/patience.hpp"
#include "master/driver.hpp"
#include "master/replica/driver.hpp"
#include "node/gateway/on_server.hpp"

namespace cluster::marathon {
namespace {

using gateway::HttpReply;
using gateway::HttpRequest;

class WaitingHttpApi final : public gateway::HttpApi {
 public:
  WaitingHttpApi(bool (*is_served)(std::string_view), MakeLeaderApi make)
      : serves_(is_served), make_(std::move(make)) {}

  Result<void> open(const gateway::ApiContext& context) override {
    context_ = &context;
    context.server.executor()->execute([this] {
      patience_ = std::make_unique<Patience>(
          [this](auto on_wake) { return context_->server.make_alarm(std::move(on_wake)); });
    });
    return {};
  }

  void close() override {
    if (context_ == nullptr) return;
    gateway::run_on_server(context_->server, [this] { patience_.reset(); });
  }

  bool serves(const HttpRequest& request) const override {
    return serves_(hosting::without_project(request.path));
  }

  void handle(HttpRequest request, std::shared_ptr<HttpReply> reply) override {
    handle(std::move(request), std::move(reply), Patience::end());
  }

  void serve(const gateway::MasterParts& parts) override {
    api_ = make_(parts, *context_, [this] { return news_; });
  }

  void leave() override {
    api_.reset();
    news_ = {};
  }

  void on_leader(const gateway::LeaderNews& news) override { news_ = news; }

  void on_report(const TaskKey& task, const TaskStatus& status) override {
    api_->on_report(task, status);
  }

 private:
  void handle(HttpRequest request, std::shared_ptr<HttpReply> reply, Time until) {
    context_->node->run(
        [this, until, request = std::move(request), reply = std::move(reply),
         loop = context_->server.executor()](const gateway::MasterParts* parts) mutable {
          if ((parts == nullptr || !api_->is_ready(request)) && Patience::lasts(until)) {
            return loop->execute(
                [this, until, request = std::move(request), reply = std::move(reply)]() mutable {
                  if (!patience_) return reply->respond(refusal(503, "The master stops"));
                  patience_->wait([this, until, request = std::move(request), reply]() mutable {
                    handle(std::move(request), std::move(reply), until);
                  });
                });
          }
          if (parts == nullptr) return reply->respond(refusal(503, "The master is starting"));
          api_->handle(std::move(request), std::move(reply));
        });
  }

  bool (*const serves_)(std::string_view);
  const MakeLeaderApi make_;
  const gateway::ApiContext* context_ = nullptr;
  // These are used on the node thread.
  std::unique_ptr<LeaderApi> api_;
  gateway::LeaderNews news_;
  std::unique_ptr<Patience> patience_;  // Used on the server's thread.
};

}  // namespace

std::unique_ptr<gateway::HttpApi> make_leader_api(bool (*serves)(std::string_view path),
                                                  MakeLeaderApi make) {
  return std::make_unique<WaitingHttpApi>(serves, std::move(make));
}

bool is_reading(const gateway::HttpRequest& request) {
  return request.method == "GET" || request.method == "HEAD";
}

bool has_ready_leader(const gateway::MasterParts& parts, const gateway::LeaderNews& news) {
  return parts.master.is_leading() || news.leader.has_value();
}

}  // namespace cluster::marathon
