#include "api/jobfile/spec_diff.hpp"
#include "api/model/hidden_values.hpp"
#include "cluster/client/listings.hpp"
#include "master/controllers/services/requests/diff_query.hpp"
#include "tests/catch.hpp"
#include "tests/unit/services/world.hpp"

namespace cluster::jobfile {
namespace {

std::string diff_of_files(const std::string& before, const std::string& after,
                          bool shows_environment = true) {
  const auto spec_of = [&](const std::string& text) {
    const auto job = JobSpec::parse("name = 'web'\nkind = 'service'\n" + text);
    INFO((job ? "" : job.error().context));
    REQUIRE(job);
    return ComparedSpec{
        .job = *job, .service = job->service_settings, .shows_environment = shows_environment};
  };
  const ComparedSpec old = spec_of(before);
  return changes_text(diff_specs(&old, spec_of(after)));
}

}  // namespace

TEST_CASE("a diff names changed, added and removed keys of the job file", "[diff]") {
  const std::string before = "image = 'keycloak:1'\nmem = 64\nenv = {MODE = 'a', OLD = '1'}";
  const std::string after =
      "image = 'keycloak:2'\nmem = 96\ninstances = 2\nenv = {MODE = 'b'}\ndepends_on = ['auth']";

  CHECK(diff_of_files(before, before).empty());
  CHECK(diff_of_files(before, after) == R"(  + depends_on: ["auth"]
  ~ env.MODE: "a" -> "b"
  - env.OLD: "1"
  ~ image: "keycloak:1" -> "keycloak:2"
  ~ instances: 1 -> 2
  ~ mem: 64 -> 96
)");
  CHECK_THAT(diff_of_files(before, after, false), Catch::Contains("~ env.MODE: (hidden)\n"));
}

TEST_CASE("a diff hides values that look like credentials", "[diff]") {
  const std::string setting = GENERATE(
      "env = {DB_PASSWORD = 'hunter2'}", "env = {name = 'token=hunter2'}",
      "env = {DB = 'postgres://app:hunter2@db/app'}", "env = {DB = 'app:hunter2@tcp(db)/app'}",
      "env = {X = 'hunter2Zk81mQp0aa7'}", "command = ['serve', '--password', 'hunter2']",
      "downloads = ['https://example.org/a?sig=hunter2']",
      "templates = [{path = '/app.conf', text = 'secret: hunter2'}]");
  const std::string plain = "image = 'web:1'\n";

  for (const auto& text :
       {diff_of_files(plain, plain + setting), diff_of_files(plain + setting, plain)}) {
    CHECK_THAT(text, Catch::Contains("(hidden)") && !Catch::Contains("hunter2"));
  }
}

TEST_CASE("the definitions of other systems lose their values and arguments", "[diff]") {
  const std::string definition = GENERATE(
      R"({"cmd": "mysql -phunter2", "env": {"A": "hunter2", "B": {"secret": "b"}}})",
      R"({"healthChecks": [{"command": {"value": "PW=hunter2 check"}}], "args": ["hunter2"]})",
      R"({"containers": [{"exec": {"command": {"shell": "serve hunter2"}}}]})",
      R"({"container": {"docker": {"parameters": [{"key": "env", "value": "A=hunter2"}]}}})",
      R"([{"Spec": {"Env": ["A=hunter2"], "Healthcheck": {"Test": ["CMD", "hunter2"]}}}])",
      R"({"environment": [{"name": "A", "value": "hunter2"}], "entryPoint": ["a", "hunter2"]})");

  CHECK_THAT(json_without_values(definition),
             Catch::Contains("(hidden)") && !Catch::Contains("hunter2"));
}

TEST_CASE("an audited command keeps only its program, also in rows of release 1.1", "[diff]") {
  const auto shown = [](const std::string& text) {
    const std::string start = "exec on task t of framework f: ";
    const std::string once = audit_text_without_arguments(start + text);
    CHECK(audit_text_without_arguments(once) == once);
    return once.substr(start.size());
  };

  CHECK(shown("mysql -phunter2") == "mysql");
  CHECK(shown("'mysql -phunter2'") == "mysql");
  CHECK(shown("'PW=hunter2 mysql'") == "(hidden)");
  CHECK(shown("(directory, user, command) '/a b' '' mysql -phunter2") ==
        "(directory, user, command) '/a b' '' mysql");
  CHECK(shown("(restore dump) mysql -phunter2") == "(restore dump) mysql");
  CHECK(shown("(write files) /a") == "(write files) /a");
}

TEST_CASE("a diff shows where long values differ, and that a tag has moved", "[diff]") {
  const std::string start = "shell = '" + std::string(5000, '.');
  const std::string text = diff_of_files(start + "one'", start + "two'");
  CHECK_THAT(text, Catch::Contains("one\" -> ...") && Catch::EndsWith("two\"\n"));
  CHECK(text.size() < 200);

  const ComparedSpec old{.images = {{"web:1", "sha256:aa"}}};
  CHECK(changes_text(diff_specs(&old, {.images = {{"web:1", "sha256:bb"}}})) ==
        "  ~ digest[web:1]: \"sha256:aa\" -> \"sha256:bb\"\n");
}

TEST_CASE("a diff of versions shows only what the caller may see", "[diff]") {
  services::ServiceWorld world;
  for (const char* role : {"bank", "shop", "shop/eu"}) {
    JobSpec job = services::ServiceWorld::job("web", "serve", 1);
    job.stages[0].settings.role = job.stages[0].command.environment["TEAM"] = role;
    world.deploy(job);
    world.run(20);
  }
  world.apply(SetGrant{{.principal = "root", .rights = {"admin"}}});
  for (const char* team : {"bank", "shop"}) {
    world.apply(SetGrant{{.principal = team, .role = team, .rights = {"viewer"}}});
  }
  const auto diff_for = [&](const char* who, std::uint32_t from, bool show_values = false) {
    const auto response = operators::version_diff(
        {.state = world.state.view()}, {.service = "web", .from = from, .show_values = show_values},
        registry::AccessControl(world.state).rights_of({.name = who}));
    const auto* diff = response.get_if<VersionDiff>();
    return diff != nullptr ? changes_text(diff->changes)
                           : response.get<wire::Failure>().error.context;
  };

  CHECK_THAT(diff_for("root", 0), Catch::Contains(R"(env.TEAM: "shop" -> "shop/eu")"));
  CHECK_THAT(diff_for("shop", 0), Catch::Contains("env.TEAM: (hidden)"));
  CHECK_THAT(diff_for("shop", 0, true), Catch::Contains("env.TEAM: (hidden)"));
  CHECK_THAT(diff_for("shop", 1), Catch::Contains("has no version 1"));
  CHECK(diff_for("bank", 1) == "no service web");
}

}  // namespace cluster::jobfile
