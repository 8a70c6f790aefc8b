#include "node/gateway/stream_guard.hpp"

#include <algorithm>
#include <utility>

#include "master/driver.hpp"
#include "master/replica/driver.hpp"

namespace cluster::gateway {
namespace {

// No entry of the log says that a token has expired.
constexpr Duration stream_check_interval = std::chrono::seconds(1);

class ObservedReply final : public HttpReply {
 public:
  using Observer = std::function<void(const std::weak_ptr<HttpStream>&)>;
  ObservedReply(std::shared_ptr<HttpReply> reply, Observer on_stream)
      : reply_(std::move(reply)), on_stream_(std::move(on_stream)) {}

  void respond(HttpResponse response) override { reply_->respond(std::move(response)); }
  std::shared_ptr<HttpStream> stream(HttpResponse head) override {
    return reported(reply_->stream(std::move(head)));
  }
  std::shared_ptr<HttpStream> raw_stream(HttpResponse head) override {
    return reported(reply_->raw_stream(std::move(head)));
  }
  void on_closed(std::function<void()> observer) override {
    reply_->on_closed(std::move(observer));
  }

 private:
  std::shared_ptr<HttpStream> reported(std::shared_ptr<HttpStream> opened) const {
    on_stream_(opened);
    return opened;
  }

  const std::shared_ptr<HttpReply> reply_;
  const Observer on_stream_;
};

}  // namespace

StreamGuard::StreamGuard(runtime::Host& host)
    : host_(host), alarm_(host.make_alarm([this] { check_all(); })) {}

void StreamGuard::add(std::weak_ptr<void> stream, std::function<void()> check) {
  check();
  if (entries_.empty()) alarm_->set(host_.now() + stream_check_interval);
  entries_.push_back({std::move(stream), std::move(check)});
}

void StreamGuard::check_all() {
  std::erase_if(entries_, [](const Entry& entry) { return entry.stream.expired(); });
  for (const Entry& entry : entries_) entry.check();
  if (!entries_.empty()) alarm_->set(host_.now() + stream_check_interval);
}

MasterStreamGuard::MasterStreamGuard(const MasterParts& parts)
    : master_(parts.master), guard_(parts.host) {
  parts.registry.subscribe(
      lifeline_.guard([this](Position, const std::vector<ClusterEvent>& events) {
        if (std::ranges::count(events, ClusterEvent::Kind::access_changed, &ClusterEvent::kind) > 0)
          guard_.check_all();
      }));
}

void MasterStreamGuard::add(std::weak_ptr<HttpStream> stream, Caller sender,
                            std::function<bool(const Caller&)> is_allowed) {
  auto check = [this, stream, sender = std::move(sender), is_allowed = std::move(is_allowed)] {
    const auto caller = master_.identify(sender);
    if (caller && is_allowed(*caller)) return;
    // Unlike `close`, this tells the stream's owner, and drops what is not sent yet.
    if (const auto open = stream.lock()) open->abort();
  };
  guard_.add(std::move(stream), std::move(check));
}

std::shared_ptr<HttpReply> observe_stream(std::shared_ptr<HttpReply> reply,
                                          ObservedReply::Observer on_stream) {
  return std::make_shared<ObservedReply>(std::move(reply), std::move(on_stream));
}

void RevocableBody::read(std::function<void(http::HttpPart)> take) {
  body_->read([is_revoked = is_revoked_, take = std::move(take)](http::HttpPart part) {
    take(*is_revoked ? http::HttpPart{.state = http::HttpBodyState::lost} : std::move(part));
  });
}

}  // namespace cluster::gateway
