#include <regex>
#include <string>

#include "adapters/dcos/built_in.hpp"
#include "adapters/dcos/router.hpp"
#include "tests/catch.hpp"

namespace cluster::dcos {
namespace {

std::string rendered(const char* text, const char* values) {
  const auto result = render_template(text, Json::parse(values));
  return result ? *result : result.error().context;
}

TEST_CASE("templates of packages render JSON", "[dcos]") {
  CHECK(rendered("{{a.b}} {{{a.b}}}", R"({"a": {"b": "<\"\n"}})") == R"(<\"\n <\"\n)");
  CHECK(rendered("{{a}}{{b}}{{c.d}}", R"({"a": [1, "x"], "b": false})") == R"([1,"x"]false)");
  CHECK(rendered("{{#a}}{{.}},{{/a}}", R"({"a": [1, "x"]})") == "1,x,");
  CHECK(rendered("{{#a}}{{n}}{{/a}}", R"({"a": [{"n": 1}, {}], "n": 2})") == "12");
  CHECK(rendered("{{#a}}{{#.}}{{n}}{{/.}}{{a}}{{/a}}", R"({"a": [{"n": 1}]})") == R"(1[{"n":1}])");
  for (const char* none : {"{}", R"({"a": ""})", R"({"a": false})", R"({"a": []})"})
    CHECK(rendered("{{#a}}yes{{/a}}{{^a}}no{{/a}}", none) == "no");
  const Json many(100, 1);
  CHECK_FALSE(render_template("{{#a}}{{#b}}{{#c}}{{/c}}{{/b}}{{/a}}",
                              {{"a", many}, {"b", many}, {"c", many}}));
}

TEST_CASE("options get their defaults, and errors name the option", "[dcos]") {
  const auto completed = [](const char* options) {
    const auto all = complete_options(Json::parse(R"({"properties": {"db": {"required": ["mode"],
        "additionalProperties": false, "properties": {"mode": {"enum": ["a"]},
        "size": {"type": "integer", "default": 2, "minimum": 1}}}}})"),
                                      Json::parse(options));
    return all ? all->dump() : all.error().context;
  };
  CHECK(completed(R"({"db": {"mode": "a"}})") == R"({"db":{"mode":"a","size":2}})");
  CHECK_THAT(completed("{}"), Catch::Contains("db.mode is required"));
  CHECK_THAT(completed(R"({"db": {"mode": "b"}})"), Catch::Contains("db.mode must be one of"));
  CHECK_THAT(completed(R"({"db": {"mode": "a", "size": 0}})"), Catch::Contains("at least 1"));
  CHECK_THAT(completed(R"({"db": {"mode": "a", "size": 1.5}})"), Catch::Contains("integer"));
  CHECK_THAT(completed(R"({"db": {"mode": "a", "sice": 1}})"),
             Catch::Contains("db.sice is unknown"));
}

TEST_CASE("a built-in package is its job file, under any name", "[dcos]") {
  REQUIRE(built_in_packages().size() == 4);
  for (const Package& package : built_in_packages()) {
    const std::string name = package.name();
    CAPTURE(name);
    const auto job_with = [&](const Json& options) {
      return render_job(package, complete_options(package.definition["config"], options).value());
    };
    JobSpec plain = job_with(nullptr).value();
    std::erase_if(plain.stages[0].command.environment,
                  [](const auto& one) { return one.first.starts_with("DCOS_"); });
    CHECK(plain.to_toml() == JobSpec::parse(package.app_template).value().to_toml());

    const JobSpec other =
        job_with({{"service", {{"name", "second"}, {"instances", 5}, {"mem", 100}}},
                  {name, {{"home", "/srv/x"}}}})
            .value();
    CHECK(other.name == "second");
    CHECK(other.stages[0].instances == 5);
    CHECK(other.stages[0].resources.mem() == Scalar::whole(100));
    CHECK_THAT(other.stages[0].command.shell, Catch::Contains("/srv/x"));
    // Only the names of Java's packages have a dot on both sides.
    CHECK_FALSE(std::regex_search(other.to_toml(), std::regex("[.]" + name + "[^.]")));
    CHECK_THAT(other.to_toml(), !Catch::Contains(name + "/password"));
    const JobSpec longer = job_with({{"service", {{"name", name + "-2"}}}}).value();
    CHECK_THAT(longer.to_toml(), !Catch::Contains("-2-2"));
    CHECK_FALSE(job_with({{"service", {{"name", "a\"b"}}}}));
  }
}

TEST_CASE("only the APIs of Mesos, Marathon and Chronos are forwarded", "[dcos]") {
  const auto forwarded = [](const std::string& path) {
    const auto to = destination_of({.path = path, .target = path + "?x"});
    return to ? to->agent + to->target : "";
  };
  CHECK(forwarded("/service/marathon/v2/apps") == "/v2/apps?x");
  CHECK(forwarded("/slave/a1/api/v1") == "a1/api/v1?x");
  for (const char* path : {"/mesos/cluster/v1/secrets", "/mesos/redirect", "/agent/a1",
                           "/agent/a1/api/v1/executor", "/service/other/x"})
    CHECK(forwarded(path).empty());
}

}  // namespace
}  // namespace cluster::dcos
