// `cluster run`: runs a batch job. The job's output and exit code become those of this program.
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <map>
#include <memory>
#include <utility>

#include "cli.hpp"
#include "client.hpp"
#include "jobs/progress.hpp"
#include "jobs/run_settings.hpp"
#include "jobs/schedules.hpp"
#include "run_session.hpp"
#include "services/application.hpp"
#include "signals.hpp"
#include "tasks/terminal.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct RunOptions {
  ConnectOptions client;
  std::vector<std::string> command;
  std::string name;
  std::string resources;
  double cpus = -1;  // A negative amount was not given.
  double mem = -1;
  std::map<std::string, std::string> environment;
  std::uint32_t instances = 1;
  std::uint32_t attempts = 1;
  Duration kill_grace = std::chrono::seconds(5);
  std::vector<SettingOption> settings;
  bool identity = false;
  ScheduleSettings schedule;
  bool has_input = false;
  bool has_terminal = false;
  bool detaches = false;
  DeployOptions deployment;  // For --service.
  std::vector<std::string> given;

  bool is_connected() const { return has_input || has_terminal; }
};

// Returns "alpine" for "docker://host:5000/library/alpine:3@sha256:...".
std::string name_of_image(std::string image) {
  image.resize(std::min(image.find('@'), image.size()));
  image = image.substr(image.rfind('/') + 1);
  return image.substr(0, image.find(':'));
}

// Lets the stage's task get its input from this program.
Result<void> connect_stage(const RunOptions& options, StageSpec& stage) {
  const char* const option = options.has_terminal ? "--tty" : "--interactive";
  if (options.has_terminal && ::isatty(STDIN_FILENO) == 0) {
    return Error{
        Errc::invalid_argument,
        "--tty needs a terminal as standard input; use --interactive in scripts and pipes"};
  }
  if (stage.instances > 1) {
    return Error{Errc::invalid_argument,
                 fmt::format("{} connects one instance; leave out --instances", option)};
  }
  if (stage.attempts_max > 1 || stage.settings.restart.restarts_max > 0) {
    return Error{
        Errc::invalid_argument,
        fmt::format("{} sends the input once; leave out --attempts and --restarts", option)};
  }
  stage.settings.standard_input =
      options.has_terminal ? StandardInput::terminal : StandardInput::client;
  if (options.has_terminal) stage.command.environment.emplace("TERM", kind_of_terminal());
  return {};
}

Result<JobSpec> job_of(const RunOptions& options) {
  std::vector<SettingOption> wanted_settings = options.settings;
  if (options.identity) wanted_settings.push_back({"--identity", "identity", "true"});
  auto settings = settings_of(wanted_settings);
  if (!settings) return std::move(settings).error();
  auto of_job = job_settings_of(wanted_settings);
  if (!of_job) return std::move(of_job).error();
  if (options.command.empty() && settings->image.empty()) {
    return Error{Errc::invalid_argument,
                 "nothing to run; name a program, or an image with --image"};
  }
  JobSpec job;
  std::string program =
      options.command.empty() ? name_of_image(settings->image) : options.command.front();
  job.name = options.name.empty() ? program.substr(program.rfind('/') + 1) : options.name;
  StageSpec stage;
  stage.name = "main";
  stage.command.argv = options.command;
  stage.command.environment = options.environment;
  stage.attempts_max = options.attempts;
  stage.kill_grace = options.kill_grace;
  stage.settings = *std::move(settings);
  auto resources = Resources::parse(options.resources);
  if (!resources)
    return Error{Errc::invalid_argument, fmt::format("--resources \"{}\": {}", options.resources,
                                                     resources.error().context)};
  stage.resources = *std::move(resources);
  const auto request = [&stage](const char* name, double given, Scalar usual) {
    if (given >= 0) {
      stage.resources.set(name, Scalar::from_double(given));
    } else if (!stage.resources.values().contains(name)) {
      stage.resources.set(name, usual);
      stage.assumed_resources.set(name, usual);
    }
  };
  request("cpus", options.cpus, Scalar::thousandths(100));
  request("mem", options.mem, Scalar::whole(32));
  const bool is_array = !stage.settings.array.empty() || !stage.settings.inputs.empty();
  stage.instances = is_array ? 1 : options.instances;
  const auto sets_mode = [](const SettingOption& given) {
    return given.path == "network.mode" ||
           (given.path.empty() && given.value.starts_with("network") &&
            given.value.find("mode") != std::string::npos);
  };
  if (std::ranges::any_of(options.settings, sets_mode)) job.host_network_stages = {"main"};
  job.stages.push_back(std::move(stage));
  job.settings = *std::move(of_job);
  job.schedule = options.schedule;
  auto complete = job.normalized();
  if (!complete) return complete;
  StageSpec& first = complete->stages.front();
  if (options.instances != 1 && options.instances != first.instances) {
    return Error{Errc::invalid_argument,
                 fmt::format("--instances is {}, but the settings make {}; leave it out",
                             options.instances, count_of(first.instances, "task"))};
  }
  if (options.is_connected()) {
    if (auto connected = connect_stage(options, first); !connected) return connected.error();
  }
  return complete;
}

