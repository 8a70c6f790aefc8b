// Tests the parameters of job files.
#include "api/jobfile/job_parameters.hpp"

#include "api/jobfile/job_file.hpp"
#include "tests/catch.hpp"

using namespace cluster;
using Catch::Contains;
using jobfile::JobUse;
using jobfile::ParameterValues;

namespace {

jobfile::JobFile file_with(const std::string& text, const ParameterValues& values = {},
                           const char* name = "job.toml") {
  auto file = jobfile::parse_job_file(text, name, JobUse::submit, values);
  INFO((file ? "" : file.error().context));
  REQUIRE(file);
  return *std::move(file);
}

std::string refusal_with(const std::string& text, const ParameterValues& values = {}) {
  const auto file = jobfile::parse_job_file(text, "job.toml", JobUse::submit, values);
  REQUIRE_FALSE(file);
  CHECK(file.error().code == Errc::invalid_argument);
  return file.error().context;
}

const std::string report = R"(
name = "report-{{region}}"
command = ["report", "--date={{ date }}", "{{date}}/{{region}}"]
mem = "{{mem}}"
read_only = "{{is_locked}}"
env = { REGION = "{{region}}" }

[parameters]
date = {}
region = "eu"
mem = { default = 64, description = "MiB" }
is_locked = true
)";

}  // namespace

TEST_CASE("parameters stand in all texts of a job file", "[jobfile][job_file]") {
  const jobfile::JobFile file = file_with(report, {{"date", "2026-01-31"}, {"mem", "1GiB"}});
  CHECK(file.job.name == "report-eu");
  const StageSpec& stage = file.job.stages.front();
  CHECK(stage.command.argv ==
        std::vector<std::string>{"report", "--date=2026-01-31", "2026-01-31/eu"});
  CHECK(stage.resources.scalar("mem") == Scalar::whole(1024));
  CHECK(stage.settings.read_only);
  CHECK(stage.command.environment ==
        std::map<std::string, std::string>{{"CLUSTER_PARAM_DATE", "2026-01-31"},
                                           {"CLUSTER_PARAM_IS_LOCKED", "true"},
                                           {"CLUSTER_PARAM_MEM", "1GiB"},
                                           {"CLUSTER_PARAM_REGION", "eu"},
                                           {"REGION", "eu"}});
  CHECK(file.warnings.empty());
}

TEST_CASE("parameters work in stages, schedules and JSON", "[jobfile][job_file]") {
  const jobfile::JobFile file = file_with(
      "name = 'a'\nschedule = '{{minute}} 2 * * *'\n"
      "[[stage]]\nname = 'one'\ninstances = '{{count}}'\nshell = 'x'\n"
      "[[stage]]\nname = 'two'\nafter = ['one']\n[[stage.task]]\nshell = 'echo {{day}}'\n"
      "[parameters]\nminute = 5\ncount = 3\nday = 2026-01-31\n");
  CHECK(file.schedule.times == "5 2 * * *");
  CHECK(file.job.stages[0].instances == 3);
  CHECK(file.job.stages[1].commands.front().shell == "echo 2026-01-31");
  CHECK(file.job.stages[1].command.environment.at("CLUSTER_PARAM_DAY") == "2026-01-31");

  const jobfile::JobFile json = file_with(
      R"({"name": "a", "shell": "echo {{x}}", "parameters": {"x": {}}})", {{"x", "1"}}, "job.json");
  CHECK(json.job.stages.front().command.shell == "echo 1");
}

TEST_CASE("a value stays text", "[jobfile][job_file]") {
  const std::string value = "\"\nkind = 'service'\n[env]\nA = '{{b}}' \\ \xc3\xbc";
  const jobfile::JobFile file =
      file_with("shell = 'x {{a}}'\r\n[parameters]\r\na = {}\r\nb = ''\r\n", {{"a", value}});
  CHECK(file.job.kind == JobKind::batch);
  CHECK(file.job.stages.front().command.shell == "x " + value);
  CHECK_THAT(refusal_with("shell = 'x'\n[parameters]\na = {}", {{"a", "\xff"}}),
             Contains("job.toml:3:5: parameters.a: its value is not UTF-8"));
}

