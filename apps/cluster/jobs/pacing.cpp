// `cluster jobs hold`, `resume` and `throttle`: change the pace of an active batch.
#include <cstdio>
#include <memory>

#include "cli.hpp"
#include "client.hpp"
#include "cluster/client/json.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct PaceOptions {
  ConnectOptions client;
  std::string job;  // Its id or its name.
  std::uint32_t running_max = 0;
  StageOptions of;
  ChangeOptions change;
  bool json = false;
};

int report_pace(const PaceOptions& options, Op<JobHandle> change, const std::string& effect) {
  const auto job = change.get();
  if (!job) return fail(job.error());
  const std::string text = options.json ? record_to_json(*job, 2) : "job " + job->id + " " + effect;
  std::printf("%s\n", text.c_str());
  return 0;
}

int cmd_hold_job(const Client& client, const PaceOptions& options) {
  return report_pace(options, client.job_api().hold(options.job, options.change),
                     "is held; its running tasks continue");
}

int cmd_resume_job(const Client& client, const PaceOptions& options) {
  return report_pace(options, client.job_api().resume(options.job, options.change), "continues");
}

int cmd_throttle_job(const Client& client, const PaceOptions& options) {
  const std::string tasks =
      options.running_max == 0 ? "any number of tasks" : count_of(options.running_max, "task");
  const std::string stage = options.of.stage.empty() ? "each stage" : "stage " + options.of.stage;
  return report_pace(
      options,
      client.job_api().throttle(options.job, options.running_max, options.of, options.change),
      "may run " + tasks + " of " + stage + " at a time");
}

}  // namespace

void add_job_pacing(CliCommand jobs) {
  const auto options = std::make_shared<PaceOptions>();
  const auto add = [&](const std::string& name, const char* help, decltype(&cmd_hold_job) run,
                       const char* example) {
    const CliCommand command = jobs.add(name, help, [options, run] {
      auto client = CliClient::open(options->client);
      return client ? run(**client, *options) : fail(client.error());
    });
    command.option("job", options->job, "The job's id or name").not_empty().required();
    command.json(options->json);
    add_change_options(command, options->change);
    add_client(command, options->client);
    command.footer("Examples:\n  cluster jobs " + name + " " + example);
    return command;
  };
  add("hold", "Start no more tasks of a batch; running ones continue", cmd_hold_job, "sweep");
  add("resume", "Resume a held batch", cmd_resume_job, "sweep");
  const CliCommand throttle = add("throttle", "Change how many tasks of a batch run at a time",
                                  cmd_throttle_job, "sweep 10");
  throttle.number("tasks", options->running_max, "The new running_max; 0: no limit").required();
  throttle.option("--stage", options->of.stage, "The stage; default: each that is no gang")
      .not_empty();
}

}  // namespace cluster::app
