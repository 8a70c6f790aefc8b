// The scheduler of one copy. Only steps of the `Loop` use it, and its parts call each other
// directly.
//
//   as the owner of calls     Dispatcher, OwnedValues, KeyedCaller, ActorCaller
//   for any owner             Worker, HeldValues
//   as the owner of shards    KeyedOwner, ActorHost
#pragma once

#include <optional>
#include <vector>

#include "functions/actor_caller.hpp"
#include "functions/actor_host.hpp"
#include "functions/dispatcher.hpp"
#include "functions/engine.hpp"
#include "functions/held_values.hpp"
#include "functions/history.hpp"
#include "functions/keyed_caller.hpp"
#include "functions/keyed_owner.hpp"
#include "functions/mesh.hpp"
#include "functions/owned_values.hpp"
#include "functions/worker.hpp"

namespace cluster::functions {

struct Parts {
  explicit Parts(Engine& of) : engine(of) {}

  void on_message(LinkId, Message);
  void on_lost(LinkId, const Error& why);
  void on_rows();
  void on_closed(const Error& why);
  void settle();  // Ends a turn: decides, and sends.
  // Asks for one `on_tick` of all parts. They count time in ticks, so a paused process blames
  // nobody.
  void want_tick();
  void leave(Duration timeout, Promise<void>);
  bool is_leaving() const { return is_leaving_; }

  Engine& engine;
  std::optional<Error> closed;  // Says why keys and actors are out of reach for good.
  History history{engine.host};
  Mesh mesh{*this};
  HeldValues held{*this};
  OwnedValues owned{*this};
  Dispatcher dispatcher{*this};
  Worker worker{*this};
  KeyedCaller keyed_caller{*this};
  KeyedOwner keyed_owner{*this};
  ActorCaller actor_caller{*this};
  ActorHost actor_host{*this};

 private:
  void end_leaving();

  bool wants_tick_ = false;
  bool is_leaving_ = false;
  std::vector<Promise<void>> leavers_;
};

}  // namespace cluster::functions
