#include "base/text/hex.hpp"

#include "tests/catch.hpp"

TEST_CASE("a number has 16 hexadecimal digits, and a byte two", "[base][hex]") {
  using cluster::hex_of;
  CHECK(hex_of(std::uint64_t{0}) == "0000000000000000");
  CHECK(hex_of(std::uint64_t{0xfedcba9876543210}) == "fedcba9876543210");
  CHECK(hex_of(std::string_view("\x00\x7f\xff", 3)) == "007fff");
  CHECK(hex_of(std::string_view()).empty());
}
