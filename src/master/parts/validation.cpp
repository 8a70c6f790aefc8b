#include "master/parts/validation.hpp"

#include "api/model/holdings.hpp"
#include "api/model/job.hpp"
#include "api/wire/spec_codec.hpp"
#include "base/task/external_volumes.hpp"
#include "base/task/framework_names.hpp"
#include "base/task/spec_rules.hpp"
#include "base/task/task_settings_json.hpp"

namespace cluster::master {

constexpr std::size_t framework_info_max = 64u << 10;

std::string problem_of(const wire::RegisterAgentRequest& request) {
  std::size_t text = request.hostname.size() + request.isolation.size() +
                     request.endpoint.host.size() + request.version.size();
  for (const AgentFeature& one : request.features) text += one.name.size() + one.missing.size();
  for (const auto& [name, value] : request.attributes) text += name.size() + value.size();
  if (std::string problem = rules::problem_of_agent(request.agent.value(), request.total, text);
      !problem.empty()) {
    return problem;
  }
  if (auto problem = cluster::problem_of(request.network); !problem.empty()) return problem;
  Resources rest = request.total;
  for (const Reservation& one : request.reserved) {
    if (one.holders.size() != 1 || !one.holders.front().is_static || one.resources.empty()) {
      return "what an agent reserves is something, for one role";
    }
    if (std::string problem = registry::problem_of_holders(one.holders); !problem.empty()) {
      return problem;
    }
    if (!rest.contains(one.resources)) return "the agent reserves more than it has";
    rest -= one.resources;
  }
  return request.endpoint.port == 0 ? "the agent's endpoint has no port" : "";
}

std::string problem_of(const wire::Subscribe& call) {
  if (call.info.size() > framework_info_max) {
    return "the framework's info has " + std::to_string(call.info.size()) + " bytes; the most is " +
           std::to_string(framework_info_max);
  }
  const auto& [least, most] = call.offer_size;
  if (std::string problem = rules::problem_of_offer_size(least, most); !problem.empty()) {
    return problem;
  }
  return rules::problem_of_framework(call.framework.value(), call.name, call.role,
                                     call.failover_timeout);
}

std::string problem_of_launch(const TaskSpec& spec, const FrameworkId& framework,
                              const Resources& pool) {
  if (std::string problem = wire::problem_of(spec); !problem.empty()) return problem;
  if (spec.job && framework != jobs_framework()) {
    return "only the job scheduler's tasks belong to jobs";
  }
  if (!spec.job && spec.settings.project != project_of_framework(framework.value())) {
    return "project is set, but a framework's tasks are in its own project; leave it out";
  }
  if (spec.settings.network.mode == NetworkMode::cluster && framework != jobs_framework()) {
    return "network.mode is \"cluster\", which only the tasks of jobs can have; use \"bridge\"";
  }
  // The job scheduler follows these settings itself, and gives its tasks none of them.
  if (!spec.settings.placement.empty()) {
    return "placement is set, which only the tasks of jobs can have; choose among the offers by "
           "their attributes instead";
  }
  if (spec.settings.stop_delay > Duration::zero()) {
    return "stop_delay is set, which only the tasks of jobs can have; kill the task later instead";
  }
  const TaskSettings& settings = spec.settings;
  if (!settings.role.empty() || settings.task_class != TaskClass::standard ||
      settings.priority != 0 || settings.gang) {
    return "role, class, priority or gang is set, which only the tasks of jobs can have; a "
           "framework's tasks have its role";
  }
  if (settings.ordered) return "ordered is set, which only services can have";
  if (!is_default(settings) && settings != without_job_settings(settings)) {
    return "a setting for stages of batches is set (when, run_if, array, inputs, running_max, "
           "keep_going, retry_on, retry_delay or stage_time_max), which only jobs can have";
  }
  if (!spec.job) {
    if (auto problem = problem_of_external_writers(settings, 1); !problem.empty()) return problem;
  }
  if (spec.resources.empty()) return "a task needs resources, such as cpus:0.1;mem:32";
  if (!pool.contains(spec.resources)) {
    return "the task needs " + spec.resources.to_string() + ", the offers have " +
           (pool.empty() ? "nothing" : pool.to_string()) + " left";
  }
  return "";
}

}  // namespace cluster::master
