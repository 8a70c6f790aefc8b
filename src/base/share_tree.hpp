// Chooses the item to evict from a space that nested owners share, such as the roles "a" and "a/b".
//
// The shares are max-min fair: at each level, the owner that uses most gives way, so dividing
// itself gains it nothing. Within an owner and between equal ones, the smallest item goes first.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace cluster {

template <class Item>
class ShareTree {
 public:
  // Items are unique. `erase` takes the arguments of an earlier `insert`.
  void insert(const std::string& owner, const Item& item, std::uint64_t amount) {
    ++size_;
    update(owner, std::nullopt, Candidate(0, item), static_cast<std::int64_t>(amount));
  }
  void erase(const std::string& owner, const Item& item, std::uint64_t amount) {
    --size_;
    update(owner, Candidate(0, item), std::nullopt, -static_cast<std::int64_t>(amount));
  }

  std::size_t size() const { return size_; }
  std::uint64_t amount() const {
    return size_ == 0 ? 0 : static_cast<std::uint64_t>(root().amount);
  }
  Item victim() const { return root().candidates.begin()->second; }  // It must not be empty.

 private:
  using Candidate = std::pair<std::int64_t, Item>;  // A child's negated amount, and its victim.
  struct Owner {
    std::int64_t amount = 0;
    std::set<Candidate> candidates;

    std::optional<Candidate> candidate() const {
      if (candidates.empty()) return std::nullopt;
      return Candidate(-amount, candidates.begin()->second);
    }
  };

  const Owner& root() const { return owners_.begin()->second; }

  // An owner's own items form a child without a name.
  void update(const std::string& name, std::optional<Candidate> removed,
              std::optional<Candidate> added, std::int64_t growth) {
    for (std::string path = "/" + name + "/";; path.resize(path.rfind('/'))) {
      Owner& owner = owners_[path];
      std::optional<Candidate> before = owner.candidate();
      if (removed) owner.candidates.erase(*removed);
      if (added) owner.candidates.insert(*added);
      owner.amount += growth;
      removed = std::move(before);
      added = owner.candidate();
      if (!added) owners_.erase(path);
      if (path.empty()) return;
    }
  }

  std::map<std::string, Owner> owners_;
  std::size_t size_ = 0;
};

}  // namespace cluster
