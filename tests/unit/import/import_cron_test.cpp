// Tests crontabs as people have them, and the schedules of other formats.
#include "tests/unit/import/imported.hpp"

namespace cluster::importing {

TEST_CASE("a system crontab names the user of each command", "[import]") {
  const Converted tab =
      convert("*/5 * * * * www-data /usr/bin/php /srv/queue.php\n@daily\tdeploy\t/srv/clean\n");
  CHECK(tab.stage("queue").settings.user == "www-data");
  CHECK(tab.stage("queue").command.shell == "/usr/bin/php /srv/queue.php");
  CHECK(tab.stage("clean").settings.user == "deploy");

  const std::string line = "0 1 * * * deploy /srv/clean\n";
  CHECK(convert(line).says("--format system-crontab"));
  CHECK(import_text(line, Format::system_crontab)->jobs.at(0).job.stages[0].settings.user ==
        "deploy");
  const Imported found =
      import_files({.files = {{.name = "shop", .bytes = line, .directory = "/etc/cron.d"}}});
  CHECK(found.jobs.at(0).job.stages[0].settings.user == "deploy");
  CHECK(convert("0 1 * * * python3 /srv/a.py\n").only().settings.user.empty());
}

TEST_CASE("a job of a crontab is named after its script", "[import]") {
  for (const char* command :
       {"python3 /srv/backup.py", "nice -n 10 /usr/bin/python3.11 -u /srv/backup.py >/dev/null",
        "A=1 flock -n /tmp/x.lock bash /srv/backup.sh", "cd /srv; sudo -u ann ./backup",
        "[ -x /bin/x ] && timeout 5m backup"}) {
    INFO(command);
    CHECK(import_text(std::string("@daily ") + command)->jobs.at(0).job.name == "backup");
  }
}

TEST_CASE("a crontab is converted, or its doubtful lines are named", "[import]") {
  CHECK(convert("\ufeff*/60\u00a0* * * * /srv/a \r\n").only().command.shell == "/srv/a");
  CHECK(convert("@daily ~/bin/x.sh\n").says("empty sandbox"));
  CHECK(convert("@daily bin/x.sh\n").says("relative to the home directory"));
  CHECK(convert("@daily /bin/x\n").says("mem is 0"));

  const Imported tab = import_files(
      {.files = {{.name = "tab", .bytes = "@daily /a\n0 25 * * * /b\n0 0 1 * * * /c\n"}}});
  CHECK(tab.jobs.size() == 1);
  REQUIRE(tab.errors.size() == 2);
  CHECK(tab.errors[0].what == "2:1: the hour is 0 to 23, not 25");
  CHECK(tab.errors[1].what.starts_with("3:1: this line has more than five time fields"));
}

TEST_CASE("a CronJob is due on the same days as in Kubernetes", "[import]") {
  const auto job_with = [](const std::string& times) {
    return import_text("kind: CronJob\nmetadata: {name: a}\nspec:\n  schedule: '" + times +
                       "'\n  jobTemplate: {spec: {template: {spec: {containers: [{name: a, image: "
                       "a}]}}}}\n")
        ->jobs.at(0);
  };
  CHECK(job_with("0 0 */5 * 1").schedule.times == "0 0 1-31/5 * 1");
  CHECK(job_with("0 0 */1 * 1/2").schedule.times == "0 0 * * 1-6/2");
  CHECK(job_with("CRON_TZ=Asia/Tokyo 0 0 * * *").schedule.time_zone == "Asia/Tokyo");
  // Without its schedule, a job must not run at once.
  CHECK(job_with("0 25 * * *").job.stages[0].settings.placement.at(0).attribute == "suspended");
}

}  // namespace cluster::importing
