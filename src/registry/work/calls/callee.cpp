#include "registry/work/calls/callee.hpp"

#include <utility>

namespace cluster::work {
namespace {

// A copy that has left may still be finishing its own requests.
constexpr int caller_absences_max = 30;

}  // namespace

Callee::Callee(runtime::Host& host, CallPort& port, const Hello& self,
               std::function<void()> on_event)
    : host_(host), port_(port), self_(self.caller), on_event_(std::move(on_event)) {
  port_.serve(self_, self.space, *this);
}

Callee::~Callee() {
  port_.stop_serving(self_);
  while (!links_.empty()) lose(links_.begin()->first, {Errc::closed, "the `Work` was destroyed"});
}

void Callee::on_open(runtime::SessionId session, const Hello& hello) {
  links_.emplace(session,
                 Link{hello.caller, std::make_shared<const std::string>(hello.caller_name)});
  on_event_();
}

void Callee::on_message(runtime::SessionId session, const Bytes& message) {
  Link& link = links_.at(session);
  changed_.insert(session);
  std::vector<Frame> frames;
  bool is_sound = link.channel.receive(message, frames);
  for (Frame& frame : frames) is_sound = is_sound && on_frame(session, link, std::move(frame));
  if (!is_sound) lose(session, {Errc::protocol, "the caller has broken the protocol of calls"});
  on_event_();
}

bool Callee::on_frame(runtime::SessionId session, Link& link, Frame frame) {
  using enum Frame::Kind;
  if (frame.kind == request) return on_request(session, link, std::move(frame));
  if (frame.kind != Frame::Kind::cancel && frame.kind != part && frame.kind != finish &&
      frame.kind != credit)
    return false;
  const auto found = link.calls.find(frame.call);
  if (found == link.calls.end()) return true;  // Its answer is on the way.
  const std::shared_ptr<Call> call = found->second;
  if (frame.kind == Frame::Kind::cancel) {
    this->cancel(call, runtime::cancelled_error(Outcome::maybe));
  } else if (!call->streams || !call->streams->receive(std::move(frame))) {
    return false;
  }
  on_streams(*call);
  return true;
}

bool Callee::on_request(runtime::SessionId session, Link& link, Frame frame) {
  auto head = decode_request_head(frame.head);
  auto call = std::make_shared<Call>();
  if (!head || !link.calls.emplace(frame.call, call).second) return false;
  call->session = session;
  call->id = frame.call;
  call->head = *std::move(head);
  call->body = std::move(frame.data);
  call->caller = link.name;
  if (call->head.timeout != Duration()) call->deadline = host_.now() + call->head.timeout;
  if (call->head.has_streams) call->streams = std::make_unique<Streams>(Streams::of_callee());
  arrived_.push_back(std::move(call));
  return true;
}

// Returns null if the call has ended here.
Callee::Link* Callee::link_of(const Call& call) {
  const auto link = links_.find(call.session);
  if (link == links_.end()) return nullptr;
  const auto found = link->second.calls.find(call.id);
  if (found == link->second.calls.end() || found->second.get() != &call) return nullptr;
  changed_.insert(call.session);
  return &link->second;
}

void Callee::on_started(const Call& call) {
  if (Link* link = link_of(call)) {
    link->channel.send_first(
        {.kind = Frame::Kind::credit, .call = call.id, .amount = stream_window});
  }
}

void Callee::on_streams(Call& call) {
  Link* link = link_of(call);
  if (link == nullptr) return;
  if (call.streams) call.streams->send(call.id, link->channel);
  if (!call.answer || (call.streams && call.streams->has_unsent())) return;
  if (call.streams) call.streams->end(Error{Errc::closed, "the call has ended", Outcome::maybe});
  link->channel.send(*std::exchange(call.answer, std::nullopt));
  link->calls.erase(call.id);
}

void Callee::answer(Call& call, Frame frame) {
  if (call.streams && frame.kind != Frame::Kind::response)
    call.streams->end(Error{Errc::closed, "the call has failed", Outcome::maybe});
  frame.call = call.id;
  call.answer = std::move(frame);
  on_streams(call);
}

// The call keeps its room until its handler has ended, so that callers which give up and try again
// cannot pile up work here.
void Callee::cancel(const std::shared_ptr<Call>& call, const Error& why) {
  if (call->is_cancelled.exchange(true)) return;
  if (call->streams) call->streams->end(why);
  host_.delivery()->execute([call] { call->stop.request_stop(); });
}

void Callee::on_close(runtime::SessionId session, const Error& why) {
  lose(session, {Errc::unreachable, "lost the caller: " + why.context});
}

void Callee::lose(runtime::SessionId session, const Error& why) {
  const auto held = links_.extract(session);
  port_.hang_up(session);
  // The order of a hash table would differ between builds, and so would a simulation.
  const std::map<CallId, std::shared_ptr<Call>> calls(std::from_range, held.mapped().calls);
  for (const auto& [id, call] : calls) cancel(call, {why.code, why.context, Outcome::maybe});
}

void Callee::sweep(const std::set<CopyId>& present) {
  std::vector<runtime::SessionId> gone;
  for (auto& [session, link] : links_) {
    link.absences = present.contains(link.caller) ? 0 : link.absences + 1;
    if (link.absences >= caller_absences_max) gone.push_back(session);
  }
  for (const auto session : gone)
    lose(session, {Errc::unreachable, "the caller's lease has ended"});
}

void Callee::flush() {
  for (const runtime::SessionId session : std::exchange(changed_, {})) {
    const auto found = links_.find(session);
    if (found == links_.end()) continue;
    for (Bytes& message : found->second.channel.take_messages())
      port_.send(session, std::move(message));
  }
}

}  // namespace cluster::work
