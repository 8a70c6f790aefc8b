// An ordered table of rows that contain their keys, and immutable views of it. Taking a view is
// cheap, and another thread may read it while the table changes.
//
// Rows are stored in chunks that a table shares with its views. A chunk or row that a view may use
// is copied before it is changed. This is decided by version numbers, not by counting references:
// only what was created after the last view is changed in place.
//
// The interface resembles std::map<Key, const Row>: `it->first`, `it->second`, `for (auto& [key,
// row] : table)`. Iterators and pointers to rows are valid until the table is changed.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <functional>
#include <iterator>
#include <memory>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include <map>
#include <string_view>
#include "api/model/memo.hpp"
#include "master/state/key_prefix.hpp"
#include "master/state/table_index.hpp"
#include "master/state/table_sums.hpp"

namespace cluster {

// `KeyOf{}(row)` returns a reference to the row's key, which must not change.
template <class Row, class KeyOf>
class Table {
 public:
  using Key = std::remove_cvref_t<std::invoke_result_t<KeyOf, const Row&>>;
  using key_type = Key;
  using mapped_type = Row;
  using Index = TableIndex<Row>;
  using IndexEntries = TableIndexEntries<Row, Key>;

  struct Item {
    const Key& first;
    const Row& second;
  };

 private:
  using RunningSum = RunningTableSum<Row, Key>;
  struct Cell {
    Row row;
    std::uint64_t made;
  };
  struct Chunk {
    std::uint64_t made;
    std::vector<std::shared_ptr<Cell>> cells;  // Ordered by key; never empty.
    // A byte of each key's hash. A search for one key compares only the rows whose byte matches.
    std::string marks;
    SharedMemo summaries{};  // Only views fill it, and their chunks never change.
  };
  using Chunks = std::vector<std::shared_ptr<Chunk>>;
  struct FirstKey {
    explicit FirstKey(const Key& first) : key(first), prefix(first) {}
    Key key;
    [[no_unique_address]] KeyPrefix<Key> prefix;
  };

 public:
  class Iterator {
   public:
    using iterator_category = std::input_iterator_tag;
    using iterator_concept = std::forward_iterator_tag;
    using value_type = Item;
    using difference_type = std::ptrdiff_t;
    using reference = Item;
    struct Arrow {
      Item item;
      const Item* operator->() const { return &item; }
    };
    using pointer = Arrow;

    Iterator() = default;
    Item operator*() const {
      const Row& row = (*chunks_)[chunk_]->cells[index_]->row;
      return {KeyOf{}(row), row};
    }
    Arrow operator->() const { return {**this}; }
    Iterator& operator++() {
      ++StateReadCounts::of_this_thread().rows;
      if (++index_ == (*chunks_)[chunk_]->cells.size()) {
        ++chunk_;
        index_ = 0;
      }
      return *this;
    }
    Iterator operator++(int) {
      Iterator before = *this;
      ++*this;
      return before;
    }
    friend bool operator==(const Iterator&, const Iterator&) = default;

   private:
    friend class Table;
    Iterator(const Chunks* chunks, std::size_t chunk, std::size_t index)
        : chunks_(chunks), chunk_(chunk), index_(index) {}
    const Chunks* chunks_ = nullptr;
    std::size_t chunk_ = 0;
    std::size_t index_ = 0;
  };
  using const_iterator = Iterator;
  using iterator = Iterator;

  class View {
   public:
    View() = default;
    Iterator begin() const { return {&chunks_, 0, 0}; }
    Iterator end() const { return {&chunks_, chunks_.size(), 0}; }
    std::size_t size() const { return size_; }
    const Row* get(const Key& key) const {
      ++StateReadCounts::of_this_thread().rows;
      const Iterator at = lower_bound(key);
      return at == end() || key < at->first ? nullptr : &at->second;
    }
    Iterator lower_bound(const Key& key) const {
      const auto after = std::upper_bound(chunks_.begin(), chunks_.end(), key,
                                          [](const Key& wanted, const auto& chunk) {
                                            return wanted < KeyOf{}(chunk->cells.front()->row);
                                          });
      if (after == chunks_.begin()) return begin();
      const auto& cells = (*std::prev(after))->cells;
      const auto at = std::lower_bound(
          cells.begin(), cells.end(), key,
          [](const auto& cell, const Key& wanted) { return KeyOf{}(cell->row) < wanted; });
      const auto next = static_cast<std::size_t>(after - chunks_.begin());
      if (at == cells.end()) return {&chunks_, next, 0};
      return {&chunks_, next - 1, static_cast<std::size_t>(at - cells.begin())};
    }

