// The large values that this copy owns: who holds each, and how to compute it again.
//
// Futures and open calls pin a value. Without pins its copies are freed, but its recipe stays as
// long as that of another value names it. A value without a recipe is kept for that long instead.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "functions/messages.hpp"

namespace cluster::functions {

struct Parts;

class OwnedValues {
 public:
  explicit OwnedValues(Parts& parts) : parts_(parts) {}

  // The new value has one pin.
  ValueRef add(CallNumber, std::uint64_t size, LinkId holder, const RecipeRef&,
               std::uint32_t checksum = 0);
  void unpin(CallNumber);
  // `is_again`: the call computes a lost result.
  void pin_inputs(const Recipe&, bool is_again);
  void unpin_inputs(const Recipe&, bool is_again);
  void note_use(const Recipe&);  // The call has ended, and has seen its inputs.
  std::uint64_t bytes_at(std::uint64_t copy, const Recipe&) const;  // Counts its inputs there.

  void on_recomputed(CallNumber, std::uint64_t size, std::uint32_t checksum, LinkId holder);
  void fail(CallNumber, const std::string& why);  // It cannot be computed again.

  void on(LinkId, const Offer&);
  void on(LinkId, const Locate&);
  void on(LinkId, const Holds&);
  void on_lost(LinkId);

 private:
  struct Value {
    std::uint64_t size = 0;
    std::uint32_t checksum = 0;
    std::size_t pins = 1;
    std::size_t pins_again = 0;  // So many pins belong to recomputations.
    std::size_t uses = 0;
    bool was_here = false;       // So the program may have read it.
    std::size_t dependents = 0;  // Recipes that name it.
    RecipeRef recipe{};
    std::uint32_t depth = 0;  // The length of the longest chain of recipes behind it.
    std::uint32_t losses = 0;
    std::set<LinkId> holders{};
    std::set<LinkId> askers{};  // They were told a holder, or wait for one.
    std::size_t answers = 0;
    bool is_recomputing = false;
    bool is_pulled = false;  // This copy is fetching it.
    std::string failure{};
  };

  template <class Visit>
  void for_own_inputs(const Recipe&, Visit) const;
  ValueRef ref_of(CallNumber, const Value&) const;
  static bool may_differ(const Value&);
  void add_holder(CallNumber, Value&, LinkId);
  void drop_holder(Value&, LinkId);
  void answer(CallNumber, Value&, LinkId asker);
  void answer_all(CallNumber, Value&);
  void pull(CallNumber, Value&, bool drops_recipe);
  void relieve_leavers(CallNumber, Value&);
  void drop_recipe(Value&);
  void collect(CallNumber);

  Parts& parts_;
  std::map<CallNumber, Value> values_;
};

}  // namespace cluster::functions
