// Cases with known outcomes, whose exit codes test_skips.py examines.
#include "tests/catch.hpp"

TEST_CASE("passes") { CHECK(true); }

TEST_CASE("skips") { MARK_SKIPPED("needs " << 2 << " disks"); }

TEST_CASE("skips and fails") {
  MARK_SKIPPED("needs root");
  CHECK(false);
}

TEST_CASE("fails 77 times") {
  for (int count = 0; count < 77; ++count) CHECK(false);
}
