// Resources in the form that the allocator computes with: scalars in a flat vector under interned
// names. Ranges and sets are compared but are never part of a share, so they stay as they are.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/resources.hpp"

namespace cluster::allocator {

// Numbers resource names in the order in which they were first seen.
class Names {
 public:
  std::uint32_t intern(std::string_view name);
  const std::string& operator[](std::uint32_t name) const { return *texts_[name]; }
  std::size_t size() const { return texts_.size(); }

 private:
  std::map<std::string, std::uint32_t, std::less<>> numbers_;
  std::vector<const std::string*> texts_;  // These point to the map's keys, which do not move.
};

struct Amount {
  std::uint32_t name = 0;
  std::int64_t thousandths = 0;

  friend bool operator==(const Amount&, const Amount&) = default;
};

// Sorted by name; a missing name counts as 0. If more is charged than the total, the remainder is
// negative and counts as nothing free.
using Amounts = std::vector<Amount>;

void add(Amounts& to, const Amounts& more);
void subtract(Amounts& from, const Amounts& part);
void multiply(Amounts&, std::uint32_t times);
void raise(Amounts& to, const Amounts& least);           // Keeps the larger amount of each name.
const Amount* find(const Amounts&, std::uint32_t name);  // Null if the name is missing.
std::int64_t amount_of(const Amounts&, std::uint32_t name);
// Compares only the positive amounts of `part`.
bool covers(const Amounts& whole, const Amounts& part);
bool is_empty(const Amounts&);  // True if no amount is positive.

struct ResourceVector {
  Amounts scalars;
  Resources others;  // Ranges and sets only.

  friend bool operator==(const ResourceVector&, const ResourceVector&) = default;
};

// Both limit each scalar to `Scalar::max()`, so that sums stay far from overflow.
Amounts to_amounts(const std::map<std::string, Scalar>&, Names&);
ResourceVector to_bag(const Resources&, Names&);
Resources to_resources(const ResourceVector&, const Names&);

std::uint64_t ports_in(const ResourceVector&);
bool is_empty(const ResourceVector&);
bool covers(const ResourceVector& whole, const ResourceVector& part);
ResourceVector common(const ResourceVector&, const ResourceVector&);  // The part that both contain.

// Like `+=` and `-=`, but skip a name whose value has another kind: one agent's range may be
// another agent's set.
void add_compatible(Resources& to, const Resources& more);
void subtract_compatible(Resources& from, const Resources& part);

}  // namespace cluster::allocator
