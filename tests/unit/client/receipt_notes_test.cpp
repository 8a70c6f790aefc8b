#include "client/receipt_notes.hpp"

#include "tests/catch.hpp"

namespace cluster::calls {

TEST_CASE("a long note is compressed, and expands only within limits", "[client][keys]") {
  std::vector<std::string> lines(5000, "agent web-1");
  CHECK(note_of_lines(lines).size() < 1000);
  CHECK(lines_of_note(note_of_lines(lines)).value() == lines);

  lines.resize(70'000);
  CHECK(lines_of_note(note_of_lines(lines)).error().code == Errc::too_large);
  CHECK(lines_of_note(note_of_lines({std::string(2 << 20, ',')})).error().code == Errc::too_large);
}

}  // namespace cluster::calls
