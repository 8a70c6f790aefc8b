#include "operator/lists/lists.hpp"

#include <algorithm>
#include <chrono>
#include <cmath>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/task/task_settings_fields.hpp"
#include "model/agent_resources.hpp"
#include "operator/json/json_parts.hpp"
#include "operator/lists/amounts.hpp"
#include "operator/lists/text.hpp"
#include "operator/queries/group_names.hpp"
#include "operator/queries/reach.hpp"
#include "operator/queries/standing.hpp"
#include "registry/state/holdings.hpp"

namespace cluster::operators {
namespace {

Cell number_cell(std::uint64_t number) { return Cell::number(static_cast<std::int64_t>(number)); }

std::string age_since(WallTime since, WallTime now) {
  return age_text(std::chrono::duration_cast<Duration>(std::max(now, since) - since));
}

Cell time_cell(WallTime at, WallTime now) { return {iso_text(at), age_since(at, now)}; }

// Shows the part of an agent's resources that is used.
Cell part_cell(Scalar used, Scalar total) {
  return Cell::real(total.to_double(), used.to_string() + "/" + total.to_string());
}

std::string problem_text(const std::vector<wire::AgentProblem>& problems) {
  std::string text;
  for (const wire::AgentProblem& problem : problems) {
    text += (text.empty() ? "" : "; ") + problem.message;
    if (problem.blocks_launches) text += " (no new tasks)";
  }
  return text;
}

Cell service_cell(const AgentRecord& agent, WallTime now) {
  if (agent.state == AgentRecord::State::gone) return "-";
  std::string service = registry::to_string(agent.service);
  if (!agent.maintenance || agent.maintenance->begins <= now) return service;
  const auto until = std::chrono::duration_cast<Duration>(agent.maintenance->begins - now);
  return {service, service + " (drained in " + age_text(until) + ")"};
}

Cell exit_cell(const TaskStatus& status) {
  if (!status.exit) return Cell::none();
  if (status.exit->signal != 0) {
    return Cell::number(128 + status.exit->signal, "signal " + std::to_string(status.exit->signal));
  }
  return Cell::number(status.exit->code);
}

Cell state_cell(const wire::TaskRow& row) {
  const TaskStatus& status = row.status;
  if (row.agent.empty() && !is_terminal(status.state)) return "waiting";
  const std::string state(to_string(status.state));
  return {state, status.ready == false ? state + ", not ready" : state};
}

std::string joined(const std::vector<std::string>& names) {
  std::string text;
  for (const std::string& name : names) text += (text.empty() ? "" : ",") + name;
  return text;
}

Cell truth_cell(const std::optional<bool>& value) {
  return value ? Cell::truth(*value) : Cell::none();
}

Json places_outside(const ServiceRecord& service) {
  const ExposeSettings* expose = exposure_of(service);
  return expose == nullptr ? Json::array() : Json(outside_places(*expose));
}

// Returns the services that this one depends on.
Json services_before(const ServiceRecord& service) {
  return service.versions.empty() ? Json::array()
                                  : Json(service.versions.back().settings.depends_on);
}

Json count_json(const wire::VersionCount& count) {
  return {{"version", count.version},
          {"wanted", count.wanted},
          {"running", count.running},
          {"ready", count.ready}};
}

// The columns of roles, classes and priorities. They have a heading only if some row has one.
class StandingColumns {
 public:
  void add(const wire::TaskStanding& one) {
    has_role_ = has_role_ || (!one.role.empty() && one.role != "*");
    has_class_ = has_class_ || !one.task_class.empty();
    has_priority_ = has_priority_ || one.priority != 0;
  }
  Column role() const { return {"role", has_role_ ? "ROLE" : ""}; }
  Column task_class() const { return {"class", has_class_ ? "CLASS" : ""}; }
  Column priority() const { return {"priority", has_priority_ ? "PRIORITY" : ""}; }

