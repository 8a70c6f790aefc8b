// The list of the tables of the cluster's state. Snapshots, digests, views, comparisons and metrics
// follow it, so a new table is a member of `ClusterTables` and a line of `for_each_table`. Its rows
// need a key (`KeyOfRecord`), a hash (digest.hpp) and an encoding (state_codec.cpp).
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <iterator>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "api/model/receipt_record.hpp"
#include "api/model/records.hpp"
#include "cluster/types.hpp"
#include "master/state/shared_deque.hpp"
#include "master/state/table.hpp"

namespace cluster {

// Returns the key of a record for `Table`.
struct KeyOfRecord {
  const AgentId& operator()(const AgentRecord& agent) const { return agent.id; }
  const FrameworkId& operator()(const FrameworkRecord& framework) const { return framework.id; }
  const TaskKey& operator()(const TaskRecord& task) const { return task.key; }
  const JobId& operator()(const JobRecord& job) const { return job.spec.id; }
  const std::string& operator()(const RoleRecord& role) const { return role.name; }
  const OperationId& operator()(const OperationRecord& one) const { return one.id; }
  const std::string& operator()(const SecretRecord& secret) const { return secret.name; }
  const std::string& operator()(const GrantRecord& grant) const { return grant.id; }
  const std::string& operator()(const TokenRecord& token) const { return token.id; }
  const std::string& operator()(const DocumentRecord& document) const { return document.name; }
  const std::string& operator()(const EventRecord& event) const { return event.key; }
  const std::uint64_t& operator()(const AuditRecord& row) const { return row.position; }
  const std::uint64_t& operator()(const ReceiptRecord& row) const { return row.change.key; }
};

// Past records, oldest first. Copies share the rows, which never change.
template <class Row>
class RowHistory {
 public:
  class Iterator {
   public:
    using iterator_category = std::bidirectional_iterator_tag;
    using value_type = Row;
    using difference_type = std::ptrdiff_t;
    using reference = const Row&;
    using pointer = const Row*;

    Iterator() = default;
    reference operator*() const { return (*history_)[at_]; }
    pointer operator->() const { return &**this; }
    Iterator& operator++() { return ++at_, *this; }
    Iterator operator++(int) { return {history_, at_++}; }
    Iterator& operator--() { return --at_, *this; }
    Iterator operator--(int) { return {history_, at_--}; }
    friend bool operator==(const Iterator&, const Iterator&) = default;

   private:
    friend class RowHistory;
    Iterator(const RowHistory* history, std::size_t at) : history_(history), at_(at) {}
    const RowHistory* history_ = nullptr;
    std::size_t at_ = 0;
  };

  Iterator begin() const { return {this, 0}; }
  Iterator end() const { return {this, size()}; }
  std::reverse_iterator<Iterator> rbegin() const { return std::reverse_iterator(end()); }
  std::reverse_iterator<Iterator> rend() const { return std::reverse_iterator(begin()); }
  std::size_t size() const { return older_.size() + rows_.size(); }
  bool empty() const { return size() == 0; }
  const Row& operator[](std::size_t i) const {
    return i < older_.size() ? *older_[i] : *rows_[i - older_.size()];
  }
  const Row& front() const { return (*this)[0]; }

  void push_back(Row row) { rows_.push_back(std::make_shared<const Row>(std::move(row))); }
  void pop_front() { erase(0); }
  // It takes constant time at the front, and just behind the latest row that was ever erased.
  void erase(std::size_t i) {
    while (older_.size() < i) older_.push_back(rows_.take_front());
    i == older_.size() ? rows_.erase(0) : older_.erase(i);
  }
  void replace_front(Row row) { slot(0) = std::make_shared<const Row>(std::move(row)); }
  void move_front_to(RowHistory& other) {
    other.rows_.push_back(std::move(slot(0)));
    pop_front();
  }
  // Moves the first `count` chosen rows from `first` on to that place. There must be so many.
  void move_forward(std::size_t first, std::size_t count, auto is_chosen) {
    std::vector<std::shared_ptr<const Row>> passed;
    std::size_t to = first;
    for (std::size_t i = first; to < first + count; ++i) {
      auto row = std::move(slot(i));
      (is_chosen(*row) ? slot(to++) : passed.emplace_back()).swap(row);
    }
    for (auto& row : passed) slot(to++) = std::move(row);
  }
  // `old` must be one of the rows. Copies of the history keep it.
  void replace(const Row* old, Row row) {
    std::size_t i = size() - 1;
    while (&(*this)[i] != old) --i;
    slot(i) = std::make_shared<const Row>(std::move(row));
  }
  RowHistory view() const { return *this; }

