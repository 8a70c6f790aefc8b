// Tests which job files are accepted, and the error for each mistake.
#include "api/jobfile/job_file.hpp"

#include "base/text/duration_form.hpp"
#include "cluster/client/pools.hpp"
#include "cluster/setting_text.hpp"
#include "tests/catch.hpp"

using namespace cluster;
using cluster::jobfile::JobUse;
using cluster::jobfile::parse_job;
using cluster::jobfile::parse_job_file;

namespace {

std::string refusal_of(std::string_view text) {
  auto job = parse_job(text, "job.toml");
  REQUIRE_FALSE(job);
  CHECK(job.error().code == Errc::invalid_argument);
  return job.error().context;
}

std::string repeated_text(std::string_view part, int times) {
  std::string text;
  while (times-- > 0) text += part;
  return text;
}

}  // namespace

TEST_CASE("deep keys are refused wherever TOML is read", "[jobfile][job_file]") {
  const std::string key = repeated_text("a.", 100'000) + "a";
  const std::string short_key = repeated_text("a.", 60) + "a";
  std::vector<std::string> values{
      "{" + key + " = 1}", "[{b = 1, " + key + " = 1}]",
      repeated_text("{" + short_key + " = ", 250) + "1" + repeated_text("}", 250),
      repeated_text("[1,\n{b = [], " + short_key + " = ", 120) + "1" + repeated_text("}]", 120)};
  // No kind of string hides the key that follows it.
  for (const char* text : {R"("")", R"("\"")", R"("\\")", R"('\')", R"("#'")", R"("""a"""")",
                           R"("""\""" """, """""")", "'''a'''''", "'''\\'''", "''''''"})
    values.push_back("{b = [" + std::string(text) + "], " + key + " = 1}");
  std::vector<std::string> files{key + " = 1", "[" + key + "]", "[[" + key + "]]",
                                 "# '''\r\n" + key + " = 1",
                                 repeated_text(R"("]," . '#' .)", 50'000) + "a = 1"};
  for (const std::string& value : values) {
    files.push_back("[" + short_key + "]\nb = " + value);
    CHECK_FALSE(parse_setting_texts({{.key = "limits", .value = value}}));
  }
  for (const std::string& file : files) {
    CAPTURE(file.substr(0, 170));
    CHECK_THAT(refusal_of(file), Catch::Contains("nested too deeply"));
    const auto pool = PoolSpec::parse(file, "pool.toml");
    REQUIRE_FALSE(pool);
    CHECK_THAT(pool.error().context, Catch::Contains("nested too deeply"));
  }
  CHECK_THAT(refusal_of("\n'\u00fc'." + key + " = 1"), Catch::StartsWith("job.toml:2:132: "));
  CHECK_THAT(refusal_of("a = 'b\n" + key + " = 1"), Catch::StartsWith("job.toml:1:"));
}

TEST_CASE("texts, comments and neighbours are no nesting", "[jobfile][job_file]") {
  const std::string marks = repeated_text(".[{", 100);
  std::string file = "# " + marks + "\ncommand = ['" + marks + "', \"\\\"" + marks +
                     "\", \"\"\"\n\"" + marks + "\"\"\"\", '''\n'" + marks + "''']\n";
  for (int i = 0; i < 100; ++i) file += "env.A" + std::to_string(i) + " = '1'\n";
  CHECK(parse_job(file, "job.toml"));
  CHECK_FALSE(jobfile::json_of_value("[" + repeated_text("1.5, {a.b = [2]}, ", 100) + "]").empty());
}

TEST_CASE("a file without stages is a job of one stage", "[jobfile][job_file]") {
  auto job = parse_job(R"(
name = "web"
kind = "service"
instances = 3
command = ["python3", "-m", "http.server"]
env = { COLOUR = "blue", N = 4 }
cpus = 0.25
mem = 64
kill_grace = "1500ms"
)",
                       "job.toml");

  REQUIRE(job);
  CHECK(job->name == "web");
  CHECK(job->id.value().starts_with("web-"));
  CHECK(job->kind == JobKind::service);
  REQUIRE(job->stages.size() == 1);
  const StageSpec& stage = job->stages.front();
  CHECK(stage.command.argv == std::vector<std::string>{"python3", "-m", "http.server"});
  CHECK(stage.command.environment ==
        std::map<std::string, std::string>{{"COLOUR", "blue"}, {"N", "4"}});
  CHECK(stage.instances == 3);
  CHECK(stage.resources == *Resources::parse("cpus:0.25;mem:64"));
  CHECK(stage.kill_grace == std::chrono::milliseconds(1500));
  CHECK(stage.attempts_max == 1);
}

TEST_CASE("stages keep their order, their commands and what they wait for", "[jobfile][job_file]") {
  auto job = parse_job(R"(
name = "sums"
[[stage]]
name = "map"
attempts = 3
resources = "cpus:1;ports:[31000-31001]"
env = { SHARED = "1" }
[[stage.task]]
shell = "echo one"
[[stage.task]]
command = ["echo", "two"]
env = { OWN = "2" }
[[stage]]
name = "reduce"
after = ["map"]
shell = "cat"
)",
                       "job.toml");

  REQUIRE(job);
  CHECK(job->kind == JobKind::batch);
  REQUIRE(job->stages.size() == 2);
  const StageSpec& map = job->stages[0];
  CHECK(map.attempts_max == 3);
  CHECK(map.resources == *Resources::parse("cpus:1;mem:32;ports:[31000-31001]"));
  CHECK(map.command.environment.at("SHARED") == "1");
  CHECK(map.instances == 2);
  REQUIRE(map.commands.size() == 2);
  CHECK(map.commands[0].shell == "echo one");
  CHECK(map.commands[1].argv == std::vector<std::string>{"echo", "two"});
  CHECK(map.commands[1].environment.at("OWN") == "2");
  CHECK(job->stages[1].after == std::vector<std::string>{"map"});
}

TEST_CASE("values mean the same however people type them", "[jobfile][job_file]") {
  auto typed = parse_job(
      "kind = \"SERVICE\"\ninstances = \"3\"\nattempts = 2.0\nshell = 'x'\ncpus = \"0.5\"\n"
      "mem = \"64\"\nkill_grace = \" 10s \"\nenv = { ON = true }\n",
      "job.toml");

  REQUIRE(typed);
  CHECK(typed->kind == JobKind::service);
  const StageSpec& stage = typed->stages.front();
  CHECK(stage.instances == 3);
  CHECK(stage.attempts_max == 2);
  CHECK(stage.resources == *Resources::parse("cpus:0.5;mem:64"));
  CHECK(stage.kill_grace == std::chrono::seconds(10));
  CHECK(stage.command.environment.at("ON") == "true");
}

TEST_CASE("a file may be in any encoding that marks itself", "[jobfile][job_file]") {
  const std::string text = "name = \"a\"\r\nshell = \"true\"\r\n";
  std::string utf16 = "\xff\xfe";
  for (char c : text) (utf16 += c) += '\0';

  for (const std::string& bytes : {"\xef\xbb\xbf" + text, utf16}) {
    auto job = parse_job(bytes, "job.toml");
    REQUIRE(job);
    CHECK(job->name == "a");
    CHECK(job->stages.front().command.shell == "true");
  }
  CHECK(refusal_of("# M\xfcller\nshell = 'true'") ==
        "job.toml:1:4: the byte 0xfc is not UTF-8, so the file has another encoding; save the file "
        "as UTF-8");
}

TEST_CASE("two readings of one file are two jobs", "[jobfile][job_file]") {
  auto one = parse_job("shell = 'true'", "job.toml");
  auto other = parse_job("shell = 'true'", "job.toml");

  REQUIRE(one);
  REQUIRE(other);
  CHECK(one->id != other->id);
}

TEST_CASE("what is no TOML is refused with its place", "[jobfile][job_file]") {
  CHECK(refusal_of("name = \"a\nshell = 1").starts_with("job.toml:1:"));
  CHECK(refusal_of("shell = 'true'\n= 4").starts_with("job.toml:2:"));
  CHECK(refusal_of("shell = 'a'\nshell = 'b'").starts_with("job.toml:2:"));
}

TEST_CASE("a heading that is no key is refused, wherever it goes wrong", "[jobfile][job_file]") {
  for (const char* heading : {"[?]", "[=x]", "[[ . ]]", "[a.]", "[a.?]", "[", "[[", "[a"}) {
    INFO(heading);
    CHECK(refusal_of("name = \"a\"\n" + std::string(heading) + "\n").starts_with("job.toml:"));
  }
}

TEST_CASE("common mistakes in TOML are answered with the way out", "[jobfile][job_file]") {
  auto ends = [](const std::string& text, const std::string& advice) {
    INFO(refusal_of(text));
    CHECK(refusal_of(text).ends_with(advice));
  };
  ends("name = \u201cweb\u201d", "; use straight quotes: \"");
  ends("# \u00fc\nname\u00a0= 'web'", "; replace this no-break space by an ordinary one");
  ends("shell = 'x'\ncpus = 0,5", "; numbers have no commas: write 0.5 and 1000");
  ends("shell = 'x'\nkind = service", "; put text in double quotes");
  ends("```toml\nshell = 'x'\n```", "; remove the Markdown around the job file");
  ends("shell = 'x'\nkill_grace = 5", "kill_grace is " + std::string(duration_form));
}

TEST_CASE("an unknown key is refused, with the one that was probably meant",
          "[jobfile][job_file]") {
  CHECK(refusal_of("shell = 'true'\ninstnces = 3") ==
        "job.toml:2:1: unknown key 'instnces'; did you mean 'instances'?");
  CHECK(refusal_of("shell = 'true'\nzzzzzzzz = 3") == "job.toml:2:1: unknown key 'zzzzzzzz'");
  CHECK(refusal_of("cpus = 1\n[[stage]]\nname = 'a'\nshell = 'true'") ==
        "job.toml:1:1: 'cpus' stands here: a job with [[stage]] has them in its stages");
}

TEST_CASE("a value of the wrong kind is refused where it stands", "[jobfile][job_file]") {
  CHECK(refusal_of("shell = 4").starts_with("job.toml:1:9: shell is a string"));
  CHECK(refusal_of("command = 'ls'").starts_with("job.toml:1:11: command is a list of strings"));
  CHECK(refusal_of("shell = 'x'\ncpus = 'two'").starts_with("job.toml:2:8: cpus is a number"));
  CHECK(refusal_of("shell = 'x'\ncpus = -1").starts_with("job.toml:2:8: cpus is a number"));
  CHECK(refusal_of("shell = 'x'\ncpus = 0.0001").starts_with("job.toml:2:8: cpus is a number"));
  CHECK(refusal_of("shell = 'x'\ncpus = nan").starts_with("job.toml:2:8: cpus is a number"));
  CHECK(refusal_of("shell = 'x'\nmem = '2 much'").starts_with("job.toml:2:7: mem is a number"));
  CHECK(refusal_of("shell = 'x'\ninstances = 'three'").starts_with("job.toml:2:13: instances"));
  CHECK(refusal_of("shell = 'x'\ninstances = inf").starts_with("job.toml:2:13: instances"));
  CHECK(refusal_of("shell = 'x'\ninstances = 0").starts_with("job.toml:2:13: instances"));
  CHECK(refusal_of("shell = 'x'\ninstances = 1.5").starts_with("job.toml:2:13: instances"));
  CHECK(refusal_of("shell = 'x'\nkill_grace = 5").starts_with("job.toml:2:14: kill_grace"));
  CHECK(refusal_of("shell = 'x'\nresources = 'cpus:x'").starts_with("job.toml:2:13: "));
  CHECK(refusal_of("shell = 'x'\nenv = { A = [1] }").starts_with("job.toml:2:"));
  CHECK(refusal_of("kind = 'cron'\nshell = 'x'").starts_with("job.toml:1:8: kind is 'cron'"));
  CHECK(refusal_of("stage = 4").starts_with("job.toml:1:9: stage is a list of tables"));
}

TEST_CASE("durations and sizes may be written as people type them", "[jobfile][job_file]") {
  const auto job = parse_job(
      "shell = 'x'\nmem = '512M'\ndisk = '1.5 GiB'\ntime_max = '1h30m'\nkill_grace = '1 min'\n"
      "limits = { fsize = '1GiB' }\n"
      "volumes = [{ kind = 'tmpfs', target = 't', size_max = '64MiB' }]",
      "job.toml");

  INFO((job ? "" : job.error().context));
  REQUIRE(job);
  const StageSpec& stage = job->stages.front();
  CHECK(stage.resources == *Resources::parse("cpus:0.1;mem:512;disk:1536"));
  CHECK(stage.settings.time_max == std::chrono::minutes(90));
  CHECK(stage.kill_grace == std::chrono::minutes(1));
  CHECK(stage.settings.limits.at("fsize").hard == 1u << 30);
  CHECK(stage.settings.volumes.front().size_max == 64u << 20);
}

TEST_CASE("the size of a volume counts towards the disk of its task", "[jobfile][job_file]") {
  const std::string volumes = "shell = 'x'\nvolumes = ['data:data:10GiB']\n";
  const auto job = parse_job(volumes, "job.toml");
  INFO((job ? "" : job.error().context));
  REQUIRE(job);
  CHECK(job->stages.front().settings.volumes.front().size_max == std::uint64_t{10} << 30);
  CHECK(job->stages.front().resources.scalar("disk") == Scalar::whole(10240));

  const auto small = parse_job(volumes + "disk = '9GiB'", "job.toml");
  REQUIRE_FALSE(small);
  CHECK(small.error().context.find("set disk to 10240 or more") != std::string::npos);
}

TEST_CASE("a task may ask for nothing but a resource of its program's own", "[jobfile][job_file]") {
  const auto job = parse_job("shell = 'x'\ncpus = 0\nmem = 0\nresources = 'functions:1'", "a");
  REQUIRE(job);
  CHECK(job->stages.front().resources == *Resources::parse("functions:1"));
}

TEST_CASE("a batch may have a schedule", "[jobfile][job_file]") {
  const std::string text =
      "name = 'report'\nschedule = '0 2 * * *'\ntime_zone = 'Europe/Berlin'\nmissed = 'all'\n"
      "shell = 'x'";
  const auto file = parse_job_file(text, "job.toml");
  REQUIRE(file);
  CHECK(file->schedule == cluster::ScheduleSettings{.times = "0 2 * * *",
                                                    .time_zone = "Europe/Berlin",
                                                    .missed = cluster::MissedRuns::all});
  CHECK(refusal_of("name = 'a'\nschedule = '0 24 * * *'\nshell = 'x'") ==
        "job.toml:2:12: schedule: the hour is 0 to 23, not 24");
  CHECK(refusal_of("schedule = '@daily'\nshell = 'x'")
            .starts_with("job.toml:1:12: a schedule needs a name"));
  CHECK(refusal_of("name = 'a b'\nschedule = '@daily'\nshell = 'x'")
            .starts_with("job.toml:1:8: the schedule's name"));
}

TEST_CASE("the name of a service is checked as `cluster deploy` needs it", "[jobfile][job_file]") {
  const std::string text = "kind = 'service'\nname = 'My Shop'\nshell = 'x'";
  const auto deployed = parse_job_file(text, "job.toml");
  REQUIRE_FALSE(deployed);
  CHECK(deployed.error().context ==
        "job.toml:2:8: the service's name is \"My Shop\"; only A-Z a-z 0-9 . _ - may be in it");
  const auto nameless = parse_job_file("kind = 'service'\nshell = 'x'", "job.toml");
  REQUIRE(nameless);
  REQUIRE(nameless->warnings.size() == 1);
  CHECK(nameless->warnings[0] ==
        "job.toml:1:1: a service without a name can be submitted, but not deployed");
  CHECK(parse_job_file(text, "job.toml", JobUse::submit));  // Jobs may have any name.
  CHECK(parse_job_file("name = 'My sums'\nshell = 'x'", "job.toml"));
}

TEST_CASE("where a service is published is checked together with its ports",
          "[jobfile][job_file]") {
  const std::string web =
      "name = 'web'\nkind = 'service'\nshell = 'x'\n"
      "network = { ports = [{ name = 'http' }] }\n[expose]\n";
  const auto plain = parse_job_file(web, "job.toml");
  REQUIRE(plain);
  CHECK(plain->service.expose == ExposeSettings{});
  const auto full = parse_job_file(web + "host = ['shop.example.org']\nport = 'http'", "job.toml");
  REQUIRE(full);
  CHECK(full->service.expose->hosts == std::vector<std::string>{"shop.example.org"});

  CHECK(refusal_of(web + "port = 'admin'") ==
        "job.toml:6:8: expose.port is \"admin\"; write the name of a TCP port in network.ports: "
        "http");
  CHECK(refusal_of(web + "host = ['https://shop.example.org']")
            .starts_with("job.toml:6:8: expose.host has \"https://shop.example.org\"; write"));
  CHECK(
      refusal_of(web + "path = 'api'").starts_with("job.toml:6:8: expose.path is \"api\"; write"));
  CHECK(refusal_of(web + "https_only = 'yes'") ==
        "job.toml:6:14: expose.https_only: write true or false, not \"yes\"");
  CHECK(refusal_of(web + "auth = { alice = 'secret' }")
            .starts_with("job.toml:6:18: expose.auth.alice is no hashed password"));
  CHECK(refusal_of(web + "tcp = 5432\nsticky = true").starts_with("job.toml:6:7: expose.tcp"));
  CHECK(refusal_of("name = 'web'\nkind = 'service'\nshell = 'x'\n[expose]")
            .starts_with("job.toml:4:1: expose needs a port"));
}

TEST_CASE("what an ordered service cannot have is refused", "[jobfile][job_file]") {
  const std::string db = "name = 'db'\nkind = 'service'\nshell = 'x'\n";
  const auto ordered = parse_job_file(db + "ordered = true\nvolume_lost = '30m'", "job.toml");
  REQUIRE(ordered);
  CHECK(ordered->job.stages.front().settings.ordered);
  CHECK(patience_for_volumes(ordered->service) == std::chrono::minutes(30));
  CHECK(refusal_of(db + "volume_lost = '30m'").starts_with("job.toml:4:15: volume_lost is set"));
  CHECK(refusal_of(db + "ordered = true\nvolumes = ['a.b:data']")
            .starts_with("job.toml:5:11: volumes has \"a.b\""));
  CHECK(refusal_of("shell = 'x'\nordered = true").find("only for kind") != std::string::npos);
}

TEST_CASE("a key of the job below [env] gets a warning", "[jobfile][job_file]") {
  const auto warnings_of = [](const std::string& text) {
    const auto file = parse_job_file(text, "job.toml");
    REQUIRE(file);
    return file->warnings;
  };
  const auto warnings = warnings_of("shell = 'x'\n[env]\nA = 'b'\nmem = 512");
  REQUIRE(warnings.size() == 1);
  CHECK(warnings[0].starts_with("job.toml:4:1: mem is only an environment variable here"));
  CHECK(warnings_of("image = 'a'\n[[containers]]\nname = 'b'\n[containers.environment]\n"
                    "image = 'c'")
            .size() == 1);
  // These say clearly what is meant.
  CHECK(warnings_of("shell = 'x'\nenv = { mem = 512 }").empty());
  CHECK(warnings_of("shell = 'x'\n[env]\nMEM = 512").empty());
}

TEST_CASE("what is wrong with a job as a whole has a place too", "[jobfile][job_file]") {
  CHECK(refusal_of("").starts_with("job.toml:1:1: nothing to run"));
  CHECK(refusal_of("kind = 'service'\n[[stage]]\nname = 'a'\nshell = 'x'\n"
                   "[[stage]]\nname = 'b'\nshell = 'x'")
            .starts_with("job.toml:1:8: a service has exactly one stage"));
  CHECK(refusal_of("[[stage]]\nname = 'a'\nshell = 'x'\n[[stage]]\nname = 'a'\nshell = 'x'")
            .starts_with("job.toml:4:1: two stages are named"));
  CHECK(refusal_of("[[stage]]\nname = 'a'\nshell = 'x'\nafter = ['b']\n"
                   "[[stage]]\nname = 'b'\nshell = 'x'\nafter = ['a']")
            .starts_with("job.toml:4:9: stage \"a\" waits for itself"));
  CHECK(refusal_of("[[stage]]\nname = 'a'\nshell = 'x'\nafter = ['b']")
            .starts_with("job.toml:4:10: stage \"a\" comes after \"b\""));
  CHECK(
      refusal_of("[[stage]]\nname = 'map'\nshell = 'x'\n"
                 "[[stage]]\nname = 'sum'\nshell = 'x'\nafter = ['map', 'mpa']")
          .starts_with("job.toml:7:17: stage \"sum\" comes after \"mpa\", which is not a stage of "
                       "this job; did you mean 'map'?"));
}

TEST_CASE("an empty list of earlier stages means no dependency", "[jobfile][job_file]") {
  const auto job = parse_job("[[stage]]\nname = 'a'\nshell = 'x'\nafter = []", "job.toml");

  REQUIRE(job);
  CHECK(job->stages.at(0).after.empty());
  CHECK(refusal_of("command = []").starts_with("job.toml:1:11: command is empty"));
}

TEST_CASE("a file that cannot be read is refused with the reason", "[jobfile][job_file]") {
  auto directory = JobSpec::read("/");
  REQUIRE_FALSE(directory);
  CHECK(directory.error().context == "/: cannot be read: Is a directory");
  auto absent = JobSpec::read("/no/such/job.toml");
  REQUIRE_FALSE(absent);
  CHECK(absent.error().context == "/no/such/job.toml: cannot be read: No such file or directory");
}

TEST_CASE("a job that makes no sense is refused", "[jobfile][job_file]") {
  CHECK(refusal_of("name = 'x'").find("nothing to run") != std::string::npos);
  CHECK(refusal_of("shell = 'a'\ncommand = ['b']").find("both") != std::string::npos);
  CHECK(refusal_of("[[stage]]\nshell = 'a'").find("no name") != std::string::npos);
  CHECK(refusal_of("[[stage]]\nname = 'a'\nshell = 'a'\nafter = ['b']").find("\"b\"") !=
        std::string::npos);
  CHECK(refusal_of("cpus = 1\nresources = 'cpus:2'\nshell = 'a'").find("twice") !=
        std::string::npos);
}

TEST_CASE("a task without an image has only relative targets, also in its printed file",
          "[jobfile][job_file]") {
  CHECK(refusal_of("shell = 'x'\nvolumes = ['data:/data']").find("write ./data") !=
        std::string::npos);
  const auto job = parse_job("shell = 'x'\nvolumes = ['data:data', '/srv:/srv']", "job.toml");
  REQUIRE(job);

  const auto again = parse_job(job->to_toml(), "job.toml");

  REQUIRE(again);
  CHECK(again->stages.front().settings.volumes == job->stages.front().settings.volumes);
}

TEST_CASE("the settings of tasks are keys of their stage", "[jobfile][job_file]") {
  auto job = parse_job(R"(
image = "nginx:1"
user = 33
volumes = ["/srv/www:/usr/share/nginx/html:ro"]
limits.nofile = 4096

[network]
mode = "bridge"
ports = ["http=80"]

[[checks]]
kind = "http"
path = "/health"
interval = "5s"
)",
                       "job.toml");

  REQUIRE(job);
  const StageSpec& stage = job->stages.front();
  CHECK(stage.command == Command{});  // The image has a command.
  CHECK(to_json(stage.settings) ==
        R"({"checks":[{"interval":"5s","kind":"http","path":"/health"}],"image":"nginx:1",)"
        R"("limits":{"nofile":{"hard":4096,"soft":4096}},)"
        R"("network":{"mode":"bridge","ports":[{"name":"http","port":80}]},"user":"33",)"
        R"("volumes":[{"read_only":true,"source":"/srv/www","target":"/usr/share/nginx/html"}]})");
}

