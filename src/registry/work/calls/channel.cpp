#include "registry/work/calls/channel.hpp"

#include <algorithm>
#include <utility>

namespace cluster::work {
namespace {

// Large bodies fill only the first of these windows, so that the second has room for small calls.
constexpr std::size_t bulk_window = 2 << 20;
constexpr std::size_t whole_window = 4 << 20;
constexpr std::size_t unreported_max = bulk_window / 8;
// A smaller body is copied, because a program that keeps it would keep all that was read with it.
constexpr std::size_t shared_body_min = 16 << 10;

bool has_body(const Frame& frame) {
  return frame.kind == Frame::Kind::request || frame.kind == Frame::Kind::response;
}

}  // namespace

bool Channel::has_room() const { return in_transit_ + message_.size() < whole_window; }

void Channel::send(Frame frame) {
  if (has_body(frame)) frame.amount = frame.data.size();
  const bool goes_now =
      frame.kind != Frame::Kind::part && has_room() && !waiting_.contains(frame.call);
  if (!goes_now || !emit(frame)) waiting_[frame.call].push_back(std::move(frame));
}

void Channel::send_first(const Frame& frame) {
  append_frame(message_, frame);
  if (message_.size() >= frame_data_max) end_message();
}

// Returns false if the frame has become the rest of its body.
bool Channel::emit(Frame& frame) {
  if (frame.kind == Frame::Kind::part || frame.data.size() <= frame_data_max) {
    send_first(frame);
    return true;
  }
  Bytes rest = frame.data.slice(frame_data_max, frame.data.size() - frame_data_max);
  frame.data = frame.data.slice(0, frame_data_max);
  send_first(frame);
  frame = {.kind = Frame::Kind::more, .call = frame.call, .data = std::move(rest)};
  return false;
}

void Channel::end_message() {
  in_transit_ += message_.size();
  messages_.emplace_back(message_.take());
  message_.clear();
}

bool Channel::drop(CallId call) {
  const auto frames = waiting_.extract(call);
  return frames && frames.mapped().front().kind == Frame::Kind::more;
}

std::vector<Bytes> Channel::take_messages() {
  while (!waiting_.empty() && in_transit_ + message_.size() < bulk_window) {
    auto turn = waiting_.upper_bound(last_turn_);
    if (turn == waiting_.end()) turn = waiting_.begin();
    last_turn_ = turn->first;
    std::deque<Frame>& frames = turn->second;
    if (emit(frames.front())) frames.pop_front();
    if (frames.empty()) waiting_.erase(turn);
  }
  if (unreported_ >= unreported_max)
    send_first({.kind = Frame::Kind::received, .amount = std::exchange(unreported_, 0)});
  if (message_.size() > 0) end_message();
  return std::exchange(messages_, {});
}

bool Channel::receive(const Bytes& message, std::vector<Frame>& frames) {
  unreported_ += message.size();
  for (ByteReader in(message.view()); !in.at_end();) {
    auto frame = read_frame(in, message);
    if (!frame || !take(*std::move(frame), frames)) return false;
  }
  return true;
}

bool Channel::take(Frame frame, std::vector<Frame>& frames) {
  if (frame.kind == Frame::Kind::received) {
    if (frame.amount > in_transit_) return false;
    in_transit_ -= frame.amount;
    return true;
  }
  if (frame.kind == Frame::Kind::cancel) arriving_.erase(frame.call);
  if (has_body(frame) && frame.amount != frame.data.size()) {
    if (frame.amount > body_size_max_) return false;
    // Growing a large body would copy it, and so delay the node's heartbeats.
    const auto [begun, is_new] = arriving_.try_emplace(frame.call, frame);
    if (!is_new) return false;
    begun->second.body.reserve(frame.amount);
    begun->second.frame.data = {};
  } else if (frame.kind != Frame::Kind::more) {
    if (frame.data.size() < shared_body_min) frame.data = Bytes(frame.data.view());
    frames.push_back(std::move(frame));
    return true;
  }
  const auto found = arriving_.find(frame.call);
  if (found == arriving_.end()) return false;
  auto& [whole, body] = found->second;
  if (frame.data.size() > whole.amount - body.size()) return false;
  body += frame.data.view();
  if (body.size() < whole.amount) return true;
  whole.data = Bytes(std::move(body));
  frames.push_back(std::move(whole));
  arriving_.erase(found);
  return true;
}

}  // namespace cluster::work
