// `cluster deploy`, for one job file or for a whole application.
#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <memory>
#include <sstream>

#include "application.hpp"
#include "cluster/client/json.hpp"
#include "input_file.hpp"
#include "jobs/job_file.hpp"
#include "jobs/schedules.hpp"
#include "service_wait.hpp"
#include "several_contexts.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

int deploy_job_file(const DeployOptions& options) {
  const auto spec =
      read_job_file(options.input.files.front(), options.parameters, options.input.piped);
  if (!spec) return fail(spec.error());
  if (spec->schedule.times.empty() && spec->kind != JobKind::service) {
    return fail({Errc::invalid_argument,
                 "only services are deployed; submit this batch with `cluster submit`"});
  }
  if (spec->name.empty()) return fail({Errc::invalid_argument, "the file needs a `name`"});
  if (options.check) {
    if (const auto checked = spec->check(); !checked) return fail(checked.error());
    std::printf("%s\n",
                (options.json ? record_to_json(*spec, 2) : spec->name + " is valid").c_str());
    return 0;
  }
  auto client = CliClient::open(options.client);
  if (!client) return fail(client.error());
  if (!spec->schedule.times.empty() && options.json && !options.label.empty()) {
    const auto stored = (*client)->schedule_api().set(*spec, options.change).get();
    if (stored) std::printf("%s\n", with_context(record_to_json(*stored), options.label).c_str());
    return stored ? 0 : fail(stored.error());
  }
  if (!spec->schedule.times.empty())
    return submit_schedule(**client, *spec, options.wait, options.json, options.change);
  const auto deployed = (*client)->service_api().deploy(*spec, options.change).get();
  if (!deployed) return fail(deployed.error());
  std::printf("%s\n", (options.json ? with_context(record_to_json(*deployed, 2), options.label)
                                    : deployed->service)
                          .c_str());
  std::fflush(stdout);
  for (const std::string& warning : deployed->warnings) complain("warning: " + warning);
  if (deployed->is_unchanged)
    complain("nothing has changed since version " + std::to_string(deployed->version));
  return options.wait ? wait_for(**client, *deployed, options.wait.limit) : 0;
}

// True if the text begins like YAML, JSON or HCL, and unlike TOML.
bool has_foreign_syntax(const std::string& text) {
  std::istringstream lines(text);
  for (std::string line; std::getline(lines, line);) {
    const std::size_t mark = line.find_first_of("#=[:{");
    if (mark != line.npos && line[mark] != '#') return line[mark] == ':' || line[mark] == '{';
  }
  return false;
}

bool names_application(const DeployOptions& options) {
  if (const auto& text = options.input.piped)
    return has_foreign_syntax(*text) && !JobSpec::parse(*text, options.parameters);
  const std::filesystem::path first = options.input.files.front();
  std::error_code ignored;
  if (options.input.files.size() > 1 || std::filesystem::is_directory(first, ignored)) return true;
  const std::string ending = first.extension().string();
  bool is_foreign = ending == ".yaml" || ending == ".yml" || ending == ".nomad" || ending == ".hcl";
  // A pipe can be read only once.
  if (!is_foreign && ending != ".toml" && std::filesystem::is_regular_file(first, ignored)) {
    const auto text = read_text(first.string());
    is_foreign = text && has_foreign_syntax(*text);
  }
  return is_foreign &&
         !JobSpec::read(first.string(), options.parameters);  // A job file may have any name.
}

int deploy_to_cluster(DeployOptions options) {
  if (options.input.files.size() == 1 && options.input.files.front() == "-") {
    auto bytes = read_bytes("-");
    if (!bytes) return fail(bytes.error());
    options.input.piped = *std::move(bytes);
  }
  if (names_application(options)) return deploy_application(options);
  const ImportInput& input = options.input;
  const bool has_unused =
      !input.variables.empty() || !input.variable_files.empty() || !input.env_files.empty() ||
      !input.profiles.empty() || input.no_override || !options.role.empty() ||
      options.application.remove_orphans || options.application.adopt ||
      options.application.remove || !options.application.name.empty() || options.accept_losses ||
      options.application.pull || !options.application.only.empty() ||
      options.application.no_dependencies || options.application.renew_anonymous_volumes;
  if (!has_unused) return deploy_job_file(options);
  return fail(Error{Errc::invalid_argument,
                    "the options for applications need a folder, or files that end in .yaml, .yml, "
                    ".nomad or .hcl"});
}

