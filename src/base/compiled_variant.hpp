// A variant for dozens of types, such as the messages of a protocol. A `std::variant` of that size
// costs the compiler seconds in each source that uses it, and each source needs all of its types.
// Here one source compiles the copies, moves and comparisons, and the others need only the types
// that they name.
//
//   struct BodyTypes : TypeList<GetStatus, GetAgents> {
//     static VariantKinds kinds();
//   };
//   using Body = CompiledVariant<BodyTypes>;
//   VariantKinds BodyTypes::kinds() { return kinds_of(BodyTypes()); }  // In one source.
#pragma once

#include <cstddef>
#include <new>
#include <span>
#include <type_traits>
#include <utility>

#include "base/type_list.hpp"

namespace cluster {

// Its address identifies T. It is not constant, so that no linker merges two of them.
template <class T>
inline char type_mark = 0;

// The functions of one alternative. The first three construct a value at `to`.
struct VariantKind {
  const char* mark;
  std::size_t size;
  void (*make)(void* to);
  void (*copy)(void* to, const void* from);
  void (*move)(void* to, void* from);
  void (*destroy)(void*);
  bool (*equal)(const void*, const void*);
};
using VariantKinds = std::span<const VariantKind>;

template <class T>
constexpr VariantKind kind_of_type() {
  static_assert(alignof(T) <= alignof(std::max_align_t));
  return {&type_mark<T>,
          sizeof(T),
          [](void* to) { new (to) T(); },
          [](void* to, const void* from) { new (to) T(*static_cast<const T*>(from)); },
          [](void* to, void* from) { new (to) T(std::move(*static_cast<T*>(from))); },
          [](void* value) { static_cast<T*>(value)->~T(); },
          [](const void* a, const void* b) {
            return *static_cast<const T*>(a) == *static_cast<const T*>(b);
          }};
}

template <class... Types>
VariantKinds kinds_of(const TypeList<Types...>&) {
  static constexpr VariantKind kinds[] = {kind_of_type<Types>()...};
  return kinds;
}

// Holds one value of any kind. As in a `std::variant`, a move leaves a valid value of the same type
// at the same address.
class VariantValue {
 public:
  explicit VariantValue(const VariantKind&);
  VariantValue(VariantKinds, const char* mark, const void* copied);
  VariantValue(VariantKinds, const char* mark, void* moved);
  VariantValue(const VariantValue&);
  VariantValue(VariantValue&&) noexcept;
  VariantValue& operator=(const VariantValue&);
  VariantValue& operator=(VariantValue&&) noexcept;
  ~VariantValue();

  const VariantKind& kind() const { return *kind_; }
  void* address() const { return large_ ? large_ : const_cast<std::byte*>(small_); }
  // Returns the address. The value must have this mark.
  void* address_of(const char* mark) const;
  // Replaces the value by the default of this kind.
  void reset(const VariantKind&) noexcept;

  bool operator==(const VariantValue&) const;

 private:
  void* allocate(const VariantKind&) noexcept;
  void destroy() noexcept;

  const VariantKind* kind_;
  void* large_;  // Null if the value fits into `small_`, as frequent messages do.
  alignas(std::max_align_t) std::byte small_[256];
};

// `Of` has `kinds()` and `has<T>`. At first the variant holds the default of the first type.
template <class Of>
class CompiledVariant {
 public:
  CompiledVariant() : value_(Of::kinds().front()) {}
  template <In<Of> T>
  CompiledVariant(const T& value) : value_(Of::kinds(), &type_mark<T>, &value) {}
  template <In<Of> T>  // No reference is in the list, so this takes only rvalues.
  CompiledVariant(T&& value) : value_(Of::kinds(), &type_mark<T>, &value) {}

  // The value has one of these types.
  template <In<Of>... Types>
  bool is() const {
    return ((value_.kind().mark == &type_mark<Types>) || ...);
  }
  template <In<Of> T>
  const T* get_if() const {
    return is<T>() ? static_cast<const T*>(value_.address()) : nullptr;
  }
  template <In<Of> T>
  T* get_if() {
    return is<T>() ? static_cast<T*>(value_.address()) : nullptr;
  }
  // The value must be a T.
  template <In<Of> T>
  const T& get() const& {
    return *static_cast<const T*>(value_.address_of(&type_mark<T>));
  }
  template <In<Of> T>
  T& get() & {
    return *static_cast<T*>(value_.address_of(&type_mark<T>));
  }
  template <In<Of> T>
  T get() && {
    return std::move(get<T>());
  }

  // Returns `function(value)`. This needs all types: see `Alternatives` below.
  template <class Function, class Self = CompiledVariant>
  auto visit(Function&& function) const {
    return visit(function, Alternatives<Self>());
  }

  // For conversions that look at descriptions instead of types (base/shape.hpp).
  std::size_t index() const { return static_cast<std::size_t>(&value_.kind() - &Of::kinds()[0]); }
  const void* address() const { return value_.address(); }
  void* reset(std::size_t index) { return value_.reset(Of::kinds()[index]), value_.address(); }

  friend bool operator==(const CompiledVariant&, const CompiledVariant&) = default;

 private:
  template <class T, class Function>
  static auto call(Function& function, const void* value) {
    return function(*static_cast<const T*>(value));
  }
  template <class Function, class... Types>
  auto visit(Function& function, const TypeList<Types...>&) const {
    static constexpr std::array calls{&call<Types, Function>...};
    return calls[index()](function, address());
  }

  VariantValue value_;
};

// If `Of` does not list the types itself, specialise this where all of them are known.
template <class Of>
struct Alternatives<CompiledVariant<Of>> : Of {};

}  // namespace cluster
