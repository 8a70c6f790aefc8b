#include "functions/actor_host.hpp"

#include <algorithm>
#include <exception>
#include <functional>
#include <ranges>

#include "base/bytes/sha256.hpp"
#include "functions/parts.hpp"

namespace cluster::functions {
namespace {

// A batch ends with the call whose results reach this size. A row keeps as much of earlier results.
constexpr std::size_t batch_results_max = 64 << 10;
// It also ends after this time, so that its slot is free for others between two calls.
constexpr Duration batch_time_max = std::chrono::milliseconds(100);
constexpr std::size_t loaded_actors_max = 10'000;  // Further saved ones are read for each round.

std::size_t size_of(const Ending& ending) {
  return 8 + ending.data.size() + (ending.failure ? ending.failure->context.size() : 0);
}

// Forgets the callers that will not repeat a batch, and all but the latest results.
void shrink(std::vector<ActorRow::Caller>& callers, std::chrono::milliseconds now) {
  std::erase_if(callers, [now](const ActorRow::Caller& one) {
    return one.seen_at + 6 * batch_repetition_time < now;
  });
  std::size_t room = 4 * batch_results_max;
  for (ActorRow::Caller& caller : callers | std::views::reverse) {
    const std::size_t size =
        std::ranges::fold_left(caller.endings | std::views::transform(size_of), 0UZ, std::plus());
    size > room ? caller.endings.clear() : void(room -= size);
  }
}

}  // namespace

class ActorHost::Round final : public CallScope {
 public:
  Round(Engine& of, const ActorRef& actor)
      : CallScope(of.shared_from_this(), true),
        memory(std::move(actor->memory)),
        type_(actor->type),
        name_(actor->name),
        actor_(actor) {
    rank = of.new_family();
    subject = short_sha256(actor_key(type_->name, name_));
    for (Request& request : actor->running) batches_.push_back(std::move(request.batch));
  }

  void run() override {
    began = engine->host.now();
    try {
      result = run_batches();
    } catch (const Exception& thrown) {
      result = thrown.error();
    } catch (const std::exception& thrown) {
      result = Error{Errc::failed, "cannot make or save the actor: " + std::string(thrown.what())};
    }
    end_children();
    took = engine->host.now() - began;
    engine->runner->end(*this);
  }
  void refuse(const Error& why) override {
    result = why;
    report(false);
  }
  void report(bool) override {
    engine->soon([own = self()](Parts& parts) {
      auto& round = static_cast<Round&>(*own);
      if (const ActorRef actor = round.actor_.lock()) parts.actor_host.on_ran(actor, round);
    });
  }

  void lose_state() override { restore(); }

  Memory memory;
  Time began;
  Duration took{};
  std::vector<BatchResponse> responses;
  Result<Bytes> result = Bytes();  // The row, if it is saved.

 private:
  Result<Bytes> run_batches() {
    ActorRow& row = memory.row;
    if (!memory.object) {
      if (!row.shape.empty() && !can_read_shape(row.shape, type_->shape)) {
        return Error{Errc::unsupported, "the actor \"" + name_ + "\" was saved as " + row.shape +
                                            ", and this build has " + type_->shape};
      }
      restore();
    }
    const auto now = engine->host.wall_now().time_since_epoch();
    const auto callers = type_->save ? row.callers : std::vector<ActorRow::Caller>();
    for (const Batch& batch : batches_) responses.push_back(respond(batch, now));
    if (type_->save && !keep_state()) {
      // Once more, to find the calls that are to blame.
      restore();
      row.callers = callers;
      saves_each_ = true;
      for (auto&& [response, batch] : std::views::zip(responses, batches_))
        response = respond(batch, now);
    }
    shrink(row.callers, now);
    return type_->save ? Bytes(encode_value(row)) : Bytes();
  }

  void restore() {
    memory.object = type_->load(memory.row.shape.empty() ? nullptr : &memory.row.state).value();
    if (!type_->save) memory.token = engine->copy + engine->next_number();
  }

