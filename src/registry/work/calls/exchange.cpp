#include "registry/work/calls/exchange.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace cluster::work {
namespace {

constexpr Duration sweep_interval = std::chrono::seconds(1);
constexpr std::size_t handler_name_max = 256;
constexpr std::size_t call_key_max = 64 << 10;

std::optional<Error> problem_of_name(const std::string& name) {
  if (!name.empty() && name.size() <= handler_name_max) return std::nullopt;
  return Error{Errc::invalid_argument,
               "a handler's name must have 1 to " + std::to_string(handler_name_max) + " bytes"};
}

std::optional<Error> problem_of_call(const OutgoingCallState& call) {
  if (call.target.name.size() > call_key_max)
    return Error{Errc::too_large, "a key has at most " + std::to_string(call_key_max) + " bytes"};
  if (call.body.size() <= call_body_size_max) return problem_of_name(call.handler);
  return Error{Errc::too_large, "a body has at most " + std::to_string(call_body_size_max >> 20) +
                                    " MiB; write more to an `open_call`"};
}

}  // namespace

Exchange::Sides::Sides(Exchange& of)
    : caller(of.host_, *of.port_, of.self_, of.roster_.find_route, [&of] { of.flush(); }),
      callee(of.host_, *of.port_, of.self_, [&of] { of.flush(); }),
      alarm(of.host_.make_alarm([&of] { of.on_time(); })) {}

Exchange::Exchange(runtime::Host& host, std::shared_ptr<CallPort> port, std::string name,
                   std::string space)
    : host_(host),
      host_memory_(host.hold().memory),
      port_(std::move(port)),
      self_{.wanted = {},
            .caller = CopyId(port_ ? host.random_seed() | 1 : 0),
            .caller_name = std::move(name),
            .space = std::move(space)} {}

Contact Exchange::contact() const {
  return port_ ? Contact{.copy = self_.caller, .node = {}, .endpoint = port_->endpoint()}
               : Contact();
}

void Exchange::begin(Roster roster) {
  roster_ = std::move(roster);
  if (port_) soon([this] { sides_ = std::make_unique<Sides>(*this); });
}

void Exchange::end() {
  is_over_ = true;
  if (!port_) return;
  soon([this] {
    flush();
    sides_.reset();
  });
  // The handlers may hold references to the keeper.
  host_.delivery()->execute([self = shared_from_this()] {
    std::unique_lock lock(self->handlers_mutex_);
    const auto handlers = std::exchange(self->handlers_, {});
    lock.unlock();
  });
}

void Exchange::on_routes() {
  if (!port_) return;
  soon([this] {
    if (sides_) sides_->caller.on_routes();
  });
}

std::optional<Error> Exchange::refusal() const {
  if (host_.is_forked()) return runtime::forked_error();
  if (is_over_) return Error{Errc::closed, "the `Work` was destroyed"};
  if (!port_) return Error{Errc::unsupported, "calls need a `Work` from `Node::open_work`"};
  return std::nullopt;
}

Result<void> Exchange::serve(const std::string& name, CallHandler handler) {
  if (auto why = refusal().or_else([&] { return problem_of_name(name); })) return *std::move(why);
  if (!handler) return Error{Errc::invalid_argument, "the handler \"" + name + "\" is empty"};
  auto shared = std::make_shared<const CallHandler>(std::move(handler));
  const std::lock_guard lock(handlers_mutex_);
  if (handlers_.try_emplace(name, shared).second) return {};
  return Error{Errc::already_exists, "this copy already serves \"" + name + "\""};
}

Op<Bytes> Exchange::call(Target target, std::string handler, Bytes body,
                         const CallOptions& options) {
  const auto call = std::make_shared<OutgoingCallState>();
  call->target = std::move(target);
  call->handler = std::move(handler);
  call->body = std::move(body);
  return start(call, options);
}

OutgoingCall Exchange::open_call(Target target, std::string handler, Bytes body,
                                 const CallOptions& options) {
  const auto call = std::make_shared<OutgoingCallState>();
  call->exchange = weak_from_this();
  call->target = std::move(target);
  call->handler = std::move(handler);
  call->body = std::move(body);
  call->streams = std::make_unique<Streams>(Streams::of_caller());
  return OutgoingCallState::handle(call, start(call, options));
}

Op<Bytes> Exchange::start(const std::shared_ptr<OutgoingCallState>& call,
                          const CallOptions& options) {
  if (auto why = refusal().or_else([&] { return problem_of_call(*call); })) {
    if (call->streams) call->streams->end(*why);
    return Op<Bytes>::ready(*std::move(why));
  }
  call->terms = runtime::terms_of(options, host_.now(),
                                  call->streams ? Duration::max() : call_timeout_default);
  call->response = Promise<Bytes>(host_.delivery());
  auto response = call->response.op();
  soon([this, call] {
    if (sides_) return sides_->caller.begin(call);
    const Error why{Errc::closed, "the `Work` was destroyed"};
    if (call->streams) call->streams->end(why);
    call->response.complete(why);
  });
  return response;
}

// `what` may use this object. A host whose threads have ended drops the post, and with it the work.
void Exchange::soon(Callback what) {
  if (!inbox_.push(std::move(what))) return;
  host_.post([self = shared_from_this()] {
    for (Callback& one : self->inbox_.take()) one();
    self->flush();
  });
}

void Exchange::flush() {
  if (!sides_) return;
  auto& [caller, callee, alarm, armed, sweep_at] = *sides_;
  caller.flush();
  callee.flush();
  if (auto calls = callee.take_arrived(); !calls.empty()) {
    for (const auto& call : calls) call->exchange = weak_from_this();
    host_.delivery()->execute([self = shared_from_this(), calls = std::move(calls)] {
      for (const auto& call : calls) self->dispatch(call);
    });
  }
  if (sweep_at == time_never && (caller.has_sessions() || callee.has_sessions()))
    sweep_at = host_.now() + sweep_interval;
  if (const Time next = std::min(caller.deadline(), sweep_at); next < armed)
    alarm->set(armed = next);
}

// Absences are counted in sweeps, so a process that was paused blames nobody.
void Exchange::on_time() {
  const Time now = host_.now();
  sides_->armed = time_never;
  sides_->caller.on_time(now);
  if (sides_->sweep_at <= now) {
    sides_->sweep_at = time_never;
    const std::set<CopyId> present = roster_.present();
    sides_->caller.sweep(present);
    sides_->callee.sweep(present);
  }
  flush();
}

}  // namespace cluster::work
