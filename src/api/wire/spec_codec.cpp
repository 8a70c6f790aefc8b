#include "api/wire/spec_codec.hpp"

#include "api/wire/common_codec.hpp"
#include "base/task/task_memory.hpp"
#include "base/task/task_ports.hpp"
#include "base/task/task_settings_json.hpp"
#include "base/task/usual_resources.hpp"
#include "cluster/project_names.hpp"

namespace cluster::wire {
namespace {

namespace spec = schema::spec;

using Pairs = std::map<std::string, std::string>;

void write_command(spec::CommandInfo::Builder out, const Command& value) {
  out.setShell(!value.shell.empty());
  out.setValue(to_text(value.shell));
  auto arguments = out.initArguments(list_size(value.argv));
  for (unsigned i = 0; i < arguments.size(); ++i) arguments.set(i, to_text(value.argv[i]));
  auto variables = out.initEnvironment().initVariables(list_size(value.environment));
  unsigned i = 0;
  for (const auto& [name, content] : value.environment) {
    variables[i].setName(to_text(name));
    variables[i].setValue(to_text(content));
    ++i;
  }
}

Command read_command(Decoding& decoding, spec::CommandInfo::Reader in) {
  Command command;
  command.shell = from_text(in.getValue());
  if (!in.getShell() && !command.shell.empty()) {
    decoding.fail("a command has a shell line and says that it is none");
  }
  command.argv.reserve(in.getArguments().size());
  for (auto argument : in.getArguments()) command.argv.push_back(from_text(argument));
  for (auto variable : in.getEnvironment().getVariables()) {
    bool is_new =
        command.environment.emplace(from_text(variable.getName()), from_text(variable.getValue()))
            .second;
    if (!is_new) decoding.fail("a command sets an environment variable twice");
  }
  return command;
}

void write_grace(spec::KillPolicy::Builder out, Duration grace) {
  Duration kept = std::clamp(grace, -duration_max, duration_max);
  out.initGracePeriod().setNanoseconds(
      std::chrono::duration_cast<std::chrono::nanoseconds>(kept).count());
}

// Rounds towards zero. Invalid values are kept, so that `problem_of` can explain them.
Duration read_grace(spec::KillPolicy::Reader in) {
  auto grace = std::chrono::nanoseconds(in.getGracePeriod().getNanoseconds());
  return std::clamp(std::chrono::duration_cast<Duration>(grace), -duration_max, duration_max);
}

// Versions that do not know settings would run a task without them. They refuse a resource with a
// space in its name, and show the name in their error.
constexpr std::string_view settings_mark = "settings of a newer version";

// The settings that were converted last. Most stages of a large job repeat those of the previous
// one, and JSON takes far longer than a comparison.
struct LastSettings {
  const TaskSettings* value = nullptr;
  std::string json{};
};

// Writes the resources and settings of a task or a stage.
template <class Builder>
void write_requirements(Builder out, const Resources& resources, const TaskSettings& settings,
                        LastSettings& last) {
  const auto init = [&](unsigned n) { return out.initResources(n); };
  if (is_default(settings)) return write_resources(resources, init);
  if (last.value == nullptr || *last.value != settings) last = {&settings, to_json(settings)};
  out.setSettings(to_text(last.json));
  Resources marked = resources;
  marked.set(std::string(settings_mark), Scalar::whole(1));
  write_resources(marked, init);
}

template <class Reader>
void read_requirements(Decoding& decoding, Reader in, Resources& resources, TaskSettings& settings,
                       LastSettings& last) {
  resources = read(decoding, in.getResources());
  if (!in.hasSettings()) return;
  resources.set(std::string(settings_mark), Scalar());
  std::string json = from_text(in.getSettings());
  if (last.value != nullptr && last.json == json) {
    settings = *last.value;
    return;
  }
  auto known = read_foreign_settings(json);
  if (!known) return decoding.fail(known.error().context);
  settings = *std::move(known);
  last = {&settings, std::move(json)};
}

void write_stage(spec::StageInfo::Builder out, const StageSpec& value, LastSettings& last) {
  out.setName(to_text(value.name));
  auto after = out.initAfter(list_size(value.after));
  for (unsigned i = 0; i < after.size(); ++i) after.set(i, to_text(value.after[i]));
  write_command(out.initCommand(), value.command);
  auto commands = out.initCommands(list_size(value.commands));
  for (unsigned i = 0; i < commands.size(); ++i) write_command(commands[i], value.commands[i]);
  out.setInstances(value.instances);
  write_requirements(out, value.resources, value.settings, last);
  for (auto resource : out.getResources())
    resource.setIsAssumed(is_assumed(value, from_text(resource.asReader().getName())));
  out.setAttemptsMax(value.attempts_max);
  write_grace(out.initKillPolicy(), value.kill_grace);
}

void read_stage(Decoding& decoding, spec::StageInfo::Reader in, StageSpec& stage,
                LastSettings& last) {
  stage.name = from_text(in.getName());
  for (auto name : in.getAfter()) stage.after.push_back(from_text(name));
  stage.command = read_command(decoding, in.getCommand());
  stage.commands.reserve(in.getCommands().size());
  for (auto command : in.getCommands()) stage.commands.push_back(read_command(decoding, command));
  stage.instances = in.getInstances();
  read_requirements(decoding, in, stage.resources, stage.settings, last);
  for (const auto resource : in.getResources()) {
    if (!resource.getIsAssumed()) continue;
    const std::string name = from_text(resource.getName());
    stage.assumed_resources.set(name, stage.resources.scalar(name));
  }
  stage.attempts_max = in.getAttemptsMax();
  stage.kill_grace = read_grace(in.getKillPolicy());
}

// Returns the size of the log entry that launches the task, without the log's own data. The entry
// holds the resources twice.
std::size_t launch_size(const TaskSpec& task) {
  std::size_t size = 256 + rules::size_of(task.id.value()) + rules::size_of(task.name) +
                     rules::size_of(task.command) + 2 * rules::size_of(task.resources) +
                     rules::size_of(task.settings) + task.data.size();
  if (task.job) size += rules::size_of(task.job->job.value());
  for (const auto& [key, value] : task.labels) {
    size += 16 + rules::size_of(key) + rules::size_of(value);
  }
  return size;
}

}  // namespace

void write(spec::TaskInfo::Builder out, const TaskSpec& value) {
  out.setTaskId(to_text(value.id.value()));
  out.setName(to_text(value.name));
  write_command(out.initCommand(), value.command);
  LastSettings none;
  write_requirements(out, value.resources, value.settings, none);
  write_grace(out.initKillPolicy(), value.kill_grace);
  write(out.initLabels().initLabels(list_size(value.labels)), value.labels);
  if (value.job) write(out.initJob(), *value.job);
  if (!value.job_role.empty()) out.setJobRole(to_text(value.job_role));
  if (!value.data.empty()) out.setData(to_data(value.data.view()));
}

// Ids are not checked here: `problem_of` reports what is wrong with them.
TaskSpec read(Decoding& decoding, spec::TaskInfo::Reader in) {
  TaskSpec task;
  task.id = TaskId(from_text(in.getTaskId()));
  task.name = from_text(in.getName());
  task.command = read_command(decoding, in.getCommand());
  LastSettings none;
  read_requirements(decoding, in, task.resources, task.settings, none);
  task.kill_grace = read_grace(in.getKillPolicy());
  task.labels = read(decoding, in.getLabels().getLabels());
  if (in.hasJob()) task.job = read(decoding, in.getJob());
  task.job_role = from_text(in.getJobRole());
  if (in.hasData()) task.data = from_data(in.getData());
  return task;
}

void write(spec::JobInfo::Builder out, const JobSpec& value) {
  out.setJobId(to_text(value.id.value()));
  out.setName(to_text(value.name));
  out.setKind(static_cast<spec::JobInfo::Kind>(value.kind));
  auto stages = out.initStages(list_size(value.stages));
  LastSettings last;
  for (unsigned i = 0; i < stages.size(); ++i) write_stage(stages[i], value.stages[i], last);
  if (!value.service.empty()) out.setService(to_text(value.service));
  out.setVersion(value.version);
  // A list would change the bytes of every job, which receipts and schedules compare.
  out.setNamesHostNetwork(!value.host_network_stages.empty());
  if (value.settings != JobSettings{}) out.setSettings(to_text(to_json(value.settings)));
}

JobSpec read(Decoding& decoding, spec::JobInfo::Reader in) {
  JobSpec job;
  job.id = JobId(from_text(in.getJobId()));
  job.name = from_text(in.getName());
  job.kind = read_enum(decoding, in.getKind(), JobKind::service, "job kind");
  job.stages.reserve(in.getStages().size());  // `last` points into it.
  LastSettings last;
  for (auto stage : in.getStages()) read_stage(decoding, stage, job.stages.emplace_back(), last);
  job.service = from_text(in.getService());
  job.version = in.getVersion();
  for (const StageSpec& stage : job.stages) {
    if (in.getNamesHostNetwork() && stage.settings.network.mode == NetworkMode::host)
      job.host_network_stages.push_back(stage.name);
  }
  if (in.hasSettings()) {
    auto settings = read_job_settings(from_text(in.getSettings()));
    if (settings) job.settings = *std::move(settings);
    if (!settings) decoding.fail(settings.error().context);
  }
  return job;
}

Bytes encode(const TaskSpec& task) {
  return encode_as<spec::TaskInfo>([&](auto root) { write(root, task); });
}

Result<TaskSpec> decode_task_spec(ByteView bytes) {
  return decode_as<spec::TaskInfo>(bytes, Errc::corrupt, "task spec",
                                   [](auto root, Decoding& d) { return read(d, root); });
}

Bytes encode(const JobSpec& job) {
  return encode_as<spec::JobInfo>([&](auto root) { write(root, job); });
}

Result<JobSpec> decode_job_spec(ByteView bytes) {
  return decode_as<spec::JobInfo>(bytes, Errc::corrupt, "job spec",
                                  [](auto root, Decoding& d) { return read(d, root); });
}

namespace {

// The tasks of a project's framework, and the volumes in its offers, have ids without a prefix.
std::string problem_in_framework(TaskSettings settings) {
  for (VolumeMount& volume : settings.volumes) {
    if (volume.kind == VolumeKind::persistent)
      volume.source = qualified_name(settings.project, volume.source);
  }
  for (StageFiles& files : settings.files_from)
    files.task = qualified_name(settings.project, files.task);
  return cluster::problem_of(settings);
}

}  // namespace

std::string problem_of(const TaskSpec& task) {
  if (task.settings.identity && !task.job)
    return "identity is set, which only the tasks of jobs can have";
  const std::string& project = task.settings.project;
  // The master sets the project of a framework's task together with its role.
  const bool is_of_framework = !project.empty() && !task.job && !task.job_role.empty();
  if (!project.empty() && !is_of_framework &&
      (!task.job || project_of_name(task.id.value()) != project)) {
    return "project is set, which only the tasks of that project's jobs can have";
  }
  const auto rule =
      project.empty() || is_of_framework ? rules::problem_of_id : rules::problem_of_scoped_id;
  if (auto problem = rule("the task's id", task.id.value()); !problem.empty()) {
    return problem;
  }
  if (auto problem = rules::problem_of_text("the task's name", task.name); !problem.empty()) {
    return problem;
  }
  if (auto problem = rules::problem_of_command("the task", task.command, task.settings);
      !problem.empty()) {
    return problem;
  }
  if (auto problem =
          is_of_framework ? problem_in_framework(task.settings) : problem_of(task.settings);
      !problem.empty())
    return problem;
  if (auto problem = problem_of_memory(task.settings, task.resources); !problem.empty()) {
    return problem;
  }
  if (auto problem = problem_of_check_ports(task.settings, task.resources); !problem.empty()) {
    return problem;
  }
  if (task.settings.network.ports.size() > count_ports(task.resources)) {
    return "the task maps " + std::to_string(task.settings.network.ports.size()) +
           " ports and its resources have " + std::to_string(count_ports(task.resources)) +
           "; take them from the offer, as in ports:[31000-31001]";
  }
  if (auto problem = rules::problem_of_resources("the task's resources", task.resources);
      !problem.empty()) {
    return problem;
  }
  if (auto problem = rules::problem_of_grace("the task", task.kill_grace); !problem.empty()) {
    return problem;
  }
  for (const auto& [key, value] : task.labels) {
    if (key.empty()) return "the task has a label without a name; name it or leave it out";
  }
  return rules::problem_of_size("the task's spec", launch_size(task));
}

}  // namespace cluster::wire