  BatchResponse respond(const Batch& batch, std::chrono::milliseconds now) {
    const std::uint64_t life = memory.token;
    std::vector<Ending> endings;
    if (batch.token == 0 || batch.token == life) endings = endings_of(batch, now);
    if ((batch.token != 0 && batch.token != life) || memory.token != life) {
      const Error lost{
          Errc::result_lost,
          "the unsaved actor \"" + name_ +
              "\" has lost its state with its shard or its process; later calls find it new",
          Outcome::maybe};
      endings.resize(batch.calls.size(), Ending::of(lost));
    }
    return {memory.token, std::move(endings)};
  }

  bool keep_state() {  // Returns false if it is too large.
    Bytes state(type_->save(memory.object.get()));
    if (state.size() > saved_value_size_max) return false;
    memory.row.shape = type_->shape;
    memory.row.state = std::move(state);
    return true;
  }

  std::vector<Ending> endings_of(const Batch& batch, std::chrono::milliseconds now) {
    auto& callers = memory.row.callers;
    if (const auto known = std::ranges::find(callers, batch.copy, &ActorRow::Caller::copy);
        known != callers.end()) {
      if (known->number > batch.number) return {};  // Its caller has given it up.
      if (known->number == batch.number && !known->endings.empty()) return known->endings;
      if (known->number == batch.number) {
        const Error lost{Errc::result_lost,
                         "the call has had its effect, but its result is no longer kept",
                         Outcome::maybe};
        return std::vector(std::min<std::size_t>(known->applied, batch.calls.size()),
                           Ending::of(lost));
      }
      callers.erase(known);
    }
    std::vector<Ending> endings;
    const std::uint64_t life = memory.token;
    const Time until = engine->host.now() + batch_time_max;
    for (std::size_t size = 0; endings.size() < batch.calls.size() && size < batch_results_max &&
                               memory.token == life && !token().stop_requested();) {
      size += size_of(endings.emplace_back(run_method(batch.calls[endings.size()])));
      if (engine->host.now() > until) break;
    }
    callers.push_back(
        {batch.copy, batch.number, now, static_cast<std::uint32_t>(endings.size()), endings});
    return endings;
  }

  Ending run_method(const Batch::Entry& call) {
    const auto method = std::ranges::find(type_->methods, call.method,
                                          [](const auto& one) { return one.signature->id; });
    if (method == type_->methods.end()) {
      return Ending::of(Error{Errc::not_found, "the copy \"" + engine->work_options.member +
                                                   "\" has no such method of \"" + type_->name +
                                                   "\" with these types"});
    }
    auto ended =
        *invoke(method->body, self(), arguments_of(*engine, call.inputs), memory.object.get());
    if (saves_each_ && !keep_state()) {
      restore();
      return Ending::of(
          Error{Errc::too_large, "the state of the actor \"" + name_ + "\" would exceed 512 KiB"});
    }
    if (ended && ended->size() > inline_arguments_size_max)
      ended = Error{Errc::too_large, "the method has run, but its result exceeds 128 MiB"};
    if (ended) return {.data = Bytes(*std::move(ended))};
    return Ending::of(with_origin(
        *engine, type_->name + "[" + name_ + "]." + method->signature->name, ended.error()));
  }

