// The commands that list and change services.
#include <cstdio>
#include <memory>

#include "cli.hpp"
#include "client.hpp"
#include "cluster/client/json.hpp"
#include "cluster/client/listings.hpp"
#include "jobs/removal.hpp"
#include "listing.hpp"
#include "service_wait.hpp"
#include "several_contexts.hpp"
#include "show.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

// The commands that change a service: scale, rollback, pause, resume, promote, cancel, restart.
struct ChangeServiceOptions {
  ConnectOptions client;
  std::string name;
  std::string action;
  std::uint32_t number = 0;
  ChangeOptions change;
  WaitOption wait;
  bool json = false;
};

struct ServicesOptions {
  ConnectOptions client;
  std::string name;  // Empty: all services.
  bool json = false;
};

// Services of `cluster submit` are jobs without versions. Says so if one has this name,
// and likewise for a batch or a schedule.
Error with_hint(const Client& client, const std::string& name, Error error) {
  if (error.code != Errc::not_found) return error;
  if (client.schedule_api().get(name).get()) {
    error.context += "; it is a schedule: use `cluster schedules pause`, `resume` or `remove`";
    return error;
  }
  const auto jobs = client.job_api().find(name).get();
  if (!jobs) return with_project_hint(client, name, error);
  for (const JobInfo& job : *jobs) {
    if (job.kind == JobKind::batch && !is_terminal(job.state)) {
      error.context += "; it is a batch job, which `cluster kill " + job.id + "` stops";
      break;
    }
    // A service that was removed may still have versions that stop.
    const bool is_submitted = job.kind == JobKind::service && job.service.empty();
    if (!is_submitted || is_terminal(job.state)) continue;
    error.context +=
        "; " + job.id +
        " was started by `cluster submit`; `cluster deploy` makes services that can change";
    break;
  }
  return error;
}

Op<Deployment> begin_service_change(const Client& client, const ChangeServiceOptions& options) {
  const std::string& name = options.name;
  const ChangeOptions& change = options.change;
  if (options.action == "scale") return client.service_api().scale(name, options.number, change);
  if (options.action == "rollback")
    return client.service_api().rollback(name, {options.number}, change);
  if (options.action == "pause") return client.service_api().pause_deployment(name, change);
  if (options.action == "resume") return client.service_api().resume_deployment(name, change);
  if (options.action == "promote") return client.service_api().promote(name, change);
  if (options.action == "cancel") return client.service_api().cancel_deployment(name, change);
  return client.service_api().restart(name, change);
}

int cmd_change_service(const ChangeServiceOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const auto begun = begin_service_change(**client, options).get();
  if (!begun) return fail(with_hint(**client, options.name, begun.error()));
  if (options.json) std::printf("%s\n", record_to_json(*begun, 2).c_str());
  std::fflush(stdout);
  return options.wait ? wait_for(**client, *begun, options.wait.limit) : 0;
}

Result<std::vector<ServiceInfo>> selected_services(const ServicesOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return std::move(client).error();
  if (options.name.empty()) return (*client)->service_api().list().get();
  const auto name = (*client)->name_to_read(options.name);
  if (!name) return name.error();
  const auto service = (*client)->service_api().get(*name).get();
  if (!service) return with_hint(**client, options.name, service.error());
  return std::vector{*service};
}

int services_of_contexts(const ServicesOptions& options) {
  const auto contexts = split_contexts(options.client);
  if (!contexts) return fail(contexts.error());
  auto results = query_contexts(*contexts, [&](const ConnectOptions& one) {
    return selected_services({one, options.name});
  });
  int code = 0;
  std::vector<ServiceInfo> services;
  std::vector<std::string> owners;
  for (std::size_t i = 0; i < results.size(); ++i) {
    const std::string& name = (*contexts)[i].context;
    const auto found = results[i].get();
    if (found) services.insert(services.end(), found->begin(), found->end());
    if (!found) code = fail({Errc::failed, "context " + name + ": " + found.error().context});
    owners.resize(services.size(), name);
  }
  const Listing plain = list_of(services, wall_now());
  std::vector<Column> columns = plain.columns();
  columns.insert(columns.begin(), Column{"context", "CONTEXT"});
  Listing list(std::move(columns));
  for (std::vector<Cell> row : plain.rows()) {
    row.emplace(row.begin(), owners[list.size()]);
    list.add(std::move(row));
  }
  print(list, options.json);
  return code;
}

