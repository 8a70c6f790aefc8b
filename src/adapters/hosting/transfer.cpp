#include "adapters/hosting/transfer.hpp"

#include <utility>

namespace cluster::hosting {
namespace {

constexpr std::size_t undrained_max = 256u << 10;

}  // namespace

Transfer::Transfer(std::shared_ptr<http::HttpReply> reply, std::shared_ptr<http::HttpBody> body,
                   std::stop_source stop)
    : stop_(std::move(stop)), reply_(std::move(reply)), body_(std::move(body)) {
  reply_->on_closed([source = stop_]() mutable { source.request_stop(); });
}

void Transfer::respond(http::HttpResponse response) {
  const std::lock_guard writing(writing_);
  if (reply_) std::exchange(reply_, nullptr)->respond(std::move(response));
  if (stream_) std::exchange(stream_, nullptr)->abort();
}

void Transfer::begin_stream(http::HttpResponse head, bool is_raw) {
  const std::lock_guard writing(writing_);
  if (const auto reply = std::exchange(reply_, nullptr))
    stream_ = is_raw ? reply->raw_stream(std::move(head)) : reply->stream(std::move(head));
}

bool Transfer::write(std::string_view data) {
  const std::lock_guard writing(writing_);
  if (!stream_ || stop_.stop_requested() || !stream_->write(std::string(data))) return false;
  undrained_ += data.size();
  if (undrained_ < undrained_max) return true;
  undrained_ = 0;
  stream_->on_drained([weak = weak_from_this()] {
    const auto self = weak.lock();
    if (!self) return;
    const std::lock_guard lock(self->mutex_);
    self->is_drained_ = true;
    self->changed_.notify_all();
  });
  std::unique_lock lock(mutex_);
  return changed_.wait(lock, stop_.get_token(), [&] { return std::exchange(is_drained_, false); });
}

Result<std::string> Transfer::read(const std::stop_token& cancel) {
  std::stop_source either;
  const auto end = [&] { either.request_stop(); };
  const std::stop_callback on_cancel(cancel, end);
  const std::stop_callback on_stop(stop_.get_token(), end);
  std::unique_lock lock(mutex_);
  if (!body_) return std::string();
  if (!std::exchange(is_reading_, true)) {
    body_->read([weak = weak_from_this()](http::HttpPart part) {
      const auto self = weak.lock();
      if (!self) return;
      const std::lock_guard locked(self->mutex_);
      self->part_ = std::move(part);
      self->changed_.notify_all();
    });
  }
  changed_.wait(lock, either.get_token(), [&] { return part_.has_value(); });
  if (either.stop_requested() || part_->state == http::HttpBodyState::lost)
    return Error{Errc::cancelled, "the request has ended before its input"};
  is_reading_ = false;
  if (part_->state == http::HttpBodyState::complete) body_ = nullptr;
  std::string bytes = std::move(part_->bytes);
  part_.reset();
  return bytes;
}

void Transfer::abort() {
  stop_.request_stop();
  respond({.status = 500});
}

void Transfer::finish() {
  const std::lock_guard writing(writing_);
  reply_ = nullptr;
  if (const auto stream = std::exchange(stream_, nullptr))
    stop_.stop_requested() ? stream->abort() : stream->close();
}

}  // namespace cluster::hosting
