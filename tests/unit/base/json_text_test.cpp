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

TEMPLATE_TEST_CASE("JSON is read as the JSON library reads it", "[base][json]", nlohmann::json,
                   nlohmann::ordered_json) {
  const std::string text =
      GENERATE("null", "[]", "{}", "[true, -1, 18446744073709551615, 1.5e3, [[], {}]]",
               R"({"b": 1, "a": {"": [2]}, "b": {"c": null}})", "\xef\xbb\xbf\"\\u00e9\"");

  CHECK(printed(json_from<TestType>(text)) == printed(TestType::parse(text)));
}

TEMPLATE_TEST_CASE("JSON has limits on its depth and on its number of values", "[base][json]",
                   nlohmann::json, nlohmann::ordered_json) {
  const std::string deepest = std::string(200, '[') + std::string(200, ']');
  CHECK(printed(json_from<TestType>(deepest)) == deepest);
  CHECK(json_from<TestType>("[" + deepest + "]").is_discarded());
  CHECK(checked_json_from<TestType>("[\"\\\\\",\n" + deepest + "]").error().context ==
        "parse error at line 2, column 200: values are nested too deeply; the limit is 200 levels");
  CHECK(json_from<TestType>("\"\\\"" + std::string(300, '[') + "\"").is_string());

  std::string dense = "[0";
  for (int i = 0; i < 1'000'000; ++i) dense += ",0";
  CHECK(checked_json_from<TestType>(dense + "]").error().code == Errc::too_large);
}
