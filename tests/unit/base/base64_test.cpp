#include "base/text/base64.hpp"

#include <string>
#include <utility>

#include "tests/catch.hpp"

TEST_CASE("base64 has the values of RFC 4648, with and without padding", "[base][base64]") {
  for (const auto& [bytes, text] : {std::pair<std::string, std::string>{"", ""},
                                    {"f", "Zg=="},
                                    {"fo", "Zm8="},
                                    {"foo", "Zm9v"},
                                    {"foob", "Zm9vYg=="}}) {
    std::string encoded;
    cluster::append_base64(bytes, encoded);
    CHECK(encoded == text);
    CHECK(cluster::from_base64(text).value_or("refused") == bytes);
    CHECK(cluster::from_base64url(cluster::to_base64url(bytes)).value_or("refused") == bytes);
  }
  CHECK_FALSE(cluster::from_base64("Zm9vY").has_value());
}