// The clusters are independent, so a failure of one neither stops nor undoes the others.
int cmd_deploy(const DeployOptions& options) {
  if (options.check || !names_several_contexts(options.client)) return deploy_to_cluster(options);
  const auto contexts = split_contexts(options.client);
  if (!contexts) return fail(contexts.error());
  if (options.change.expected_revision || std::ranges::count(options.input.files, "-") > 0)
    return fail(
        {Errc::invalid_argument, "--expect-revision and standard input are only for one context"});
  std::string failed;
  for (const ConnectOptions& context : *contexts) {
    DeployOptions one = options;
    one.client = context;
    one.label = context.context;
    complain("context " + one.label + ":");
    if (deploy_to_cluster(one) != 0) failed += (failed.empty() ? "" : ",") + one.label;
  }
  return failed.empty() ? 0
                        : fail({Errc::failed, "the deployment has failed for --context " + failed});
}

}  // namespace

void add_import_input(CliCommand command, ImportInput& input) {
  command
      .option("--var", input.variables,
              "Value of a variable in files of Nomad or Docker Compose: NAME=VALUE")
      .one_at_a_time();
  command.option("--var-file", input.variable_files, "File with values of Nomad's variables")
      .one_at_a_time();
  command.option("--env-file", input.env_files, "File that replaces Docker Compose's .env")
      .one_at_a_time();
  command.option("--profile", input.profiles, "Activate this profile of Docker Compose")
      .one_at_a_time();
  command.flag("--no-override", input.no_override, "Do not add compose.override.yaml");
}

void add_deploy(CliCommand program) {
  const auto options = std::make_shared<DeployOptions>();
  const CliCommand command =
      program.add("deploy", "Deploy or update a service, or a whole application",
                  [options] { return cmd_deploy(*options); });
  command
      .option("file", options->input.files,
              "A job file, or an application's files or folder; -: standard input")
      .required();
  add_parameters(command, options->parameters);
  command.flag("--force", options->change.force,
               "Deploy even a version that does not fit, or whose tag cannot be looked up");
  command.flag("--check", options->check, "Only check the files; needs no cluster");
  command.wait(options->wait,
               "Show progress until all instances are ready; the default for applications");
  command.json(options->json);
  add_change_options(command, options->change);
  add_client(command, options->client);
  add_import_input(command, options->input);
  command.option("--role", options->role, "The role that owns a new project").not_empty();
  command.flag("--remove-orphans", options->application.remove_orphans,
               "Remove the jobs that have left the files");
  command.flag("--adopt", options->application.adopt,
               "Take over what another directory or application has deployed");
  command.option("--name", options->application.name, "The application's name within its project")
      .not_empty();
  command.flag("--remove", options->application.remove,
               "Remove the application's jobs instead, and keep its volumes");
  const CliOption service =
      command
          .option("--service", options->application.only,
                  "Deploy only this service and its dependencies; may be repeated")
          .one_at_a_time();
  command.flag("--no-deps", options->application.no_dependencies, "Leave out those dependencies")
      .needs(service);
  command.flag("--pull", options->application.pull,
               "Look up the tags of all images again, whatever their pull_policy");
  command.flag("--renew-anon-volumes", options->application.renew_anonymous_volumes,
               "Delete the services' anonymous volumes with their data first");
  command.flag("--accept-losses", options->accept_losses,
               "Deploy despite fields that cannot be converted");
  command.footer(
      "Examples:\n"
      "  cluster deploy --wait web.toml\n"
      "  cluster deploy compose.yaml\n"
      "  cluster deploy --context eu,us web.toml\n"
      "  cluster deploy --project shop k8s/\n\n"
      "A service whose deployment fails is rolled back, and the exit code is 1. "
      "docs/applications/services.md\n"
      "describes job files, and docs/applications/applications.md those of Compose, Kubernetes and "
      "Nomad.");
}

}  // namespace cluster::app
