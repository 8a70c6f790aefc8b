// The keys that form the queues of locks and elections. Programs that link the library and clients
// of the masters use the same keys, so that they exclude each other.
#pragma once

#include <algorithm>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/text/hex.hpp"
#include "cluster/keys.hpp"

namespace cluster::registry {

inline constexpr char exclusive_mark = 'x';
inline constexpr char shared_mark = 's';
inline constexpr std::size_t place_size = 2 + 16;  // "x-0123456789abcdef"

inline std::string lock_prefix(const std::string& name) { return "lock/" + name + "/"; }
inline std::string election_prefix(const std::string& name) { return "election/" + name + "/"; }

inline std::string place_of(char mark, LeaseId lease) {
  return std::string{mark, '-'} + hex_of(lease.value());
}

// Checks the whole key: a name may contain slashes, so a key with one name's prefix may belong to
// another name.
inline bool is_place(std::string_view key, std::size_t prefix_size) {
  return key.size() == prefix_size + place_size && key[prefix_size + 1] == '-' &&
         (key[prefix_size] == exclusive_mark || key[prefix_size] == shared_mark);
}

// Returns the places that `own` must wait for; `token` is the revision at which it was created. An
// exclusive place waits for all earlier ones, a shared place only for earlier exclusive ones.
inline std::set<std::string> places_before(const std::vector<KeyValue>& all,
                                           const std::string& prefix, char own_mark,
                                           Revision token) {
  std::set<std::string> before;
  for (const KeyValue& one : all) {
    if (!is_place(one.key, prefix.size()) || one.created >= token) continue;
    if (own_mark == exclusive_mark || one.key[prefix.size()] == exclusive_mark) {
      before.insert(one.key);
    }
  }
  return before;
}

}  // namespace cluster::registry