 private:
  bool has_role_ = false;
  bool has_class_ = false;
  bool has_priority_ = false;
};

Cell class_cell(const wire::TaskStanding& standing) {
  return standing.task_class.empty() ? Cell::none() : Cell(standing.task_class);
}

// Shows a part from 0 to 1 as "12.5%".
Cell share_cell(double share) {
  if (share < 0) return Cell::none();
  return Cell::real(share, Scalar::from_double(std::round(share * 1000) / 10).to_string() + "%");
}

Cell why_cell(const wire::TaskRow& row) {
  if (!row.why.empty()) return row.why;
  if (row.status.message.empty() || row.status.message == row.status.reason) {
    return row.status.reason;
  }
  if (row.status.reason.empty()) return row.status.message;
  return row.status.reason + ": " + row.status.message;
}

// Shows how many tasks of a batch have ended: "12/1000".
Cell tasks_cell(const JobRecord& job, const JobCount& count) {
  if (job.spec.kind == JobKind::service || count.total < 2) return number_cell(count.total);
  return Cell::number(
      static_cast<std::int64_t>(count.total),
      std::to_string(count.succeeded + count.failed) + "/" + std::to_string(count.total));
}

Cell message_cell(const JobRecord& job) {
  if (!job.message.empty() || job.waits_for.empty()) return job.message;
  std::vector<std::string> names;
  for (const JobId& id : job.waits_for) names.push_back(id.value());
  return {job.message, "waits for " + joined(names)};
}

}  // namespace

Listing list_of(const wire::AgentRows& agents, WallTime now) {
  const bool has_attributes = std::ranges::any_of(
      agents.rows, [](const wire::AgentRow& row) { return !row.record.attributes.empty(); });
  const bool has_reserved = std::ranges::any_of(
      agents.rows, [](const wire::AgentRow& row) { return !row.record.reservations.empty(); });
  Listing list({{"id", "AGENT"},
                {"hostname", "HOST"},
                {"endpoint", "ENDPOINT"},
                {"state", "STATE"},
                {"service", "SERVICE"},
                {"maintenance_begins", ""},
                {"maintenance_ends", ""},
                {"tasks", "TASKS"},
                {"cpus_used", ""},
                {"cpus", "CPUS"},
                {"mem_used", ""},
                {"mem", "MEM"},
                {"resources", ""},
                {"since", "SINCE"},
                {"isolation", "ISOLATION"},
                {"attributes", has_attributes ? "ATTRIBUTES" : ""},
                {"reserved", has_reserved ? "RESERVED" : ""},
                {"problem", "PROBLEM"}});
  for (const wire::AgentRow& row : agents.rows) {
    std::map<std::string, std::string> reserved;  // By role.
    for (const auto& [role, part] : sum_by_role(row.record.reservations, {})) {
      reserved[role] = part.to_string();
    }
    const AgentRecord& record = row.record;
    const bool is_away = record.state == AgentRecord::State::registered && !row.connected;
    const MaintenanceWindow window = record.maintenance.value_or(MaintenanceWindow{});
    list.add({record.id.value(), record.hostname, to_string(record.endpoint),
              is_away ? "disconnected" : registry::to_string(record.state),
              service_cell(record, now), iso_text(window.begins), iso_text(window.ends),
              Cell::number(row.tasks), Cell::real(row.used.cpus().to_double()),
              part_cell(row.used.cpus(), record.total.cpus()),
              Cell::real(row.used.mem().to_double()), part_cell(row.used.mem(), record.total.mem()),
              record.total.to_string(), time_cell(record.since, now), record.isolation,
              record.attributes, reserved, problem_text(row.problems)});
  }
  return list;
}

Listing features_of(const wire::AgentRows& agents) {
  Listing list(
      {{"agent", "AGENT"}, {"feature", "FEATURE"}, {"supported", "SUPPORTED"}, {"why", "WHY NOT"}});
  for (const wire::AgentRow& row : agents.rows) {
    for (const AgentFeature& one : row.features) {
      const bool is_there = one.missing.empty();
      list.add({row.record.id.value(), one.name, Cell::truth(is_there, is_there ? "yes" : "no"),
                one.missing});
    }
  }
  return list;
}

Listing list_of(const wire::FrameworkRows& frameworks, WallTime now) {
  Listing list({{"id", "FRAMEWORK"},
                {"name", "NAME"},
                {"role", "ROLE"},
                {"state", "STATE"},
                {"tasks", "TASKS"},
                {"resources", "USES"},
                {"since", "SINCE"}});
  for (const wire::FrameworkRow& row : frameworks.rows) {
    const FrameworkRecord& record = row.record;
    const bool is_removed = record.state == FrameworkRecord::State::removed;
    list.add({record.id.value(), record.name, record.role,
              is_removed      ? "removed"
              : row.connected ? "connected"
                              : "disconnected",
              Cell::number(row.tasks), row.used.to_string(), time_cell(record.since, now)});
  }
  return list;
}

Listing list_of(const wire::TaskRows& tasks, WallTime now) {
  StandingColumns columns;
  for (const wire::TaskRow& row : tasks.rows) columns.add(row.standing);
  Listing list({{"id", "TASK"},
                {"framework", ""},
                {"name", "NAME"},
                {"state", "STATE"},
                columns.role(),
                columns.task_class(),
                columns.priority(),
                {"exit", "EXIT"},
                {"job", ""},
                {"stage", ""},
                {"index", ""},
                {"attempt", ""},
                {"agent", ""},
                {"hostname", "HOST"},
                {"agent_endpoint", ""},
                {"resources", "RESOURCES"},
                {"launched", "AGE"},
                {"updated", ""},
                {"reason", ""},
                {"why", "WHY"},
                {"healthy", ""},
                {"ready", ""}});
  for (const wire::TaskRow& row : tasks.rows) {
    const TaskStatus& status = row.status;
    const auto of_job = [&](std::uint32_t JobRef::*field) {
      return row.job ? Cell::number((*row.job).*field) : Cell::none();
    };
    list.add({row.key.task.value(),
              row.key.framework.value(),
              row.name,
              state_cell(row),
              row.standing.role,
              class_cell(row.standing),
              number_cell(row.standing.priority),
              exit_cell(status),
              row.job ? Cell(row.job->job.value()) : Cell::none(),
              of_job(&JobRef::stage),
              of_job(&JobRef::index),
              of_job(&JobRef::attempt),
              row.agent.value(),
              row.hostname,
              row.agent_endpoint.port == 0 ? "" : to_string(row.agent_endpoint),
              row.resources.to_string(),
              row.launched_at == WallTime{} ? Cell::none() : time_cell(row.launched_at, now),
              status.at == WallTime{} ? Cell::none() : Cell(iso_text(status.at)),
              status.reason,
              why_cell(row),
              truth_cell(status.healthy),
              truth_cell(status.ready)});
  }
  return list;
}

Listing list_of(const wire::JobRows& jobs, WallTime now) {
  std::vector<JobCount> counts;
  for (const JobRecord& job : jobs.jobs) counts.push_back(count_tasks(job));
  return list_of(jobs, counts, now);
}

Listing list_of(const wire::JobRows& jobs, const std::vector<JobCount>& counts, WallTime now) {
  std::vector<wire::TaskStanding> standings;
  StandingColumns columns;
  for (const JobRecord& job : jobs.jobs) columns.add(standings.emplace_back(standing_of(job.spec)));
  Listing list({{"id", "JOB"},
                {"name", "NAME"},
                {"kind", "KIND"},
                columns.role(),
                columns.task_class(),
                columns.priority(),
                {"state", "STATE"},
                {"tasks", "TASKS"},
                {"waiting", "WAITING"},
                {"launched", "LAUNCHED"},
                {"succeeded", "SUCCEEDED"},
                {"failed", "FAILED"},
                {"launches", ""},
                {"failures", "FAILURES"},
                {"losses", "LOSSES"},
                {"submitted", "AGE"},
                {"ended", ""},
                {"message", "MESSAGE"}});
  std::vector<const JobRecord*> sorted;
  for (const JobRecord& job : jobs.jobs) sorted.push_back(&job);
  std::ranges::stable_sort(sorted, std::greater{},
                           [](const auto* job) { return job->submitted_at; });
  for (const JobRecord* job : sorted) {
    const auto index = static_cast<std::size_t>(job - jobs.jobs.data());
    const JobCount& count = counts[index];
    const wire::TaskStanding& standing = standings[index];
    list.add({job->spec.id.value(), job->spec.name,
              job->spec.kind == JobKind::service ? "service" : "batch", standing.role,
              class_cell(standing), number_cell(standing.priority),
              std::string(to_string(job->state)), tasks_cell(*job, count),
              number_cell(is_terminal(job->state) ? 0 : count.waiting), number_cell(count.launched),
              number_cell(count.succeeded), number_cell(count.failed), number_cell(count.launches),
              number_cell(count.failures), number_cell(count.losses),
              time_cell(job->submitted_at, now),
              job->ended_at == WallTime{} ? Cell::none() : Cell(iso_text(job->ended_at)),
              message_cell(*job)});
  }
  return list;
}

Listing list_of(const wire::ServiceRows& services, WallTime now) {
  StandingColumns columns;
  for (const wire::ServiceRow& row : services.rows) columns.add(row.standing);
  Listing list({{"name", "SERVICE"},
                columns.role(),
                columns.task_class(),
                columns.priority(),
                {"version", "VERSION"},
                {"instances", "WANTED"},
                {"running", "RUNNING"},
                {"ready", "READY"},
                {"deployment", "DEPLOYMENT"},
                {"since", "SINCE"},
                {"message", "MESSAGE"},
                {"next", ""},
                {"counts", ""},
                {"exposed", ""},
                {"depends_on", ""}});
  for (const wire::ServiceRow& row : services.rows) {
    const ServiceRecord& service = row.record;
    std::uint32_t running = 0, ready = 0;
    for (const wire::VersionCount& count : row.counts) {
      running += count.running;
      ready += count.ready;
    }
    const std::optional<ServiceDeployment>& deployment = service.deployment;
    const bool is_active = deployment && !has_ended(deployment->state);
    // No version serves before the first deployment has succeeded.
    std::string version = service.current == 0 ? "" : std::to_string(service.current);
    if (is_active) version += (version.empty() ? "" : " -> ") + std::to_string(deployment->to);
    list.add({service.name, row.standing.role, class_cell(row.standing),
              number_cell(row.standing.priority),
              Cell::number(service.current, version.empty() ? "-" : version),
              Cell::number(service.instances), Cell::number(running), Cell::number(ready),
              service.is_stopping ? Cell("removing")
              : deployment        ? Cell(std::string(to_string(deployment->state)))
                                  : Cell::none(),
              deployment ? time_cell(is_active ? deployment->started_at : deployment->ended_at, now)
                         : Cell::none(),
              deployment ? deployment->message : "",
              is_active ? Cell::number(deployment->to) : Cell::none(),
              Cell::structure(text_of(list_json(row.counts, count_json))),
              Cell::structure(text_of(places_outside(service))),
              Cell::structure(text_of(services_before(service)))});
  }
  return list;
}

namespace {

// Returns the schedules whose next successful run this one waits for.
std::vector<std::string> awaited_by(const ScheduleRecord& schedule) {
  std::vector<std::string> names;
  for (const FollowedSchedule& other : schedule.followed) {
    if (other.ready == WallTime() && !schedule.is_paused) names.push_back(other.name);
  }
  return names;
}

// "in 2h", "after extract, load", "paused" or "-".
Cell next_run_cell(const wire::ScheduleRow& row, WallTime now) {
  if (row.next != WallTime()) {
    const auto until = std::chrono::duration_cast<Duration>(std::max(row.next, now) - now);
    return {iso_text(row.next), "in " + age_text(until)};
  }
  std::string text;
  for (const std::string& name : awaited_by(row.record)) {
    text += (text.empty() ? "after " : ", ") + name;
  }
  if (text.empty()) text = row.record.is_paused ? "paused" : "-";
  return Cell::none(std::move(text));
}

}  // namespace

Listing list_of(const wire::ScheduleRows& schedules, WallTime now) {
  Listing list({{"name", "SCHEDULE"},
                {"schedule", "TIMES"},
                {"time_zone", "TIME ZONE"},
                {"last_run", "LAST RUN"},
                {"last_state", "STATE"},
                {"next", "NEXT"},
                {"message", "MESSAGE"},
                {"missed", ""},
                {"overlap", ""},
                {"paused", ""},
                {"waiting", ""},
                {"waits_for", ""},
                {"coming", ""}});
  for (const wire::ScheduleRow& row : schedules.rows) {
    const ScheduleRecord& schedule = row.record;
    const ScheduleSettings& settings = schedule.settings;
    list.add({schedule.name, settings.times,
              Cell(settings.time_zone.empty() ? "UTC" : settings.time_zone),
              schedule.runs.empty() ? Cell::none() : Cell(schedule.runs.back()),
              row.last_state.empty() ? Cell::none() : Cell(row.last_state), next_run_cell(row, now),
              schedule.message, std::string(word_of(settings.missed)),
              std::string(word_of(settings.overlap)), Cell::truth(schedule.is_paused),
              Cell::number(static_cast<std::int64_t>(schedule.waiting.size())),
              Cell::structure(text_of(Json(awaited_by(schedule)))),
              Cell::structure(text_of(list_json(row.coming, iso_text)))});
  }
  return list;
}

Listing versions_of(const ServiceRecord& service, WallTime now) {
  Listing list({{"version", "VERSION"},
                {"state", "STATE"},
                {"job", "JOB"},
                {"deployed", "DEPLOYED"},
                {"by", "BY"},
                {"images", "IMAGES"}});
  for (const ServiceVersion& version : service.versions) {
    std::string images;
    for (const auto& [name, digest] : version.images) {
      images += (images.empty() ? "" : " ") + name + "@" + digest;
    }
    const bool is_next = service.deployment && !has_ended(service.deployment->state) &&
                         service.deployment->to == version.number;
    list.add({Cell::number(version.number),
              version.number == service.current ? "current"
              : is_next                         ? "being deployed"
                                                : std::string(to_string(version.outcome)),
              version.job, time_cell(version.deployed_at, now), version.by, images});
  }
  return list;
}

Listing list_of(const wire::RoleRows& roles) {
  Listing list({{"name", "ROLE"},
                {"weight", "WEIGHT"},
                {"frameworks", "FRAMEWORKS"},
                {"tasks", "TASKS"},
                {"guarantee", "GUARANTEE"},
                {"limit", "LIMIT"},
                {"used", "USES"},
                {"share", "SHARE"}});
  for (const wire::RoleRow& row : roles.rows) {
    const Scalar weight = row.record.weight;
    list.add({row.record.name, Cell::real(weight.to_double(), weight.to_string()),
              Cell::number(row.frameworks), Cell::number(row.tasks),
              amounts_text(row.record.guarantee), amounts_text(row.record.limit),
              row.used.to_string(), share_cell(row.share)});
  }
  return list;
}

Listing quotas_of(const wire::RoleRows& roles) {
  const bool has_importance = std::ranges::any_of(roles.rows, [](const wire::RoleRow& row) {
    return row.record.importance != ImportanceLimit();
  });
  Listing list({{"role", "ROLE"},
                {"guarantee", "GUARANTEE"},
                {"limit", "LIMIT"},
                {"class_max", has_importance ? "CLASS MAX" : ""},
                {"priority_max", has_importance ? "PRIORITY MAX" : ""},
                {"used", "USES"},
                {"share", "SHARE"}});
  for (const wire::RoleRow& row : roles.rows) {
    const ImportanceLimit& most = row.record.importance;
    const bool has_class = most.task_class != TaskClass::standard;
    list.add({row.record.name, amounts_text(row.record.guarantee), amounts_text(row.record.limit),
              has_class ? Cell(std::string(word_of(most.task_class))) : Cell::none(),
              most.has_priority ? number_cell(most.priority) : Cell::none(), row.used.to_string(),
              share_cell(row.share)});
  }
  return list;
}

Listing list_of(const wire::SecretRows& secrets, WallTime now) {
  Listing list({{"name", "SECRET"},
                {"bytes", "BYTES"},
                {"set", "AGE"},
                {"set_by", "SET BY"},
                {"key", "KEY"}});
  for (const SecretRecord& row : secrets.rows) {
    list.add(
        {row.name, number_cell(row.size), time_cell(row.set_at, now), row.set_by, row.value.key});
  }
  return list;
}

Listing list_of(const wire::AuditRows& audit) {
  const bool has_refusals =
      std::ranges::any_of(audit.rows, [](const AuditRecord& row) { return !row.refused.empty(); });
  Listing list({{"at", "WHEN"},
                {"position", ""},
                {"who", "WHO"},
                {"from", "FROM"},
                {"what", "WHAT"},
                {"refused", has_refusals ? "REFUSED" : ""}});
  for (const AuditRecord& row : audit.rows) {
    list.add({iso_text(row.at), number_cell(row.position), row.who, row.from, row.what,
              row.refused.empty() ? Cell::none("") : Cell(row.refused)});
  }
  return list;
}

Listing grants_of(const wire::AccessRows& access, WallTime now) {
  Listing list({{"principal", "WHO"},
                {"rights", "RIGHTS"},
                {"role", "ROLE"},
                {"job", "JOB"},
                {"users", "USERS"},
                {"set", "AGE"},
                {"set_by", "SET BY"},
                {"id", ""}});
  for (const GrantRecord& grant : access.grants) {
    list.add({shown_name(grant.principal), joined(grant.rights), grant.role, grant.job,
              joined(grant.users), time_cell(grant.set_at, now), grant.set_by, grant.id});
  }
  return list;
}

Listing tokens_of(const wire::AccessRows& access, WallTime now) {
  Listing list({{"id", "TOKEN"},
                {"principal", "WHO"},
                {"groups", "GROUPS"},
                {"expires", "EXPIRES"},
                {"made", "AGE"},
                {"made_by", "MADE BY"},
                {"description", "DESCRIPTION"}});
  for (const TokenRecord& token : access.tokens) {
    const std::string expires = iso_text(token.expires_at);
    std::vector<std::string> groups;
    for (const std::string& group : token.groups) groups.push_back(shown_name(group));
    list.add({token.id, token.principal, joined(groups),
              Cell(expires, token.expires_at <= now ? "expired" : expires),
              time_cell(token.made_at, now), token.made_by, token.description});
  }
  return list;
}

}  // namespace cluster::operators