TEST_CASE("mapped ports choose a task's network like the options of `cluster run`",
          "[jobfile][job_file]") {
  const auto mode_in = [](const std::string& network) {
    return parse_job("image = 'nginx'\n[network]\n" + network, "job.toml")
        .value()
        .stages.front()
        .settings.network.mode;
  };
  CHECK(mode_in("ports = [80]") == NetworkMode::cluster);
  CHECK(mode_in("ports = [{ port = 80, host_port = 31080 }]") == NetworkMode::bridge);
  CHECK(mode_in("ports = [80]\nmode = 'host'") == NetworkMode::host);
  CHECK(mode_in("ports = [{ name = 'http' }]") == NetworkMode::host);
}

TEST_CASE("a wrong setting is refused at its place", "[jobfile][job_file]") {
  CHECK(refusal_of("shell = 'x'\n[[checks]]\nkind = 'tcp'\ninterval = 5") ==
        "job.toml:4:12: checks[0].interval: write " + std::string(duration_form) + ", not 5");
  CHECK(refusal_of("shell = 'x'\n[network]\nmode = 'none'\nport = 80") ==
        "job.toml:4:8: network.port: there is no such setting; did you mean ports?");
  CHECK(refusal_of("shell = 'x'\nimgae = 'alpine'") ==
        "job.toml:2:1: unknown key 'imgae'; did you mean 'image'?");
  CHECK(refusal_of("shell = 'x'\nhostname = 'a b'").starts_with("job.toml:2:12: hostname is"));
  CHECK(refusal_of("shell = 'x'\ntime_max = 2026-01-01")
            .starts_with("job.toml:2:12: time_max: write a duration"));
  CHECK(refusal_of("[[stage]]\nname = 'a'\nshell = 'x'\nvolumes = ['/a:/b', 'c']")
            .starts_with("job.toml:4:21: volumes[1]: write"));
}

