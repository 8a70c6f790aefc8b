// Tests what job files say about batches: conditions, arrays, limits, deadlines and failures.
#include "api/calendar/times.hpp"
#include "api/jobfile/job_defaults.hpp"
#include "api/jobfile/job_file.hpp"
#include "api/jobfile/job_toml.hpp"
#include "cluster/text.hpp"
#include "tests/catch.hpp"

using namespace cluster;
using Catch::Contains;
using Catch::StartsWith;

namespace {

jobfile::JobFile batch_file(std::string_view text) {
  auto file = jobfile::parse_job_file(text, "job.toml");
  INFO((file ? "" : file.error().context));
  REQUIRE(file);
  return *std::move(file);
}

JobSpec batch(std::string_view text) { return batch_file(text).job; }

std::string refused_batch(std::string_view text) {
  auto file = jobfile::parse_job_file(text, "job.toml");
  REQUIRE_FALSE(file);
  return file.error().context;
}

}  // namespace

TEST_CASE("conditions, repetitions, limits and outputs are keys of a stage",
          "[jobfile][batch_file]") {
  const JobSpec job = batch(R"(
[[stage]]
name = "check"
shell = "echo yes > $CLUSTER_RESULT"
attempts = 3
retry_on = ["exit 75", "signal 9"]
retry_delay = "10s"
retry_delay_max = "5m"
outputs = ["report.txt", "parts"]
[[stage]]
name = "load"
shell = "true"
after = ["check"]
run_if = { check = "yes" }
keep_going = true
stage_time_max = "1h"
[[stage]]
name = "tidy"
shell = "true"
after = ["load"]
when = "ended"
)");
  const TaskSettings& check = job.stages[0].settings;
  CHECK(check.retry_on == std::vector<std::string>{"exit 75", "signal 9"});
  CHECK(check.retry_delay == std::chrono::seconds(10));
  CHECK(check.retry_delay_max == std::chrono::minutes(5));
  CHECK(check.outputs == std::vector<std::string>{"report.txt", "parts"});
  const TaskSettings& load = job.stages[1].settings;
  CHECK(load.run_if == std::map<std::string, std::string>{{"check", "yes"}});
  CHECK(load.keep_going);
  CHECK(load.stage_time_max == std::chrono::hours(1));
  CHECK(job.stages[2].settings.when == StageCondition::ended);
}

