// `cluster run`: runs a batch job. The job's output and exit code become those of this program.
#include <fmt/format.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstring>
#include <map>
#include <memory>
#include <utility>

#include "base/task/task_disk.hpp"
#include "cli.hpp"
#include "client.hpp"
#include "job_files/batch_settings.hpp"
#include "job_files/run_settings.hpp"
#include "job_finder.hpp"
#include "job_input.hpp"
#include "job_result.hpp"
#include "jobs/job_uploads.hpp"
#include "jobs/schedules.hpp"
#include "model/job.hpp"
#include "run_session.hpp"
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
  double cpus = 0.1;
  double mem = 32;
  std::map<std::string, std::string> environment;
  std::uint32_t instances = 1;
  std::uint32_t attempts = 1;
  Duration kill_grace = std::chrono::seconds(5);
  std::vector<SettingOption> settings;
  ScheduleSettings schedule;
  bool has_input = false;
  bool has_terminal = false;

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
  auto settings = settings_of(options.settings);
  if (!settings) return std::move(settings).error();
  auto of_job = job_settings_of(options.settings);
  if (!of_job) return std::move(of_job).error();
  const auto inputs = count_inputs(*settings);
  if (!inputs) return std::move(inputs).error();
  if (*inputs > 0 && options.instances != 1 && options.instances != *inputs) {
    return Error{Errc::invalid_argument,
                 fmt::format("--instances is {}, but the settings make {}; leave it out",
                             options.instances, count_of(*inputs, "task"))};
  }
  if (options.command.empty() && settings->image.empty()) {
    return Error{Errc::invalid_argument,
                 "nothing to run; write the program after --, or name an image with --image"};
  }
  JobSpec job;
  std::string program =
      options.command.empty() ? name_of_image(settings->image) : options.command.front();
  job.name = options.name.empty() ? program.substr(program.rfind('/') + 1) : options.name;
  job.id = new_job_id(job.name);
  StageSpec stage;
  stage.name = "main";
  stage.command.argv = options.command;
  stage.command.environment = options.environment;
  stage.instances = *inputs > 0 ? *inputs : options.instances;
  stage.attempts_max = options.attempts;
  stage.kill_grace = options.kill_grace;
  stage.settings = *std::move(settings);
  if (options.is_connected()) {
    if (auto connected = connect_stage(options, stage); !connected) return connected.error();
  }
  auto resources = Resources::parse(options.resources);
  if (!resources)
    return Error{Errc::invalid_argument, fmt::format("--resources \"{}\": {}", options.resources,
                                                     resources.error().context)};
  stage.resources = *std::move(resources);
  stage.resources.set("cpus", Scalar::from_double(options.cpus));
  stage.resources.set("mem", Scalar::from_double(options.mem));
  add_disk_of_volumes(stage.settings, stage.resources);
  job.stages.push_back(std::move(stage));
  const std::string deadline = of_job->deadline;
  if (auto set = set_settings(job, *std::move(of_job), options.schedule.time_zone, wall_now());
      !set) {
    return std::move(set).error();
  }
  if (auto problem = problem_of(job); !problem.empty()) {
    return Error{Errc::invalid_argument, problem};
  }
  if (!options.schedule.times.empty()) job.settings.deadline = deadline;  // Each run resolves it.
  return job;
}

// Prints on standard error why the job failed. If the job has one task that ended by itself, its
// output and exit code say enough.
void explain(const RunOptions& options, const JobRecord& job, const JobResult& result) {
  const bool is_one_task = job.tasks.front().size() == 1 && job.state != JobState::stopped;
  if (is_one_task && result.reason == "memory_limit") {
    return complain(fmt::format(
        "the command used more memory than its limit of {} MiB; give it more with --mem",
        Scalar::from_double(options.mem).to_string()));
  }
  if (is_one_task && !result.reason.empty()) return complain(result.message);
  if (is_one_task && job.tasks.front()[0].exit) return;
  complain(fmt::format("job {} {}{}", job.spec.id.value(), to_string(job.state),
                       job.message.empty() ? "" : ": " + job.message));
}

// Follows the job until it has ended, this program is to leave it, or nothing can be read any more.
// Returns the signal that stopped it, or 0.
int follow_job(RunSession& session, CliClient& client, JobInput* input, SignalWait& signals) {
  int first_signal = 0;
  while (int signal = signals.wait()) {
    if (first_signal != 0)
      break;  // The second signal ends this command at once. The job is being stopped nevertheless.
    first_signal = signal;
    runtime::run_on_node(client.host(), [&] { session.stop(); });
    if (input != nullptr) input->close();
    complain("stopping the job; once more to leave at once");
  }
  if (input != nullptr && first_signal == 0) input->finish();
  if (input != nullptr) input->close();
  return first_signal;
}