TEST_CASE("texts of shells and of other programs stay as they are", "[jobfile][job_file]") {
  const std::string text = "echo $a ${a} {{.a}} {{range .}} {{-a}} {{a {{ {a} }} {{{a}}} \"{{}}\"";
  const jobfile::JobFile file = file_with("shell = '''" + text + "'''\n[parameters]\na = 1\n");
  CHECK(file.job.stages.front().command.shell ==
        "echo $a ${a} {{.a}} {{range .}} {{-a}} {{a {{ {a} }} {1} \"{{}}\"");
  // Without parameters, nothing is replaced.
  CHECK(file_with("shell = '{{end}}'").job.stages.front().command.shell == "{{end}}");
  CHECK(file_with("shell = '{{end}}'\n[parameters]\nend = '{{end}}'")
            .job.stages.front()
            .command.shell == "{{end}}");
}

TEST_CASE("a missing or unknown parameter is named with its place", "[jobfile][job_file]") {
  CHECK(refusal_with(report) ==
        "job.toml:9:8: parameters.date has no value; add -p date=VALUE, or a default to the file");
  CHECK(refusal_with("shell = 'x'\n[parameters]\na = { description = 'the day' }") ==
        "job.toml:3:5: parameters.a (the day) has no value; add -p a=VALUE, or a default to the "
        "file");
  CHECK(refusal_with(report, {{"dat", "1"}}) ==
        "job.toml:8:1: parameters: the file has no parameter dat; did you mean date?");
  CHECK(refusal_with("shell = 'x'\n[parameters]\none = 1\ntwo = 2", {{"region", "1"}}) ==
        "job.toml:2:1: parameters: the file has no parameter region; it has one, two");
  CHECK(refusal_with("shell = 'x'", {{"date", "1"}}) ==
        "job.toml:1:1: parameters: the file has none; add [parameters] and below it date = {}");
  CHECK(refusal_with("shell = 'x'\ndirectory = '/{{dat}}'\n[parameters]\ndate = 1") ==
        "job.toml:2:13: {{dat}} names no parameter of the file (did you mean date?); if another "
        "program reads it, add dat = \"{{dat}}\" to [parameters]");
}

TEST_CASE("a wrong declaration says what is right", "[jobfile][job_file]") {
  const auto refused = [](const std::string& line) {
    return refusal_with("shell = 'x'\n[parameters]\n" + line);
  };
  CHECK_THAT(refusal_with("shell = 'x'\nparameters = ['a']"), Contains("2:14: parameters is a"));
  CHECK_THAT(refused("a = [1]"), Contains("3:5: parameters.a: the default is a text in quotes"));
  CHECK_THAT(refused("a = { defalt = 1 }"), Contains("parameters.a.defalt: a parameter has"));
  CHECK_THAT(refused("'a b' = 1"), Contains("a name has letters, digits, _ and -"));
  CHECK_THAT(refused("a-b = 1\na_b = 2"), Contains("has the variable CLUSTER_PARAM_A_B, too"));
}

TEST_CASE("a key of the job below [parameters] is noticed", "[jobfile][job_file]") {
  CHECK_THAT(refusal_with("[parameters]\na = 1\nname = 'b'\nshell = 'x'"),
             Contains("nothing to run") && Contains("the shell below [parameters] belongs to"));
  const auto warned = file_with("shell = 'x'\n[parameters]\nmem = 512").warnings;
  REQUIRE(warned.size() == 1);
  CHECK_THAT(warned.front(), Contains("3:1: mem is only a parameter here"));
  CHECK(file_with("shell = 'x'\nmem = '{{mem}}'\n[parameters]\nmem = 512").warnings.empty());
}

TEST_CASE("a short file cannot make a huge job", "[jobfile][job_file]") {
  std::string shell;
  for (int i = 0; i < 2000; ++i) shell += "{{a}}";
  CHECK_THAT(refusal_with("shell = '" + shell + "'\n[parameters]\na = {}",
                          {{"a", std::string(1000, 'x')}}),
             Contains("take over 960 KiB"));
}
