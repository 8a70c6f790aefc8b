#include "base/text/json_text.hpp"

#include <nlohmann/json.hpp>

#include "tests/catch.hpp"

using namespace cluster;

TEMPLATE_TEST_CASE("JSON is printed even if a text is not UTF-8", "[base][json]", nlohmann::json,
                   nlohmann::ordered_json) {
  const TestType json = {{"caf\xe9", "\xff"}};

  CHECK(printed(json) == "{\"caf\uFFFD\":\"\uFFFD\"}");
  CHECK(printed(json, 1) == "{\n \"caf\uFFFD\": \"\uFFFD\"\n}");
}

TEMPLATE_TEST_CASE("a text that is not JSON is refused without an exception", "[base][json]",
                   nlohmann::json, nlohmann::ordered_json) {
  CHECK(printed(json_from<TestType>("[1, 2]")) == "[1,2]");
  CHECK(json_from<TestType>("[1,").is_discarded());
  CHECK(json_from<TestType>("").is_discarded());

  const auto wrong = checked_json_from<TestType>("[1,\n ]");
  REQUIRE_FALSE(wrong);
  CHECK_THAT(wrong.error().context, Catch::StartsWith("parse error at line 2, column 2: "));
}
