// Notices when the client of a queued query leaves. Node thread only.
//
// A client that closes only its sending side, as `nc -N` does, looks like one that has left. So a
// connection is watched only after its query has waited for a while, and only if it has a
// User-Agent header: browsers and HTTP libraries send one, and keep both sides open.
#pragma once

#include <chrono>
#include <deque>
#include <memory>
#include <stop_token>

#include "node/gateway/http.hpp"
#include "runtime/host.hpp"

namespace cluster::gateway {

class DepartureWatch {
 public:
  static constexpr Duration grace = std::chrono::milliseconds(500);

  explicit DepartureWatch(runtime::Host& host)
      : host_(host), alarm_(host.make_alarm([this] { watch_due(); })) {}
  DepartureWatch(const DepartureWatch&) = delete;
  DepartureWatch& operator=(const DepartureWatch&) = delete;

  // The token is stopped on the server's thread when nobody waits for the reply any more.
  std::stop_token add(const HttpRequest& request, const std::shared_ptr<HttpReply>& reply) {
    if (!request.has_header("user-agent")) return {};
    recent_.push_back({host_.now() + grace, reply, std::stop_source()});
    if (recent_.size() == 1) alarm_->set(recent_.front().due);
    return recent_.back().gone.get_token();
  }

 private:
  struct Recent {
    Time due;
    std::weak_ptr<HttpReply> reply;
    std::stop_source gone;
  };

  void watch_due() {
    for (; !recent_.empty() && recent_.front().due <= host_.now(); recent_.pop_front()) {
      if (const auto reply = recent_.front().reply.lock())
        reply->on_closed([gone = recent_.front().gone]() mutable { gone.request_stop(); });
    }
    if (!recent_.empty()) alarm_->set(recent_.front().due);
  }

  runtime::Host& host_;
  std::deque<Recent> recent_;
  const std::unique_ptr<runtime::Alarm> alarm_;
};

}  // namespace cluster::gateway
