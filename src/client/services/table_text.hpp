// Reads tables and numbers as spreadsheets save them: with commas, semicolons or tabs between the
// cells, and with a decimal point or comma.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/result.hpp"

namespace cluster::calls {

// Returns the character that separates the cells of a line: the first of ; tab , that is in it
// outside of quotes.
char separator_in(std::string_view line);

// Splits a line into its cells, without the spaces around them. In quotes, "" is a quote.
std::vector<std::string> table_cells(std::string_view line, char separator);

// Reads the numbers of one table. What 1,234 means depends on the other numbers.
class NumberReader {
 public:
  void look_at(std::string_view text);  // Call this for each cell of the table first.

  // Fails if the text is no number, or can be two.
  Result<double> read(std::string_view text) const;

 private:
  bool has_decimal_comma_ = false;
  bool has_decimal_point_ = false;
};

}  // namespace cluster::calls
