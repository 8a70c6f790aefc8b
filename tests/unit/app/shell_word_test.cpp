#include "cluster/text.hpp"
#include "tests/catch.hpp"

namespace cluster::app {

TEST_CASE("a word is quoted where a shell would take it for something else", "[app]") {
  CHECK(shell_word("/var/lib/cluster-1") == "/var/lib/cluster-1");
  CHECK(shell_word("") == "''");
  CHECK(shell_word("my cluster") == "'my cluster'");
  CHECK(shell_word("it's") == "'it'\\''s'");
  CHECK(shell_word("~/$HOME") == "'~/$HOME'");
}

}  // namespace cluster::app