    // As in the table. But a view builds an index of its own, on the thread that first uses it.
    std::vector<const Row*> lookup(const Index& index, std::string_view term = {}) const {
      return entries_of(index).lookup(*this, term);
    }
    const auto& terms(const Index& index) const { return entries_of(index).keys(); }

    // Calls `use(summary)` for each chunk in order, after `summary.add(row)` for its rows. Later
    // views share the summaries of unchanged chunks. A summary may point to its rows, must depend
    // on nothing else, and lives at least as long as this view.
    template <class Summary, class Use>
    void for_each_summary(Use use) const {
      for (const auto& chunk : chunks_) use(summary_of<Summary>(*chunk));
    }

   private:
    friend class Table;
    View(Chunks chunks, std::size_t size) : chunks_(std::move(chunks)), size_(size) {}
    const IndexEntries& entries_of(const Index& index) const {
      const auto is_any = [](const IndexEntries&) { return true; };
      return *indexes_.get<IndexEntries>(&index, is_any,
                                         [&] { return IndexEntries(index, *this); });
    }

    template <class Summary>
    static const Summary& summary_of(const Chunk& chunk) {
      static char tag = 0;  // A linker could merge constants.
      const auto is_any = [](const Summary&) { return true; };
      return *chunk.summaries.template get<Summary>(&tag, is_any, [&] {
        Summary summary;
        for (const auto& cell : chunk.cells) summary.add(cell->row);
        StateReadCounts::of_this_thread().rows += chunk.cells.size();
        return summary;
      });
    }

    SharedMemo indexes_;
    Chunks chunks_;
    std::size_t size_ = 0;
  };

  Table() = default;
  Table(const Table& other) : size_(other.size_), first_keys_(other.first_keys_) {
    // The copy shares no rows.
    for (const auto& chunk : other.chunks_) {
      auto copy = std::make_shared<Chunk>(Chunk{now_, {}, chunk->marks});
      copy->cells.reserve(chunk->cells.size());
      for (const auto& cell : chunk->cells) {
        copy->cells.push_back(std::make_shared<Cell>(Cell{cell->row, now_}));
      }
      chunks_.push_back(std::move(copy));
    }
  }
  Table(Table&& other) noexcept
      : now_(other.now_),
        size_(std::exchange(other.size_, 0)),
        chunks_(std::exchange(other.chunks_, {})),
        first_keys_(std::exchange(other.first_keys_, {})),
        indexes_(std::exchange(other.indexes_, {})),
        sums_(std::exchange(other.sums_, {})) {}
  Table& operator=(Table other) noexcept {
    now_ = other.now_;
    size_ = other.size_;
    chunks_.swap(other.chunks_);
    first_keys_.swap(other.first_keys_);
    indexes_.swap(other.indexes_);
    sums_.swap(other.sums_);
    return *this;
  }
  ~Table() = default;

  Iterator begin() const { return {&chunks_, 0, 0}; }
  Iterator end() const { return {&chunks_, chunks_.size(), 0}; }
  std::size_t size() const { return size_; }
  bool empty() const { return size_ == 0; }

  // Returns the first row whose key is not less than `key`.
  Iterator lower_bound(const Key& key) const {
    const Place place = place_of(key);
    if (place.chunk < chunks_.size() && place.index == chunks_[place.chunk]->cells.size()) {
      return {&chunks_, place.chunk + 1, 0};
    }
    return {&chunks_, place.chunk, place.index};
  }
  Iterator find(const Key& key) const {
    const Place place = find_row(key);
    return place.is_there ? Iterator{&chunks_, place.chunk, place.index} : end();
  }
  const Row* get(const Key& key) const {
    ++StateReadCounts::of_this_thread().rows;
    const Place place = find_row(key);
    return place.is_there ? &row_at(place) : nullptr;
  }
  bool contains(const Key& key) const { return find_row(key).is_there; }
  // The row must exist.
  const Row& at(const Key& key) const {
    const Row* row = get(key);
    if (row == nullptr) std::abort();
    return *row;
  }

  // Returns the rows that have this term in the index, ordered by key. These two update indexes,
  // so they must not be called from several threads at once.
  std::vector<const Row*> lookup(const Index& index, std::string_view term = {}) const {
    return entries_of(index).lookup(*this, term);
  }
  // Returns an ordered map from each term to the keys of its rows, valid until the table changes.
  const auto& terms(const Index& index) const { return entries_of(index).keys(); }
  // Counts as the use of an index. The result is valid until the table changes.
  const RowSums& sums(const TableSum<Row>& sum) const {
    return sums_.try_emplace(&sum, sum, *this).first->second.refresh(*this);
  }
  // Returns the name of an index or sum in use that differs from a full scan; empty if none does.
  std::string_view inconsistent_index() const {
    for (const auto& [index, entries] : indexes_) {
      IndexEntries current = entries;  // The check must not hide a missed refresh.
      current.refresh(*this);
      if (current.keys() != IndexEntries(*index, *this).keys()) return index->name;
    }
    for (const auto& [sum, running] : sums_) {
      if (RunningSum(running).refresh(*this) != RunningSum(*sum, *this).refresh(*this))
        return sum->name;
    }
    return {};
  }

