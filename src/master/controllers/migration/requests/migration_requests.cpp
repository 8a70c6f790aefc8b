// The requests with which a client migrates or exports a project (src/master/operator/migration).
#include <algorithm>
#include <iterator>
#include <memory>
#include <string>
#include <utility>

#include "api/model/uploads.hpp"
#include "api/rules/workloads.hpp"
#include "api/wire/file_messages.hpp"
#include "base/text/base64.hpp"
#include "master/controllers/migration/requests/arrival_plan.hpp"
#include "master/controllers/migration/requests/installation.hpp"
#include "master/controllers/migration/requests/transition.hpp"
#include "master/operator/migration/permissions.hpp"
#include "master/operator/requests/request_kinds.hpp"
#include "master/state/projects.hpp"
#include "master/state/task_inputs.hpp"

namespace cluster::operators {
namespace {

MigrationFacts migration_facts(const Call& call) {
  return {.volumes = call.core.volume_reports().all(),
          .may_have_strays = [&core = call.core](const AgentId& id) {
            return core.may_have_strays(id);
          }};
}

AccessObject object_of_project(const ClusterState& state, const std::string& name) {
  if (name == default_project) return {};
  return registry::object_of(
      registry::find_project(state.tables(), name).value_or(ProjectRecord{.name = name}));
}

RequestNeeds needs_to_migrate(const ClusterState& state, std::string what,
                              const std::string& project, const wire::ProjectContents& contents) {
  RequestNeeds all = needs(std::move(what), Right::agents);
  if (state.documents().contains(document_of_project(project)))
    all.needs = permissions_to_migrate(
        registry::find_project(state.tables(), project).value_or(ProjectRecord{.name = project}));
  // Unreadable contents are not installed.
  if (const auto workloads = decode_workloads(project, contents))
    std::ranges::copy(permissions_to_install(*workloads), std::back_inserter(all.needs));
  return all;
}

bool can_migrate(const Call& call, const std::string& project,
                 const wire::ProjectContents& contents) {
  if (project == default_project) return call.is_valid("the default project cannot migrate");
  if (call.secrets == nullptr && !contents.secrets.empty())
    return call.is_valid(
        "the leading master has no key for secrets; start all masters with --secrets-key FILE");
  return call.is_valid(problem_of_project_name(project));
}

void get_migrations(const Call& call, const wire::GetMigrations& request) {
  const auto rights = registry::AccessControl(call.state).rights_of(call.request.caller);
  wire::MigrationRows response;
  for (const std::string& project : documents::migrations.keys(call.state)) {
    if (!request.project.empty() && project != request.project) continue;
    if (!rights.allows(Right::view, object_of_project(call.state, project)) &&
        !rights.allows(Right::agents, {}))
      continue;
    auto row = find_migration(call.state, project);
    if (!row) return call.reply(wire::Failure{row.error()});
    response.rows.push_back(*std::move(row));
  }
  call.reply(std::move(response));
}

RequestNeeds needs_for(const Context& context, const wire::DescribeProject& request) {
  if (request.with_secrets)
    return needs_to_migrate(context.state, "read the secrets of project " + request.project,
                            request.project, {});
  const AccessObject project = object_of_project(context.state, request.project);
  RequestNeeds all = needs("export project " + request.project, Right::run, project);
  all.needs.push_back({Right::exec, project});  // Job files have variables and arguments.
  return all;
}

wire::AdminBody chunk_of_project(const ClusterState& state, const wire::DescribeProject& request,
                                 const wire::ProjectContents& contents) {
  const DocumentRecord* chunk = state.documents().get(request.chunk);
  const auto workloads = decode_workloads(request.project, contents);
  if (!workloads) return wire::Failure{workloads.error()};
  for (const Workload& one : workloads->all) {
    for (const StageSpec& stage : one.job.stages) {
      for (const Upload& upload : stage.settings.uploads) {
        const auto names = registry::documents_of_upload(
            state, document_of_chunk(role_of(one.job), upload.digest));
        if (chunk != nullptr && std::ranges::count(names, request.chunk) > 0)
          return wire::LogChunk{.data = Bytes(decode_stored_chunk(chunk->value.view()).chunk)};
      }
    }
  }
  return failure(Errc::not_found, "project " + request.project + " has no such upload");
}

void answer_description(const Call& call, const wire::DescribeProject& request) {
  if (!call.is_valid(problem_of_project_name(request.project))) return;
  auto report = describe_project(call.state, migration_facts(call), request.project);
  if (!report) return call.reply(wire::Failure{report.error()});
  if (!request.chunk.empty())
    return call.reply(chunk_of_project(call.state, request, report->contents));
  if (!request.with_secrets) return call.reply(*std::move(report));
  // The audit trail has the beginning of the migration, so no secret leaves without a trace.
  const MigrationState now = report->migration.record.info.state;
  if (now < MigrationState::copying || now > MigrationState::released)
    return call.fail(Errc::conflict, "secrets can be read only while their project migrates");
  if (!can_migrate(call, request.project, report->contents)) return;
  for (wire::MigratedSecret& secret : report->contents.secrets) {
    const auto value =
        call.secrets->open(secret.name, call.state.secrets().get(secret.name)->value);
    if (!value) return call.reply(wire::Failure{value.error()});
    append_base64(value->view(), secret.value);
  }
  call.reply(*std::move(report));
}

RequestNeeds needs_for(const Context& context, const wire::PlanMigration& request) {
  return needs_to_migrate(context.state, "plan the migration of " + request.project,
                          request.project, request.contents);
}

void plan_migration(const Call& call, const wire::PlanMigration& request) {
  if (can_migrate(call, request.project, request.contents)) call.query();
}

RequestNeeds needs_for(const Context& context, const wire::ChangeMigration& request) {
  return needs_to_migrate(context.state, migration_audit_text(request), request.project,
                          request.contents);
}

struct OpenTransition {
  const ClusterState& state;
  MigrationTransition transition;
  Reply reply;
  std::string from;
  std::shared_ptr<std::size_t> pending;
};

void continue_transition(const std::shared_ptr<OpenTransition>& open, master::Effects& effects) {
  auto command = open->transition.next(open->state);
  if (!command) return open->reply(wire::Failure{command.error()});
  if (!*command) return open->reply(wire::Done{});
  (*command)->from = open->from;
  ++*open->pending;
  effects.propose(**std::move(command), [open](master::Timestamp, const Result<void>& result,
                                               master::Effects& more) {
    --*open->pending;
    if (result) return continue_transition(open, more);
    open->reply(
        failure(Errc::conflict, result.error().context));  // The client reads the record again.
  });
}

void change_migration(const Call& call, const wire::ChangeMigration& request) {
  if (!can_migrate(call, request.project, request.contents) || !call.has_room()) return;
  auto transition = MigrationTransition::prepare(call.state, migration_facts(call), request,
                                                 {call.request.who, call.at.wall}, call.secrets);
  if (!transition) return call.reply(wire::Failure{transition.error()});
  if (call.request.is_dry_run) return call.reply(wire::Done{});
  continue_transition(std::make_shared<OpenTransition>(
                          OpenTransition{call.state, *std::move(transition), call.reply,
                                         call.request.caller.from, call.backlog.changes}),
                      call.effects);
}

wire::AdminBody arrival_plan_of(const View& view, const wire::PlanMigration& request,
                                const registry::CallerRights&) {
  auto planned = plan_arrival(view.state, view.live, request, view.live.at);
  if (!planned) return wire::Failure{std::move(planned).error()};
  return *std::move(planned);
}

void arriving_jobs(const ClusterState& state, const std::string& project,
                   const wire::ProjectContents& contents, const OnStartedJob& each) {
  const auto workloads = arriving_workloads(state, project, contents);
  if (!workloads) return;
  for (const Workload& one : workloads->all)
    each({one.job, one.job.name, StartedJob::Origin::restored, &one.settings});
}

void started_jobs(const ClusterState& state, const wire::PlanMigration& request,
                  const OnStartedJob& each) {
  arriving_jobs(state, request.project, request.contents, each);
}

void started_jobs(const ClusterState& state, const wire::ChangeMigration& request,
                  const OnStartedJob& each) {
  arriving_jobs(state, request.project, request.contents, each);
}

}  // namespace

RequestKind handle_with(Handler<wire::GetMigrations> handler) {
  return handler.performs<get_migrations>();
}
RequestKind handle_with(Handler<wire::DescribeProject> handler) {
  return handler.needs<needs_for>().performs<answer_description>();
}
RequestKind handle_with(Handler<wire::PlanMigration> handler) {
  return handler.starts<started_jobs>()
      .needs<needs_for>()
      .performs<plan_migration>()
      .answers<arrival_plan_of>();
}
RequestKind handle_with(Handler<wire::ChangeMigration> handler) {
  return handler.starts<started_jobs>().needs<needs_for>().performs<change_migration>();
}

}  // namespace cluster::operators
