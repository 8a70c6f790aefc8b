#include "adapters/chronos/job_conversion.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "adapters/chronos/java_zones.hpp"
#include "adapters/chronos/job_fields.hpp"
#include "adapters/marathon/conversion/conversion_parts.hpp"
#include "api/calendar/times.hpp"
#include "base/task/spec_rules.hpp"
#include "base/text/iso_time.hpp"
#include "base/text/lower_case.hpp"
#include "cluster/text.hpp"

namespace cluster::chronos {
namespace {

using JobFields = FieldReader<job_fields>;

constexpr std::string_view schedule_form = "as in R/2026-01-01T02:00:00Z/PT24H";

// The job's time zone replaces the offset that the time has.
std::string in_zone(const std::string& text, const JavaZone& zone) {
  const auto time = parse_iso_time(text);
  if (!time) return text;
  std::string local = schedules::iso_time(WallTime(time->local.time_since_epoch()));
  local.pop_back();
  return local + zone.offset;
}

// A first time that has passed by less than `epsilon` still gets its run.
void allow_late_start(JobFields& in, WallTime now, Duration epsilon, ConvertedJob& to) {
  const auto times = schedules::Times::parse(to.schedule);
  const auto first = times ? times->next(WallTime()) : std::nullopt;
  if (!first) return;
  if (now - *first <= epsilon) {
    constexpr Duration request_time_max = std::chrono::minutes(1);
    to.start_grace = std::max<Duration>(now - *first, Duration()) + request_time_max;
  } else if (!times->next(now)) {
    in.note("schedule",
            "has ended, and is later than `epsilon` allows; the job runs only on request");
  }
}

void check_schedule(JobFields& in, std::string_view field, const ScheduleSettings& schedule) {
  const auto parsed = schedules::Times::parse(schedule);
  if (parsed) return;
  const std::string& problem = parsed.error().context;  // "schedule: ...", "time_zone: ..."
  const std::string what =
      "is wrong: " + problem.substr(std::min(problem.find(": ") + 2, problem.size()));
  if (!schedules::TimeZone::find(schedule.time_zone)) return in.fatal("scheduleTimeZone", what);
  in.fatal(field, what);
}

void read_schedule(JobFields& in, std::optional<WallTime> now, ConvertedJob& to) {
  const JavaZone zone = read_java_zone(in.text("scheduleTimeZone"));
  to.schedule.time_zone = zone.name;
  const auto given = parse_duration(in.text("epsilon", "PT60S"));
  if (!given) in.note("epsilon", "is no duration such as PT30M, so it is one minute");
  const Duration epsilon = given ? *given : std::chrono::minutes(1);
  to.schedule.overlap = in.truth("concurrent", false) ? RunOverlap::allow : RunOverlap::skip;
  to.parents = in.texts("parents");
  const std::string text = in.text("schedule");
  if (!to.parents.empty()) {
    if (!text.empty()) in.fatal("parents", "are given together with a schedule");
    for (const std::string& parent : to.parents) {
      to.schedule.times += (to.schedule.times.empty() ? "after " : ", ") + schedule_name(parent);
    }
    return check_schedule(in, "parents", to.schedule);
  }
  // A job without a schedule runs once, at once.
  const std::string times = text.empty() ? "R1//PT24H" : text;
  const std::size_t first = times.find('/');
  const std::size_t second = first == times.npos ? first : times.find('/', first + 1);
  if (second == times.npos) {
    to.schedule.times = times;  // An import must not turn it into a job that runs at once.
    return in.fatal("schedule", "has three parts, " + std::string(schedule_form));
  }
  if (times.starts_with("R0/")) {  // No repetition is left, so the job runs only on request.
    to.schedule.times = "R1/1970-01-01T00:00:00Z" + times.substr(second);
    return check_schedule(in, "schedule", to.schedule);
  }
  std::string begin = times.substr(first + 1, second - first - 1);
  if (begin.empty()) {
    if (!now) {
      const std::string what =
          "begins when the job is created; write a time, " + std::string(schedule_form);
      // An imported job without a schedule runs once, which is wrong if it shall repeat.
      return times.starts_with("R1/") ? in.refuse("schedule", what) : in.fatal("schedule", what);
    }
    // The first run must be after the schedule's creation.
    begin = schedules::iso_time(*now + std::chrono::seconds(2));
  } else if (!zone.name.empty() || !zone.offset.empty()) {
    begin = in_zone(begin, zone);
  }
  to.schedule.times = times.substr(0, first + 1) + begin + times.substr(second);
  check_schedule(in, "schedule", to.schedule);
  if (now) allow_late_start(in, *now, epsilon, to);
}

void read_command(JobFields& in, StageSpec& stage) {
  const std::string command = in.text("command");
  const bool is_shell = in.truth("shell", true);
  const std::vector<std::string> arguments = in.texts("arguments");
  if (command.starts_with("http://") || command.starts_with("https://")) {
    return in.fatal("command", "is a URL; add that to `fetch`, and write ./ and the file's name");
  }
  if (command.empty()) {
    if (stage.settings.image.empty()) in.refuse("command", "is missing");
    stage.command.argv = arguments;  // They go to the image's entrypoint.
    return;
  }
  if (is_shell) {
    stage.command.shell = command;
    if (!stage.settings.image.empty()) stage.settings.image_entrypoint = false;
    if (!arguments.empty()) in.note("arguments", "have no effect while `shell` is true");
  } else {
    stage.command.argv = {command};
    stage.command.argv.insert(stage.command.argv.end(), arguments.begin(), arguments.end());
  }
}

// Describes the container, the files and the constraints of a job as those of an app of Marathon.
Json app_of(JobFields& in, Findings& findings) {
  Json app = {{"portDefinitions", Json::array()}};
  if (in.has("container")) {
    FieldReader<container_fields> container(in, "container");
    const std::string type = upper_case(container.text("type", "DOCKER"));
    const std::string network = upper_case(container.text("network", "HOST"));
    const std::string name = container.text("networkName");
    app["container"] = {{"type", type}, {"docker", {{"image", container.text("image")}}}};
    if (network == "USER") {
      app["networks"] = Json::array({{{"mode", "container"}, {"name", name}}});
    } else {
      app["container"]["docker"]["network"] = network;
    }
    if (const Json* volumes = container.take("volumes")) app["container"]["volumes"] = *volumes;
    if (const Json* all = container.take("parameters")) {
      app["container"]["docker"]["parameters"] = *all;
    }
  }
  app["uris"] = in.texts("uris");
  app["fetch"] = Json::array();
  in.each("fetch", [&](const Json& item, const std::string& place) {
    if (!item.is_object()) return findings.push_back(fatal_finding(place, "is an object"));
    Json file = item;
    if (!file.contains("extract")) file["extract"] = false;
    app["fetch"].push_back(std::move(file));
  });
  app["constraints"] = Json::array();
  in.each("constraints", [&](const Json& item, const std::string& place) {
    if (!item.is_array() || item.size() != 3 || !item[1].is_string()) {
      return findings.push_back(
          fatal_finding(place, "has three parts, as in [\"rack\", \"EQUALS\", \"a\"]"));
    }
    Json constraint = item;
    if (constraint[1] == "EQUALS") constraint[1] = "IS";
    app["constraints"].push_back(std::move(constraint));
  });
  return app;
}

void read_surroundings(JobFields& in, const std::string& name, StageSpec& stage,
                       Findings& findings) {
  Findings found;
  const Json app = app_of(in, findings);
  ServiceSettings unused;
  marathon::Conversion to{.service = name, .stage = stage, .settings = unused, .findings = found};
  {
    FieldReader<marathon::app_fields> as_app(app, "", found);
    marathon::read_container(as_app, to);
    marathon::read_downloads(as_app, "fetch", to);
    marathon::read_constraints(as_app, to);
  }
  for (Finding& finding : found) {
    constexpr std::string_view inner = "/container/docker/";
    if (finding.place.starts_with(inner)) {
      finding.place.replace(0, inner.size(), "/container/");
    }
    findings.push_back(std::move(finding));
  }
}

void read_resources(JobFields& in, StageSpec& stage) {
  const auto set = [&](JobFields::Name field, const char* variable, double usual) {
    double amount = in.number(field, usual);
    if (amount < 0) in.refuse(field.view(), "is 0 or more");
    if (amount <= 0) amount = usual;  // As for Chronos.
    stage.resources.set(std::string(field.view()), Scalar::from_double(amount));
    stage.command.environment[variable] = marathon::marathon_number(amount);
  };
  set("cpus", "CHRONOS_RESOURCE_CPU", 0.1);
  set("mem", "CHRONOS_RESOURCE_MEM", 128);
  set("disk", "CHRONOS_RESOURCE_DISK", 256);
}

void read_variables(JobFields& in, const std::string& name, StageSpec& stage, Findings& findings) {
  auto& environment = stage.command.environment;
  environment["CHRONOS_JOB_NAME"] = name;
  environment["mesos_task_id"] = "$(CLUSTER_TASK)";
  if (const std::string owner = in.text("owner"); !owner.empty()) {
    environment["CHRONOS_JOB_OWNER"] = owner;
    in.note("owner", "gets no mail about failures; `cluster events` tells of them");
  }
  in.each("environmentVariables", [&](const Json& item, const std::string& place) {
    FieldReader<variable_fields> variable(item, place, findings);
    const std::string key = variable.text("name");
    if (key.empty()) variable.refuse("name", "is missing");
    environment.emplace(key, variable.text("value"));
  });
}

}  // namespace

ConvertedJob convert_job(const Json& job, std::optional<WallTime> now) {
  ConvertedJob result;
  JobFields in(job, "", result.findings);
  in.skip({"successCount", "errorCount", "lastSuccess", "lastError", "errorsSinceLastSuccess"});
  result.job.name = in.text("name");
  if (result.job.name.empty()) in.refuse("name", "is missing");
  StageSpec& stage = result.job.stages.emplace_back();
  stage.name = "main";
  read_schedule(in, now, result);
  if (result.schedule.times.empty()) result.schedule = {};
  result.is_disabled = in.truth("disabled", false);
  read_surroundings(in, result.job.name, stage, result.findings);
  read_command(in, stage);
  read_resources(in, stage);
  read_variables(in, result.job.name, stage, result.findings);
  if (std::string user = in.text("runAsUser"); !user.empty()) stage.settings.user = std::move(user);
  if (const double seconds = in.number("maxCompletionTime", 0); seconds > 0) {
    constexpr double seconds_max = 365.0 * 24 * 3600;
    stage.settings.time_max = std::chrono::ceil<std::chrono::seconds>(
        std::chrono::duration<double>(std::min(seconds, seconds_max)));
    in.note("maxCompletionTime",
            "is taken as seconds: an attempt is killed after " + to_text(stage.settings.time_max));
  }
  constexpr std::uint32_t usual_retries = 2;
  const std::uint32_t retries = in.whole("retries", usual_retries, 1'000'000'000);
  stage.attempts_max = std::min(retries, rules::attempts_limit - 1) + 1;
  return result;
}

std::string schedule_name(std::string_view job) {
  std::string name(job);
  for (char& c : name) {
    if (!rules::is_id(std::string_view(&c, 1)) && c != '.') c = '_';
  }
  return name;
}

}  // namespace cluster::chronos