TEST_CASE("an array and a list of inputs say how many tasks there are", "[jobfile][batch_file]") {
  CHECK(batch("shell = 'x'\narray = '1-1000:2'\nrunning_max = 100").stages[0].instances == 500);
  CHECK(batch("shell = 'x'\narray = '1,5,10-20'").stages[0].instances == 13);
  CHECK(batch("shell = 'x'\narray = '1-100000'").stages[0].instances == 100'000);
  const JobSpec job = batch("shell = 'x'\ninputs = ['a.csv', 'b.csv']\ninstances = 2");
  CHECK(job.stages[0].instances == 2);
  CHECK(job.stages[0].settings.inputs == std::vector<std::string>{"a.csv", "b.csv"});

  CHECK(refused_batch("shell = 'x'\ninputs = ['a', 'b']\ninstances = 3") ==
        "job.toml:3:13: instances is 3, but inputs makes 2 tasks; leave instances out");
  CHECK_THAT(refused_batch("shell = 'x'\narray = '9-'"), StartsWith("job.toml:2:9: array"));
  CHECK_THAT(refused_batch("shell = 'x'\ninputs = []"), StartsWith("job.toml:2:10: inputs"));
  CHECK_THAT(refused_batch("array = '1-2'\n[[task]]\nshell = 'x'"),
             StartsWith("job.toml:1:9: the number of instances"));
}

TEST_CASE("a condition that cannot be met is refused at its place", "[jobfile][batch_file]") {
  const std::string first =
      "[[stage]]\nname = 'a'\nshell = 'x'\n[[stage]]\nname = 'b'\nshell = 'x'\n";
  CHECK_THAT(refused_batch(first + "run_if = { a = 'yes' }"),
             StartsWith("job.toml:7:10: stage \"b\": run_if names \"a\""));
  CHECK_THAT(refused_batch(first + "when = 'failed'"),
             StartsWith("job.toml:7:8: stage \"b\": when is set without"));
  CHECK_THAT(refused_batch(first + "when = 'fails'"), StartsWith("job.toml:7:8: when: write"));
  CHECK_THAT(refused_batch(first + "retry_on = ['exit 300']"),
             StartsWith("job.toml:7:12: retry_on has \"exit 300\""));
}

TEST_CASE("a batch may have limits and come after other jobs", "[jobfile][batch_file]") {
  const JobSettings settings =
      batch(
          "shell = 'x'\nafter_jobs = ['load', 'check:failed']\njob_time_max = '2h'\n"
          "on_failure = 'https://example.org/hook'")
          .settings;
  CHECK(settings == JobSettings{.after_jobs = {"load", "check:failed"},
                                .job_time_max = std::chrono::hours(2),
                                .on_failure = "https://example.org/hook"});

  CHECK_THAT(refused_batch("shell = 'x'\njob_time_max = 5"),
             StartsWith("job.toml:2:16: job_time_max: write a duration"));
  CHECK_THAT(refused_batch("shell = 'x'\nafter_jobs = ['load:never']"),
             StartsWith("job.toml:2:14: after_jobs has \"load:never\""));
  CHECK_THAT(refused_batch("shell = 'x'\non_failure = 'ftp://a'"),
             StartsWith("job.toml:2:14: on_failure is \"ftp://a\""));
  CHECK_THAT(refused_batch("[[stage]]\nname = 'a'\nshell = 'x'\njob_time_max = '2h'"),
             StartsWith("job.toml:4:1: 'job_time_max' is a key of the job; write it above"));
  CHECK_THAT(refused_batch("kind = 'service'\nname = 'a'\nshell = 'x'\njob_time_max = '2h'"),
             StartsWith("job.toml:4:16: job_time_max is only for batches"));
}

TEST_CASE("a deadline is the next such time of its time zone", "[jobfile][batch_file]") {
  const auto deadline_in = [](std::string_view rest) {
    return batch("shell = 'x'\n" + std::string(rest)).settings.deadline;
  };
  const std::string next = deadline_in("deadline = '06:00'");
  CHECK_THAT(next, Catch::EndsWith("T06:00:00Z"));
  CHECK(next > schedules::iso_time(jobfile::system_time()));
  CHECK(deadline_in("deadline = 06:00:00") == next);
  // This zone has no summer time.
  CHECK_THAT(deadline_in("deadline = '06:00'\ntime_zone = 'Asia/Tokyo'"),
             Catch::EndsWith("T21:00:00Z"));
  CHECK(deadline_in("deadline = '2099-01-31T06:00:00Z'") == "2099-01-31T06:00:00Z");
  CHECK(deadline_in("deadline = 2099-01-31T06:00:00Z") == "2099-01-31T06:00:00Z");

  const jobfile::JobFile scheduled =
      batch_file("name = 'a'\nshell = 'x'\nschedule = '@daily'\ndeadline = '06:00'");
  CHECK(scheduled.job.settings.deadline == "06:00");  // That of each run is another one.
  CHECK(scheduled.schedule.times == "@daily");
  CHECK_THAT(refused_batch("name = 'a'\nshell = 'x'\nschedule = '@daily'\n"
                           "deadline = '2099-01-31T06:00:00Z'"),
             StartsWith("job.toml:4:12: each run of a schedule has its own deadline"));
  CHECK_THAT(refused_batch("name = 'a'\nshell = 'x'\nschedule = '@daily'\nafter_jobs = ['load']"),
             StartsWith("job.toml:4:14: a schedule follows others with schedule = \"after"));

  CHECK_THAT(
      refused_batch("shell = 'x'\ndeadline = '2099-02-30T06:00:00Z'"),
      StartsWith("job.toml:2:12: deadline: \"2099-02-30T06:00:00Z\" is no time; write one such"));
  CHECK_THAT(refused_batch("shell = 'x'\ndeadline = '24:00'"),
             StartsWith("job.toml:2:12: deadline"));
  CHECK_THAT(refused_batch("shell = 'x'\ndeadline = '2020-01-31T06:00:00Z'"),
             StartsWith("job.toml:2:12: deadline was at 2020-01-31T06:00:00Z; write a later time"));
  CHECK_THAT(refused_batch("shell = 'x'\ndeadline = '06:00'\ntime_zone = 'Berlin'"),
             StartsWith("job.toml:3:13: time_zone: there is no time zone"));
  CHECK_THAT(refused_batch("shell = 'x'\ndeadline = 06:00"),
             Catch::EndsWith("; put a time in double quotes"));
  CHECK_THAT(refused_batch("shell = 'x'\ntime_zone = 'Europe/Berlin'"),
             StartsWith("job.toml:2:13: time_zone needs a schedule"));
}

TEST_CASE("a command for failures becomes the last stage", "[jobfile][batch_file]") {
  const JobSpec job = batch(R"(
on_failure = "mail-the-team"
role = "eng"
[[stage]]
name = "a"
shell = "x"
image = "alpine"
[[stage]]
name = "b"
shell = "y"
image = "alpine"
[parameters]
region = "eu"
)");
  REQUIRE(job.stages.size() == 3);
  const StageSpec& last = job.stages.back();
  CHECK(last.name == "on-failure");
  CHECK(last.command.shell == "mail-the-team");
  CHECK(last.command.environment.at("CLUSTER_PARAM_REGION") == "eu");
  CHECK(last.after == std::vector<std::string>{"a", "b"});
  CHECK(last.settings ==
        TaskSettings{.image = "alpine", .role = "eng", .when = StageCondition::failed});
  CHECK(job.settings == JobSettings{});

  CHECK(batch("on_failure = 'curl https://example.org'\nshell = 'x'").stages.size() == 2);
  CHECK_THAT(refused_batch("on_failure = 'x'\n[[stage]]\nname = 'on-failure'\nshell = 'x'"),
             StartsWith("job.toml:1:14: on_failure makes a stage named on-failure"));
}

TEST_CASE("the job file of a batch can be printed and read again", "[jobfile][batch_file]") {
  for (const char* text :
       {"name = 'a'\nshell = 'x'\narray = '1-4'\njob_time_max = '2h'\nretry_on = ['exit 75']",
        "name = 'a'\non_failure = 'tidy'\nshell = 'x'\nafter_jobs = ['load']",
        "name = 'a'\nshell = 'x'\nschedule = '@daily'\ndeadline = '06:00'"}) {
    const jobfile::JobFile file = batch_file(text);
    const jobfile::JobFile again = batch_file(jobfile::job_toml(file.job, {}, file.schedule));
    CHECK(again.job.stages == file.job.stages);
    CHECK(again.job.settings == file.job.settings);
  }
}
