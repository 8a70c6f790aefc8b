#include "registry/work/calls/caller.hpp"

#include <algorithm>
#include <chrono>
#include <ranges>
#include <utility>

namespace cluster::work {
namespace {

// Further calls of this copy fail with `overloaded`.
constexpr std::size_t open_calls_max = 100'000;
constexpr std::size_t open_body_bytes_max = std::size_t{1} << 30;
// Further calls for one callee wait here.
constexpr std::size_t unanswered_calls_max = 4096;
constexpr std::size_t unanswered_bytes_max = call_body_size_max;
constexpr std::size_t small_body_max = 16 << 10;  // Only the number of these is limited.

constexpr Duration route_retry_pause = std::chrono::milliseconds(50);
// A copy that has just joined may not have reached its calls of `serve` yet.
constexpr Duration unserved_time_max = std::chrono::seconds(1);
constexpr int callee_absences_max = 3;

std::size_t callee_bytes_of(const OutgoingCallState& call) {
  return (call.body_size > small_body_max ? call.body_size : 0) +
         (call.streams ? stream_window : 0);
}

}  // namespace

Caller::Caller(runtime::Host& host, CallPort& port, Hello self, FindRoute find_route,
               std::function<void()> on_event)
    : host_(host),
      port_(port),
      self_(std::move(self)),
      find_route_(std::move(find_route)),
      on_event_(std::move(on_event)),
      open_(host) {}

Caller::~Caller() {
  for (const auto& [copy, link] : links_) port_.hang_up(link.session);
  for (const CallId id : std::set(std::from_range, std::views::keys(calls_))) {
    Call& call = *find(id);
    end(call, Error{Errc::closed, "the `Work` was destroyed",
                    call.is_sent ? Outcome::maybe : Outcome::not_applied});
  }
}

Caller::Call* Caller::find(CallId id) const {
  const auto found = calls_.find(id);
  return found == calls_.end() ? nullptr : found->second.get();
}

void Caller::begin(const std::shared_ptr<Call>& call) {
  call->open = open_.open(call->terms, [this](CallId id, Errc why) {
    give_up(id, why);
    if (why == Errc::cancelled) on_event_();
  });
  call->body_size = call->body.size();
  body_bytes_ += call->body_size;
  calls_.emplace(call->open.id(), call);
  if (call->terms.cancel.stop_requested()) return give_up(call->open.id(), Errc::cancelled);
  if (calls_.size() <= open_calls_max && body_bytes_ <= open_body_bytes_max) return route(*call);
  end(*call, Error{Errc::overloaded, "this copy has " + std::to_string(calls_.size() - 1) +
                                         " open calls with " + std::to_string(body_bytes_ >> 20) +
                                         " MiB of bodies; wait for some of them"});
}

void Caller::route(Call& call) {
  if (auto why = port_.refusal()) return end(call, *std::move(why));
  auto route = find_route_(call.target);
  if (!route && route.error().code == Errc::unreachable) return wait(call, route.error().context);
  if (!route) return end(call, route.error());
  const CopyId copy = route->contact.copy;
  auto found = links_.find(copy);
  if (found == links_.end()) {
    Hello hello = self_;
    hello.wanted = copy;
    const auto session = port_.dial(route->contact, std::move(hello), *this);
    found = links_.emplace(copy, Link{copy, std::move(route->copy_name), session}).first;
    copy_of_[session] = copy;
  }
  call.copy = copy;
  call.piece = route->piece;
  call.token = route->token;
  Link& link = found->second;
  (callee_bytes_of(call) == 0 ? link.small_queue : link.large_queue).push_back(call.open.id());
  changed_.insert(copy);
}

void Caller::wait(Call& call, std::string why) {
  call.copy = {};
  call.is_sent = false;
  call.why_unsent = std::move(why);
  waiting_.push_back(call.open.id());
  retry_at_ = std::min(retry_at_, host_.now() + route_retry_pause);
}

void Caller::route_waiting() {
  retry_at_ = time_never;
  for (const CallId id : std::exchange(waiting_, {})) {
    if (Call* call = find(id)) route(*call);
  }
}

void Caller::on_routes() {
  for (auto& [copy, link] : links_) {
    waiting_.append_range(std::exchange(link.small_queue, {}));
    waiting_.append_range(std::exchange(link.large_queue, {}));
  }
  route_waiting();
}

void Caller::on_time(Time now) {
  open_.expire(now);
  if (retry_at_ <= now) route_waiting();
}

void Caller::sweep(const std::set<CopyId>& present) {
  std::vector<CopyId> gone;
  for (auto& [copy, link] : links_) {
    for (auto* queue : {&link.small_queue, &link.large_queue})
      std::erase_if(*queue, [this](CallId id) { return !calls_.contains(id); });
    link.absences = present.contains(copy) ? 0 : link.absences + 1;
    if (link.absences >= callee_absences_max) gone.push_back(copy);
  }
  for (const CopyId copy : gone) lose(copy, {Errc::unreachable, "its lease has ended"});
}

void Caller::on_streams(Call& call) {
  if (!call.is_sent || call.open.id() == 0) return;
  call.streams->send(call.open.id(), links_.at(call.copy).channel);
  changed_.insert(call.copy);
}

void Caller::flush() {
  for (const CopyId copy : std::exchange(changed_, {})) {
    const auto found = links_.find(copy);
    if (found == links_.end() || !found->second.is_open) continue;
    Link& link = found->second;
    send_queued(link, link.large_queue);
    send_queued(link, link.small_queue);
    for (Bytes& message : link.channel.take_messages())
      port_.send(link.session, std::move(message));
  }
}

void Caller::send_queued(Link& link, std::deque<CallId>& queue) {
  const Time now = queue.empty() ? Time() : host_.now();
  for (; !queue.empty(); queue.pop_front()) {
    Call* call = find(queue.front());
    if (call == nullptr || call->terms.deadline <= now) continue;
    const std::size_t bytes = callee_bytes_of(*call);
    const bool fits = bytes == 0 || link.unanswered_bytes == 0 ||
                      link.unanswered_bytes + bytes <= unanswered_bytes_max;
    if (!fits || link.unanswered.size() >= unanswered_calls_max || !link.channel.has_room()) return;
    RequestHead head{.handler = call->handler, .has_streams = call->streams != nullptr};
    if (call->terms.deadline != time_never) head.timeout = call->terms.deadline - now;
    if (call->target.kind)
      head.claim = {*call->target.kind, call->target.name, call->piece, call->token};
    link.channel.send({.kind = Frame::Kind::request,
                       .call = queue.front(),
                       .head = encode(head),
                       .data = call->body});
    link.unanswered.emplace(queue.front(), bytes);
    link.unanswered_bytes += bytes;
    call->is_sent = true;
  }
}

void Caller::on_open(runtime::SessionId, const Hello& hello) {
  links_.at(hello.wanted).is_open = true;
  changed_.insert(hello.wanted);
  on_event_();
}

void Caller::on_message(runtime::SessionId session, const Bytes& message) {
  Link& link = links_.at(copy_of_.at(session));
  changed_.insert(link.copy);
  std::vector<Frame> frames;
  bool is_sound = link.channel.receive(message, frames);
  for (Frame& frame : frames) is_sound = is_sound && on_frame(link, std::move(frame));
  if (!is_sound) lose(link.copy, {Errc::protocol, "it has broken the protocol of calls"});
  on_event_();
}

bool Caller::on_frame(Link& link, Frame frame) {
  if (!link.unanswered.contains(frame.call)) return false;
  Call* call = find(frame.call);
  if (frame.kind == Frame::Kind::part || frame.kind == Frame::Kind::credit) {
    if (call == nullptr) return true;
    if (!call->streams || !call->streams->receive(std::move(frame))) return false;
    on_streams(*call);
    return true;
  }
  std::optional<Error> why;
  if (frame.kind == Frame::Kind::failure || frame.kind == Frame::Kind::refusal)
    why = decode_failure(frame.head);
  if (!why && frame.kind != Frame::Kind::response) return false;
  free_room(link, frame.call);
  link.channel.drop(frame.call);
  if (call == nullptr) return true;
  if (frame.kind == Frame::Kind::refusal) {
    on_refusal(link, *call, *std::move(why));
  } else if (why) {
    end(*call, *std::move(why));
  } else {
    end(*call, std::move(frame.data));
  }
  return true;
}

void Caller::on_refusal(Link& link, Call& call, Error why) {
  why.context = "the copy \"" + link.name + "\" " + why.context;
  if (why.code == Errc::not_found) {
    call.unserved_since = std::min(call.unserved_since, host_.now());
    if (host_.now() - call.unserved_since >= unserved_time_max) return end(call, std::move(why));
  }
  wait(call, std::move(why.context));
}

bool Caller::free_room(Link& link, CallId id) {
  const auto held = link.unanswered.extract(id);
  if (held) link.unanswered_bytes -= held.mapped();
  return !held.empty();
}

void Caller::on_close(runtime::SessionId session, const Error& why) {
  lose(copy_of_.at(session), why);
  on_event_();
}

void Caller::lose(CopyId copy, const Error& why) {
  auto held = links_.extract(copy);
  Link& link = held.mapped();
  copy_of_.erase(link.session);
  port_.hang_up(link.session);
  const std::string text = "lost the copy \"" + link.name + "\": " + why.context;
  std::vector<CallId> ids(link.small_queue.begin(), link.small_queue.end());
  ids.append_range(link.large_queue);
  for (const auto& [id, bytes] : link.unanswered) ids.push_back(id);
  std::ranges::sort(ids);
  for (const CallId id : ids) {
    Call* call = find(id);
    if (call == nullptr) continue;
    if (call->is_sent && !link.channel.drop(id)) {
      end(*call, Error{port_.refusal() ? Errc::closed : Errc::unreachable, text, Outcome::maybe});
    } else {
      wait(*call, text);
    }
  }
}

void Caller::give_up(CallId id, Errc why) {
  Call* call = find(id);
  if (call == nullptr) return;
  Error error{why, std::move(call->why_unsent)};
  if (const auto found = links_.find(call->copy); found != links_.end()) {
    Link& link = found->second;
    const std::string copy = "the copy \"" + link.name + "\" ";
    if (call->is_sent) {
      // The callee forgets an incomplete body without an answer.
      const bool is_incomplete = link.channel.drop(id) && free_room(link, id);
      error = {why, copy + (is_incomplete ? "has not got the whole body" : "has not answered"),
               is_incomplete ? Outcome::not_applied : Outcome::maybe};
      link.channel.send_first({.kind = Frame::Kind::cancel, .call = id});
      changed_.insert(link.copy);
    } else if (link.is_open) {
      error.context = copy + "is busy with " + std::to_string(link.unanswered.size()) + " calls";
    } else if (error.context.empty()) {
      error.context = copy + "has not accepted the connection";
    }
  }
  end(*call, why == Errc::cancelled ? runtime::cancelled_error(error.outcome) : std::move(error));
}

void Caller::end(Call& call, Result<Bytes> result) {
  const auto held = calls_.extract(call.open.id());
  body_bytes_ -= call.body_size;
  call.body = {};
  call.open = {};
  if (call.streams) call.streams->end(result ? Result<void>() : result.error());
  call.response.complete(std::move(result));
}

}  // namespace cluster::work
