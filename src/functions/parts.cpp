#include "functions/parts.hpp"

#include <utility>

namespace cluster::functions {

void Parts::on_message(LinkId link, Message message) {
  const auto pass = [&](auto& one) {
    if constexpr (requires { worker.on(link, one); }) worker.on(link, one);
    if constexpr (requires { dispatcher.on(link, one); }) dispatcher.on(link, one);
    if constexpr (requires { owned.on(link, one); }) owned.on(link, one);
    if constexpr (requires { held.on(link, one); }) held.on(link, one);
    if constexpr (requires { keyed_caller.on(link, one); }) keyed_caller.on(link, one);
    if constexpr (requires { keyed_owner.on(link, one); }) keyed_owner.on(link, one);
  };
  std::visit(pass, message);
}

void Parts::on_lost(LinkId link, const Error& why) {
  worker.on_lost(link);
  held.on_lost(link);
  owned.on_lost(link);
  dispatcher.on_lost(link, why);
  keyed_caller.on_lost(link);
  keyed_owner.on_lost(link);
}

void Parts::on_rows() {
  mesh.on_rows();
  keyed_caller.send_waiting();
  actor_caller.on_rows();
}

void Parts::on_closed(const Error& why) {
  closed = Error{why.code, why.context, Outcome::maybe};
  keyed_caller.on_closed();
}

void Parts::settle() {
  do {
    dispatcher.dispatch();
    worker.report();
    held.fetch();
  } while (mesh.deliver_own());
  actor_caller.send();
  mesh.flush();
  if (!leavers_.empty() && !worker.works_for_others() && !held.holds_for_others() &&
      !keyed_caller.has_unstored() && !keyed_owner.delays_leaving())
    end_leaving();
}

void Parts::want_tick() {
  if (std::exchange(wants_tick_, true)) return;
  engine.loop->after(tick_interval, [this] {
    wants_tick_ = false;
    mesh.on_tick();
    held.on_tick();
    dispatcher.on_tick();
    worker.on_tick();
    keyed_caller.send_waiting();
  });
}

void Parts::leave(Duration timeout, Promise<void> left) {
  leavers_.push_back(std::move(left));
  is_leaving_ = true;
  mesh.announce();
  worker.return_unstarted();
  keyed_owner.begin_leaving();
  engine.loop->after(timeout, [this] {
    worker.interrupt_others();
    end_leaving();
  });
}

void Parts::end_leaving() {
  for (Promise<void>& left : std::exchange(leavers_, {})) left.complete({});
}

}  // namespace cluster::functions
