#include "functions/submission.hpp"

#include <memory>
#include <string>
#include <utility>

#include "functions/parts.hpp"

namespace cluster::functions {
namespace {

struct Waiting {
  Completer future;
  Arguments arguments;
  Submission how;
  std::vector<Input> inputs{};
  std::size_t size = 0;
};

Error too_large_arguments(const Submission& how) {
  return {Errc::too_large, std::string("the arguments that travel with this call exceed ") +
                               (how.size_max == saved_value_size_max ? "512 KiB" : "128 MiB")};
}

void resolve(Parts& parts, std::unique_ptr<Waiting> call) {
  Engine& engine = parts.engine;
  while (call->inputs.size() < call->arguments.size()) {
    Argument& argument = call->arguments[call->inputs.size()];
    Input input{.data = argument.value.small, .is_lazy = argument.is_lazy, .items = argument.items};
    if (const FutureRef given = argument.future) {
      if (call->future->is_done()) return;
      if (!given->is_done()) {
        return given->listen([own = given->engine, call = std::move(call)]() mutable {
          own->soon(
              [call = std::move(call)](Parts& later) mutable { resolve(later, std::move(call)); });
        });
      }
      const Result<Answer>& answer = given->answer();
      if (!answer) return call->future.complete(Error{answer.error().code, answer.error().context});
      if (answer->ref && call->how.is_detached) {
        if (call->size + answer->ref->size > call->how.size_max)
          return call->future.complete(too_large_arguments(call->how));
        return engine.loop->then(load(given), [&parts, &argument, call = std::move(call)](
                                                  const Result<Payload>& got) mutable {
          if (!got) return call->future.complete(Error{got.error().code, got.error().context});
          argument = {.value = {.small = Bytes(got->view())}, .is_lazy = argument.is_lazy};
          resolve(parts, std::move(call));
        });
      }
      input.data = answer->data;
      input.ref = answer->ref;
    }
    call->size += input.data.size() + 16 + (input.ref ? 32 + input.ref->owner.size() : 0);
    if (call->size > call->how.size_max)
      return call->future.complete(too_large_arguments(call->how));
    call->inputs.push_back(std::move(input));
  }
  call->how.on_ready(parts, std::move(call->future), std::move(call->inputs));
}

void begin_waiting(Parts& parts, const FutureRef& future, std::unique_ptr<Waiting> call) {
  if (call->how.timeout > Duration()) {
    const std::shared_ptr<Loop>& loop = parts.engine.loop;
    const Loop::Timer timer =
        loop->after(call->how.timeout, [future] { future->abandon(Errc::timed_out); });
    future->listen(
        [loop, timer] { loop->soon([raw = loop.get(), timer] { raw->cancel(timer); }); });
  }
  if (call->how.on_begun) call->how.on_begun(parts, future);
  resolve(parts, std::move(call));
}

}  // namespace

FutureRef submit(const ScopeRef& given, Arguments arguments, Submission how) {
  const std::shared_ptr<Engine>& engine = given->engine;
  if (auto why = engine->refusal()) return FutureState::ready(engine, *std::move(why));
  std::size_t size = 0;
  for (const Argument& argument : arguments) {
    if (argument.is_future && (!argument.future || argument.future->engine != engine)) {
      return FutureState::ready(
          engine, Error{Errc::invalid_argument,
                        "an argument is a future of no call, or of another `Functions` object"});
    }
    size += argument.value.view().size();
  }
  CallScope& scope = given->for_this_thread();
  FutureRef future = scope.admit(size, !how.is_detached);
  if (future->is_done()) return future;
  ++engine->counts.submitted;
  future->subject = how.subject;
  future->has_key = how.has_key;
  for (Argument& argument : arguments) {
    if (argument.value.view().size() <= inline_value_size_max) continue;
    const Payload large = std::exchange(argument.value, {});
    if (how.is_detached) {
      argument.value.small = large.large ? Bytes(large.view()) : large.small;
    } else {
      argument.future = put(*engine, large.large ? large : payload_of(*engine, large.small));
    }
  }
  auto call = std::make_unique<Waiting>(Completer(future), std::move(arguments), std::move(how));
  // A function will probably wait for its calls at once.
  engine->after_submissions(
      [future, call = std::move(call)](Parts& parts) mutable {
        begin_waiting(parts, future, std::move(call));
      },
      !scope.is_call && scope.has_backlog());
  return future;
}

FutureRef put(Engine& engine, Result<Payload> given) {
  auto future = std::make_shared<FutureState>(engine.shared_from_this());
  if (auto why = given && given->large ? engine.refusal() : std::nullopt) given = *std::move(why);
  if (!given || !given->large) {
    future->complete(given ? Result<Answer>(Answer{.data = given->small}) : given.error());
    return future;
  }
  const ValueRef ref{engine.copy, engine.work_options.member, future->number, given->view().size()};
  engine.soon([ref, value = given->large](Parts& parts) {
    parts.held.add(Mesh::own_accepted, ref.number, value);
    parts.owned.add(ref.number, ref.size, Mesh::own_dialed, {});
  });
  future->pins_value = true;
  future->complete(Answer{.ref = ref});
  return future;
}

Result<Payload> payload_of(Engine& engine, Bytes bytes) {
  if (bytes.size() <= inline_value_size_max) return Payload{.small = std::move(bytes)};
  auto stored = StoredValue::keep(engine.space, std::move(bytes));
  return stored ? Result<Payload>(Payload{.large = *std::move(stored)}) : stored.error();
}

Result<Payload> payload_of(Engine& engine, std::span<const ByteView> parts) {
  std::size_t size = 0;
  for (const ByteView part : parts) size += part.size();
  if (size > inline_value_size_max) {
    auto stored = StoredValue::join(engine.space, parts);
    return stored ? Result<Payload>(Payload{.large = *std::move(stored)}) : stored.error();
  }
  if (parts.size() == 1) return Payload{.small = Bytes(parts.front())};
  std::string joined;
  for (const ByteView part : parts) joined += part;
  return Payload{.small = Bytes(std::move(joined))};
}

void LateKind::declare(Parts& parts) {
  if (is_declaring_ || kind_.count() > 0 || !kind_.status().is_known) return;
  is_declaring_ = true;
  parts.engine.loop->then(kind_.declare(spec_), [this, &parts](const Result<Revision>& declared) {
    if (declared) return;
    parts.engine.loop->after(tick_interval, [this, &parts] {
      is_declaring_ = false;
      declare(parts);
    });
  });
}

}  // namespace cluster::functions
