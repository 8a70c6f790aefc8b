#include "functions/owned_values.hpp"

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

#include "functions/parts.hpp"

namespace cluster::functions {
namespace {

// The owner fetches a value with a longer chain, which then needs no recipe. So an endless
// iteration keeps only its latest steps.
constexpr std::uint32_t recipe_depth_max = 64;

}  // namespace

template <class Visit>
void OwnedValues::for_own_inputs(const Recipe& recipe, Visit visit) const {
  for (const Input& input : recipe.inputs) {
    if (input.ref && input.ref->copy == parts_.engine.copy && values_.contains(input.ref->number))
      visit(input.ref->number);
  }
}

ValueRef OwnedValues::ref_of(CallNumber number, const Value& value) const {
  return {parts_.engine.copy, parts_.engine.work_options.member, number, value.size};
}

ValueRef OwnedValues::add(CallNumber number, std::uint64_t size, LinkId holder,
                          const RecipeRef& recipe, std::uint32_t checksum) {
  Value& value = values_[number];
  value.checksum = checksum;
  value.size = size;
  if (recipe && recipe->attempts_max > 1) {
    value.recipe = recipe;
    for_own_inputs(*recipe, [&](CallNumber input) {
      ++values_.at(input).dependents;
      value.depth = std::max(value.depth, values_.at(input).depth + 1);
    });
  }
  add_holder(number, value, holder);
  if (value.depth > recipe_depth_max) {
    value.depth = 0;
    pull(number, value, true);
  }
  return ref_of(number, value);
}

void OwnedValues::unpin(CallNumber number) {
  --values_.at(number).pins;
  collect(number);
}

void OwnedValues::pin_inputs(const Recipe& recipe, bool is_again) {
  for_own_inputs(recipe, [&](CallNumber input) {
    ++values_.at(input).pins;
    if (is_again) ++values_.at(input).pins_again;
  });
}

void OwnedValues::unpin_inputs(const Recipe& recipe, bool is_again) {
  for_own_inputs(recipe, [&](CallNumber input) {
    if (is_again) --values_.at(input).pins_again;
    unpin(input);
  });
}

void OwnedValues::note_use(const Recipe& recipe) {
  for_own_inputs(recipe, [this](CallNumber input) { ++values_.at(input).uses; });
}

std::uint64_t OwnedValues::bytes_at(std::uint64_t copy, const Recipe& recipe) const {
  const auto is_there = [&](LinkId link) { return parts_.mesh.peer(link).offer->copy == copy; };
  std::uint64_t bytes = 0;
  for_own_inputs(recipe, [&](CallNumber input) {
    const Value& value = values_.at(input);
    if (std::ranges::any_of(value.holders, is_there) || std::ranges::any_of(value.askers, is_there))
      bytes += value.size;
  });
  return bytes;
}

void OwnedValues::collect(CallNumber number) {
  Value& value = values_.at(number);
  const bool is_needed = value.dependents > 0 && !value.recipe;
  if (value.pins > 0 || (is_needed && std::ranges::none_of(value.holders, Mesh::is_own))) return;
  value.holders.merge(std::exchange(value.askers, {}));
  std::erase_if(value.holders, [&](LinkId link) {
    if (is_needed && Mesh::is_own(link)) return false;
    parts_.mesh.send(link, Free{number});
    return true;
  });
  if (value.dependents > 0) return;
  auto held = values_.extract(number);
  if (held.mapped().is_recomputing)
    parts_.engine.soon([number](Parts& parts) { parts.dispatcher.cancel(number); });
  drop_recipe(held.mapped());
}

void OwnedValues::drop_recipe(Value& value) {
  const RecipeRef recipe = std::exchange(value.recipe, {});
  if (!recipe) return;
  for_own_inputs(*recipe, [this](CallNumber input) {
    --values_.at(input).dependents;
    collect(input);
  });
}

void OwnedValues::add_holder(CallNumber number, Value& value, LinkId holder) {
  value.askers.erase(holder);
  value.holders.insert(holder);
  value.was_here = value.was_here || Mesh::is_own(holder);
  relieve_leavers(number, value);
}

void OwnedValues::relieve_leavers(CallNumber number, Value& value) {
  const auto is_leaving = [this](LinkId link) {
    return !Mesh::is_own(link) && parts_.mesh.peer(link).offer->is_leaving;
  };
  if (std::ranges::none_of(value.holders, is_leaving)) return;
  if (std::ranges::all_of(value.holders, is_leaving)) return pull(number, value, false);
  std::erase_if(value.holders, [&](LinkId link) {
    if (is_leaving(link)) parts_.mesh.send(link, Free{number});
    return is_leaving(link);
  });
}

void OwnedValues::pull(CallNumber number, Value& value, bool drops_recipe) {
  if (std::exchange(value.is_pulled, true) && !drops_recipe) return;
  ++value.pins;
  Promise<Payload> arrived;
  parts_.engine.loop->then(arrived.op(), [this, number, drops_recipe](const Result<Payload>& got) {
    values_.at(number).is_pulled = false;
    if (got && drops_recipe) drop_recipe(values_.at(number));
    unpin(number);
  });
  parts_.held.load(ref_of(number, value), std::move(arrived));
}

void OwnedValues::on(LinkId, const Offer& offer) {
  if (!offer.is_leaving) return;
  for (auto& [number, value] : values_) relieve_leavers(number, value);
}

void OwnedValues::on(LinkId link, const Holds& holds) {
  const auto found = values_.find(holds.number);
  if (found == values_.end()) return parts_.mesh.send(link, Free{holds.number});
  add_holder(holds.number, found->second, link);
  collect(holds.number);
}

void OwnedValues::on(LinkId link, const Locate& locate) {
  const auto found =
      locate.copy == parts_.engine.copy ? values_.find(locate.number) : values_.end();
  if (found == values_.end() || found->second.pins == 0) {
    const Error gone{Errc::result_lost, "a value has been freed, or its owner has restarted"};
    return parts_.mesh.send(
        link, Located{.copy = locate.copy, .number = locate.number, .failure = Failure::of(gone)});
  }
  Value& value = found->second;
  for (const LinkId holder : auto(value.holders)) {
    if (Mesh::is_own(holder) || parts_.mesh.peer(holder).name != locate.failed) continue;
    if (locate.is_missing) {
      parts_.mesh.send(holder, Free{locate.number});
      drop_holder(value, holder);
    } else if (!Mesh::is_own(link)) {
      pull(locate.number, value, false);  // The two may not reach each other.
    }
  }
  value.askers.insert(link);
  answer(locate.number, value, link);
}

void OwnedValues::answer(CallNumber number, Value& value, LinkId asker) {
  Located located{.copy = parts_.engine.copy, .number = number, .size = value.size};
  if (!value.holders.empty()) {
    const auto turn = static_cast<std::ptrdiff_t>(value.answers++ % value.holders.size());
    located.holder = parts_.mesh.peer(*std::next(value.holders.begin(), turn)).name;
  } else if (!value.recipe) {
    located.failure =
        Failure::of({Errc::result_lost,
                     "a large result was lost with the copy that held it, and " +
                         (value.failure.empty() ? "its call has only one attempt" : value.failure),
                     Outcome::maybe});
  } else {
    if (std::exchange(value.is_recomputing, true)) return;
    ++parts_.engine.counts.recomputed;
    return parts_.dispatcher.begin(
        {.number = number,
         .rank = parts_.engine.new_family(),
         .recipe = value.recipe,
         .checksum = may_differ(value) ? std::nullopt : std::optional(value.checksum)});
  }
  parts_.mesh.send(asker, std::move(located));
}

void OwnedValues::answer_all(CallNumber number, Value& value) {
  for (const LinkId asker : value.askers) answer(number, value, asker);
}

// True if nobody can see both values: its only user was lost too, and is checked in turn.
bool OwnedValues::may_differ(const Value& value) {
  return !value.was_here &&
         (value.uses == 0 || (value.uses == 1 && value.pins == value.pins_again));
}

void OwnedValues::on_recomputed(CallNumber number, std::uint64_t size, std::uint32_t checksum,
                                LinkId holder) {
  const auto found = values_.find(number);
  if (found == values_.end()) return parts_.mesh.send(holder, Free{number});
  Value& value = found->second;
  value.is_recomputing = false;
  value.size = size;
  value.checksum = checksum;
  add_holder(number, value, holder);
  answer_all(number, value);
  collect(number);
}

void OwnedValues::fail(CallNumber number, const std::string& why) {
  const auto found = values_.find(number);
  if (found == values_.end()) return;
  Value& value = found->second;
  value.is_recomputing = false;
  value.failure = "could not be computed again: " + why;
  drop_recipe(value);
  answer_all(number, value);
}

void OwnedValues::drop_holder(Value& value, LinkId holder) {
  if (value.holders.erase(holder) == 0 || !value.holders.empty() || !value.recipe) return;
  if (++value.losses < value.recipe->attempts_max) return;
  value.failure = "was lost " + std::to_string(value.losses) + " times";
  drop_recipe(value);
}

void OwnedValues::on_lost(LinkId link) {
  std::vector<CallNumber> held;
  for (auto& [number, value] : values_) {
    value.askers.erase(link);
    if (value.holders.contains(link)) held.push_back(number);
  }
  // A dropped recipe may take other values with it.
  for (const CallNumber number : held) {
    if (const auto found = values_.find(number); found != values_.end())
      drop_holder(found->second, link);
  }
  for (const CallNumber number : held) {
    if (const auto found = values_.find(number); found != values_.end())
      answer_all(number, found->second);
  }
}

}  // namespace cluster::functions
