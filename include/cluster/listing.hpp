// A list as an aligned table for people and as JSON for programs.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <variant>
#include <vector>

namespace cluster {

// One value. The table shows `text`, or the value if `text` is empty.
struct Cell {
  using Labels = std::map<std::string, std::string>;
  struct Structure {
    std::string json;
  };
  using Value =
      std::variant<std::monostate, std::string, std::int64_t, double, bool, Labels, Structure>;

  Cell() = default;
  Cell(std::string v, std::string shown = {}) : value(std::move(v)), text(std::move(shown)) {}
  Cell(const char* v) : value(std::string(v)) {}
  Cell(Labels v) : value(std::move(v)) {}  // The table shows "rack:a7;zone:b".
  static Cell number(std::int64_t v, std::string shown = {}) {
    return Cell(Value(v), std::move(shown));
  }
  static Cell real(double v, std::string shown = {}) { return Cell(Value(v), std::move(shown)); }
  static Cell truth(bool v, std::string shown = {}) { return Cell(Value(v), std::move(shown)); }
  static Cell structure(std::string json) { return Cell(Value(Structure{std::move(json)}), {}); }
  static Cell none(std::string shown = "-") { return Cell(Value(), std::move(shown)); }

  Value value;
  std::string text;

 private:
  Cell(Value v, std::string shown) : value(std::move(v)), text(std::move(shown)) {}
};

// `key` names the value in JSON. Columns without a heading appear only in JSON.
struct Column {
  std::string key;
  std::string heading;
};

class Listing {
 public:
  explicit Listing(std::vector<Column> columns) : columns_(std::move(columns)) {}

  void add(std::vector<Cell> row);  // One cell per column.

  const std::vector<Column>& columns() const { return columns_; }
  const std::vector<std::vector<Cell>>& rows() const { return rows_; }

  std::string table() const;
  std::string json() const;  // Returns an array of objects.
  std::size_t size() const { return rows_.size(); }
  std::string json_row(std::size_t index) const;  // Returns one object, on one line.

 private:
  std::vector<Column> columns_;
  std::vector<std::vector<Cell>> rows_;
};

}  // namespace cluster
