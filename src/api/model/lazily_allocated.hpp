// Saves memory in tables with very many rows.
#pragma once

#include <memory>
#include <utility>

namespace cluster {

// Holds a value that is nearly always `T()`, and then needs only the space of a pointer.
template <class T>
class LazilyAllocated {
 public:
  LazilyAllocated() = default;
  LazilyAllocated(T value) {
    if (!(value == T())) value_ = std::make_unique<const T>(std::move(value));
  }
  LazilyAllocated(const LazilyAllocated& other)
      : value_(other ? std::make_unique<const T>(*other) : nullptr) {}
  LazilyAllocated(LazilyAllocated&&) noexcept = default;
  LazilyAllocated& operator=(LazilyAllocated other) noexcept {
    value_.swap(other.value_);
    return *this;
  }
  ~LazilyAllocated() = default;

  explicit operator bool() const { return value_ != nullptr; }  // True if the value is not `T()`.
  const T& operator*() const {
    static const T none{};
    return value_ ? *value_ : none;
  }
  const T* operator->() const { return &**this; }

  friend bool operator==(const LazilyAllocated& a, const LazilyAllocated& b) { return *a == *b; }

 private:
  std::unique_ptr<const T> value_;
};

}  // namespace cluster
