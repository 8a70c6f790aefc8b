// `cluster why` and `cluster plan`.
#include <cstdio>
#include <memory>

#include "cli.hpp"
#include "client.hpp"
#include "cluster/client/json.hpp"
#include "cluster/client/listings.hpp"
#include "jobs/job_file.hpp"
#include "json.hpp"
#include "last_lines.hpp"
#include "listing.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct WhyArguments {
  ConnectOptions client;
  std::string name;
  std::string from;  // A client of the service `name`.
  bool json = false;
};

struct PlanArguments {
  ConnectOptions client;
  std::string file;  // Empty: only `drain`.
  JobFileOptions parameters;
  std::vector<std::string> drain;  // Ids of agents, or NAME=VALUE.
  bool show_values = false;
  bool json = false;
};

void print_answer(const std::string& line) { std::printf("%s\n", terminal_line(line).c_str()); }

int cmd_why(const WhyArguments& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const auto name = (*client)->name_to_read(options.name);
  if (!name) return fail(name.error());
  const auto answer =
      (*client)
          ->job_api()
          .why(*name, {.from = *name == options.name
                                   ? options.from
                                   : qualified_name(project_of_name(*name), options.from)})
          .get();
  if (!answer) return fail(answer.error());
  if (options.json) {
    Json json = parse_json(to_json(*answer));
    if (options.from.empty()) {
      const auto failures = (*client)->job_api().failures(*name).get();
      if (failures && !failures->empty()) json["failures"] = parse_json(record_to_json(*failures));
    }
    std::puts(dump_json(json).c_str());
    return 0;
  }
  print_answer(answer->summary);
  for (const std::string& reason : answer->reasons) print_answer("  " + reason);
  if (options.from.empty()) print_failures(**client, *name, stdout);
  if (!answer->changes.empty()) print_answer("One of these changes would help:");
  for (const std::string& change : answer->changes) print_answer("  " + with_called_name(change));
  if (!answer->reach.empty()) print_answer("How clients reach it:");
  for (const std::string& way : answer->reach) print_answer("  " + with_called_name(way));
  return 0;
}

int cmd_plan(const PlanArguments& options) {
  if (options.file.empty() && options.drain.empty()) {
    return fail(Error{Errc::invalid_argument, "name a job file, or agents with --drain"});
  }
  if (options.file.empty() && !options.client.project.empty())
    return fail({Errc::invalid_argument, "a drain concerns all projects; leave out --project"});
  const auto spec =
      options.file.empty() ? JobSpec() : read_job_file(options.file, options.parameters);
  if (!spec) return fail(spec.error());
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  auto answer = options.file.empty()
                    ? (*client)->agent_api().plan_drain(options.drain).get()
                    : (*client)
                          ->job_api()
                          .plan(*spec, {.drain = options.drain, .show_values = options.show_values})
                          .get();
  if (!answer) return fail(answer.error());
  if (options.json) {
    std::printf("%s\n", to_json(*answer).c_str());
    return 0;
  }
  print_answer(answer->summary);
  std::fputs(changes_text(answer->changes).c_str(), stdout);
  if (answer->steps.empty()) return 0;
  Listing list(std::vector<Column>{
      {"action", "ACTION"}, {"task", "TASK"}, {"from", "FROM"}, {"to", "TO"}, {"why", "WHY"}});
  for (const PlannedStep& step : answer->steps) {
    list.add({step.action, step.task, step.from, step.to, step.why});
  }
  print(list, false);
  return 0;
}

}  // namespace

void add_why(CliCommand program) {
  const auto options = std::make_shared<WhyArguments>();
  const CliCommand command = program.add(
      "why", "Explain why a task, a job or a service does not run, and who reaches a service",
      [options] { return cmd_why(*options); });
  command.option("name", options->name, "Its name or id")
      .completes({Names::services, Names::jobs, Names::tasks})
      .not_empty()
      .required();
  command
      .option("--from", options->from,
              "Explain whether this service, job or task reaches the service")
      .shows_type("CLIENT");
  command.json(options->json);
  add_client(command, options->client);
  command.footer(
      "Each change that is listed would be enough by itself.\n"
      "Examples:\n  cluster why web\n  cluster why web.3.main.0.1\n  cluster why --from web db");
}

void add_plan(CliCommand program) {
  const auto options = std::make_shared<PlanArguments>();
  const CliCommand command =
      program.add("plan", "Dry run: show what a job file or a drain would change",
                  [options] { return cmd_plan(*options); });
  command.option("file", options->file, "A job file; -: standard input");
  add_parameters(command, options->parameters);
  command
      .option("--drain", options->drain,
              "An agent, or all agents with an attribute, as in rack=3; can be repeated")
      .shows_type("AGENT");
  command.flag("--show-values", options->show_values,
               "Also show values that look like credentials; needs the permission exec");
  command.json(options->json);
  add_client(command, options->client);
  command.footer("Examples:\n  cluster plan web.toml\n  cluster plan --drain rack=3");
}

}  // namespace cluster::app
