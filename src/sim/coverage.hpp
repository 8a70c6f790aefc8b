// Counts which paths a simulated history took. A path that no history takes is not tested at all.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace cluster::sim {

using Paths = std::vector<std::string_view>;

class Coverage {
 public:
  void count(std::string_view name, std::uint64_t times = 1) {
    auto at = counts_.find(name);
    if (at == counts_.end()) at = counts_.emplace(std::string(name), 0).first;
    at->second += times;
  }
  void add(const Coverage& other) {
    for (const auto& [name, times] : other.counts_) count(name, times);
  }
  std::uint64_t of(std::string_view name) const {
    auto at = counts_.find(name);
    return at == counts_.end() ? 0 : at->second;
  }
  // Returns those of the paths that were never taken.
  Paths missing(Paths paths) const {
    std::erase_if(paths, [this](std::string_view path) { return of(path) > 0; });
    return paths;
  }
  const std::map<std::string, std::uint64_t, std::less<>>& counts() const { return counts_; }

 private:
  std::map<std::string, std::uint64_t, std::less<>> counts_;
};

}  // namespace cluster::sim
