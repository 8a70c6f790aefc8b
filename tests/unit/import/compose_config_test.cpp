// Tests how Compose files are loaded. The expected values are those of `docker compose config`.
#include <map>

#include "cluster/import.hpp"
#include "tests/unit/import/imported.hpp"

namespace cluster::importing {
namespace {

using NamedTexts = std::map<std::string, std::string>;

ImportRequest compose_request(const std::string& file, const NamedTexts& others = {}) {
  return {
      .files = {{.name = "compose.yaml", .bytes = file, .directory = "/srv/My_Shop"}},
      .read_file = [others](const std::string&, const std::string& path) -> Result<std::string> {
        if (others.contains(path)) return others.at(path);
        return Error{Errc::not_found, path};
      }};
}

}  // namespace

TEST_CASE("env files have the values of Docker Compose", "[import][compose]") {
  ImportRequest request = compose_request(
      "services: {a: {image: x, env_file: a.env, environment: {U: null, X: $X, N: 010, R: 1.0}}}",
      {{".env", "DOT=1\nOUT=dot\nX=$OUT\n"}, {"a.env", R"(U=me
A=postgres://${U}@db
B="a\"b\n\$U \q"
D="two
lines" # comment
E=a$$b $1 $
Y: 3
F='a\'b $U \n'
export G = a#b #c
UNSET
DOT
S=${NO:-{a}b} ${NO:-${U}} ${U:-${Z:?}} ${U:+x} $N
)"}});
  request.environment = {{"OUT", "shell"}};

  CHECK(convert(request).only().command.environment == NamedTexts{{"A", "postgres://me@db"},
                                                                  {"B", "a\"b\n$U \\q"},
                                                                  {"D", "two\nlines"},
                                                                  {"DOT", "1"},
                                                                  {"E", "a$b $1 $"},
                                                                  {"F", "a'b $U \\n"},
                                                                  {"G", "a#b"},
                                                                  {"N", "8"},
                                                                  {"R", "1"},
                                                                  {"S", "{a}b me me x 8"},
                                                                  {"X", "shell"},
                                                                  {"Y", "3"}});
}

TEST_CASE("an override file is merged whether it is named or found", "[import][compose]") {
  const std::string other = R"(services:
  a:
    command: [new]
    environment: {B: 3, C: !reset null}
    ports: ["80:80/tcp", "81:81"]
    volumes: ["./new:/data"]
    dns: !override [10.0.0.2]
    ipc: host
)";
  ImportRequest request = compose_request(
      "services: {a: {image: x, command: [old], environment: [A=1, B=2, C=4], ports: ['80:80'], "
      "volumes: ['./old:/data'], dns: 10.0.0.1}}",
      {{"compose.override.yaml", other}});
  if (GENERATE(false, true))
    request.files.push_back({.name = "compose.override.yaml", .bytes = other});

  const Converted merged = convert(request);
  const StageSpec& stage = merged.only();

  CHECK(stage.command.argv == Lines{"new"});
  CHECK(stage.command.environment == NamedTexts{{"A", "1"}, {"B", "3"}});
  CHECK(stage.settings.network.publish.size() == 2);
  CHECK(stage.settings.network.dns == Lines{"10.0.0.2"});
  REQUIRE(stage.settings.volumes.size() == 1);
  CHECK(stage.settings.volumes.front().source == "/srv/My_Shop/new");
  CHECK(merged.imported.remarks.back().file == "compose.override.yaml");
  CHECK(merged.imported.remarks.back().line == 8);
}

TEST_CASE("included and extended files have their own directory", "[import][compose]") {
  const ApplicationSpec spec =
      import_application(
          compose_request(
              "include: [sub/i.yaml]\nservices: {b: {extends: {file: sub/i.yaml, service: i}}}",
              {{".env", "A=1"},
               {"sub/.env", "A=2\nB=3"},
               {"sub/i.yaml",
                "services: {i: {build: ., volumes: ['../d:/d'], environment: [V=$A$B]}}"}}))
          .spec;

  CHECK(spec.project == "my-shop");
  REQUIRE(spec.jobs.size() == 2);
  CHECK(spec.jobs[0].spec.stages[0].command.environment.at("V") == "1");
  CHECK(spec.jobs[1].spec.stages[0].command.environment.at("V") == "13");
  for (const ApplicationJob& job : spec.jobs)
    CHECK(job.build.value().context == "/srv/My_Shop/sub");
  CHECK(spec.local_paths.at(0) == "/srv/My_Shop/d");
}

TEST_CASE("an inactive profile is neither deployed nor checked", "[import][compose]") {
  ImportRequest request =
      compose_request("services: {a: {image: x}, b: {image: x, profiles: [debug], pid: host}}");
  const ImportedApplication plain = import_application(request);
  request.environment = {{"COMPOSE_PROFILES", "other,debug"}};
  const ImportedApplication debug = import_application(request);

  CHECK(plain.spec.inactive == Lines{"b"});
  CHECK(plain.remarks.empty());
  CHECK(debug.spec.jobs.size() == 2);
  CHECK(debug.remarks.at(0).is_fatal);
}

TEST_CASE("files that Docker Compose rejects give no jobs", "[import][compose]") {
  for (const auto& [file, error] : NamedTexts{
           {"services: {a: {image: '${PW:?choose one}'}}", "requires the variable PW (choose one)"},
           {"services: {a: {image: '${A B}'}}", "malformed variable"},
           {"services: {a: {extends: a}}", "cycle"},
           {"services: {a: {extends: b}}", "no service"},
           {"include: [self.yaml]", "cycle"},
           {"include: [missing.yaml]", "needs missing.yaml"}}) {
    const ImportResult result =
        import_jobs(compose_request(file, {{"self.yaml", "include: [self.yaml, self.yaml]"}}));

    CHECK(result.jobs.empty());
    CHECK_THAT(result.errors.at(0).what, Catch::Contains(error));
  }
}

TEST_CASE("the default build context replaces no inherited one", "[import][compose]") {
  const ApplicationSpec spec =
      import_application(compose_request("include: [sub/i.yaml]", {{"sub/i.yaml", R"(services:
  base: {build: app}
  plain: {build: {target: x}}
  worker: {extends: base, build: {target: x}}
)"}})).spec;

  REQUIRE(spec.jobs.size() == 3);
  CHECK(spec.jobs[1].build.value().context == "/srv/My_Shop/sub");
  CHECK(spec.jobs[2].build.value().context == "/srv/My_Shop/sub/app");
}

TEST_CASE("an override resets fields of a service that it also extends", "[import][compose]") {
  const Converted result = convert(
      compose_request("services: {a: {image: x, ports: ['80:80'], environment: [A=1, B=2]}}",
                      {{"compose.override.yaml", R"(services:
  base: {image: x, ports: ['81:81']}
  a: {extends: base, ports: !reset [], environment: {A: !reset null}}
)"}}));

  CHECK(result.stage("a").settings.network.publish.empty());
  CHECK(result.stage("a").command.environment == NamedTexts{{"B", "2"}});
}

}  // namespace cluster::importing