  friend bool operator==(const RowHistory& a, const RowHistory& b) {
    return std::equal(a.begin(), a.end(), b.begin(), b.end());
  }

 private:
  std::shared_ptr<const Row>& slot(std::size_t i) {
    return i < older_.size() ? older_.change(i) : rows_.change(i - older_.size());
  }

  SharedDeque<std::shared_ptr<const Row>> older_;  // These come before `rows_`.
  SharedDeque<std::shared_ptr<const Row>> rows_;
};

using TaskHistory = RowHistory<TaskRecord>;  // Tasks that have ended and were acknowledged.
using AuditTrail = RowHistory<AuditRecord>;

// One member for each table. `Rows` says what stands for a table, and `PastRows` for a history: the
// tables themselves, their views, or some of their rows.
template <template <class> class Rows, template <class> class PastRows>
struct ClusterTables {
  Rows<AgentRecord> agents;
  Rows<FrameworkRecord> frameworks;
  Rows<TaskRecord> tasks;  // Open tasks, and ended ones that are not acknowledged.
  PastRows<TaskRecord> history;
  Rows<JobRecord> jobs;
  Rows<RoleRecord> roles;            // Roles with a weight or quota that was set.
  Rows<OperationRecord> operations;  // Operations that are pending or not acknowledged.
  Rows<SecretRecord> secrets;
  Rows<GrantRecord> grants;
  Rows<TokenRecord> tokens;
  Rows<DocumentRecord> documents;
  PastRows<AuditRecord> audit;
  Rows<EventRecord> events;
  Rows<ReceiptRecord> receipts;

  friend bool operator==(const ClusterTables&, const ClusterTables&) = default;
};

struct TableInfo {
  std::string_view name;  // That of the member of `StatePart` in schema/registry.capnp.
  std::string_view help;  // Describes the number of rows in metrics.
  std::string_view metric = name;
};

// Calls `use(info, table...)` for each table of one `ClusterTables`, or of several at once. This is
// the order of snapshots: the agents and frameworks of tasks come before them, and jobs after them.
template <class Use, class... Tables>
void for_each_table(Use use, Tables&... of) {
  using Info = TableInfo;
  use(Info{"agents", "Agents kept, unreachable and gone ones included."}, of.agents...);
  use(Info{"frameworks", "Frameworks kept, removed ones included."}, of.frameworks...);
  use(Info{"tasks", "Tasks that are open or whose end is not acknowledged."}, of.tasks...);
  use(Info{"history", "Acknowledged tasks in the history.", "ended_tasks"}, of.history...);
  use(Info{"jobs", "Jobs kept, ended ones included."}, of.jobs...);
  use(Info{"roles", "Roles with a weight or a quota of their own."}, of.roles...);
  use(Info{"operations", "Operations that are pending or not acknowledged."}, of.operations...);
  use(Info{"secrets", "Secrets of tasks."}, of.secrets...);
  use(Info{"grants", "Grants of rights."}, of.grants...);
  use(Info{"tokens", "Tokens, expired ones included."}, of.tokens...);
  use(Info{"documents", "Documents of controllers, such as services."}, of.documents...);
  use(Info{"audit", "Rows kept of who changed what.", "audit_rows"}, of.audit...);
  use(Info{"events", "Rows of the event history."}, of.events...);
  use(Info{"receipts", "Receipts of changes with idempotency keys."}, of.receipts...);
}

// Calls `use(row)` for each row of a table, a view or a history.
template <class Rows, class Use>
void for_each_row(const Rows& rows, Use use) {
  for (const auto& item : rows) {
    if constexpr (requires { item.second; }) {
      use(item.second);
    } else {
      use(item);
    }
  }
}

}  // namespace cluster
