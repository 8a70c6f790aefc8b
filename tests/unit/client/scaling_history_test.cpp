#include "client/services/scaling_history.hpp"

#include "tests/catch.hpp"

namespace cluster::calls {
namespace {

const ScalingSettings two_rules{
    .rules = {{.name = "requests", .metric = ScalingMetric::service, .target = 100, .query = "r"},
              {.metric = ScalingMetric::cpu, .target = 0.7}}};

TEST_CASE("recorded metrics are read from CSV and from JSON lines", "[client][scaling]") {
  const auto csv = parse_scaling_history(
      "time, instances, cpu, requests\r\n"
      "2026-03-02T08:01:00.5Z,3,0.5,240\r\n"
      "2026-03-02 08:00,2,,200\n\n",
      two_rules);
  const auto json = parse_scaling_history(
      "{\"time\": 1772438460.5, \"instances\": 3, \"cpu\": 0.5, \"requests\": 240}\n"
      "{\"time\": \"2026-03-02T08:00:00Z\", \"instances\": 2, \"cpu\": null, \"requests\": 200}",
      two_rules);

  INFO((csv ? "" : csv.error().context) << (json ? "" : json.error().context));
  REQUIRE(csv);
  REQUIRE(json);
  REQUIRE(csv->size() == 2);
  CHECK(csv->front().at == WallTime(std::chrono::seconds(1772438400)));
  CHECK(csv->front().values == std::vector<std::optional<double>>{200, std::nullopt});
  CHECK(csv->back().instances == 3);
  for (std::size_t i = 0; i < 2; ++i) {
    CHECK((*csv)[i].at == (*json)[i].at);
    CHECK((*csv)[i].values == (*json)[i].values);
  }
}

TEST_CASE("recorded metrics are read as spreadsheets save them", "[client][scaling]") {
  const auto values_of = [](std::string_view text) {
    const auto history = parse_scaling_history(text, {.rules = {two_rules.rules.front()}});
    INFO((history ? "" : history.error().context));
    REQUIRE(history);
    std::vector<double> values;
    for (const auto& moment : *history) values.push_back(moment.values.front().value_or(-1));
    return values;
  };
  const std::string day = "2026-03-02T0";

  CHECK(values_of("time;requests\r\n" + day + "8:00:00Z;20,5\r\n" + day + "9:00:00Z;450\r\n") ==
        std::vector<double>{20.5, 450});
  CHECK(values_of("time;requests\n1;1.234,5\n2;2.000\n;\n") == std::vector<double>{1234.5, 2000});
  CHECK(values_of("time\trequests\n1\t0.5\n2\t\n") == std::vector<double>{0.5, -1});
  CHECK(values_of("time,requests\n1,\"1,234\"\n2,0.5\n") == std::vector<double>{1234, 0.5});
  CHECK(values_of("time,requests\n1,1.234\n2,5\n") == std::vector<double>{1.234, 5});

  // Nothing in this file says which one it is.
  const auto unclear =
      parse_scaling_history("time;requests\n1;1,234\n2;5\n", {.rules = {two_rules.rules.front()}});
  REQUIRE_FALSE(unclear);
  CHECK(unclear.error().context.starts_with(
      "line 2: requests is \"1,234\", which may be a thousand times as much"));
}

TEST_CASE("wrong lines of recorded metrics are named", "[client][scaling]") {
  const auto refusal = [](std::string_view text) {
    const auto history = parse_scaling_history(text, two_rules);
    return history ? "" : history.error().context;
  };

  CHECK(
      refusal("time,requests\n1,2\n") ==
      "line 1: there is no column cpu; the first line names them: time, instances, requests, cpu");
  CHECK(refusal("time,requests,cpu\n1,2\n") == "line 2: there are 2 values for 3 columns");
  CHECK(refusal("time,requests,cpu\n1,many,3\n") == "line 2: requests is \"many\", not a number");
  CHECK(
      refusal("time,requests,cpu\n2026-13-01T00:00:00Z,1,3\n").starts_with("line 2: there is no"));
  CHECK(refusal("{\"time\": 1\n") == "line 1: this is no JSON object");
  CHECK(refusal("time,requests,cpu\n1,2,3\n") == "there are no values of two different times");
  CHECK(refusal("") == "there are no values of two different times");
}

}  // namespace
}  // namespace cluster::calls
