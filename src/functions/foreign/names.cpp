#include "functions/foreign/names.hpp"

#include <utility>

#include "functions/parts.hpp"

namespace cluster::functions {
namespace {

constexpr std::size_t cached_signatures_max = 4096;
constexpr std::size_t label_size_max = 256;

}  // namespace

SignatureRef ForeignNames::signature(std::string_view function, std::string_view types,
                                     std::string_view label) {
  const std::lock_guard lock(mutex_);
  const auto found = signatures_.find(std::tuple(function, types, label));
  if (found != signatures_.end()) return found->second;
  if (signatures_.size() >= cached_signatures_max) signatures_.clear();
  auto made = cluster_detail::make_signature(std::string(function), std::string(types));
  if (!label.empty()) {
    made = std::make_shared<const cluster_detail::Signature>(
        std::string(label.substr(0, label_size_max)), made->id);
  }
  return signatures_[Names(function, types, label)] = made;
}

Result<void> ForeignNames::open_actors(const ScopeRef& scope, ForeignActorType given) {
  auto& [name, types, is_saved, options, body, forget] = given;
  cluster_detail::ActorType type{
      name, {{signature(name, types, "call"), {}, std::move(body)}}, "bytes"};
  type.load = [is_saved, forget = is_saved ? nullptr : std::move(forget)](
                  const Bytes* saved) -> Result<std::shared_ptr<void>> {
    const auto end = [forget](const ForeignActor* actor) {
      if (forget) forget(actor->state.view());
      delete actor;
    };
    return std::shared_ptr<void>(new ForeignActor{saved != nullptr ? *saved : Bytes(), is_saved},
                                 end);
  };
  if (is_saved) {
    type.save = [](const void* actor) {
      return std::string(static_cast<const ForeignActor*>(actor)->state.view());
    };
  }
  const auto shared = std::make_shared<const cluster_detail::ActorType>(std::move(type));
  const std::lock_guard lock(mutex_);
  if (actor_types_.contains(name))
    return Error{Errc::already_exists, "this copy already has actors of the type \"" + name + "\""};
  auto provided = cluster_detail::provide_actors(scope, shared, options);
  if (provided) actor_types_.emplace(std::move(name), shared);
  return provided;
}

FutureRef ForeignNames::submit(const ScopeRef& scope, const ForeignCall& call,
                               Arguments arguments) {
  SignatureRef named = signature(call.function, call.types, call.label);
  if (!call.actor)
    return cluster_detail::submit_call(scope, std::move(named), call.options, std::move(arguments));
  std::unique_lock lock(mutex_);
  const auto found = actor_types_.find(call.function);
  const auto type = found == actor_types_.end() ? nullptr : found->second;
  lock.unlock();
  if (!type) {
    return FutureState::ready(
        scope->engine, Error{Errc::not_found, "the copy \"" + scope->engine->work_options.member +
                                                  "\" has not opened the actors of the type \"" +
                                                  std::string(call.function) + "\""});
  }
  return cluster_detail::submit_method(scope, type, *call.actor, std::move(named),
                                       call.options.timeout, std::move(arguments));
}

// The bodies may refer to this object.
void ForeignNames::clear() {
  std::unique_lock lock(mutex_);
  const auto types = std::exchange(actor_types_, {});
  lock.unlock();
}

}  // namespace cluster::functions
