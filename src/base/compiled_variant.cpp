#include "base/compiled_variant.hpp"

#include <algorithm>

#include "base/check.hpp"

namespace cluster {
namespace {

const VariantKind& kind_with_mark(VariantKinds kinds, const char* mark) {
  const auto found = std::ranges::find(kinds, mark, &VariantKind::mark);
  CLUSTER_CHECK(found != kinds.end(), "a variant lists each type that it accepts");
  return *found;
}

}  // namespace

VariantValue::VariantValue(const VariantKind& kind) { kind.make(allocate(kind)); }

VariantValue::VariantValue(VariantKinds kinds, const char* mark, const void* copied) {
  const VariantKind& kind = kind_with_mark(kinds, mark);
  kind.copy(allocate(kind), copied);
}

VariantValue::VariantValue(VariantKinds kinds, const char* mark, void* moved) {
  const VariantKind& kind = kind_with_mark(kinds, mark);
  kind.move(allocate(kind), moved);
}

VariantValue::VariantValue(const VariantValue& other) {
  other.kind_->copy(allocate(*other.kind_), other.address());
}

VariantValue::VariantValue(VariantValue&& other) noexcept {
  other.kind_->move(allocate(*other.kind_), other.address());
}

VariantValue& VariantValue::operator=(const VariantValue& other) {
  return *this = VariantValue(other);
}

VariantValue& VariantValue::operator=(VariantValue&& other) noexcept {
  if (this == &other) return *this;
  destroy();
  other.kind_->move(allocate(*other.kind_), other.address());
  return *this;
}

VariantValue::~VariantValue() { destroy(); }

void* VariantValue::address_of(const char* mark) const {
  CLUSTER_CHECK(kind_->mark == mark, "a variant holds the type that is taken from it");
  return address();
}

void VariantValue::reset(const VariantKind& kind) noexcept {
  destroy();
  kind.make(allocate(kind));
}

bool VariantValue::operator==(const VariantValue& other) const {
  return kind_ == other.kind_ && kind_->equal(address(), other.address());
}

void* VariantValue::allocate(const VariantKind& kind) noexcept {
  kind_ = &kind;
  large_ = kind.size > sizeof(small_) ? ::operator new(kind.size) : nullptr;
  return address();
}

void VariantValue::destroy() noexcept {
  kind_->destroy(address());
  if (large_) ::operator delete(large_);
}

}  // namespace cluster
