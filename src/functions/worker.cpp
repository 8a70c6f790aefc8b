#include "functions/worker.hpp"

#include <algorithm>
#include <atomic>
#include <exception>
#include <ranges>
#include <utility>

#include "base/bytes/crc32c.hpp"
#include "functions/borrower.hpp"
#include "functions/parts.hpp"
#include "functions/submission.hpp"

namespace cluster::functions {

Arguments arguments_of(Engine& engine, const std::vector<Input>& inputs) {
  Arguments arguments(inputs.size());
  for (auto&& [argument, input] : std::views::zip(arguments, inputs)) {
    argument.items = input.items;
    if (input.is_lazy) {
      argument.future =
          FutureState::ready(engine.shared_from_this(), Answer{input.data, input.ref});
    } else {
      argument.value.small = input.data;
    }
  }
  return arguments;
}

std::optional<Result<std::string>> invoke(const Body& body, const ScopeRef& scope,
                                          Arguments arguments, void* object) {
  ++scope->engine->counts.ran;
  try {
    Call call(scope);
    return body(call, std::move(arguments), object);
  } catch (const Exception& thrown) {
    return thrown.error();
  } catch (const std::exception& thrown) {
    return Error{Errc::failed, thrown.what()};
  } catch (...) {
    return Error{Errc::failed, "an exception that is no std::exception"};
  }
}

Error with_origin(const Engine& engine, const std::string& function, Error error) {
  error.context += "\n  in " + function + " on " + engine.work_options.member;
  error.outcome = Outcome::maybe;
  return error;
}

class Worker::Running final : public Invocation {
 public:
  Running(Worker& of, LinkId from, Run call)
      : Invocation(of.parts_.engine.shared_from_this(), std::move(call)), link(from), worker_(of) {}

  void run() override {
    began = engine->host.now();
    set_limit(true);
    if (token().stop_requested()) return finish(Error{Errc::cancelled, "it was cancelled"});
    if (auto result = invoke(*body, self(), std::move(arguments), nullptr))
      finish(*std::move(result));
  }

  void set_limit(bool counts) override {
    if (order.recipe->time_limit > Duration())
      engine->loop->soon([own = ref(), counts] { own->worker_.set_limit(own, counts); });
  }

  void refuse(const Error& why) override {
    engine->soon(
        [own = ref(), why](Parts& parts) { parts.worker.fail(own, why, Blame::function); });
  }

  void finish(Result<std::string> result) override {
    const Duration took = engine->host.now() - began;
    if (result) {
      conclude(payload_of(*engine, Bytes(*std::move(result))), Blame::copy, began, took);
    } else {
      conclude(std::move(result).error(), Blame::function, began, took);
    }
    engine->runner->end(*this);
  }

  void conclude(Result<Payload> result, Blame blame, Time at, Duration took) override {
    end_children();
    arguments.clear();
    began = at;
    done = {.number = order.number, .took = took};
    if (result && !result->large && order.keeps_result) {
      auto stored = StoredValue::keep(engine->space, result->small);
      result = stored ? Result<Payload>(Payload{.large = *stored}) : stored.error();
      blame = Blame::copy;
    }
    if (result && result->large && order.recipe->attempts_max > 1 && engine->registry)
      done.checksum = crc32c(result->view());
    if (result && order.checksum && *order.checksum != done.checksum) {
      result =
          Error{Errc::result_lost, "its function now returns other bytes than were already used"};
      blame = Blame::function;
    }
    if (result) {
      kept = std::move(result->large);
      done.ending.data = std::move(result->small);
    } else {
      done.blame = blame;
      done.ending = Ending::of(with_origin(*engine, order.recipe->name, result.error()));
    }
  }

  // A second report says that its slots are free.
  void report(bool is_busy) override {
    engine->loop->in_batch(
        engine->loop->results, [own = ref()] { own->worker_.on_finished(own); }, is_busy);
  }

  void progress(double now) override {
    fraction = now;
    if (has_progress.exchange(true)) return;
    engine->soon([own = ref()](Parts& parts) {
      parts.worker.progressed_.push_back(own);
      parts.want_tick();
    });
  }

