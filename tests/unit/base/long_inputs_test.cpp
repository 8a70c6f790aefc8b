// Long lists of inputs bypass the JSON library. Digests depend on the text, so it must be the same.
#include "base/task/task_settings_json.hpp"
#include "tests/catch.hpp"

namespace cluster {

TEST_CASE("long lists of inputs have the same JSON as short ones", "[settings][inputs]") {
  const std::string input = GENERATE("a/b.png", "", "a\",\"b", "\\", "\n", "\x7f", "\xc3\xa4", "]");
  TaskSettings settings{.image = R"("inputs":[""])", .inputs = {input}, .running_max = 2};
  std::string expected = to_json(settings);
  std::string plain;
  for (int i = 0; i < 1000; ++i) plain += R"("x",)";
  const std::string key = R"(,"inputs":[)";
  expected.insert(expected.find(key) + key.size(), plain);
  settings.inputs.insert(settings.inputs.begin(), 1000, "x");

  CHECK(to_json(settings) == expected);
  CHECK(*read_foreign_settings(expected) == settings);
  CHECK_FALSE(read_foreign_settings(expected.substr(0, expected.size() / 2)));
  CHECK_FALSE(read_foreign_settings(R"({"inputs":[)" + plain + "]}"));

  const std::string nested = R"({"future":{"inputs":[)" + plain + R"("x"]},"inputs":[""]})";
  CHECK(read_foreign_settings(nested)->inputs.size() == 1);
  CHECK(to_json(*read_foreign_settings(nested)) == nested);
}

}  // namespace cluster
