// Secondary indexes of a `Table`. They are derived from the rows, and are neither stored nor
// registered: a table builds an index at its first use, and later reads only the changed rows.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

namespace cluster {

using IndexTerms = std::vector<std::string>;

// Terms for numbers, which sort as the numbers do.
inline std::string number_term(std::uint64_t number) {
  std::string term;
  for (int shift = 56; shift >= 0; shift -= 8) term += static_cast<char>(number >> shift);
  return term;
}
inline std::uint64_t number_in_term(std::string_view term) {
  std::uint64_t number = 0;
  for (const char byte : term) number = number << 8 | static_cast<unsigned char>(byte);
  return number;
}

// Declare an index as `constexpr` (`inline` in a header), because its address identifies it.
template <class Row>
struct TableIndex {
  std::string_view name;
  // Returns the terms under which the row is found. It must depend on nothing but the row.
  IndexTerms (*terms_of)(const Row&) = nullptr;
  std::string_view prefix{};  // If keys are strings, only those that begin with this are indexed.
};

// The contents of one index. `Rows` is a table or a view.
template <class Row, class Key>
class TableIndexEntries {
 public:
  using KeysByTerm = std::map<std::string, std::set<Key>, std::less<>>;  // No set is empty.

  template <class Rows>
  TableIndexEntries(const TableIndex<Row>& index, const Rows& rows) : index_(&index) {
    auto at = rows.begin();
    if constexpr (std::is_same_v<Key, std::string>) at = rows.lower_bound(Key(index.prefix));
    for (; at != rows.end() && covers(at->first); ++at) add(at->first, index.terms_of(at->second));
  }

  void on_changed(const Key& key) {
    if (covers(key)) changed_.insert(key);
  }
  void on_erased(const Key& key) {
    changed_.erase(key);
    remove(key);
  }
  template <class Rows>
  void refresh(const Rows& rows) {
    for (const Key& key : changed_) {
      remove(key);
      add(key, index_->terms_of(rows.at(key)));
    }
    changed_.clear();
  }

  const KeysByTerm& keys() const { return keys_; }
  template <class Rows>
  std::vector<const Row*> lookup(const Rows& rows, std::string_view term) const {
    std::vector<const Row*> found;
    if (const auto at = keys_.find(term); at != keys_.end()) {
      for (const Key& key : at->second) found.push_back(rows.get(key));
    }
    return found;
  }

 private:
  bool covers([[maybe_unused]] const Key& key) const {
    if constexpr (std::is_same_v<Key, std::string>) return key.starts_with(index_->prefix);
    return true;
  }
  void add(const Key& key, IndexTerms terms) {
    for (const std::string& term : terms) keys_[term].insert(key);
    if (!terms.empty()) terms_.emplace(key, std::move(terms));
  }
  void remove(const Key& key) {
    const auto known = terms_.find(key);
    if (known == terms_.end()) return;
    for (const std::string& term : known->second) {
      const auto at = keys_.find(term);
      if (at == keys_.end()) continue;  // The row had this term twice.
      at->second.erase(key);
      if (at->second.empty()) keys_.erase(at);
    }
    terms_.erase(known);
  }

  const TableIndex<Row>* index_;
  KeysByTerm keys_;
  std::map<Key, IndexTerms> terms_;
  std::set<Key> changed_;  // These rows exist, and their entries may be outdated.
};

}  // namespace cluster
