// Running sums over the rows of a `Table`. Like an index, they are built at their first use and
// later read only the changed rows, but they take no memory for each row.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>

namespace cluster {

using RowAmounts = std::array<std::int64_t, 11>;

struct RowSummand {
  std::string group{};
  RowAmounts amounts{};
};

struct RowSums {
  RowAmounts total{};
  std::map<std::string, RowAmounts> groups{};  // Omits groups whose amounts are all 0.

  void add(const RowSummand& one, std::int64_t times) {
    if (one.amounts == RowAmounts{}) return;
    const auto group = groups.try_emplace(one.group).first;
    for (std::size_t i = 0; i < total.size(); ++i) {
      total[i] += times * one.amounts[i];
      group->second[i] += times * one.amounts[i];
    }
    if (group->second == RowAmounts{}) groups.erase(group);
  }
  friend bool operator==(const RowSums&, const RowSums&) = default;
};

// Declare it as `constexpr`, because its address identifies it.
template <class Row>
struct TableSum {
  std::string_view name;
  RowSummand (*summand_of)(const Row&) = nullptr;  // It must depend on nothing but the row.
};

template <class Row, class Key>
class RunningTableSum {
 public:
  template <class Rows>
  RunningTableSum(const TableSum<Row>& sum, const Rows& rows) : sum_(&sum) {
    for (const auto& [key, row] : rows) sums_.add(sum.summand_of(row), 1);
  }

  void on_inserted(const Key& key) { uncounted_.insert(key); }
  void before_change(const Key& key, const Row& row) {
    if (uncounted_.insert(key).second) sums_.add(sum_->summand_of(row), -1);
  }
  void on_erased(const Key& key, const Row& row) {
    if (uncounted_.erase(key) == 0) sums_.add(sum_->summand_of(row), -1);
  }

  template <class Rows>
  const RowSums& refresh(const Rows& rows) {
    for (const Key& key : uncounted_) sums_.add(sum_->summand_of(rows.at(key)), 1);
    uncounted_.clear();
    return sums_;
  }

 private:
  const TableSum<Row>* sum_;
  RowSums sums_;
  std::set<Key> uncounted_;  // These rows exist, and are missing from the sums.
};

}  // namespace cluster
