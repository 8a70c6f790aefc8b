// Implements cluster/functions.hpp and cluster/actors.hpp; each call is passed to the engine.
#include "cluster/functions.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "base/bytes/sha256.hpp"
#include "cluster/actors.hpp"
#include "cluster/recipes.hpp"
#include "functions/borrower.hpp"
#include "functions/parts.hpp"
#include "registry/work/instance.hpp"
#include "registry/work/keeper.hpp"

namespace cluster {
namespace cluster_detail {
namespace {

using functions::Completer;
using functions::Input;
using functions::Parts;

FutureRef refused_call(const ScopeRef& scope, std::string why) {
  return FutureState::ready(scope->engine, Error{Errc::invalid_argument, std::move(why)});
}

const char* problem_of_submit(const SubmitOptions& options) {
  if (options.key.size() > functions::row_name_max) return "a key has at most 1,024 bytes";
  if (options.attempts_max == 0 || options.slots == 0)
    return "`attempts_max` and `slots` must be at least 1";
  if (options.timeout < Duration() || options.time_limit < Duration())
    return "`timeout` and `time_limit` must not be negative";
  return nullptr;
}

}  // namespace

SignatureRef make_signature(std::string name, const std::string& shape) {
  const std::uint64_t id = short_sha256(encode_value(name) + shape);
  return std::make_shared<const Signature>(std::move(name), id);
}

SignatureRef signature_at(const ScopeRef& scope, FunctionAddress address) {
  return scope->engine->catalog.signature_at(address);
}

FutureRef submit_call(const ScopeRef& scope, SignatureRef signature, const SubmitOptions& options,
                      Arguments arguments) {
  if (!signature)
    return refused_call(scope, "this copy has not defined the function: call `define` first");
  if (const char* problem = problem_of_submit(options)) return refused_call(scope, problem);
  if (!options.key.empty() && !scope->engine->work)
    return refused_call(scope, "a call with a key needs a node");
  const CallScope& parent = scope->for_this_thread();
  const functions::Rank rank{parent.rank.family, parent.rank.depth + (parent.is_call ? 1 : 0)};
  auto recipe = std::make_shared<functions::Recipe>(
      signature->name, signature->id, scope->engine->work_options.version, options.attempts_max,
      options.slots, options.needs.empty() ? "" : options.needs.to_string(), options.time_limit);
  functions::Submission how{.is_detached = !options.key.empty(), .timeout = options.timeout};
  if (how.is_detached) {
    how.has_key = true;
    how.size_max = saved_value_size_max;
    how.subject = short_sha256(functions::result_key(options.key));
  }
  how.on_ready = [recipe = std::move(recipe), rank, key = options.key](
                     Parts& parts, Completer future, std::vector<Input> inputs) {
    recipe->inputs = std::move(inputs);
    if (!key.empty()) return parts.keyed_caller.begin(std::move(future), key, {recipe});
    if (const auto number = future->number; !future->is_done())
      parts.dispatcher.begin({number, rank, {recipe}, std::move(future)});
  };
  return functions::submit(scope, std::move(arguments), std::move(how));
}

FutureRef put_value(const ScopeRef& scope, std::string encoded) {
  return functions::put(*scope->engine,
                        functions::payload_of(*scope->engine, Bytes(std::move(encoded))));
}

void finish_call(const ScopeRef& scope, Result<std::string> encoded) {
  scope->finish(std::move(encoded));
}

Result<void> provide_actors(const ScopeRef& scope, ActorTypeRef type, const ActorOptions& options) {
  const std::shared_ptr<functions::Engine>& engine = scope->engine;
  if (auto why = engine->refusal()) return *std::move(why);
  if (!engine->work) return Error{Errc::invalid_argument, "actors need a node"};
  if (type->name.empty() || type->name.size() > 100 || type->name.contains('/'))
    return Error{Errc::invalid_argument,
                 "the name of a type of actors has 1 to 100 bytes, and no '/'"};
  if (options.count == 0 || options.count > work_pieces_max)
    return Error{Errc::invalid_argument, "actors need 1 to 50,000 shards"};
  std::set<std::string> names;
  for (const ActorType::Entry& method : type->methods) {
    if (!names.insert(method.signature->name).second)
      return Error{Errc::already_exists,
                   "two methods are named \"" + method.signature->name + "\""};
  }
  const std::string kind = "cluster.actors." + type->name;
  // An unsaved actor would lose its state in a move.
  const WorkSpec spec{.count = options.count, .is_sticky = !type->save};
  if (engine->slots > 0) {
    const auto stop = [engine, type](const Piece& piece, StopReason) {
      if (engine->refusal()) return piece.stopped();
      engine->soon([piece, type](Parts& parts) { parts.actor_host.stop(piece, type->name); });
    };
    const auto provided = engine->work->provide(kind, functions::LateKind::undeclared(spec),
                                                {[](const Piece& piece) { piece.ready(); }, stop});
    if (!provided) return provided.error();
  }
  engine->soon([type, kind, spec](Parts& parts) {
    parts.actor_host.add_type(type);
    parts.actor_caller.add_type(type->name, parts.engine.work->kind(kind), spec);
  });
  return {};
}

FutureRef submit_method(const ScopeRef& scope, const ActorTypeRef& type, std::string actor,
                        SignatureRef signature, Duration timeout, Arguments arguments) {
  if (!signature) return refused_call(scope, "the method was not given to `Actors::open`");
  if (actor.size() > functions::row_name_max)
    return refused_call(scope, "an actor's name has at most 1,024 bytes");
  const functions::ActorCaller::Name name(type->name, std::move(actor));
  const auto reserve = [name](Parts& parts, const FutureRef& future) {
    parts.actor_caller.reserve(name, future);
  };
  const auto fill = [name, method = signature->id](Parts& parts, Completer future,
                                                   std::vector<Input> inputs) {
    parts.actor_caller.fill(name, std::move(future), {method, std::move(inputs)});
  };
  return functions::submit(scope, std::move(arguments),
                           {.is_detached = true,
                            .timeout = timeout,
                            .subject = short_sha256(functions::actor_key(name.first, name.second)),
                            .on_begun = reserve,
                            .on_ready = fill});
}

const Payload& Inputs::value() {
  static const Payload none;
  return next_ < all_.size() ? all_[next_++].value : none;
}

FutureRef Inputs::future() {
  FutureRef given = next_ < all_.size() ? all_[next_++].future : nullptr;
  if (!given) failure = Error{Errc::corrupt, "an argument is no future"};
  return given;
}

std::optional<std::uint64_t> Inputs::items() {
  if (next_ >= all_.size() || !all_[next_].items) return std::nullopt;
  const std::uint64_t count = *all_[next_++].items;
  return std::min<std::uint64_t>(count, all_.size() - next_);
}

}  // namespace cluster_detail

std::stop_token Call::cancel() const { return scope_->token(); }
bool Call::is_cancelled() const { return cancel().stop_requested(); }
void Call::progress(double fraction) const { scope_->progress(fraction); }
void Call::pause() const { scope_->engine->runner->pause(*scope_); }
void Call::resume() const { scope_->engine->runner->unpause(*scope_); }

Result<Functions> Functions::open(Work work, FunctionOptions options) {
  if (WorkAccess::keeper(work)->is_forked()) return runtime::forked_error();
  std::optional<Work> given(std::move(work));
  return open_on(functions::host_of(*given), given, std::move(options));
}

Result<Functions> Functions::open_on(RuntimeHost& host, std::optional<Work>& work,
                                     FunctionOptions options) {
  const auto engine =
      std::make_shared<functions::Engine>(host, std::move(work), std::move(options));
  Functions opened(std::make_shared<cluster_detail::CallScope>(engine, false));
  auto done = engine->open();
  if (done) return opened;
  engine->stop();
  work = std::move(engine->work);
  return std::move(done).error();
}

Functions& Functions::operator=(Functions&& other) noexcept {
  std::swap(scope_, other.scope_);
  return *this;
}

Functions::~Functions() {
  if (!scope_) return;
  if (scope_->engine->host.is_forked()) {
    runtime::leave_to_parent(std::move(scope_));
  } else {
    scope_->engine->close();
  }
}

Work& Functions::work() const { return *scope_->engine->work; }

Result<void> Functions::add(cluster_detail::SignatureRef signature,
                            cluster_detail::FunctionAddress address,
                            cluster_detail::Body body) const {
  return scope_->engine->define(std::move(signature), address, std::move(body));
}

Op<std::uint64_t> Functions::forget(const std::string& key_prefix) const {
  if (auto why = scope_->engine->refusal()) co_return *std::move(why);
  const std::shared_ptr<Registry> registry = scope_->engine->registry;
  if (!registry) co_return 0;
  const KeyCallOptions in_space{.space = scope_->engine->work_options.space};
  const auto erased =
      co_await erase_all(*registry, KeyRange::prefix(functions::result_key(key_prefix)), in_space);
  if (!erased) co_return erased.error();
  co_return erased->deleted;
}

FunctionCounts Functions::counts() const {
  const functions::Engine& engine = *scope_->engine;
  const auto& [submitted, ran, retried, stolen, recomputed, fetched_bytes, mapped_bytes] =
      engine.counts;
  return {submitted,
          ran,
          retried,
          stolen,
          recomputed,
          fetched_bytes,
          mapped_bytes,
          engine.space->memory_bytes,
          engine.space->spilled_bytes};
}

Metrics Functions::metrics() const {
  const FunctionCounts now = counts();
  const functions::Demand demand = scope_->engine->runner->demand();
  Metrics all;
  const auto add = [&all](std::string_view name, const char* help, std::uint64_t value) {
    all.push_back({"cluster_functions_" + std::string(name), help,
                   name.ends_with("_total") ? Metric::Kind::counter : Metric::Kind::gauge,
                   static_cast<double>(value)});
  };
  add("submitted_total", "Calls that this copy has submitted.", now.submitted);
  add("ran_total", "Calls that have started here.", now.ran);
  add("retried_total", "Own calls that were sent again after a loss.", now.retried);
  add("stolen_total", "Own calls that were taken back from a busy or leaving copy.", now.stolen);
  add("recomputed_total", "Own results that were lost.", now.recomputed);
  add("fetched_bytes_total", "Large values that were copied from other copies.", now.fetched_bytes);
  add("mapped_bytes_total", "Large values that other copies on this machine have shared.",
      now.mapped_bytes);
  add("memory_bytes", "Large values in memory.", now.memory_bytes);
  add("spilled_bytes", "Large values in files.", now.spilled_bytes);
  add("slots", "Calls that this copy can run at a time.", scope_->engine->slots);
  add("used_slots", "Slots that calls have now.", demand.used);
  if (const auto& borrower = scope_->engine->borrower)
    add("borrowed_slots", "Cpus that this copy holds on its agent.", borrower->cpus());
  add("known_slots", "Slots of all copies that take this copy's calls.",
      scope_->engine->known_slots);
  return all;
}

Op<std::string> Functions::trace() const { return functions::gather_trace(scope_->engine); }

}  // namespace cluster
