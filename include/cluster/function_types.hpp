// How cluster/functions.hpp and cluster/actors.hpp pass typed arguments. Programs do not need this
// header.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

#include "cluster/future.hpp"
#include "cluster/value_codec.hpp"

namespace cluster {

class Call;

namespace cluster_detail {

class CallScope;
using ScopeRef = std::shared_ptr<CallScope>;

// One argument. A list of futures is one with `items`, and then one for each.
struct Argument {
  Payload value{};
  FutureRef future{};
  bool is_future = false;  // False: `value` has it.
  bool is_lazy = false;    // The parameter is a future too.
  std::optional<std::uint64_t> items{};
};
using Arguments = std::vector<Argument>;

// The name and the types of a function.
struct Signature {
  std::string name;
  std::uint64_t id = 0;
};
using SignatureRef = std::shared_ptr<const Signature>;
SignatureRef make_signature(std::string name, const std::string& shape);

// Reads the arguments of a call in order. A missing or wrong one sets `failure`.
class Inputs {
 public:
  explicit Inputs(Arguments all) : all_(std::move(all)) {}

  const Payload& value();
  FutureRef future();
  std::optional<std::uint64_t> items();  // Takes the next one only if it begins a list.
  template <class T>
  T take(Result<T> read) {
    if (read) return *std::move(read);
    failure = std::move(read).error();
    return T{};
  }

  std::optional<Error> failure;

 private:
  Arguments all_;
  std::size_t next_ = 0;
};

// Runs a function or a method of `object`. A coroutine returns nothing, and calls `finish_call`.
using Body = std::function<std::optional<Result<std::string>>(Call&, Arguments, void* object)>;
void finish_call(const ScopeRef&, Result<std::string> encoded);

// Traits.

template <class T>
inline constexpr bool is_future = false;
template <class T>
inline constexpr bool is_future<Future<T>> = true;
template <class T>
inline constexpr bool is_futures = false;
template <class T>
inline constexpr bool is_futures<std::vector<Future<T>>> = true;
template <class T>
inline constexpr bool is_vector = false;
template <class T>
inline constexpr bool is_vector<std::vector<T>> = true;

template <class R>
struct Returned {
  using type = R;
};
template <class T>
struct Returned<Result<T>> : Returned<T> {};
template <class T>
struct Returned<Op<T>> : Returned<T> {};

// The type of the value that a parameter gets.
template <class P>
struct Passed {
  using type = P;
};
template <class T>
struct Passed<Future<T>> : Passed<T> {};
template <class T>
struct Passed<std::vector<Future<T>>> : Passed<std::vector<T>> {};
template <class T>
struct Passed<std::span<const T>> : Passed<std::vector<T>> {};
template <>
struct Passed<std::string_view> : Passed<std::string> {};

template <class Type>
struct Shape;
template <class R, class... P>
struct Shape<R(P...)> {
  static std::string text() {
    return (shape_of<R>() + ... +
            ((is_future<P> || is_futures<P> ? ";&" : ";") + shape_of<typename Passed<P>::type>()));
  }
};

// The caller's side.

// `given` may be a future of the parameter's value, or a vector of futures of its items.
template <class P, class A>
void add_argument(Arguments& all, const A& given) {
  using Value = typename Passed<P>::type;
  if constexpr (is_future<A>) {
    static_assert(std::is_same_v<typename A::value_type, Value> && !is_futures<P>,
                  "the future's type differs from that of the parameter");
    all.push_back({.future = given.state(), .is_future = true, .is_lazy = is_future<P>});
  } else if constexpr (is_futures<A>) {
    static_assert(std::is_same_v<typename Passed<A>::type, Value> && is_vector<P>,
                  "these futures need a parameter that is a vector of their type");
    all.push_back({.items = given.size()});
    for (const auto& item : given) add_argument<typename P::value_type>(all, item);
  } else {
    static_assert(!is_futures<P>, "the parameter needs futures");
    const std::conditional_t<is_future<P>, Value, P>& value = given;
    all.push_back({.value = {.small = Bytes(encode_value(value))}, .is_lazy = is_future<P>});
  }
}

template <class Type>
struct Typed;
template <class R, class... P>
struct Typed<R(P...)> {
  using Value = R;
  static constexpr std::size_t arity = sizeof...(P);

