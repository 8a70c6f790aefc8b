#include "master/operator/queries/holdings.hpp"

#include <algorithm>
#include <utility>

namespace cluster::operators {

void Holdings::add(const Shared<Resources>& what, std::uint32_t tasks) {
  Held& held = held_[&what.get()];
  if (held.tasks == 0) held.resources = what;
  held.tasks += tasks;
  tasks_ += tasks;
  used_.reset();
}

void Holdings::remove(const Shared<Resources>& what) {
  auto held = held_.find(&what.get());
  if (held == held_.end()) {
    held =
        std::ranges::find_if(held_, [&](const auto& one) { return one.second.resources == what; });
  }
  if (held == held_.end()) return;
  if (--held->second.tasks == 0) held_.erase(held);
  --tasks_;
  used_.reset();
}

const Resources& Holdings::used() const {
  if (used_) return *used_;
  Resources& used = used_.emplace();
  for (const auto& [one, held] : held_) {
    if (!used.compatible(*one)) continue;
    if (held.tasks == 1) {
      used += *one;
      continue;
    }
    Resources all = *one;
    for (const auto& [name, value] : one->values()) {
      if (const auto* amount = std::get_if<Scalar>(&value)) {
        all.set(name, Scalar::thousandths(amount->in_thousandths() * held.tasks));
      }
    }
    used += all;
  }
  return used;
}

Scalar Holdings::amount(std::string_view name) const {
  std::int64_t sum = 0;
  for (const auto& [one, held] : held_) sum += one->scalar(name).in_thousandths() * held.tasks;
  return Scalar::thousandths(sum);
}

}  // namespace cluster::operators
