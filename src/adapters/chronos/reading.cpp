#include "adapters/chronos/reading.hpp"

#include <algorithm>
#include <utility>

#include "adapters/marathon/team_scope.hpp"
#include "api/calendar/times.hpp"
#include "api/lists/text.hpp"
#include "api/model/hidden_values.hpp"
#include "base/text/lower_case.hpp"
#include "base/text/parse.hpp"
#include "cluster/project_names.hpp"
#include "master/controllers/schedules/changes.hpp"
#include "master/state/access_objects.hpp"

namespace cluster::chronos {
namespace {

// The values that Chronos assumes where a definition says nothing. Clients read some of them
// always.
const Json& usual_fields() {
  static const Json fields = {{"arguments", Json::array()},
                              {"async", false},
                              {"command", ""},
                              {"concurrent", false},
                              {"constraints", Json::array()},
                              {"cpus", 0.1},
                              {"dataProcessingJobType", false},
                              {"description", ""},
                              {"disk", 256},
                              {"environmentVariables", Json::array()},
                              {"epsilon", "PT60S"},
                              {"executor", ""},
                              {"executorFlags", ""},
                              {"fetch", Json::array()},
                              {"highPriority", false},
                              {"mem", 128},
                              {"owner", ""},
                              {"ownerName", ""},
                              {"retries", 2},
                              {"runAsUser", ""},
                              {"scheduleTimeZone", ""},
                              {"shell", true},
                              {"softError", false},
                              {"uris", Json::array()}};
  return fields;
}

Json stored_definition(const ScheduleRecord& record) {
  const auto note = record.notes.find(job_note);
  auto stored = note == record.notes.end() ? Result<Json>(Json()) : parse_json(note->second);
  return stored && stored->is_object() ? *std::move(stored) : Json();
}

// Describes a schedule that was not created through this API.
Json derived_definition(const ScheduleRecord& record) {
  Json definition = {{"name", record.name}};
  const auto job = schedules::job_of(record);
  if (!job || job->stages.empty()) return definition;
  const StageSpec& stage = job->stages.front();
  const Command& command = stage.commands.empty() ? stage.command : stage.commands.front();
  if (command.argv.empty()) {
    definition["command"] = command.shell;
  } else {
    definition["command"] = command.argv.front();
    definition["arguments"] =
        Json(std::vector<std::string>(command.argv.begin() + 1, command.argv.end()));
    definition["shell"] = false;
  }
  for (const char* name : {"cpus", "mem", "disk"}) {
    definition[name] = stage.resources.scalar(name).to_double();
  }
  definition["retries"] = stage.attempts_max - 1;
  definition["concurrent"] = record.settings.overlap == RunOverlap::allow;
  return definition;
}

ListedJob listed(const ScheduleRecord& record) {
  ListedJob job{.name = job_of_schedule(record),
                .definition = stored_definition(record),
                .is_disabled = record.is_paused,
                .is_waiting = !record.waiting.empty()};
  if (job.definition.is_null()) job.definition = derived_definition(record);
  for (const FollowedSchedule& other : record.followed) job.parents.push_back(other.name);
  if (!job.parents.empty()) return job;
  job.definition.emplace("schedule", record.settings.times);
  job.definition.emplace("scheduleTimeZone", record.settings.time_zone);
  return job;
}

void count_run(const JobRecord& run, ListedJob& job) {
  if (!is_terminal(run.state)) {
    ++job.running;
  } else if (run.state == JobState::succeeded) {
    ++job.successes;
    job.last_success = std::max(job.last_success, run.ended_at);
  } else {
    ++job.failures;
    job.last_failure = std::max(job.last_failure, run.ended_at);
  }
}

const char* status_of(const ListedJob& job) {
  if (job.successes + job.failures == 0) return "fresh";
  return job.last_success > job.last_failure ? "success" : "failure";
}

std::string state_of(const ListedJob& job) {
  if (job.running > 0) return std::to_string(job.running) + " running";
  return job.is_waiting ? "queued" : "idle";
}

// Anybody may have written the name.
std::string name_in_graph(std::string name) {
  std::ranges::replace_if(
      name, [](unsigned char c) { return c < ' ' || c == ',' || c == '"' || c == '\\'; }, '_');
  return name;
}

// Spreadsheets run a cell that begins like a formula, and some also begin a cell after a semicolon.
std::string name_in_csv(const std::string& name) {
  std::string cell;
  bool is_at_start = true;
  for (const char c : name_in_graph(name)) {
    if (is_at_start && (c == '=' || c == '+' || c == '-' || c == '@')) cell += '\'';
    cell += c;
    is_at_start = c == ';' || (is_at_start && c == ' ');
  }
  return cell;
}

// Calls `use(parent, child)` with their places in the list. Jobs that it lacks have no links.
void each_link(const std::vector<ListedJob>& jobs, auto use) {
  std::map<std::string_view, std::size_t> places;
  for (std::size_t i = 0; i < jobs.size(); ++i) places.emplace(jobs[i].name, i);
  for (std::size_t i = 0; i < jobs.size(); ++i) {
    for (const std::string& parent : jobs[i].parents) {
      const auto place = places.find(parent);
      if (place != places.end()) use(place->second, i);
    }
  }
}

}  // namespace

std::string job_of_schedule(const ScheduleRecord& record) {
  const Json definition = stored_definition(record);
  const Json& name = field_in(definition, "name");
  return name.is_string() ? name.get<std::string>() : std::string(unqualified_name(record.name));
}

std::vector<ListedJob> list_jobs(const operators::View& view, const registry::CallerRights& rights,
                                 const std::string& project) {
  std::vector<ListedJob> jobs;
  std::map<std::string, std::size_t, std::less<>> places;  // By the schedule's name.
  for (const auto& record : documents::schedules.all(view.state)) {
    if (!rights.allows(Right::view, registry::object_of(*record))) continue;
    // The default project also lists the schedules that job files have made in other projects.
    const bool is_own = is_in_project(project, record->name);
    if (!is_own && project != marathon::every_project &&
        (!project.empty() || record->notes.contains(job_note)))
      continue;
    places.emplace(record.key(), jobs.size());
    jobs.push_back(listed(*record));
    if (!rights.allows(Right::exec, registry::object_of(*record))) {
      Json& definition = jobs.back().definition;
      const auto hidden = parse_json(json_without_values(printed(definition)));
      definition = hidden ? *hidden : Json::object();
    }
    if (const std::string its(project_of_name(record->name)); !is_own && !its.empty())
      jobs.back().name.insert(0, its + project_separator);
  }
  for (ListedJob& job : jobs) {
    for (std::string& parent : job.parents) {
      const auto place = places.find(parent);
      if (place != places.end()) parent = jobs[place->second].name;
    }
  }
  const auto each_run = [&](auto use) {
    for (const auto& [id, run] : view.state.jobs) {
      const std::string_view name = id.value();
      const auto place = places.find(name.substr(0, name.rfind('.')));
      if (place == places.end() || !schedules::time_of_run(place->first, name)) continue;
      use(run, jobs[place->second]);
    }
  };
  each_run(count_run);
  each_run([](const JobRecord& run, ListedJob& job) {
    const bool has_failed = run.state == JobState::failed || run.state == JobState::stopped;
    if (has_failed && run.ended_at > job.last_success) ++job.failures_since;
  });
  return jobs;
}

Json job_page(const ListedJob& job) {
  Json page = usual_fields();
  page.update(job.definition);
  page["name"] = job.name;
  if (!job.parents.empty()) page["parents"] = job.parents;
  page["disabled"] = job.is_disabled;
  page["successCount"] = job.successes;
  page["errorCount"] = job.failures;
  page["errorsSinceLastSuccess"] = job.failures_since;
  page["lastSuccess"] = operators::iso_text(job.last_success);
  page["lastError"] = operators::iso_text(job.last_failure);
  return page;
}

Json summary_page(const std::vector<ListedJob>& jobs) {
  Json rows = Json::array();
  for (const ListedJob& job : jobs) {
    rows.push_back({{"name", job.name},
                    {"status", status_of(job)},
                    {"state", state_of(job)},
                    {"schedule", job.definition.value("schedule", Json(""))},
                    {"parents", job.parents},
                    {"disabled", job.is_disabled}});
  }
  return {{"jobs", std::move(rows)}};
}

std::string graph_text(const std::vector<ListedJob>& jobs) {
  std::string text;
  for (const ListedJob& job : jobs) {
    text += "node," + name_in_csv(job.name) + "," + status_of(job) + "," + state_of(job) + "\n";
  }
  each_link(jobs, [&](std::size_t parent, std::size_t child) {
    text += "link," + name_in_csv(jobs[parent].name) + "," + name_in_csv(jobs[child].name) + "\n";
  });
  return text;
}

std::string graph_in_dot(const std::vector<ListedJob>& jobs) {
  std::string text = "digraph G {\n";
  for (std::size_t i = 0; i < jobs.size(); ++i) {
    text += "  " + std::to_string(i + 1) + " [ label=\"" + name_in_graph(jobs[i].name) + "\" ];\n";
  }
  each_link(jobs, [&](std::size_t parent, std::size_t child) {
    text += "  " + std::to_string(parent + 1) + " -> " + std::to_string(child + 1) + ";\n";
  });
  return text + "}\n";
}

std::vector<ListedJob> search_jobs(std::vector<ListedJob> jobs,
                                   const std::map<std::string, std::string>& parameters) {
  const auto wanted = [&](const char* name) {
    const auto found = parameters.find(name);
    return found == parameters.end() ? std::string() : lower_case(found->second);
  };
  const auto number = [&](const char* name, std::size_t otherwise) {
    const std::string given = wanted(name);
    std::string_view text = given;
    return take_number<std::size_t>(text).value_or(otherwise);
  };
  const std::string name = wanted("name");
  const std::string command = wanted("command");
  const std::string any = wanted("any");
  std::erase_if(jobs, [&](const ListedJob& job) {
    const std::string its_name = lower_case(job.name);
    const std::string its_command = lower_case(text_in(job.definition, "command"));
    const auto has = [](const std::string& text, const std::string& part) {
      return text.find(part) != text.npos;
    };
    return !has(its_name, name) || !has(its_command, command) ||
           (!has(its_name, any) && !has(its_command, any));
  });
  constexpr std::size_t usual_limit = 10;
  const std::size_t first = std::min(number("offset", 0), jobs.size());
  const std::size_t count = std::min(number("limit", usual_limit), jobs.size() - first);
  jobs.erase(jobs.begin(), jobs.begin() + static_cast<std::ptrdiff_t>(first));
  jobs.resize(count);
  return jobs;
}

}  // namespace cluster::chronos