  const LinkId link;
  std::shared_ptr<const Body> body;
  std::atomic<double> fraction = 0;
  std::atomic<bool> has_progress = false;
  Time began;
  Done done;  // These two are set when it finishes.
  std::shared_ptr<StoredValue> kept;
  // Only the loop uses these.
  bool is_open = true;
  bool has_reported = false;
  std::size_t missing = 0;
  std::optional<Loop::Timer> limit;

 private:
  RunningRef ref() { return std::static_pointer_cast<Running>(shared_from_this()); }

  Worker& worker_;  // Only for steps of the loop.
};

Worker::~Worker() {
  // Otherwise a slot that one frees would start the next.
  for (const Owner& owner : owners_ | std::views::values) {
    for (const RunningRef& call : owner.calls | std::views::values) withdraw(*call);
  }
  while (!owners_.empty()) on_lost(owners_.begin()->first);
}

void Worker::on(LinkId link, const Offer&) {
  if (!parts_.mesh.peer(link).is_dialed) owners_[link];
}

void Worker::on(LinkId link, const Run& run) {
  const auto owner = owners_.find(link);
  if (owner == owners_.end() || owner->second.calls.contains(run.number)) return;
  Engine& engine = parts_.engine;
  const Recipe& recipe = *run.recipe;
  Load& told = owner->second.told;
  told = {.idle = told.idle - std::min(told.idle, recipe.slots)};
  if (parts_.is_leaving() && !Mesh::is_own(link))
    return parts_.mesh.send(link, Returned{{run.number}});
  const auto call = std::make_shared<Running>(*this, link, run);
  owner->second.calls.emplace_hint(owner->second.calls.end(), run.number, call);
  call->rank = run.rank;
  call->subject = run.subject;
  call->slots = recipe.slots;
  call->body = engine.catalog.body_of(recipe.function);
  auto needs =
      recipe.needs.empty() ? Result<Resources>(Resources()) : Resources::parse(recipe.needs);
  if (!call->body || recipe.slots == 0 || recipe.slots > engine.slots || !needs ||
      !engine.resources.contains(*needs))
    return fail(call, {Errc::protocol, "a copy has got a call that it cannot run"},
                Blame::function);
  call->needs = *std::move(needs);
  call->arguments = arguments_of(engine, recipe.inputs);
  fetch_inputs(call);
}

void Worker::fetch_inputs(const RunningRef& call) {
  for (const auto& [index, input] : std::views::enumerate(call->order.recipe->inputs)) {
    if (!input.ref || input.is_lazy) continue;
    const auto place = static_cast<std::size_t>(index);
    if ((call->arguments[place].value.large = parts_.held.find(*input.ref))) continue;
    ++call->missing;
    Promise<Payload> arrived;
    parts_.engine.loop->then(arrived.op(),
                             [this, weak = std::weak_ptr(call), place](Result<Payload> got) {
                               if (const auto own = weak.lock(); own && own->is_open)
                                 on_input(own, place, std::move(got));
                             });
    parts_.held.load(*input.ref, std::move(arrived));
  }
  if (call->missing == 0) return ready_.push_back(call);
  ++fetching_;
}

void Worker::on_input(const RunningRef& call, std::size_t index, Result<Payload> got) {
  if (!got)
    return fail(call, got.error(),
                got.error().code == Errc::result_lost ? Blame::function : Blame::copy);
  call->arguments[index].value = *std::move(got);
  if (--call->missing > 0) return;
  --fetching_;
  ready_.push_back(call);
}

void Worker::set_limit(const RunningRef& call, bool counts) {
  if (!call->is_open) return;
  if (call->limit) parts_.engine.loop->cancel(*call->limit);
  if (!counts) return;
  call->limit = parts_.engine.loop->after(call->order.recipe->time_limit, [this, call] {
    const Error late{Errc::timed_out, "the function has exceeded its time limit"};
    fail(call, with_origin(parts_.engine, call->order.recipe->name, late), Blame::function);
  });
}

void Worker::on_finished(const RunningRef& call) {
  if (std::exchange(call->has_reported, true)) return;
  parts_.history.add(call->order.recipe->name, call->began, call->done.took,
                     call->done.ending.failure.has_value());
  auto kept = std::move(call->kept);
  if (!call->is_open) return;
  forget(*call);
  if (kept) {
    call->done.kept_size = kept->view().size();
    parts_.held.add(call->link, call->done.number, std::move(kept));
  }
  parts_.mesh.send(call->link, std::move(call->done));
}

void Worker::fail(const RunningRef& call, const Error& why, Blame blame) {
  if (!call->is_open) return;
  parts_.mesh.send(call->link, Done{.number = call->order.number,
                                    .ending = Ending::of(why),
                                    .blame = blame,
                                    .took = Duration::max()});
  stop(call);
}

void Worker::stop(const RunningRef& call) {
  if (!withdraw(*call)) call->cancel();
  forget(*call);
}

bool Worker::withdraw(Running& call) {
  parts_.engine.runner->add(std::exchange(ready_, {}));
  if (std::exchange(call.missing, 0) == 0) return parts_.engine.runner->withdraw(call);
  --fetching_;
  return true;
}

void Worker::forget(Running& call) {
  call.is_open = false;
  if (call.limit) parts_.engine.loop->cancel(*call.limit);
  owners_.at(call.link).calls.erase(call.order.number);
}

void Worker::on(LinkId link, const Cancel& cancel) {
  const auto owner = owners_.find(link);
  if (owner == owners_.end()) return;
  if (cancel.if_unstarted) {
    Returned returned = give_back(owner->second, {cancel.number});
    if (returned.numbers.empty()) return parts_.mesh.send(link, Started{cancel.number});
    return parts_.mesh.send(link, std::move(returned));
  }
  const auto call = owner->second.calls.find(cancel.number);
  if (call != owner->second.calls.end()) stop(auto(call->second));
}

Returned Worker::give_back(Owner& owner, const std::vector<CallNumber>& numbers) {
  Returned returned;
  for (const CallNumber number : numbers) {
    const auto found = owner.calls.find(number);
    if (found == owner.calls.end() || !withdraw(*found->second)) continue;
    forget(*auto(found->second));
    returned.numbers.push_back(number);
  }
  return returned;
}

void Worker::on(LinkId link, const Reclaim& reclaim) {
  const auto owner = owners_.find(link);
  if (owner == owners_.end()) return;
  parts_.mesh.send(link, Returned{give_back(owner->second, reclaim.numbers).numbers, true});
}

void Worker::return_unstarted() {
  for (auto& [link, owner] : owners_)
    parts_.mesh.send(link, give_back(owner, {std::from_range,
                                             std::views::keys(owner.calls) | std::views::reverse}));
}

void Worker::interrupt_others() {
  const Error why{Errc::unreachable,
                  "the copy \"" + parts_.engine.work_options.member + "\" has left",
                  Outcome::maybe};
  for (auto& [link, owner] : owners_) {
    while (!Mesh::is_own(link) && !owner.calls.empty())
      fail(auto(owner.calls.begin()->second), why, Blame::copy);
  }
}

bool Worker::works_for_others() const {
  return std::ranges::any_of(owners_, [](const auto& one) {
    return !Mesh::is_own(one.first) && !one.second.calls.empty();
  });
}

void Worker::on_lost(LinkId link) {
  const auto owner = owners_.find(link);
  if (owner == owners_.end()) return;
  auto& calls = owner->second.calls;
  while (!calls.empty()) stop(auto(calls.rbegin()->second));
  owners_.erase(owner);
}

// A call that waits for its arguments will soon need a slot.
void Worker::report() {
  parts_.engine.runner->add(std::exchange(ready_, {}));
  Load now = parts_.engine.runner->load();
  if (parts_.engine.borrower) now = parts_.engine.borrower->on_demand(now);
  now.idle -= static_cast<std::uint32_t>(std::min<std::size_t>(now.idle, fetching_));
  for (auto& [link, owner] : owners_) {
    const Load load{now.idle, now.has_backlog && !owner.calls.empty()};
    if (load.idle <= owner.told.idle && (!load.has_backlog || owner.told.has_backlog)) continue;
    owner.told = load;
    parts_.mesh.send(link, load);
  }
}

void Worker::on_tick() {
  for (const RunningRef& call : std::exchange(progressed_, {})) {
    call->has_progress = false;
    if (call->is_open) parts_.mesh.send(call->link, Progress{call->order.number, call->fraction});
  }
}

}  // namespace cluster::functions
