// `cluster deploy compose.yaml`
#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <cstdio>
#include <sstream>

#include "cluster/client/json.hpp"
#include "import/import_input.hpp"
#include "jobs/progress.hpp"
#include "several_contexts.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

void print_application_event(const ApplicationEvent& event) {
  using Kind = ApplicationEventKind;
  const char* label = event.kind == Kind::warning  ? "warning: "
                      : event.kind == Kind::failed ? "failed: "
                                                   : "";
  const std::string line = (event.name.empty() ? "" : event.name + ": ") + label + event.text;
  std::fprintf(event.kind == Kind::url ? stdout : stderr, "%s\n", for_terminal(line).c_str());
  std::istringstream log{std::string(event.log.view())};
  for (std::string logged; std::getline(log, logged);)
    std::fprintf(stderr, "  | %s\n", for_terminal(logged).c_str());
}

void print_checked_application(ApplicationSpec spec, bool as_json) {
  for (auto& [name, value] : spec.secrets) value = Bytes();
  std::string names;
  for (const ApplicationJob& job : spec.jobs) names += (names.empty() ? "" : ", ") + job.spec.name;
  std::printf("%s\n", (as_json ? record_to_json(spec, 2)
                               : fmt::format("project {} is valid: {}", spec.project, names))
                          .c_str());
}

bool is_named_after_directory(const ApplicationSpec& spec) {
  const auto letters = [](const std::string& name) {
    std::string kept;
    for (const char one : name) {
      const auto byte = static_cast<unsigned char>(one);
      if (std::isalnum(byte) != 0) kept += static_cast<char>(std::tolower(byte));
    }
    return kept;
  };
  return letters(spec.project) == letters(spec.directory.substr(spec.directory.rfind('/') + 1));
}

bool is_project_of_team(const Client& client, const std::string& name) {
  const auto project = client.project_api().get(name).get();
  return project && !project->team.empty();
}

int follow_application(const Client& client, const ApplicationSpec& spec,
                       const DeployOptions& options) {
  const WaitLimit limited(client, options.wait.limit);
  ApplicationOptions how = options.application;
  how.force = options.change.force;
  auto events = limited.client().application_api().deploy(spec, how);
  for (;;) {
    const auto event = events.next().get();
    if (!event && event.error().code == Errc::cancelled)
      complain("no further job starts until you repeat the command");
    if (!event) return limited.fail(event.error());
    if (!*event) break;
    if (const auto& batch = (*event)->batch) options.take_batch(*batch);
    // The standard output belongs to the one-time command.
    if (options.take_batch && ((*event)->batch || (*event)->kind == ApplicationEventKind::url))
      continue;
    if (options.json) {
      std::printf("%s\n", with_context(record_to_json(**event), options.label).c_str());
    } else {
      print_application_event(**event);
    }
    std::fflush(stdout);
  }
  if (options.json || how.remove || options.take_batch) return 0;
  if (!how.name.empty() || is_project_of_team(client, spec.project)) {
    complain("the application is deployed in project " + spec.project +
             "; the same command with --remove stops it and keeps its volumes");
    return 0;
  }
  complain(fmt::format(
      "project {0} is deployed; `cluster projects remove {0}` stops it and keeps its volumes",
      spec.project));
  return 0;
}

}  // namespace

int deploy_application(const DeployOptions& options) {
  if (options.change.expected_revision || !options.change.idempotency_key.empty() ||
      !options.parameters.parameters.empty()) {
    return fail(
        Error{Errc::invalid_argument,
              "--param, --expect-revision and --idempotency-key are only for a single job file"});
  }
  auto request = import_request_of(options.input);
  if (!request) return fail(request.error());
  // CLUSTER_PROJECT may have been set for another application, so the origin is still checked.
  const bool is_named = !options.client.project.empty();
  const auto inherited = request->environment.find("CLUSTER_PROJECT");
  request->project = is_named || inherited == request->environment.end() ? options.client.project
                                                                         : inherited->second;
  // Errors in the files are reported before those of the connection.
  Result<std::unique_ptr<CliClient>> client = std::unique_ptr<CliClient>();
  if (!options.check) client = CliClient::open(options.client);
  ImportedApplication imported = import_application(*request);
  // As in Compose, naming a service activates it. Only the named ones are deployed.
  if (std::ranges::any_of(imported.spec.inactive, [&](const std::string& name) {
        return name == options.application.one_time ||
               std::ranges::count(options.application.only, name) > 0;
      })) {
    request->profiles = {"*"};
    imported = import_application(*request);
  }
  // A name such as COMPOSE_PROJECT_NAME=staging must not replace the services of the user's
  // project. The name in a Compose file becomes that of an application of the team.
  if (request->project.empty() && client && *client && !(*client)->found().project.empty() &&
      (is_named_after_directory(imported.spec) ||
       (imported.spec.name == imported.spec.project &&
        is_project_of_team(**client, (*client)->found().project)))) {
    request->project = (*client)->found().project;
    imported = import_application(*request);
  }
  if (!is_named) imported.spec.origin = imported.spec.directory;
  imported.spec.role = options.role;
  const int code = print_import_errors(imported.errors);
  const bool is_complete = print_remarks(imported.remarks);
  if (code != 0) return code;
  if (!is_complete && !options.accept_losses && !options.application.remove) {
    return fail(Error{Errc::invalid_argument,
                      "these errors would break or expose the application; correct them, or add "
                      "--accept-losses"});
  }
  if (const auto checked = imported.spec.check(); !checked) return fail(checked.error());
  if (!client) return fail(client.error());
  if (!options.check) return follow_application(**client, imported.spec, options);
  print_checked_application(imported.spec, options.json);
  return 0;
}

}  // namespace cluster::app
