#include "base/text/parse.hpp"

#include <cstdint>
#include <string>
#include <vector>

#include "tests/catch.hpp"

using namespace cluster;

TEST_CASE("split keeps empty fields unless it is told to drop them", "[base][parse]") {
  using Fields = std::vector<std::string>;

  CHECK(split<std::string>(",a,,b c,", ", ") == Fields{"", "a", "", "b", "c", ""});
  CHECK(split<std::string>(",a,,b c,", ", ", EmptyFields::drop) == Fields{"a", "b", "c"});
  CHECK(split<std::string>("", ",") == Fields{""});
  CHECK(split("", ",", EmptyFields::drop).empty());
}

TEST_CASE("to_number takes only a whole text that fits into the type", "[base][parse]") {
  CHECK(to_number<std::uint8_t>("255") == 255);
  CHECK(to_number<int>("-7") == -7);
  CHECK(to_number<int>("fF", 16) == 255);
  CHECK(to_number<double>("1.5e1") == 15.0);
  for (const char* text : {"", "256", "-1", "+1", " 1", "1 ", "1x", "0x1"}) {
    INFO(text);
    CHECK_FALSE(to_number<std::uint8_t>(text).has_value());
  }
}

TEST_CASE("take_number removes the number, or leaves the text unchanged", "[base][parse]") {
  std::string_view text = "300/tcp";

  CHECK_FALSE(take_number<std::uint8_t>(text).has_value());
  CHECK(std::string(text) == "300/tcp");
  CHECK(take_number<int>(text) == 300);
  CHECK_FALSE(take_number<int>(text).has_value());
  CHECK(std::string(text) == "/tcp");
}