// Applies the options to the batch that has the settings of a service.
Result<JobSpec> adjusted_batch(const RunOptions& options, JobSpec job) {
  StageSpec& stage = job.stages.front();
  if (!options.name.empty()) job.name = options.name;
  for (const auto& [name, value] : options.environment) stage.command.environment[name] = value;
  if (options.cpus >= 0) stage.resources.set("cpus", Scalar::from_double(options.cpus));
  if (options.mem >= 0) stage.resources.set("mem", Scalar::from_double(options.mem));
  if (std::ranges::count(options.given, "--kill-grace") > 0) stage.kill_grace = options.kill_grace;
  std::vector<SettingOption> all = options_of_settings(stage.settings);
  all.insert(all.end(), options.settings.begin(), options.settings.end());
  if (options.identity) all.push_back({"--identity", "identity", "true"});
  if (options.identity || !options.settings.empty()) {
    auto settings = settings_of(all);
    if (!settings) return settings.error();
    stage.settings = *std::move(settings);
    job.settings = *job_settings_of(all);
  }
  if (options.is_connected()) {
    if (auto connected = connect_stage(options, stage); !connected) return connected.error();
  }
  return job.normalized();
}

// Prints on standard error why the job failed. If the job has one task that ended by itself, its
// output and exit code say enough.
void explain(const Client& client, const JobInfo& job) {
  const JobFailure result = job.cause.value_or(JobFailure());
  const bool is_one_task = job.stages.front().tasks.size() == 1 && job.state != JobState::stopped;
  if (is_one_task && result.reason == "memory_limit") {
    const auto stored =
        client.job_api().get(job.id).get();  // The leader may have chosen the amount.
    if (!stored || !stored->spec) return complain(result.message);
    const StageSpec& stage = stored->spec->stages.front();
    const Scalar mem_max = Scalar::from_double(stage.settings.mem_max);
    return complain(
        fmt::format("the command used more memory than its limit of {} MiB; give it more with {}",
                    std::max(stage.resources.mem(), mem_max).to_string(),
                    mem_max > Scalar() ? "--mem-max" : "--mem"));
  }
  if (is_one_task && !result.reason.empty()) return complain(result.message);
  if (is_one_task && job.stages.front().tasks.front().exit) return;
  complain(fmt::format("job {} {}{}", job.id, to_string(job.state),
                       job.message.empty() ? "" : ": " + job.message));
}