  template <class... A>
  static Arguments encode(const A&... given) {
    Arguments all;
    all.reserve(arity);
    (add_argument<P>(all, given), ...);
    return all;
  }
};

// The function's side.

template <class T>
T read_input(Inputs& in) {
  if constexpr (is_future<T>) {
    return T(in.future());
  } else {
    if constexpr (is_vector<T>) {
      if (const auto count = in.items()) {
        T all;
        while (all.size() < *count) all.push_back(read_input<typename T::value_type>(in));
        return all;
      }
    }
    if constexpr (is_futures<T>) {
      return in.take<T>(Error{Errc::corrupt, "an argument is no list of futures"});
    } else {
      return in.take(decode_value<T>(in.value().view()));
    }
  }
}

template <class Declared>
struct Parameter {
  using T = std::remove_cvref_t<Declared>;
  static_assert(
      !std::is_lvalue_reference_v<Declared> || std::is_const_v<std::remove_reference_t<Declared>>,
      "a function cannot change its caller's variables: take a value or a const reference");
  explicit Parameter(Inputs& in) : value(read_input<T>(in)) {}
  T&& get() { return std::move(value); }
  T value;
};

template <class T>
requires(!is_future<T> && !is_futures<T> &&
         std::is_same_v<typename Passed<T>::type, T>) struct Parameter<const T&> {
  explicit Parameter(Inputs& in) {
    if constexpr (is_vector<T>) {
      if (const auto count = in.items()) {
        while (own.size() < *count) own.push_back(read_input<typename T::value_type>(in));
        return;
      }
    }
    if (const Payload& payload = in.value(); payload.large) {
      shared = in.take(share_payload<T>(payload));
    } else {
      own = in.take(decode_value<T>(payload.view()));
    }
  }
  const T& get() const { return shared ? *shared : own; }
  T own{};
  std::shared_ptr<const T> shared;
};

template <class Declared>
requires std::is_same_v<std::remove_cvref_t<Declared>, std::string_view>
struct Parameter<Declared> {
  explicit Parameter(Inputs& in) {
    ValueReader reader(in.value().view());
    view = reader.read_raw(reader.read_count());
    if (!reader.is_complete()) in.failure = Error{Errc::corrupt, "an argument is no text"};
  }
  const std::string_view& get() const { return view; }
  std::string_view view;
};

template <class T>
struct SpanParameter {
  explicit SpanParameter(Inputs& in) {
    const ByteView bytes = in.value().view();
    if constexpr (PlainNumber<T>) {
      ValueReader reader(bytes);
      const ByteView raw = reader.read_raw(reader.read<std::uint64_t>(), sizeof(T));
      if (reader.is_complete() && reinterpret_cast<std::uintptr_t>(raw.data()) % alignof(T) == 0) {
        view = {reinterpret_cast<const T*>(raw.data()), raw.size() / sizeof(T)};
        return;
      }
    }
    view = own = in.take(decode_value<std::vector<T>>(bytes));
  }
  const std::span<const T>& get() const { return view; }
  std::vector<T> own;
  std::span<const T> view;
};
template <class T>
struct Parameter<std::span<const T>> : SpanParameter<T> {
  using SpanParameter<T>::SpanParameter;
};
template <class T>
struct Parameter<const std::span<const T>&> : SpanParameter<T> {
  using SpanParameter<T>::SpanParameter;
};

template <class T>
Result<std::string> encode_result(Result<T> result) {
  if (!result) return std::move(result).error();
  if constexpr (std::is_void_v<T>)
    return std::string();
  else
    return encode_value(*result);
}

template <bool takes_call, class R, class... Declared>
struct Invoker {
  using Value = typename Returned<R>::type;
  using Type = Value(std::remove_cvref_t<Declared>...);
  static constexpr bool is_coroutine = std::is_same_v<R, Op<Value>>;

  // `function` gets the object, if this is a method, and the declared arguments.
  template <class Context, class F>
  static std::optional<Result<std::string>> run(const F& function, Context& call, Arguments all) {
    struct Frame {
      Frame(const Context& of, Arguments given)
          : call(of), in(std::move(given)), parameters{Parameter<Declared>(in)...} {}
      Context call;
      Inputs in;
      std::tuple<Parameter<Declared>...> parameters;
    };
    const auto invoke = [&function](Frame& frame) -> R {
      const auto with = [&](auto&... parameter) -> R {
        if constexpr (takes_call)
          return function(frame.call, parameter.get()...);
        else
          return function(parameter.get()...);
      };
      return std::apply(with, frame.parameters);
    };
    if constexpr (is_coroutine) {
      auto kept = std::make_unique<Frame>(call, std::move(all));
      if (kept->in.failure) return *kept->in.failure;
      Op<Value> op = invoke(*kept);
      op.then([kept = std::move(kept)](Result<Value> result) {
        finish_call(kept->call.scope(), encode_result(std::move(result)));
      });
      return std::nullopt;
    } else {
      Frame frame(call, std::move(all));
      if (frame.in.failure) return *frame.in.failure;
      if constexpr (std::is_void_v<R>)
        return invoke(frame), std::string();
      else
        return encode_result<Value>(invoke(frame));
    }
  }
};

// Finds the `Invoker` of a function pointer, a method, or an object with one `operator()`.
template <class F>
struct InvokerOf : InvokerOf<decltype(&F::operator())> {};
template <class R, class... P, bool is_noexcept>
struct InvokerOf<R (*)(P...) noexcept(is_noexcept)> : Invoker<false, R, P...> {};
template <class R, class First, class... P, bool is_noexcept>
requires std::is_same_v<std::remove_cvref_t<First>, Call>
struct InvokerOf<R (*)(First, P...) noexcept(is_noexcept)> : Invoker<true, R, P...> {
};
template <class R, class T, class... P, bool is_noexcept>
struct InvokerOf<R (T::*)(P...) noexcept(is_noexcept)> : InvokerOf<R (*)(P...)> {};
template <class R, class T, class... P, bool is_noexcept>
struct InvokerOf<R (T::*)(P...) const noexcept(is_noexcept)> : InvokerOf<R (*)(P...)> {};

}  // namespace cluster_detail
}  // namespace cluster