  const ActorTypeRef type_;
  const std::string name_;
  const std::weak_ptr<Actor> actor_;
  std::vector<Batch> batches_;
  bool saves_each_ = false;
};

ActorHost::~ActorHost() {
  while (!actors_.empty()) drop(auto(actors_.begin()->second), closed_error(Outcome::maybe));
}

void ActorHost::add_type(ActorTypeRef type) { types_.emplace(type->name, type); }

void ActorHost::serve(IncomingCall call, Promise<Bytes> end) {
  auto batch = decode_value<Batch>(call.body().view());
  if (!batch || !call.token())
    return end.complete(Error{Errc::protocol, "this is no batch for an actor"});
  const auto type = types_.find(batch->type);
  if (type == types_.end() || call.cancel().stop_requested())
    return end.complete(Error{Errc::fenced, "this copy does not host the actor now"});
  ActorRef& actor = actors_[{batch->type, call.key()}];
  if (!actor) actor = std::make_shared<Actor>(type->second, call.key(), call.piece());
  actor->waiting.push_back({*std::move(batch), std::move(end)});
  go_on(auto(actor));
}

void ActorHost::go_on(const ActorRef& actor) {
  if (actor->waiting.empty() || std::exchange(actor->is_busy, true)) return;
  if (actor->type->save && !actor->revision) return read(actor);
  actor->running = std::exchange(actor->waiting, {});
  actor->round = std::make_shared<Round>(parts_.engine, actor);
  parts_.engine.runner->add({actor->round});
}

void ActorHost::read(const ActorRef& of) {
  Engine& engine = parts_.engine;
  engine.loop->then(
      engine.registry->get(actor_key(of->type->name, of->name),
                           {.space = engine.work_options.space}),
      [this, weak = std::weak_ptr(of)](const Result<std::optional<KeyValue>>& stored) {
        const ActorRef actor = weak.lock();
        if (!actor) return;
        if (!stored) return drop(actor, stored.error());
        auto row = *stored ? decode_value<ActorRow>((*stored)->value.view()) : ActorRow();
        if (!row) return drop(actor, row.error());
        actor->memory.row = *std::move(row);
        actor->revision = *stored ? (*stored)->modified : Revision();
        actor->is_busy = false;
        go_on(actor);
      });
}

void ActorHost::on_ran(const ActorRef& of, Round& round) {
  of->round.reset();
  parts_.history.add(of->type->name + "[" + of->name + "]", round.began, round.took, !round.result);
  if (!round.result && of->type->save) return drop(of, round.result.error());
  of->memory = std::move(round.memory);
  if (!round.result) {
    for (Request& request : std::exchange(of->running, {})) request.end.complete(round.result);
  }
  for (auto&& [request, response] : std::views::zip(of->running, round.responses))
    request.response = Bytes(encode_value(response));
  if (!of->type->save) return answer(of);
  Engine& engine = parts_.engine;
  const std::string key = actor_key(of->type->name, of->name);
  Transaction write{.when = {Compare::to_modified(key, Compare::Is::equal, *of->revision)},
                    .then = {PutKey{key, *round.result}}};
  engine.loop->then(
      engine.registry->transact(std::move(write), {.space = engine.work_options.space}),
      [this, weak = std::weak_ptr(of)](const Result<TransactionResult>& written) {
        const ActorRef actor = weak.lock();
        if (!actor) return;
        if (!written) return drop(actor, written.error());
        if (!written->succeeded)
          return drop(actor, {Errc::conflict, "another copy has saved the actor"});
        actor->revision = written->revision;
        answer(actor);
      });
}

void ActorHost::answer(const ActorRef& actor) {
  for (Request& request : std::exchange(actor->running, {})) request.end.complete(request.response);
  actor->is_busy = false;
  if (actor->waiting.empty() && actor->type->save && actors_.size() > loaded_actors_max)
    actors_.erase({actor->type->name, actor->name});
  go_on(actor);
}

void ActorHost::drop(const ActorRef& actor, const Error& why) {
  if (actor->round && !parts_.engine.runner->withdraw(*actor->round)) actor->round->cancel();
  for (Request& request : actor->running) request.end.complete(why);
  // These have no part in the failure.
  for (Request& request : actor->waiting)
    request.end.complete(actor->running.empty() ? why : Error{Errc::conflict, why.context});
  actors_.erase({actor->type->name, actor->name});
}

void ActorHost::stop(const Piece& piece, const std::string& type) {
  for (auto at = actors_.lower_bound({type, ""}); at != actors_.end() && at->first.first == type;) {
    const ActorRef actor = (at++)->second;
    if (actor->piece == piece.number()) drop(actor, {Errc::fenced, "the actor has moved"});
  }
  piece.stopped();
}

}  // namespace cluster::functions