  // Returns the row for modification, or null if there is none. Its key must not be changed. The
  // pointer is valid until the next view is taken, an index is used, or the row is erased.
  Row* change(const Key& key) {
    const Place place = find_row(key);
    if (!place.is_there) return nullptr;
    std::shared_ptr<Cell>& cell = own(place.chunk).cells[place.index];
    if (cell->made != now_) cell = std::make_shared<Cell>(Cell{cell->row, now_});
    for (auto& [index, entries] : indexes_) entries.on_changed(KeyOf{}(cell->row));
    for (auto& [sum, running] : sums_) running.before_change(KeyOf{}(cell->row), cell->row);
    return &cell->row;
  }
  // Inserts a row; its key must not exist yet.
  Row& insert(Row row) {
    Row* made = try_insert(std::move(row));
    if (made == nullptr) std::abort();
    return *made;
  }
  // Returns null and changes nothing if the key exists.
  Row* try_insert(Row&& row) {
    Place place = place_of(KeyOf{}(row));
    if (place.is_there) return nullptr;
    if (chunks_.empty()) {
      chunks_.push_back(std::make_shared<Chunk>(Chunk{now_, {}, {}}));
      first_keys_.emplace_back(KeyOf{}(row));
    }
    if (own(place.chunk).cells.size() == chunk_max) place = split(place);
    Chunk& chunk = *chunks_[place.chunk];
    auto cell = std::make_shared<Cell>(Cell{std::move(row), now_});
    Row& made = cell->row;
    chunk.marks.insert(place.index, 1, mark_of(KeyOf{}(made)));
    chunk.cells.insert(chunk.cells.begin() + static_cast<std::ptrdiff_t>(place.index),
                       std::move(cell));
    if (place.index == 0) first_keys_[place.chunk] = FirstKey(KeyOf{}(made));
    ++size_;
    for (auto& [index, entries] : indexes_) entries.on_changed(KeyOf{}(made));
    for (auto& [sum, running] : sums_) running.on_inserted(KeyOf{}(made));
    return &made;
  }
  // Removes and returns the row, or returns nothing if there is none.
  std::optional<Row> erase(const Key& key) {
    const Place place = find_row(key);
    if (!place.is_there) return std::nullopt;
    Chunk& chunk = own(place.chunk);
    chunk.marks.erase(place.index, 1);
    auto& cells = chunk.cells;
    std::shared_ptr<Cell> cell = std::move(cells[place.index]);
    cells.erase(cells.begin() + static_cast<std::ptrdiff_t>(place.index));
    --size_;
    for (auto& [index, entries] : indexes_) entries.on_erased(KeyOf{}(cell->row));
    for (auto& [sum, running] : sums_) running.on_erased(KeyOf{}(cell->row), cell->row);
    if (place.index == 0 && !cells.empty()) first_keys_[place.chunk] = first_key_of(place.chunk);
    if (cells.size() < chunk_max / 4) merge(place.chunk);
    if (cell->made == now_) return std::move(cell->row);
    return cell->row;
  }

  // Returns an immutable view of the current table. Copies one pointer for each chunk.
  View view() {
    ++now_;
    return View(chunks_, size_);
  }

  friend bool operator==(const Table& a, const Table& b) {
    if (a.size_ != b.size_) return false;
    auto at = b.begin();
    for (const Item& item : a) {
      if (!(item.second == at->second)) return false;
      ++at;
    }
    return true;
  }

 private:
  static constexpr std::size_t chunk_max = 128;

  // The position of a key, or where it would be inserted.
  struct Place {
    std::size_t chunk = 0;
    std::size_t index = 0;
    bool is_there = false;
  };

  const IndexEntries& entries_of(const Index& index) const {
    IndexEntries& entries = indexes_.try_emplace(&index, index, *this).first->second;
    entries.refresh(*this);
    return entries;
  }

  const Row& row_at(const Place& place) const {
    return chunks_[place.chunk]->cells[place.index]->row;
  }
  FirstKey first_key_of(std::size_t chunk) const {
    return FirstKey(KeyOf{}(chunks_[chunk]->cells.front()->row));
  }

  static char mark_of(const Key& key) {
    // The upper bits, because those of integers may be their own hash.
    return static_cast<char>((std::hash<Key>{}(key)*0x9e3779b97f4a7c15u) >> 56);
  }