int cmd_services(const ServicesOptions& options) {
  if (names_several_contexts(options.client)) return services_of_contexts(options);
  const auto services = selected_services(options);
  if (!services) return fail(services.error());
  print(list_of(*services, wall_now()), options.json);
  return 0;
}

struct VersionsOptions : ServicesOptions {
  bool diff = false;
  VersionDiffOptions versions;
};

int print_diff(const VersionsOptions& options) {
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  const auto name = (*client)->name_to_read(options.name);
  if (!name) return fail(name.error());
  const auto diff = (*client)->service_api().diff_versions(*name, options.versions).get();
  if (!diff) return fail(diff.error());
  if (options.json) {
    std::printf("%s\n", to_json(*diff).c_str());
  } else if (diff->from == 0) {
    std::printf("version %u has no predecessor\n%s", diff->to, changes_text(diff->changes).c_str());
  } else {
    std::printf("version %u -> %u%s\n%s", diff->from, diff->to,
                diff->changes.empty() ? ": no field differs" : "",
                changes_text(diff->changes).c_str());
  }
  return 0;
}

int cmd_versions(const VersionsOptions& options) {
  if (options.diff) return print_diff(options);
  const auto services = selected_services(options);
  if (!services) return fail(services.error());
  print(versions_of(services->front(), wall_now()), options.json);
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
    {"rollback", "Roll a service back to an earlier version",
     "The version; default: the last one that served, never a failed one", false,
     "Examples:\n  cluster rollback --wait web\n  cluster rollback web 3"},
    {"pause", "Pause the deployment of a service", nullptr, false,
     "Examples:\n  cluster pause web"},
    {"resume", "Resume a paused deployment", nullptr, false, "Examples:\n  cluster resume web"},
    {"promote", "Promote a canary or blue-green deployment", nullptr, false,
     "Examples:\n  cluster promote --wait web"},
    {"cancel", "Cancel a deployment and roll it back", nullptr, false,
     "Examples:\n  cluster cancel --wait web"},
    {"restart", "Rolling restart: replace all instances of a service", nullptr, false,
     "Examples:\n  cluster restart --wait web"}};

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
    command.flag("--force", options->change.force,
                 "Also if an ordered service loses most of its instances at once");
  } else if (options->action == "rollback" || options->action == "restart") {
    command.flag("--force", options->change.force, force_help);
  }
  command.wait(options->wait, "Show progress until the service reaches the requested state");
  command.json(options->json);
  add_change_options(command, options->change);
  add_client(command, options->client);
  command.footer(change.examples);
}

}  // namespace

void add_services(CliCommand program) {
  const auto options = std::make_shared<ServicesOptions>();
  const CliCommand command = program.add_kind(
      "services", "List services and their deployments",
      [options] { return cmd_services(*options); },
      [options](CliCommand list) {
        list.option("service", options->name, "Its name").not_empty();
        list.json(options->json);
        add_client(list, options->client);
      });
  add_show(command, {.noun = "service", .keys = {"name"}, .is_in_project = true},
           [](const Client& client, const std::string&) {
             return json_of_list(client.service_api().list().get());
           });
  add_removal(command, "Stop all instances of a service and remove it; its volumes stay",
              "  cluster services remove web --wait", remove_service);
  command.footer(
      "Examples:\n  cluster services\n  cluster services web --json\n  cluster services --context "
      "eu,us");
}

void add_versions(CliCommand program) {
  const auto options = std::make_shared<VersionsOptions>();
  const CliCommand command = program.add("versions", "List the versions of a service",
                                         [options] { return cmd_versions(*options); });
  command.option("service", options->name, "Its name").not_empty().required();
  command.json(options->json);
  add_client(command, options->client);
  const CliOption diff =
      command.flag("--diff", options->diff, "Show the fields that differ between two versions");
  command.number("--from", options->versions.from, "Default: the version that --to replaced", 1)
      .needs(diff);
  command.number("--to", options->versions.to, "Default: the version deployed last", 1).needs(diff);
  command
      .flag("--show-values", options->versions.show_values,
            "Also show values that look like credentials; needs the permission exec")
      .needs(diff);
  command.footer(
      "Examples:\n  cluster versions web\n  cluster versions web --diff\n"
      "  cluster versions web --diff --from 2 --to 5");
}

void add_service_changes(CliCommand program) {
  for (const ChangeCommand& change : changes) add_change(program, change);
}

}  // namespace cluster::app
