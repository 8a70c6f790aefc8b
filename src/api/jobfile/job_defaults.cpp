#include "api/jobfile/job_defaults.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

#include "api/calendar/times.hpp"
#include "api/jobfile/batch_settings.hpp"
#include "api/jobfile/volume_targets.hpp"
#include "api/model/host_privileges.hpp"
#include "api/model/service.hpp"
#include "base/task/task_disk.hpp"
#include "base/task/task_ports.hpp"
#include "base/task/usual_resources.hpp"
#include "cluster/text.hpp"

namespace cluster::jobfile {
namespace {

Result<void> complete_stage(StageSpec& stage) {
  const auto inputs = count_inputs(stage.settings);
  if (!inputs) return inputs.error();
  const auto tasks =
      stage.commands.empty() ? *inputs : static_cast<std::uint32_t>(stage.commands.size());
  if (tasks > 0 && stage.instances != 1 && stage.instances != tasks) {
    return Error{Errc::invalid_argument,
                 fmt::format("instances is {}, but the settings make {}; leave it out",
                             stage.instances, count_of(tasks, "task"))};
  }
  if (tasks > 0) stage.instances = tasks;
  if (stage.resources.empty()) stage.resources = stage.assumed_resources = usual_resources();
  // All machines must stop routing a published port to an instance before it ends.
  if (!stage.settings.network.publish.empty() && stage.settings.stop_delay == Duration()) {
    stage.settings.stop_delay = std::chrono::seconds(2);
  }
  add_host_ports(stage.settings.network, stage.resources);
  resolve_volume_targets(stage.settings);
  add_disk_of_volumes(stage.settings, stage.resources);
  return {};
}

TaskSettings as_confined_in_project(TaskSettings settings, bool keeps_network) {
  if (!settings.executor.empty()) return settings;
  settings.confined = true;
  NetworkMode& mode = settings.network.mode;
  if (!keeps_network && (mode == NetworkMode::host || mode == NetworkMode::bridge))
    mode = NetworkMode::cluster;
  return settings;
}

std::string problem_of_spec(JobSpec spec) {
  if (spec.id.empty()) spec.id = JobId("job");
  const bool is_service = spec.kind == JobKind::service;
  // A service may be deployed without instances.
  if (is_service) spec.stages.front().instances = std::max(spec.stages.front().instances, 1u);
  std::string problem = problem_before_admission(spec);
  if (problem.empty()) problem = problem_of(spec.service_settings);
  if (problem.empty())
    problem = problem_of_exposed_port(spec.service_settings, spec.stages.front());
  if (problem.empty()) problem = problem_of_ordered(spec.service_settings, spec.stages.front());
  spec.service_settings.notes.clear();  // Schedules have them too.
  if (problem.empty() && !is_service && spec.service_settings != ServiceSettings()) {
    problem = "service_settings are only for a job of kind service";
  }
  return problem;
}

}  // namespace

Result<JobSpec> normalize(JobSpec spec, WallTime now) {
  if (spec.stages.empty()) {
    return Error{Errc::invalid_argument,
                 "the job has no stage; add one with a command or an image"};
  }
  if (spec.stages.size() == 1 && spec.stages.front().name.empty())
    spec.stages.front().name = "main";
  for (StageSpec& stage : spec.stages) {
    const auto completed = complete_stage(stage);
    if (completed) continue;
    if (spec.stages.size() == 1) return completed.error();
    return Error{Errc::invalid_argument,
                 fmt::format("stage \"{}\": {}", stage.name, completed.error().context)};
  }
  const std::string deadline = spec.settings.deadline;
  if (auto set = set_settings(spec, spec.settings, spec.schedule.time_zone, now); !set)
    return std::move(set).error();
  if (std::string problem = problem_of_spec(spec); !problem.empty()) {
    return Error{Errc::invalid_argument, std::move(problem)};
  }
  spec.settings.deadline = deadline;
  if (spec.schedule.times.empty()) return spec;
  if (auto times = schedules::Times::parse(spec.schedule); !times) return std::move(times).error();
  return spec;
}

JobSpec stored_part(JobSpec spec) {
  spec.service_settings = {};
  spec.schedule = {};
  spec.upload_directory.clear();
  spec.warnings.clear();
  return spec;
}

void choose_network(TaskSettings& settings) {
  const auto& ports = settings.network.ports;
  const bool has_own = std::any_of(ports.begin(), ports.end(),
                                   [](const PortMapping& mapping) { return mapping.port != 0; });
  // The task network maps no ports of the machine, so a `host_port` needs the bridge.
  const bool is_open = std::ranges::any_of(ports, &PortMapping::host_port);
  if (has_own) settings.network.mode = is_open ? NetworkMode::bridge : NetworkMode::cluster;
  if (settings.network.internal || !settings.network.segments.empty() ||
      (ports.empty() && !settings.allow_from.empty())) {
    settings.network.mode = NetworkMode::cluster;
  }
  if (!settings.network.publish.empty() || !settings.network.aliases.empty() ||
      !settings.network.search.empty() || settings.network.route_unready) {
    settings.network.mode = NetworkMode::cluster;
  }
}

std::string problem_before_admission(const TaskSettings& settings, bool names_network_mode) {
  if (problem_of(settings).empty()) return {};
  return problem_of(as_confined_in_project(settings, names_network_mode));
}

std::string problem_before_admission(const JobSpec& job) {
  if (problem_of(job).empty()) return {};
  JobSpec admitted = job;
  for (StageSpec& stage : admitted.stages) {
    if (problem_of(stage.settings).empty()) continue;
    stage.settings = as_confined_in_project(stage.settings, asks_for_host_network(job, stage));
  }
  return problem_of(admitted);
}

WallTime system_time() {
  return std::chrono::floor<WallTime::duration>(std::chrono::system_clock::now());
}

}  // namespace cluster::jobfile
