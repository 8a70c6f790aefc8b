// Runs the calls that owners send: fetches their arguments, queues them for slots, and answers each
// once, unless its owner has cancelled it.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <vector>

#include "functions/future_state.hpp"
#include "functions/messages.hpp"

namespace cluster::functions {

// Turns inputs into the arguments of a function. A large value that is not lazy is still missing.
Arguments arguments_of(Engine&, const std::vector<Input>&);
// Runs a function or a method. An exception becomes an error.
std::optional<Result<std::string>> invoke(const Body&, const ScopeRef&, Arguments, void* object);
// Says where a function's error came from.
Error with_origin(const Engine&, const std::string& function, Error);

// A call that this copy runs for its owner.
class Invocation : public CallScope {
 public:
  Invocation(std::shared_ptr<Engine> of, Run call)
      : CallScope(std::move(of), true), order(std::move(call)) {}

  // Ends it. `report` must follow, unless the `Runner` ends it.
  virtual void conclude(Result<Payload>, Blame, Time began, Duration took) = 0;
  // Its time limit counts from now on, or not until the next call.
  virtual void set_limit(bool counts) = 0;

  const Run order;
  Arguments arguments;
  bool runs_alone = false;  // A process has died with it and others.
};

class Worker {
 public:
  explicit Worker(Parts& parts) : parts_(parts) {}
  ~Worker();

  void report();  // Queues the new calls, and tells owners about idle slots and backlogs.
  bool works_for_others() const;
  void return_unstarted();
  void interrupt_others();

  void on(LinkId, const Offer&);
  void on(LinkId, const Run&);
  void on(LinkId, const Cancel&);
  void on(LinkId, const Reclaim&);
  void on_lost(LinkId);
  void on_tick();

 private:
  class Running;
  using RunningRef = std::shared_ptr<Running>;
  struct Owner {
    std::map<CallNumber, RunningRef> calls;
    Load told;  // What the owner may still believe.
  };

  void fetch_inputs(const RunningRef&);
  void on_input(const RunningRef&, std::size_t index, Result<Payload>);
  void set_limit(const RunningRef&, bool counts);
  void on_finished(const RunningRef&);
  void fail(const RunningRef&, const Error&, Blame);
  void stop(const RunningRef&);
  bool withdraw(Running&);
  void forget(Running&);
  Returned give_back(Owner&, const std::vector<CallNumber>&);

  Parts& parts_;
  std::map<LinkId, Owner> owners_;
  std::size_t fetching_ = 0;
  std::vector<std::shared_ptr<Job>> ready_;  // They are queued together, which wakes a thread once.
  std::vector<RunningRef> progressed_;
};

}  // namespace cluster::functions