int schedule_command(const RunOptions& options, JobSpec job) {
  if (options.is_connected()) {
    return fail(Error{Errc::invalid_argument,
                      "a scheduled run has no input; leave out --interactive and --tty"});
  }
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  // Different commands often begin with the same program.
  if (options.name.empty() && scheduled_job_toml(**client, job.name, nullptr)) {
    return fail(Error{
        Errc::already_exists,
        fmt::format(
            "there is a schedule {0} already; choose another --name, or replace it with --name {0}",
            job.name)});
  }
  if (auto sent = upload_files(**client, job, job.name); !sent) return fail(sent.error());
  return submit_schedule(
      **client, {.job = std::move(job), .service = {}, .schedule = options.schedule}, false);
}

int cmd_run(const RunOptions& options) {
  auto job = job_of(options);
  if (!job) return fail(job.error());
  if (!options.schedule.times.empty()) return schedule_command(options, *std::move(job));
  SignalWait signals;
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  if (auto found = find_jobs_before(**client, job->settings); !found) return fail(found.error());
  if (auto sent = upload_files(**client, *job, job->id.value()); !sent) return fail(sent.error());
  auto submitted = ask_any_when_able(**client, wire::SubmitJobRequest{.job = *job});
  if (!submitted) return fail(submitted.error());

  std::unique_ptr<RunSession> session;
  std::unique_ptr<JobInput> input;
  RunSession::Hooks hooks{.on_done = [&] { signals.wake(); }};
  if (options.is_connected()) {
    input = std::make_unique<JobInput>(**client, job->id, options.has_terminal, [&] {
      runtime::run_on_node((*client)->host(), [&] { session->stop(); });
    });
    hooks.on_launch = [&](const TaskKey& task) { input->on_launch(task); };
  }
  runtime::run_on_node((*client)->host(), [&] {
    session = std::make_unique<RunSession>(**client, *job, std::move(hooks));
  });
  const int first_signal = follow_job(*session, **client, input.get(), signals);
  JobRecord record;
  std::string problem;
  int output_error = input ? input->output_error() : 0;
  runtime::run_on_node((*client)->host(), [&] {
    record = session->job();
    problem = session->problem();
    if (output_error == 0) output_error = session->output_error();
    session.reset();
  });
  if (!problem.empty()) {
    complain(problem);
    return 1;
  }
  if (output_error == EPIPE) return 128 + SIGPIPE;
  if (output_error != 0) {
    complain(std::string("cannot write the output: ") + std::strerror(output_error) +
             "; the job is stopped");
    return 1;
  }
  if (first_signal != 0) return 128 + first_signal;
  const JobResult result = result_of(**client, record);
  if (result.code != 0) explain(options, record, result);
  return result.code;
}

}  // namespace

void add_run(CliCommand program) {
  const auto options = std::make_shared<RunOptions>();
  const CliCommand command =
      program.add("run", "Run a command on the cluster and follow it to its end",
                  [options] { return cmd_run(*options); });
  command.option("command", options->command,
                 "The program and its arguments, after --; default: that of the image");
  command.amount("--cpus", options->cpus, "Cpus for each instance", {}).shows_default();
  command.space("--mem", options->mem, "Memory for each instance, in MiB or as in 2GiB", {})
      .shows_default();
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
  command
      .option("--schedule", options->schedule.times,
              "Create a schedule instead of running now: \"0 2 * * *\", @daily")
      .not_empty();
  command.option("--time-zone", options->schedule.time_zone,
                 "That of the schedule and the deadline; default: UTC");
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
      "  cluster run --tty --image alpine:3 --mem 512 -- sh\n"
      "  cluster run -i -- wc -l < words.txt\n\n"
      "The command's standard output and error appear here; with several instances, each line\n"
      "begins with the instance's index. The exit code is the command's, 128 + N if signal N "
      "ended\n"
      "it, 127 if there is no such program, and for several instances the first that is not 0.\n"
      "The job stops on Ctrl-C, on any signal that ends this program, and when nobody reads its\n"
      "output any more (| head). Without -i or -t, it goes on if this program or its machine\n"
      "dies. Programs and data must be on the agents' machines, in the\n"
      "image, or named by --upload or --download.\n\n"
      "With -i or -t, the command starts once it is connected to this program, and ends with it:\n"
      "at once if this program ends by itself, and after a minute if its machine or connection\n"
      "is gone. With -t, Ctrl-C goes to the command.");
}

}  // namespace cluster::app
