#include "master/jobs/task.hpp"

#include <algorithm>
#include <map>
#include <set>

#include "api/model/host_ports.hpp"
#include "api/model/importance.hpp"
#include "api/model/job_graph.hpp"
#include "api/model/service.hpp"
#include "api/model/service_volumes.hpp"
#include "api/model/stage_results.hpp"
#include "api/model/task_class.hpp"
#include "base/check.hpp"
#include "base/task/check_label.hpp"
#include "base/task/extra_ports.hpp"
#include "base/task/once_label.hpp"
#include "base/task/spec_rules.hpp"
#include "base/task/task_needs.hpp"
#include "base/task/task_ports.hpp"
#include "base/text/json_writer.hpp"
#include "cluster/project_names.hpp"
#include "cluster/text.hpp"
#include "master/state/task_inputs.hpp"

namespace cluster::jobs {
namespace {

// A task's launch contains them, and must fit an entry of the log.
constexpr std::size_t results_size_max = 256u << 10;

// Returns the text of the only task, or a JSON list of the texts of all. Empty: there is none, or
// they are too long for a variable.
std::string results_of(const JobTasks& tasks) {
  constexpr std::size_t variable_size_max = 64u << 10;
  constexpr std::size_t item_size_min = 3;  // "",
  if (tasks.size() == 1) return std::string(tasks.front().output->result.view());
  if (tasks.size() > variable_size_max / item_size_min) return {};
  std::string text;
  JsonWriter writer(text);
  bool has_results = false;
  writer.open_array();
  for (const JobTask& task : tasks) {
    has_results |= !task.output->result.empty();
    writer.value(task.output->result.view());
    if (text.size() > variable_size_max) return {};
  }
  writer.close_array();
  return has_results ? text : "";
}

bool has_any_result(const JobTasks& tasks) {
  bool is_found = false;
  tasks.for_each_run([&](std::size_t, std::size_t, const JobTask& task) {
    is_found = is_found || !task.output->result.empty();
  });
  return is_found;
}

void add_stage_files(TaskSpec& task, const JobRecord& record, std::uint32_t number,
                     const ClusterState& state) {
  const JobSpec& job = record.spec;
  const StageSpec& stage = job.stages[number];
  const JobTasks& tasks = record.tasks[number];
  for (std::uint32_t i = 0; i < tasks.size(); ++i) {
    if (!tasks[i].output->agent) continue;
    const bool is_lost = !registry::has_reachable_outputs(state, tasks[i]);
    if (is_lost && starts_without_lost_inputs(record, task.job->stage)) continue;
    // Without an address the copy fails at once, and the outputs are computed again.
    const AgentRecord* agent = is_lost ? nullptr : state.find(tasks[i].output->agent);
    StageFiles files{.task = task_id_of(job, {job.id, number, i, tasks[i].attempt}).value(),
                     .agent = agent == nullptr ? "" : to_string(agent->endpoint),
                     .path = "inputs/" + stage.name};
    // An array of one task has both paths.
    if (tasks.size() == 1) task.settings.files_from.push_back(files);
    files.path += "/" + std::to_string(i);
    if (tasks.size() > 1 || is_array(stage)) task.settings.files_from.push_back(std::move(files));
  }
}

void label_check_host(TaskSpec& task, const Endpoint& agent) {
  const auto uses_network = [](const std::vector<HealthCheck>& checks) {
    return std::ranges::any_of(
        checks, [](const HealthCheck& check) { return check.kind != CheckKind::command; });
  };
  if (uses_network(task.settings.checks) ||
      std::ranges::any_of(task.settings.containers, uses_network, &TaskContainer::checks))
    task.labels[check_host_label] = agent.host == "localhost" ? "127.0.0.1" : agent.host;
}

void label_private_ports(TaskSpec& task, const StageSpec& stage) {
  const NetworkSettings& network = task.settings.network;
  if (!is_private_network(network.mode) || network.ports.empty()) return;
  const auto machine = mapped_ports(task.resources, network, network.ports.size());
  std::vector<PortMapping> closed;
  for (std::size_t i = 0; i < machine.size(); ++i) {
    const auto port = static_cast<std::uint16_t>(machine[i]);
    if (is_private_port(stage, port, network.ports[i]))
      closed.push_back({.port = port, .protocol = network.ports[i].protocol});
  }
  task.labels[private_ports_label] = extra_ports_text(closed);
}

void label_served_ports(TaskSpec& task, const JobSpec& job, const ClusterState& state) {
  if (job.service.empty()) return;
  const auto service = documents::services.find(state, job.service);
  const ServiceVersion* version = service ? find_version(*service, job.version) : nullptr;
  std::vector<ExposeSettings> routes;
  if (version != nullptr) routes = ingress_routes(version->settings);
  std::string ports = served_ports_of(task.settings, task.resources, routes);
  if (!ports.empty()) task.labels[served_ports_label] = std::move(ports);
}

}  // namespace

std::string task_name_of(const JobSpec& job, const StageSpec& stage) {
  std::string name = job.name.empty() ? job.id.value() : job.name;
  if (job.stages.size() == 1) return name;
  const std::size_t room = rules::text_length_max - stage.name.size() - 1;
  if (name.size() > room) {
    std::size_t end = room;
    // Do not cut a UTF-8 character.
    while (end > 0 && (static_cast<unsigned char>(name[end]) & 0xc0) == 0x80) --end;
    name.resize(end);
  }
  return name + "/" + stage.name;
}

TaskSpec task_of(const JobSpec& job, const JobRef& ref) {
  CLUSTER_CHECK(ref.stage < job.stages.size(), "a instance belongs to a stage", job.id);
  const StageSpec& stage = job.stages[ref.stage];
  TaskSpec task;
  task.id = task_id_of(job, ref);
  task.name = task_name_of(job, stage);
  task.command = stage.command;
  if (ref.index < stage.commands.size()) {
    const Command& own = stage.commands[ref.index];
    task.command.argv = own.argv;
    task.command.shell = own.shell;
    for (const auto& [name, value] : own.environment) task.command.environment[name] = value;
  }
  auto& environment = task.command.environment;
  environment["CLUSTER_JOB"] = job.id.value();
  if (!stage.settings.project.empty()) environment["CLUSTER_PROJECT"] = stage.settings.project;
  environment["CLUSTER_STAGE"] = stage.name;
  environment["CLUSTER_TASK"] = task.id.value();
  environment["CLUSTER_INDEX"] = std::to_string(ref.index);
  environment["CLUSTER_INSTANCES"] = std::to_string(stage.instances);
  environment["CLUSTER_ATTEMPT"] = std::to_string(ref.attempt);
  if (is_array(stage)) environment["CLUSTER_INPUT"] = input_of(stage, ref.index);
  if (!job.service.empty()) {
    environment["CLUSTER_SERVICE"] = unqualified_name(job.service);
    environment["CLUSTER_VERSION"] = std::to_string(job.version);
  }
  task.resources = stage.resources;
  task.kill_grace = stage.kill_grace;
  task.settings = without_job_settings(stage.settings);
  task.settings.volumes = mounts_of(stage.settings, job.service, ref.index);
  // An earlier leader may have accepted this in a batch.
  if (job.kind != JobKind::service) task.settings.keep_files = false;
  task.labels = {{"job", job.id.value()}, {"stage", stage.name}};
  const TaskClass task_class = importance_of_running(job, ref.stage).task_class;
  if (task_class != TaskClass::production) task.labels[task_class_label] = word_of(task_class);
  if (stage.settings.at_most_once) task.labels[once_label] = "true";
  task.job = ref;
  task.job_role = role_of(job);
  if (task.job_role.empty()) task.job_role.push_back('*');
  return task;
}

void add_outputs(TaskSpec& task, const JobRecord& record, const std::vector<std::size_t>& stages,
                 const ClusterState& state, const std::vector<AgentFeature>* features) {
  if (stages.empty()) return;
  const JobSpec& job = record.spec;
  const bool has_files = features != nullptr && unmet_need({"results_from"}, *features).empty();
  constexpr std::size_t names_size = 64;  // The rest of a variable, beside the stage's name.
  // Failure hooks and stored jobs may follow both "a-b" and "a_b". These get only files.
  std::map<std::string, std::set<std::size_t>> writers;
  for (const std::size_t number : stages) {
    if (has_files && has_any_result(record.tasks[number]))
      writers[result_variable_of(job.stages[number].name)].insert(number);
  }
  std::size_t size = 0;
  for (const std::size_t number : stages) {
    const auto stage = static_cast<std::uint32_t>(number);
    const std::string& name = job.stages[stage].name;
    const JobTasks& tasks = record.tasks[stage];
    std::string results = results_of(tasks);
    const std::size_t more = names_size + name.size() + results.size();
    if (!results.empty() && size + more <= results_size_max &&
        writers[result_variable_of(name)].size() < 2) {
      size += more;
      StageResults file{.stage = name,
                        .variable = result_variable_of(name),
                        .wrap = tasks.size() == 1 && is_array(job.stages[stage])};
      task.command.environment[file.variable] = std::move(results);
      if (has_files) task.settings.results_from.push_back(std::move(file));
    } else if (has_any_result(tasks)) {
      // An agent that cannot make the file rejects the task instead of running it without results.
      task.settings.results_from.push_back({.stage = name});
    }
    if (!job.stages[stage].settings.outputs.empty()) add_stage_files(task, record, stage, state);
  }
}

bool needs_router(const JobRecord& job, const StageSpec& stage, const AgentRecord& agent) {
  const NetworkSettings& network = stage.settings.network;
  return job.has_safe_defaults && network.mode == NetworkMode::bridge &&
         is_local_network(agent.network) && !is_loopback(agent.endpoint) &&
         count_ports(stage.resources) < network.ports.size() &&
         std::ranges::any_of(network.ports, [&](const PortMapping& one) {
           return is_private_port(stage, one.host_port, one);
         });
}

void protect_ports(TaskSpec& task, const JobRecord& job, const AgentRecord& agent,
                   const ClusterState& state) {
  if (!job.has_safe_defaults) return;
  const StageSpec& stage = job.spec.stages[task.job->stage];
  if (needs_router(job, stage, agent)) task.settings.network.mode = NetworkMode::cluster;
  label_check_host(task, agent.endpoint);
  label_private_ports(task, stage);
  // The clients of an agent on loopback do reach a listener there.
  if (task.settings.network.mode != NetworkMode::host || !is_loopback(agent.endpoint))
    label_served_ports(task, job.spec, state);
}

void drop_optional_settings(TaskSpec& task, const std::vector<AgentFeature>* features) {
  if (!task.settings.await_reader) return;
  task.settings.await_reader =
      features != nullptr && unmet_need({"await_reader"}, *features).empty();
}

}  // namespace cluster::jobs