  // Returns the last chunk that does not begin after `key`, or none if all do.
  std::optional<std::size_t> chunk_for(const Key& key) const {
    const KeyPrefix<Key> prefix(key);
    const auto after =
        std::partition_point(first_keys_.begin(), first_keys_.end(), [&](const FirstKey& first) {
          return !KeyPrefix<Key>::is_less(key, prefix, first.key, first.prefix);
        });
    if (after == first_keys_.begin()) return std::nullopt;
    return static_cast<std::size_t>(after - first_keys_.begin()) - 1;
  }

  // Finds an existing row. Faster than `place_of`, which also finds where a row would be.
  Place find_row(const Key& key) const {
    const auto chunk = chunk_for(key);
    if (!chunk) return {};
    const auto& [made, cells, marks, summaries] = *chunks_[*chunk];
    const char mark = mark_of(key);
    for (std::size_t i = marks.find(mark); i != std::string::npos; i = marks.find(mark, i + 1)) {
      if (KeyOf{}(cells[i]->row) == key) return {*chunk, i, true};
    }
    return {};
  }

  Place place_of(const Key& key) const {
    // Rows often arrive in key order, so check the end first, without a search.
    if (!chunks_.empty()) {
      const auto& last = chunks_.back()->cells;
      if (KeyOf{}(last.back()->row) < key) return {chunks_.size() - 1, last.size(), false};
    }
    const auto chunk = chunk_for(key);
    if (!chunk) return {};
    const auto& cells = chunks_[*chunk]->cells;
    auto at = std::lower_bound(
        cells.begin(), cells.end(), key,
        [](const auto& cell, const Key& wanted) { return KeyOf{}(cell->row) < wanted; });
    const bool is_there = at != cells.end() && !(key < KeyOf{}((*at)->row));
    return {*chunk, static_cast<std::size_t>(at - cells.begin()), is_there};
  }

  Chunk& own(std::size_t index) {
    std::shared_ptr<Chunk>& chunk = chunks_[index];
    if (chunk->made != now_)
      chunk = std::make_shared<Chunk>(Chunk{now_, chunk->cells, chunk->marks});
    return *chunk;
  }

  // Splits a full chunk and returns the new position of the key. At the end of the table it starts
  // a new chunk instead, so that rows inserted in order leave full chunks behind.
  Place split(const Place& place) {
    auto& [made, cells, marks, summaries] = *chunks_[place.chunk];
    const bool is_at_end = place.chunk + 1 == chunks_.size() && place.index == cells.size();
    const std::size_t left = is_at_end ? cells.size() : cells.size() / 2;
    auto from = cells.begin() + static_cast<std::ptrdiff_t>(left);
    auto right = std::make_shared<Chunk>(
        Chunk{now_,
              {std::make_move_iterator(from), std::make_move_iterator(cells.end())},
              marks.substr(left)});
    cells.erase(from, cells.end());
    marks.resize(left);
    const std::size_t next = place.chunk + 1;
    chunks_.insert(chunks_.begin() + static_cast<std::ptrdiff_t>(next), std::move(right));
    // If the new chunk is empty, its first row follows at once.
    first_keys_.insert(first_keys_.begin() + static_cast<std::ptrdiff_t>(next),
                       is_at_end ? FirstKey(Key()) : first_key_of(next));
    if (place.index < left || (place.index == left && !is_at_end)) return place;
    return {place.chunk + 1, place.index - left, false};
  }

  // Merges a small chunk into its neighbour if there is room, or removes it if it is empty.
  void merge(std::size_t index) {
    auto& [made, cells, marks, summaries] = *chunks_[index];
    if (cells.empty()) return drop_chunk(index);
    const bool has_next = index + 1 < chunks_.size();
    if (!has_next || chunks_[index + 1]->cells.size() + cells.size() > chunk_max / 2) return;
    const Chunk& next = *chunks_[index + 1];
    cells.insert(cells.end(), next.cells.begin(), next.cells.end());
    marks += next.marks;
    drop_chunk(index + 1);
  }
  void drop_chunk(std::size_t index) {
    chunks_.erase(chunks_.begin() + static_cast<std::ptrdiff_t>(index));
    first_keys_.erase(first_keys_.begin() + static_cast<std::ptrdiff_t>(index));
  }

  std::uint64_t now_ = 1;  // Objects created at `now_` are in no view.
  std::size_t size_ = 0;
  Chunks chunks_;
  // The first key of each chunk. A search reads these instead of a row in each chunk, which would
  // rarely be in the processor's cache.
  std::vector<FirstKey> first_keys_;
  mutable std::map<const Index*, IndexEntries> indexes_;  // Those that were used.
  mutable std::map<const TableSum<Row>*, RunningSum> sums_;
};

}  // namespace cluster
