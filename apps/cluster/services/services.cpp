// The commands that deploy, list and change services.
#include <cstdio>
#include <map>
#include <memory>
#include <optional>

#include "cli.hpp"
#include "client.hpp"
#include "job_files/job_file.hpp"
#include "job_finder.hpp"
#include "jobs/job_uploads.hpp"
#include "jobs/schedules.hpp"
#include "listing.hpp"
#include "operator/lists/lists.hpp"
#include "service_wait.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

struct DeployOptions {
  ConnectOptions client;
  std::string file;
  ParameterValues parameters;
  bool is_forced = false;
  bool wait = false;
};

// The commands that change a service: scale, rollback, pause, resume, promote, cancel, restart.
struct ChangeServiceOptions {
  ConnectOptions client;
  std::string name;
  std::string action;
  std::uint32_t number = 0;
  bool is_forced = false;
  bool wait = false;
};

struct ServicesOptions {
  ConnectOptions client;
  std::string name;  // Empty: all services.
  bool json = false;
};

// Services of `cluster submit` are jobs without versions. Says so if one has this name.
Error with_hint(CliClient& client, const std::string& name, Error error) {
  if (error.code != Errc::not_found) return error;
  const auto jobs = find_jobs(client, name);
  if (!jobs) return error;
  for (const JobRecord& job : *jobs) {
    // A service that was removed may still have versions that stop.
    const bool is_submitted = job.spec.kind == JobKind::service && job.spec.service.empty();
    if (!is_submitted || is_terminal(job.state)) continue;
    error.context +=
        "; " + job.spec.id.value() +
        " was started by `cluster submit`; `cluster deploy` makes services that can change";
    break;
  }
  return error;
}

int cmd_deploy(const DeployOptions& options) {
  auto file = read_job_file(options.file, JobUse::deploy, options.parameters);
  if (!file) return fail(file.error());
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  if (auto sent = upload_files(**client, file->job, file->job.name, options.file); !sent)
    return fail(sent.error());
  if (!file->schedule.times.empty()) return submit_schedule(**client, *file, options.wait);
  const std::string name = file->job.name;
  const auto deployed = ask_for_version(**client, name,
                                        wire::DeployRequest{.job = file->job,
                                                            .settings = file->service,
                                                            .wants_version = true,
                                                            .is_forced = options.is_forced});
  if (!deployed) return fail(deployed.error());
  std::printf("%s\n", name.c_str());
  std::fflush(stdout);
  for (const std::string& warning : deployed->warnings) complain("warning: " + warning);
  if (deployed->is_same)
    complain("nothing has changed since version " + std::to_string(deployed->version));
  return options.wait ? wait_for(**client, name, wish_of(*deployed)) : 0;
}

int cmd_change_service(const ChangeServiceOptions& options) {
  static const std::map<std::string, wire::ServiceAction> actions{
      {"scale", wire::ServiceAction::scale},     {"rollback", wire::ServiceAction::rollback},
      {"pause", wire::ServiceAction::pause},     {"resume", wire::ServiceAction::resume},
      {"promote", wire::ServiceAction::promote}, {"cancel", wire::ServiceAction::cancel},
      {"restart", wire::ServiceAction::restart}};
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  auto done = ask_for_version(**client, options.name,
                              wire::ChangeServiceRequest{.name = options.name,
                                                         .action = actions.at(options.action),
                                                         .number = options.number,
                                                         .is_forced = options.is_forced,
                                                         .wants_version = true});
  if (!done) return fail(with_hint(**client, options.name, done.error()));
  if (!options.wait) return 0;
  if (options.action == "scale") {
    // The name may also be the id of a job that belongs to no service.
    return record_of(**client, options.name)
               ? wait_for(**client, options.name, {.instances = options.number})
               : wait_for_instances(**client, JobId(options.name), options.number);
  }
  // All others begin, continue or end a deployment.
  ServiceWish wish = wish_of(*done);
  // Otherwise `cluster rollback` has begun a deployment of its own, which may fail.
  wish.goes_back =
      done->is_rolling_back && (options.action == "rollback" || options.action == "cancel");
  return wait_for(**client, options.name, wish);
}

Result<wire::ServiceRows> rows_of(const ServicesOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return std::move(client).error();
  auto answer = (*client)->ask<wire::ServiceRows>(wire::GetServices{.name = options.name});
  if (!answer || options.name.empty() || !answer->rows.empty()) return answer;
  return with_hint(**client, options.name, {Errc::not_found, "no service " + options.name});
}