int schedule_command(const RunOptions& options, const JobSpec& job) {
  if (options.is_connected()) {
    return fail(Error{Errc::invalid_argument,
                      "a scheduled run has no input; leave out --interactive and --tty"});
  }
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  // Different commands often begin with the same program.
  if (options.name.empty() && (*client)->schedule_api().get(job.name).get()) {
    return fail(Error{
        Errc::already_exists,
        fmt::format(
            "there is a schedule {0} already; choose another --name, or replace it with --name {0}",
            job.name)});
  }
  return submit_schedule(**client, job);
}

int detach_command(const RunOptions& options, const JobSpec& job) {
  if (options.is_connected()) {
    return fail(Error{Errc::invalid_argument,
                      "a detached job has no input; leave out --interactive and --tty"});
  }
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const auto submitted = (*client)->job_api().submit(job).get();
  return submitted ? report_job(**client, *submitted, WaitOption(), false)
                   : fail(submitted.error());
}

int run_command_job(const RunOptions& options, Result<JobSpec> job) {
  if (!job) return fail(job.error());
  if (!options.schedule.times.empty()) return schedule_command(options, *job);
  if (options.detaches) return detach_command(options, *job);
  SignalWait signals;
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  job->stages.front().settings.await_reader = true;
  const auto submitted = (*client)->job_api().submit(*job).get();
  if (!submitted) return fail(submitted.error());

  RunSession session(**client, signals, *submitted, job->stages.front());
  const auto end = session.follow();
  const int output_error = session.output_error();
  if (output_error == EPIPE) return 128 + SIGPIPE;
  if (output_error != 0) {
    complain(std::string("cannot write the output: ") + std::strerror(output_error) +
             "; the job is stopped");
    return 1;
  }
  if (!end || session.signal() != 0) return 128 + session.signal();
  if (!*end) return fail(end->error());
  const int code = (*end)->exit_code.value_or(1);
  if (code != 0) explain(**client, **end);
  if (code == 127) suggest_upload(job->stages.front());
  return code == 0 && session.has_lost_output() ? 1 : code;
}

int cmd_run(RunOptions options) {
  DeployOptions& deployment = options.deployment;
  const bool has_service = !deployment.application.one_time.empty();
  const auto unfit =
      has_service
          ? std::vector<std::string>{"--instances", "--attempts", "--resources", "--schedule"}
          : std::vector<std::string>{"--file", "--no-deps",  "--env-file",    "--profile",
                                     "--var",  "--var-file", "--no-override", "--accept-losses"};
  if (const auto found = std::ranges::find_first_of(unfit, options.given); found != unfit.end())
    return fail(
        {Errc::invalid_argument, *found + (has_service ? " excludes" : " needs") + " --service"});
  if (!has_service) return run_command_job(options, job_of(options));
  if (deployment.input.files.empty()) deployment.input.files = {"."};
  deployment.client = options.client;
  deployment.application.command = options.command;
  Result<JobSpec> batch = Error{Errc::failed, deployment.application.one_time + " cannot run now"};
  deployment.take_batch = [&](JobSpec job) {
    options.client.project = job.project;
    batch = adjusted_batch(options, std::move(job));
  };
  const int code = deploy_application(deployment);
  return code != 0 ? code : run_command_job(options, std::move(batch));
}

void add_service_source(CliCommand command, DeployOptions& deployment) {
  command
      .option("--service", deployment.application.one_time,
              "Use the settings of this service of an application, and deploy its dependencies")
      .not_empty();
  command
      .option("--file", deployment.input.files, "A file or folder of that application; default: .")
      .one_at_a_time();
  command.flag("--no-deps", deployment.application.no_dependencies, "Leave out those dependencies");
  command.flag("--accept-losses", deployment.accept_losses,
               "Run despite fields that cannot be converted");
  add_import_input(command, deployment.input);
}

}  // namespace

