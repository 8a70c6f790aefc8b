// Objects with names, whose methods any copy can call. Each lives on the owner of its shard.
//
//   struct Film {
//     int frames = 0;
//     int add(const Pixels& tile) { return ++frames; }
//     CLUSTER_FIELDS(frames)
//   };
//
//   auto films = Actors<Film>::open(functions, "film", {}, Method{"add", &Film::add}).value();
//   Future<int> frames = films["holiday"].submit(&Film::add, tile);
//
// An actor begins as `T{}`. Its methods run one at a time, and those from one copy in the order of
// their submission. They are like functions (cluster/functions.hpp), but no coroutines, and a wait
// for a call of their own actor fails with `would_deadlock`.
//
// The state is saved in the registry before a call is answered. A call with a value has had exactly
// one effect on it, also across the loss of any copy; its method may have run more often. What a
// method changes before it throws is saved too. Cancelling a call stops it only until it is sent.
#pragma once

#include <any>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "cluster/functions.hpp"

namespace cluster {

struct ActorOptions {
  std::uint32_t count = 64;  // The number of shards.
};

template <class Pointer>
struct Method {
  std::string name;
  Pointer pointer;
};
template <class Pointer>
Method(std::string, Pointer) -> Method<Pointer>;

namespace cluster_detail {

struct ActorType {
  struct Entry {
    SignatureRef signature;
    std::any pointer;
    Body body;
  };
  std::string name{};
  std::vector<Entry> methods{};
  std::string shape{};
  // Makes an object from its saved state, or from nothing.
  std::function<Result<std::shared_ptr<void>>(const Bytes*)> load{};
  std::function<std::string(const void*)> save{};  // Empty: the state is not saved.
};
using ActorTypeRef = std::shared_ptr<const ActorType>;

Result<void> provide_actors(const ScopeRef&, ActorTypeRef, const ActorOptions&);
FutureRef submit_method(const ScopeRef&, const ActorTypeRef&, std::string actor, SignatureRef,
                        Duration timeout, Arguments);

}  // namespace cluster_detail

template <class T>
class Actors {
 public:
  class Actor {
   public:
    // Calls a method that was given to `open`.
    template <class Pointer, class... A, class Type = cluster_detail::InvokerOf<Pointer>::Type>
    Future<typename cluster_detail::Typed<Type>::Value> submit(Pointer method,
                                                               const A&... arguments) const {
      static_assert(cluster_detail::Typed<Type>::arity == sizeof...(A),
                    "wrong number of arguments");
      cluster_detail::SignatureRef signature;
      for (const auto& entry : of_.type_->methods) {
        const Pointer* known = std::any_cast<Pointer>(&entry.pointer);
        if (known != nullptr && *known == method) signature = entry.signature;
      }
      return Future<typename cluster_detail::Typed<Type>::Value>(cluster_detail::submit_method(
          of_.scope_, of_.type_, name_, std::move(signature), timeout_,
          cluster_detail::Typed<Type>::encode(arguments...)));
    }
    // Returns the same actor, whose futures end after this time.
    Actor with_timeout(Duration timeout) const { return Actor(of_, name_, timeout); }

   private:
    friend class Actors;
    Actor(Actors of, std::string name, Duration timeout)
        : of_(std::move(of)), name_(std::move(name)), timeout_(timeout) {}
    Actors of_;
    std::string name_;
    Duration timeout_;
  };

  // Offers to host actors of this type, unless this copy has no slots. T needs a codec. A later
  // build may add members at the end of its structs; a state that it cannot read fails the calls
  // with `unsupported`, and stays as it is.
  template <class... Pointer>
  static Result<Actors> open(const Functions& functions, std::string name,
                             const ActorOptions& options, Method<Pointer>... methods) {
    const auto load = [](const Bytes* saved) -> Result<std::shared_ptr<void>> {
      auto object = saved != nullptr ? decode_value<T>(saved->view()) : Result<T>(T{});
      if (!object) return std::move(object).error();
      return std::shared_ptr<void>(std::make_shared<T>(*std::move(object)));
    };
    const auto save = [](const void* object) {
      return encode_value(*static_cast<const T*>(object));
    };
    return provide(functions,
                   {std::move(name), {entry_of(std::move(methods))...}, shape_of<T>(), load, save},
                   options);
  }
  // The same without saving: calls are much faster, and an actor begins anew if its shard moves.
  // The next calls of each copy that has used it then fail with `result_lost`.
  template <class... Pointer>
  static Result<Actors> open_unsaved(const Functions& functions, std::string name,
                                     const ActorOptions& options, Method<Pointer>... methods) {
    const auto load = [](const Bytes*) -> Result<std::shared_ptr<void>> {
      return std::shared_ptr<void>(std::make_shared<T>());
    };
    return provide(functions, {std::move(name), {entry_of(std::move(methods))...}, {}, load, {}},
                   options);
  }

  // A name has at most 1,024 bytes.
  Actor operator[](std::string name) const { return Actor(*this, std::move(name), {}); }

 private:
  Actors(cluster_detail::ScopeRef scope, cluster_detail::ActorTypeRef type)
      : scope_(std::move(scope)), type_(std::move(type)) {}

  static Result<Actors> provide(const Functions& functions, cluster_detail::ActorType type,
                                const ActorOptions& options) {
    auto shared = std::make_shared<const cluster_detail::ActorType>(std::move(type));
    if (auto done = cluster_detail::provide_actors(functions.scope(), shared, options); !done)
      return std::move(done).error();
    return Actors(functions.scope(), std::move(shared));
  }

  template <class Pointer>
  static cluster_detail::ActorType::Entry entry_of(Method<Pointer> method) {
    using Invoker = cluster_detail::InvokerOf<Pointer>;
    static_assert(!Invoker::is_coroutine, "a method cannot be a coroutine");
    const auto body = [pointer = method.pointer](Call& call, cluster_detail::Arguments all,
                                                 void* object) {
      return Invoker::run(std::bind_front(pointer, static_cast<T*>(object)), call, std::move(all));
    };
    return {Function<typename Invoker::Type>(std::move(method.name)).signature(), method.pointer,
            body};
  }

  cluster_detail::ScopeRef scope_;
  cluster_detail::ActorTypeRef type_;
};

}  // namespace cluster