int cmd_services(const ServicesOptions& options) {
  const auto services = rows_of(options);
  if (!services) return fail(services.error());
  Listing(operators::list_of(*services, wall_now())).print(options.json);
  return 0;
}

int cmd_versions(const ServicesOptions& options) {
  const auto services = rows_of(options);
  if (!services) return fail(services.error());
  Listing(operators::versions_of(services->rows.front().record, wall_now())).print(options.json);
  return 0;
}

constexpr const char* force_help = "Stop running instances even for a version that does not fit";

struct ChangeCommand {
  const char* name;
  const char* help;
  const char* number;  // Its meaning; null: the command takes none.
  bool needs_number;
  const char* examples;
};
constexpr ChangeCommand changes[] = {
    {"scale", "Change the number of instances of a service", "Number of instances", true,
     "Examples:\n  cluster scale web 5\n  cluster scale --wait web 0"},
    {"rollback", "Go back to an earlier version of a service",
     "The version; default: the one before the current", false,
     "Examples:\n  cluster rollback --wait web\n  cluster rollback web 3"},
    {"pause", "Pause the deployment of a service", nullptr, false,
     "Examples:\n  cluster pause web"},
    {"resume", "Resume a paused deployment", nullptr, false, "Examples:\n  cluster resume web"},
    {"promote", "Continue a deployment that waits for it", nullptr, false,
     "Examples:\n  cluster promote --wait web"},
    {"cancel", "Cancel a deployment and go back to the version before it", nullptr, false,
     "Examples:\n  cluster cancel --wait web"},
    {"restart", "Replace all instances of a service by new ones of the same version", nullptr,
     false, "Examples:\n  cluster restart --wait web"}};

void add_change(CliCommand program, const ChangeCommand& change) {
  const auto options = std::make_shared<ChangeServiceOptions>();
  options->action = change.name;
  const CliCommand command =
      program.add(change.name, change.help, [options] { return cmd_change_service(*options); });
  command.option("service", options->name, "Its name").not_empty().required();
  if (change.number != nullptr) {
    const CliOption number =
        command.number("number", options->number, change.number, 0, rules::instances_max);
    if (change.needs_number) number.required();
  }
  if (options->action == "scale") {
    command.flag("--force", options->is_forced,
                 "Also if an ordered service loses most of its instances at once");
  } else if (options->action == "rollback" || options->action == "restart") {
    command.flag("--force", options->is_forced, force_help);
  }
  command.flag("--wait", options->wait,
               "Show progress until the service has what this command asks for");
  add_client(command, options->client);
  command.footer(change.examples);
}

}  // namespace

void add_services(CliCommand program) {
  const auto options = std::make_shared<ServicesOptions>();
  const CliCommand command = program.add("services", "List services and their deployments",
                                         [options] { return cmd_services(*options); });
  command.option("service", options->name, "Its name").not_empty();
  command.flag("--json", options->json, "An array of objects instead of a table");
  add_client(command, options->client);
  command.footer("Examples:\n  cluster services\n  cluster services web --json");
}

void add_versions(CliCommand program) {
  const auto options = std::make_shared<ServicesOptions>();
  const CliCommand command = program.add("versions", "List the versions of a service",
                                         [options] { return cmd_versions(*options); });
  command.option("service", options->name, "Its name").not_empty().required();
  command.flag("--json", options->json, "An array of objects instead of a table");
  add_client(command, options->client);
  command.footer("Examples:\n  cluster versions web");
}

void add_deploy(CliCommand program) {
  const auto options = std::make_shared<DeployOptions>();
  const CliCommand command =
      program.add("deploy", "Deploy a service, or a new version of it without an interruption",
                  [options] { return cmd_deploy(*options); });
  command.option("file", options->file, "The job file of the service; -: standard input")
      .required();
  add_parameters(command, options->parameters);
  command.flag("--force", options->is_forced, force_help);
  command.flag("--wait", options->wait,
               "Show progress until the file's version runs with so many instances as it says");
  add_client(command, options->client);
  command.footer(
      "Examples:\n"
      "  cluster deploy --wait web.toml\n"
      "  cluster rollback web\n\n"
      "The service has the name that the file gives. A deployment that fails goes back to the "
      "version\n"
      "before it; then the exit code is 1. docs/services.md describes the file.");
}

void add_service_changes(CliCommand program) {
  for (const ChangeCommand& change : changes) add_change(program, change);
}

}  // namespace cluster::app
