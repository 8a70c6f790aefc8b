#include "registry/work/calls/streams.hpp"

#include <algorithm>
#include <utility>

namespace cluster::work {
namespace {

// Each read wakes two threads, which costs as much as decrypting tens of KiB.
constexpr std::size_t stream_part_max = stream_window / 4;

// Tiny parts count for more than their size, so that they cannot fill the reader's memory.
std::size_t cost_of_part(std::size_t size) { return std::max<std::size_t>(size, 256); }

}  // namespace

void Streams::write(Bytes data, Promise<void> done) {
  if (closed_) return done.complete(*closed_);
  if (is_finished_) return done.complete(Error{Errc::invalid_argument, "the stream is finished"});
  if (data.empty()) return done.complete({});
  writes_.push_back({std::move(data), std::move(done)});
}

void Streams::finish() { is_finished_ = true; }

void Streams::read(Read read) {
  reads_.push_back(std::move(read));
  serve_reads();
}

void Streams::serve_reads() {
  for (; !reads_.empty() && (!parts_.empty() || input_end_); reads_.pop_front()) {
    if (!parts_.empty()) {
      consumed_ += cost_of_part(parts_.front().size());
      reads_.front().complete(std::optional(std::move(parts_.front())));
      parts_.pop_front();
    } else if (*input_end_) {
      reads_.front().complete(std::optional<Bytes>());
    } else {
      reads_.front().complete(input_end_->error());
    }
  }
}

bool Streams::receive(Frame frame) {
  if (closed_) return true;
  if (frame.kind == Frame::Kind::credit) {
    if (frame.amount > stream_window - credit_) return false;
    credit_ += frame.amount;
    return true;
  }
  if (input_end_) return false;
  if (frame.kind == Frame::Kind::finish) {
    input_end_.emplace();
  } else {
    uncredited_ += cost_of_part(frame.data.size());
    if (uncredited_ > stream_window) return false;
    parts_.push_back(std::move(frame.data));
  }
  serve_reads();
  return true;
}

void Streams::send(CallId call, Channel& channel) {
  if (closed_) return;
  while (!writes_.empty()) {
    Bytes& data = writes_.front().data;
    const std::size_t size = std::min(data.size(), stream_part_max);
    if (cost_of_part(size) > credit_) break;
    credit_ -= cost_of_part(size);
    channel.send({.kind = Frame::Kind::part, .call = call, .data = data.slice(0, size)});
    data = data.slice(size, data.size() - size);
    if (!data.empty()) continue;
    writes_.front().done.complete({});
    writes_.pop_front();
  }
  if (is_finished_ && writes_.empty() && credit_ > 0 && !std::exchange(is_finish_sent_, true))
    channel.send({.kind = Frame::Kind::finish, .call = call});
  if (consumed_ < stream_window / 4) return;
  uncredited_ -= consumed_;
  channel.send_first(
      {.kind = Frame::Kind::credit, .call = call, .amount = std::exchange(consumed_, 0)});
}

void Streams::end(Result<void> how) {
  if (closed_) return;
  closed_ = how ? Error{Errc::closed, "the call has ended", Outcome::maybe} : how.error();
  for (Write& write : std::exchange(writes_, {})) write.done.complete(*closed_);
  if (!input_end_) input_end_ = std::move(how);
  serve_reads();
}

}  // namespace cluster::work
