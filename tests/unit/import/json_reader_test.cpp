// Tests the JSON reader that all adapters share.
#include <map>
#include <string>
#include <vector>

#include "adapters/json/object_reader.hpp"
#include "adapters/json/values.hpp"
#include "tests/catch.hpp"

namespace cluster::json {
namespace {

TEST_CASE("a lookup gives an empty value for a missing field or another type", "[import][json]") {
  const Json record = parse_object(R"({"count":3,"names":["a",1],"labels":{"k":"v","n":1}})");

  CHECK(number_in(record, "count") == 3);
  CHECK(texts_in(record, "names") == std::vector<std::string>{"a"});
  CHECK(map_in(record, "labels") == std::map<std::string, std::string>{{"k", "v"}});
  CHECK(number_in(record, "names") == 0);
  CHECK(printed(list_in(record, "labels")) == "[]");
  CHECK(printed(object_in(record, "names")) == "{}");
  CHECK(field_in(field_in(record, "count"), "inner").is_null());
  CHECK(printed(parse_object("[1]")) == "{}");
  CHECK(printed(parse_object("{")) == "{}");
}

TEST_CASE("an unread field is a finding of the kind that the caller names", "[import][json]") {
  const Json body = parse_object(R"({"name":"web","tty":true})");
  Findings findings;
  ObjectReader in(body, "", findings);

  CHECK(in.text("name") == "web");
  in.finish();
  in.finish(FindingKind::unknown_field);

  CHECK(findings ==
        Findings{
            {.place = "/tty", .what = "is not supported", .kind = FindingKind::unsupported_field},
            {.place = "/tty", .what = "is not known", .kind = FindingKind::unknown_field}});
}

TEST_CASE("refusals are listed in the wording of each API", "[import][json]") {
  const Findings findings{
      {"", "is an object"}, {"/a", "has no effect", false}, {"/b/0", "is a text"}};

  CHECK(refusals_text(findings, {.root = "the body"}) == "the body is an object; b.0 is a text");
  CHECK(refusals_text(findings, {.root = "it", .step = '/', .separator = ". "}) ==
        "it is an object. b/0 is a text");
  CHECK(refusals_text(findings, {.root = "it", .size_max = 5}) == "it is an object");
  CHECK(refusals_text({findings[1]}, {.root = "it"}).empty());
}

}  // namespace
}  // namespace cluster::json
