#include "api/lists/listing.hpp"

#include <algorithm>
#include <cstdio>
#include <nlohmann/json.hpp>
#include <utility>

#include "api/lists/json/object_json.hpp"
#include "api/lists/text.hpp"
#include "base/check.hpp"
#include "base/text/json_text.hpp"

namespace cluster {
namespace {

std::string cell_text(const Cell& cell) {
  if (!cell.text.empty()) return cell.text;
  if (auto* text = std::get_if<std::string>(&cell.value)) return text->empty() ? "-" : *text;
  if (auto* number = std::get_if<std::int64_t>(&cell.value)) return std::to_string(*number);
  if (auto* truth = std::get_if<bool>(&cell.value)) return *truth ? "yes" : "no";
  if (auto* real = std::get_if<double>(&cell.value)) {
    char text[32];
    std::snprintf(text, sizeof text, "%g", *real);
    return text;
  }
  std::string labels;
  if (auto* all = std::get_if<Cell::Labels>(&cell.value)) {
    for (const auto& [name, value] : *all)
      labels += (labels.empty() ? "" : ";") + name + ":" + value;
  }
  return labels.empty() ? "-" : labels;
}

operators::Json json_of_cell(const Cell& cell) {
  if (auto* text = std::get_if<std::string>(&cell.value)) return *text;
  if (auto* number = std::get_if<std::int64_t>(&cell.value)) return *number;
  if (auto* real = std::get_if<double>(&cell.value)) return *real;
  if (auto* truth = std::get_if<bool>(&cell.value)) return *truth;
  if (auto* labels = std::get_if<Cell::Labels>(&cell.value)) return *labels;
  if (auto* structure = std::get_if<Cell::Structure>(&cell.value)) {
    return json_from<operators::Json>(structure->json);
  }
  return nullptr;
}

// Counts characters, not bytes.
std::size_t width_of(const std::string& text) {
  return static_cast<std::size_t>(std::count_if(text.begin(), text.end(), [](char c) {
    return (static_cast<unsigned char>(c) & 0xc0) != 0x80;
  }));
}

}  // namespace

std::string operators::text_of(const Json& json) { return printed(json); }

operators::Json operators::json_of(const Listing& list, std::size_t row) {
  const std::vector<Column>& columns = list.columns();
  operators::Json object = operators::Json::object();
  for (std::size_t c = 0; c < columns.size(); ++c) {
    object[columns[c].key] = json_of_cell(list.rows().at(row)[c]);
  }
  return object;
}

void Listing::add(std::vector<Cell> row) {
  CLUSTER_CHECK(row.size() == columns_.size(), "a row has one cell per column", row.size());
  rows_.push_back(std::move(row));
}

std::string Listing::table() const {
  std::vector<std::vector<std::string>> lines(1 + rows_.size());
  for (std::size_t c = 0; c < columns_.size(); ++c) {
    if (columns_[c].heading.empty()) continue;
    lines[0].push_back(columns_[c].heading);
    for (std::size_t r = 0; r < rows_.size(); ++r)
      lines[r + 1].push_back(terminal_line(cell_text(rows_[r][c])));
  }
  std::vector<std::size_t> widths(lines[0].size());
  for (const auto& line : lines) {
    for (std::size_t c = 0; c < line.size(); ++c)
      widths[c] = std::max(widths[c], width_of(line[c]));
  }
  std::string out;
  for (const auto& line : lines) {
    std::string text;
    for (std::size_t c = 0; c < line.size(); ++c) {
      text += line[c];
      if (c + 1 < line.size()) text.append(widths[c] - width_of(line[c]) + 2, ' ');
    }
    while (text.ends_with(' ')) text.pop_back();
    out += text + "\n";
  }
  return out;
}

std::string Listing::json() const {
  operators::Json list = operators::Json::array();
  for (std::size_t row = 0; row < rows_.size(); ++row)
    list.push_back(operators::json_of(*this, row));
  return printed(list, 2) + "\n";
}

std::string Listing::json_row(std::size_t index) const {
  return operators::text_of(operators::json_of(*this, index));
}

}  // namespace cluster
