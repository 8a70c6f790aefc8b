// A token bucket for each name, in bounded memory. Pure.
#pragma once

#include <algorithm>
#include <map>
#include <ranges>
#include <string>

#include "cluster/types.hpp"

namespace cluster::pki {

class RateLimit {
 public:
  // Allows `burst` events at once, and then one in each `interval`.
  RateLimit(int burst, Duration interval) : burst_(burst), interval_(interval) {}

  bool allows(const std::string& name, Time now) const {
    const auto found = full_at_.find(name);
    return found == full_at_.end() || found->second <= now + (burst_ - 1) * interval_;
  }

  void count(const std::string& name, Time now) {
    if (full_at_.size() >= names_max && !full_at_.contains(name)) {
      full_at_.erase(
          std::ranges::min_element(full_at_, {}, [](const auto& one) { return one.second; }));
    }
    Time& full_at = full_at_.try_emplace(name, now).first->second;
    full_at = std::max(full_at, now) + interval_;
  }

 private:
  static constexpr std::size_t names_max = 4096;

  int burst_;
  Duration interval_;
  std::map<std::string, Time> full_at_;
};

}  // namespace cluster::pki
