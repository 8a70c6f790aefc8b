// Chooses the receipts that the state forgets. `apply` uses it, so its rules and sizes may change
// only together with the format of the state.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <tuple>
#include <utility>

#include "api/model/receipt_record.hpp"

namespace cluster {

class ReceiptIndex {
 public:
  void insert(const ReceiptRecord&);
  void erase(const ReceiptRecord&);

  // Returns the key of the receipt that has expired first.
  std::optional<std::uint64_t> expired(WallTime now) const;
  // If all need more than `bytes_max`, returns the oldest key of the owner that needs the most.
  std::optional<std::uint64_t> surplus(std::size_t bytes_max) const;

 private:
  using Age = std::tuple<WallTime, std::uint64_t, std::uint64_t>;  // Expiry, position and key.
  struct Owner {
    std::size_t bytes = 0;
    std::set<Age> receipts{};
  };

  void update(const ReceiptRecord&, bool is_added);

  std::map<std::uint64_t, Owner> owners_;
  std::set<Age> oldest_;  // Has one receipt of each owner.
  std::set<std::pair<std::size_t, std::uint64_t>> owners_by_size_;
  std::size_t bytes_ = 0;
};

}  // namespace cluster