TEST_CASE("a file has templates, and a wrong one is refused at its place", "[jobfile][job_file]") {
  const std::string begin =
      "name = 'ring'\nkind = 'service'\nshell = 'x'\n[[templates]]\npath = '/etc/a'\n";
  auto job = parse_job(begin +
                           "text = '{{env.CLUSTER_INDEX}}'\non_change = 'signal HUP'\n"
                           "[parameters]\nport = 1\n",
                       "job.toml");
  REQUIRE(job);
  CHECK(job->stages.front().settings.templates ==
        std::vector<ConfigTemplate>{
            {.path = "/etc/a", .text = "{{env.CLUSTER_INDEX}}", .on_change = "signal HUP"}});
  // Parameters are not replaced there, because templates have names of their own.
  CHECK(refusal_of(begin + "text = '{{port}}'\n[parameters]\nport = 1\n")
            .starts_with("job.toml:6:8: templates[0].text: line 1: port belongs to an instance"));
  CHECK(refusal_of(begin + "on_change = 'HUP'\ntext = 'a'").starts_with("job.toml:6:13: "));
  CHECK(refusal_of(begin).find("has no template; write `text`") != std::string::npos);
  CHECK(refusal_of(begin + "on_change = 'restart'\ntext = '{{#services.ring}}{{/services.ring}}'")
            .find("own restarts would never end") != std::string::npos);
}
