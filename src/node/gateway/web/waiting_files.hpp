// Bounds the posted files that wait for their parser. One user reaches their own share before they
// take that of others. Pure.
#pragma once

#include <algorithm>
#include <cstddef>
#include <map>
#include <string>

namespace cluster::gateway {

class WaitingFiles {
 public:
  static constexpr std::size_t user_bytes_max = std::size_t{16} << 20;
  static constexpr std::size_t bytes_max = 8 * user_bytes_max;

  // Returns false, and counts nothing, if there is no room.
  bool add(const std::string& user, std::size_t size) {
    const auto known = by_user_.find(user);
    const std::size_t own = (known == by_user_.end() ? 0 : known->second) + cost_of(size);
    if (own > user_bytes_max || total_ + cost_of(size) > bytes_max) return false;
    by_user_[user] = own;
    total_ += cost_of(size);
    return true;
  }

  void remove(const std::string& user, std::size_t size) {
    total_ -= cost_of(size);
    by_user_.at(user) -= cost_of(size);
    if (by_user_.at(user) == 0) by_user_.erase(user);
  }

  // A request also has headers. The parser refuses a file that is too large, with a better message.
  static std::size_t cost_of(std::size_t size) {
    return std::clamp<std::size_t>(size, 16 << 10, user_bytes_max);
  }

 private:
  std::map<std::string, std::size_t> by_user_;
  std::size_t total_ = 0;
};

}  // namespace cluster::gateway