void add_run(CliCommand program) {
  const auto options = std::make_shared<RunOptions>();
  const CliCommand command =
      program.add("run", "Run a command on the cluster and follow it to its end",
                  [options] { return cmd_run(*options); });
  command.option("command", options->command,
                 "The program, and all words after it; default: that of the image");
  command.amount("--cpus", options->cpus, "CPUs for each instance; default: the project's, or 0.1",
                 {});
  command.space("--mem", options->mem,
                "Memory for each instance, in MiB or as in 2GiB; default: the project's, or 32",
                {});
  command.option("--resources", options->resources,
                 "Other resources for each instance: \"disk:100\"");
  const auto add_variable = [options](const std::string& text) {
    const std::size_t equals = text.find('=');
    options->environment[text.substr(0, equals)] = text.substr(equals + 1);
  };
  command
      .each("-e,--env", add_variable, "NAME=VALUE for the command's environment; may be repeated")
      .assignment();
  command
      .number("-n,--instances", options->instances, "How many copies to run", 1,
              rules::instances_max)
      .shows_default();
  command.option("--name", options->name, "The job's name; default: the program's");
  command
      .number("--attempts", options->attempts,
              "How many times to try each instance before the job fails", 1, rules::attempts_limit)
      .shows_default();
  command.duration("--kill-grace", options->kill_grace, "Time between SIGTERM and SIGKILL",
                   {.most = rules::kill_grace_max});
  command.flag("-i,--interactive", options->has_input,
               "Connect the command to standard input; otherwise its input is empty");
  command.flag("-t,--tty", options->has_terminal, "Give the command a terminal; implies -i");
  command.flag("-d,--detach", options->detaches,
               "Print the job's id and return; see `cluster wait`");
  command
      .option("--schedule", options->schedule.times,
              "Create a schedule instead of running now: \"0 2 * * *\", @daily")
      .not_empty();
  command.option("--time-zone", options->schedule.time_zone,
                 "The time zone of the schedule and the deadline; default: UTC");
  command
      .flag("--identity", options->identity,
            "Give the task a token with your permissions in its project")
      .under("Settings of the task");
  command.note_given(options->given);
  add_service_source(command, options->deployment);
  add_settings(command, options->settings);
  add_client(command, options->client);
  command.footer(
      "Examples:\n"
      "  cluster run -- echo hello\n"
      "  cluster run -- sh -c 'exit 7'                    # exits with 7\n"
      "  cluster run --cpus 1 --mem 256 -e SEED=4 -- python3 simulate.py\n"
      "  cluster run --instances 50 -- sh -c 'echo I am $CLUSTER_INDEX of $CLUSTER_INSTANCES'\n"
      "  cluster run --image alpine:3 --volume /srv/data:/data:ro -- ls /data\n"
      "  cluster run --schedule @daily --name backup -- /srv/backup.sh\n"
      "  cluster run --upload train.py --upload data --output model.bin -- python3 train.py\n"
      "  cluster run --detach --name train -- /srv/train.sh\n"
      "  cluster run --service web -- ./manage.py migrate   # beside a compose.yaml\n"
      "  cluster run --tty --image alpine:3 --mem 512 -- sh\n"
      "  cluster run -i -- wc -l < words.txt\n\n"
      "The command's standard output and error appear here; with several instances, each line\n"
      "begins with the instance's index. The exit code is the command's, 128 + N if signal N "
      "ended\n"
      "it, 127 if there is no such program, and for several instances the first that is not 0.\n"
      "It is 1 if the command succeeds but a part of its output is lost.\n"
      "The job stops on Ctrl-C, on any signal that ends this program, and when nobody reads its\n"
      "output any more (| head). Without -i or -t, it continues if this program or its machine\n"
      "dies. Programs and data must be on the agents' machines, in the\n"
      "image, or named by --upload or --download.\n\n"
      "With -i or -t, the command starts once it is connected to this program, and ends with it:\n"
      "at once if this program ends by itself, and after a minute if its machine or connection\n"
      "is gone. With -t, Ctrl-C goes to the command.");
}

}  // namespace cluster::app
