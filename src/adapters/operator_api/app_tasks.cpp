#include "adapters/operator_api/app_tasks.hpp"

#include <map>

#include "base/task/app_task_id.hpp"
#include "base/task/task_ports.hpp"
#include "cluster/project_names.hpp"

namespace cluster::gateway {
namespace {

constexpr const char* app_variable = "MARATHON_APP_ID";

// An app's label replaces the cluster's label of the same name.
void set_labels(const std::map<std::string, std::string>& labels, mesos::Labels& to) {
  std::map<std::string, std::string> all = labels;
  for (const mesos::Label& label : to.labels()) all.emplace(label.key(), label.value());
  to.Clear();
  for (const auto& [key, value] : all) {
    mesos::Label& label = *to.add_labels();
    label.set_key(key);
    label.set_value(value);
  }
}

}  // namespace

bool is_app(const JobSpec& job) {
  return !job.service.empty() && job.stages.front().command.environment.contains(app_variable);
}

bool is_app(const TaskKey& key, const TaskSpec& spec) {
  const auto& environment = spec.command.environment;
  return key.framework == jobs_framework() && environment.contains("CLUSTER_SERVICE") &&
         environment.contains(app_variable);
}

const std::string& role_of_task(const TaskRecord& task, const JobRecord* job,
                                const std::string& of_framework) {
  const bool has_stage = job != nullptr && task.job && task.job->stage < job->spec.stages.size();
  return has_stage ? role_of(job->spec.stages[task.job->stage]) : of_framework;
}

AppVersion app_version_of(const Command& command, const TaskSettings& settings) {
  AppVersion app{.network = settings.network};
  for (std::string id = command.environment.at(app_variable); !id.empty();) {
    const std::size_t start = id.rfind('/') + 1;
    app.name.append(app.name.empty() ? "" : ".").append(id, start);
    id.resize(start == 0 ? 0 : start - 1);
  }
  if (!settings.project.empty()) app.name.insert(0, settings.project + project_separator);
  const auto text = command.environment.find(marathon::metadata_variable);
  if (text != command.environment.end()) app.metadata = marathon::read_metadata(text->second);
  return app;
}

AppVersion app_version_of(const JobSpec& job, const DocumentRecord* service) {
  const StageSpec& stage = job.stages.front();
  AppVersion app = app_version_of(stage.command, stage.settings);
  if (service != nullptr && !stage.command.environment.contains(marathon::metadata_variable)) {
    app.metadata = marathon::stored_metadata(documents::services.read(service).or_empty(), job.id);
  }
  return app;
}

void describe(const AppVersion& app, const Resources& resources, mesos::TaskInfo& to) {
  to.set_name(app.name);
  set_labels(app.metadata.labels, *to.mutable_labels());
  mesos::DiscoveryInfo& discovery = *to.mutable_discovery();
  discovery.set_visibility(mesos::DiscoveryInfo::FRAMEWORK);
  discovery.set_name(app.name);
  const auto numbers = mapped_ports(resources, app.network, app.network.ports.size());
  for (std::size_t i = 0; i < numbers.size(); ++i) {
    const PortMapping& mapping = app.network.ports[i];
    const auto* defined = i < app.metadata.ports.size() ? &app.metadata.ports[i] : nullptr;
    mesos::Port& port = *discovery.mutable_ports()->add_ports();
    port.set_number(static_cast<std::uint32_t>(numbers[i]));
    port.set_protocol(mapping.protocol);
    if (!mapping.name.empty()) port.set_name(defined != nullptr ? defined->name : mapping.name);
    if (defined != nullptr && !defined->labels.empty())
      set_labels(defined->labels, *port.mutable_labels());
  }
}

TaskKey app_task_key(const TaskKey& key) {
  return {marathon::apps_framework(), TaskId(app_task_id(key.task))};
}

FrameworkRecord apps_framework_of(FrameworkRecord jobs) {
  jobs.id = marathon::apps_framework();
  jobs.name = marathon::framework_name;
  return jobs;
}

}  // namespace cluster::gateway
