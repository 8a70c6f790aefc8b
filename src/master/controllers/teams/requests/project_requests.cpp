// Requests that create, change and remove the documents of projects.
#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "api/model/colocation.hpp"
#include "api/model/migration.hpp"
#include "api/model/service_volumes.hpp"
#include "api/wire/project_messages.hpp"
#include "base/reasons/reasons.hpp"
#include "base/task/backup_policy.hpp"
#include "base/text/hex.hpp"
#include "cluster/project_names.hpp"
#include "cluster/text.hpp"
#include "master/authority/documents.hpp"
#include "master/operator/project_admission.hpp"
#include "master/operator/queries/project_queries.hpp"
#include "master/operator/requests/request_kinds.hpp"
#include "master/service_rules/route_claims.hpp"
#include "master/state/access_objects.hpp"
#include "master/state/framework_teams.hpp"
#include "master/state/projects.hpp"
#include "master/state/teams.hpp"

namespace cluster::operators {
namespace {

using wire::ProjectAction;

std::string audit_text(const wire::ChangeProjectRequest& request) {
  std::string text = std::string(word_of(request.action)) + " project " + request.name;
  for (const std::string& other : request.change.allow) text += ", allow " + other;
  for (const std::string& other : request.change.disallow) text += ", disallow " + other;
  if (!request.change.default_resources.empty())
    text += ", default resources " + request.change.default_resources;
  if (has_backup_setting(request.change.backup))
    text += ", backups " + backup_policy_text(request.change.backup);
  constexpr std::size_t size_max = 300;
  return text.substr(0, size_max);
}

RequestNeeds needs_for_project(const Context& context, const wire::ChangeProjectRequest& request) {
  // The next owner of the name would inherit volumes, so an operator must vouch that none is left.
  if (request.action == ProjectAction::release) return needs(audit_text(request), Right::agents);
  if (request.name == default_project) return needs(audit_text(request), Right::run);
  ProjectRecord project{.name = request.name, .role = request.role};
  if (request.action != ProjectAction::create)
    project.role =
        registry::find_project(context.state.tables(), request.name).value_or(ProjectRecord()).role;
  RequestNeeds all = needs(audit_text(request), Right::run, registry::object_of(project));
  const Caller& caller = context.request.caller;
  if (request.action != ProjectAction::create ||
      registry::AccessControl(context.state).allows(caller, Right::run, all.needs.front().object))
    return all;
  // No grant can name a project before it exists, so the denial advises one for the team's role.
  if (const std::string team = registry::team_of(context.state.tables(), caller); !team.empty()) {
    all.needs.insert(
        all.needs.begin(),
        registry::AccessNeed{
            .right = Right::run,
            .object = {.role = team},
            .cause = "to create project " + for_terminal(request.name.substr(0, 100)) + ", ",
            .advice = "deploy further applications into your present project, or "
                      "ask to be `developer` of the role"});
  }
  return all;
}

RequestNeeds needs_for(const Context& context, const wire::ChangeProjectRequest& request) {
  RequestNeeds all = needs_for_project(context, request);
  if (!request.change.backup.credentials_secret.empty())
    all.needs.push_back({Right::secrets, all.needs.front().object});
  return all;
}

// Says which route or schedule would admit a later team of this name; empty: none.
std::string trust_in_project(const ClusterState& state, const std::string& project) {
  for (const RouteClaim& claim : services::route_claims(services::routed_services(state))) {
    if (std::ranges::count(claim.share_with, "project:" + project) > 0)
      return "service " + claim.service + " has project:" + project +
             " in share_with; deploy it without that";
  }
  for (const auto& schedule : documents::schedules.all(state)) {
    const JobSpec job = registry::scheduled_job_of(*schedule);
    for (const StageSpec& stage : job.stages) {
      for (const std::string& client : stage.settings.allow_from) {
        if (is_in_project(project, client))
          return "schedule " + schedule->name + " has " + client +
                 " in allow_from; submit it without that";
      }
    }
  }
  return {};
}

// Says what the next owner of the name would inherit; empty: nothing.
std::string remains_of_project(const ClusterState& state, const std::string& project) {
  const TeamRecord team =
      registry::team_record(state.tables(), registry::team_of_project(state.tables(), project));
  if (team.state == TeamState::removing || team.state == TeamState::removed)
    return "its team keeps its data; `cluster teams remove " + team.name + " --volumes` ends that";
  for (const std::string_view prefix :
       {documents::schedules.prefix, documents::services.prefix, documents::volumes.prefix}) {
    for (const DocumentRecord* row : documents_under(state, prefix)) {
      if (is_in_project(project, row->name.substr(prefix.size())))
        return "it still has " + row->name;
    }
  }
  for (const auto& [id, job] : state.jobs()) {
    if (is_terminal(job.state)) continue;
    if (is_in_project(project, id.value())) return "its job " + id.value() + " has not ended";
    for (const std::string& client : job.spec.stages.front().settings.allow_from) {
      if (is_in_project(project, client)) return id.value() + " has " + client + " in allow_from";
    }
  }
  if (const auto* framework = registry::find_working_framework(state.tables(), project))
    return "its framework " + framework->id.value() + " has not ended";
  for (const auto& [name, secret] : state.secrets()) {
    if (is_in_project(project, name)) return "it still has the secret " + name;
  }
  for (const ProjectRecord& other : registry::all_projects(state.tables())) {
    if (other.name != project && std::ranges::count(other.allow_from, project) > 0)
      return "project " + other.name + " allows connections from it; `cluster projects set " +
             other.name + " --disallow " + project + "` ends that";
  }
  const auto authority = pki::Documents::of(state);
  for (const auto& [id, token] : authority.tokens) {
    const bool is_used_up = token.info.uses != 0 && token.used_by.size() >= token.info.uses;
    if (token.info.role.empty() && token.info.project == project && !is_used_up)
      return "an invitation names it; `cluster join-tokens remove " + id + "` ends that";
  }
  for (const auto& [id, grant] : state.grants()) {
    if (grant.role.empty() && is_in_project(project, grant.job))
      return "the grant \"" + id + "\" names it; revoke that";
  }
  return team.role.empty() ? "" : trust_in_project(state, project);
}

Result<std::string> normalized_default_resources(const std::string& text) {
  const auto amounts = parse_amounts(text);
  if (!amounts)
    return Error{Errc::invalid_argument, "default resources: " + amounts.error().context};
  Resources resources;
  for (const auto& [name, amount] : *amounts) {
    if ((name != "cpus" && name != "mem") || amount <= Scalar()) {
      return Error{Errc::invalid_argument,
                   "default resources are cpus and mem above 0, as in 'cpus:0.5;mem:256MiB', not " +
                       name + ":" + amount.to_string()};
    }
    resources.set(name, amount);
  }
  return resources.to_string();
}

Result<ChangedDocument> project_with_change(ProjectRecord project, const ProjectChange& change) {
  std::set<std::string> allowed(project.allow_from.begin(), project.allow_from.end());
  allowed.insert(change.allow.begin(), change.allow.end());
  for (const std::string& other : change.disallow) allowed.erase(other);
  if (!change.disallow.empty() && allowed.contains("*"))
    return Error{Errc::invalid_argument,
                 "all projects may connect to " + project.name + "; disallow \"*\" too"};
  project.allow_from.assign(allowed.begin(), allowed.end());
  for (const auto& [name, text] : change.notes) project.notes[name] = text;
  std::erase_if(project.notes, [](const auto& note) { return note.second.empty(); });
  if (!change.default_resources.empty()) {
    auto resources = normalized_default_resources(change.default_resources);
    if (!resources) return resources.error();
    project.default_resources = *std::move(resources);
  }
  if (has_backup_setting(change.backup)) project.backup = change.backup;
  if (std::string& secret = project.backup.credentials_secret; !secret.empty()) {
    secret = qualified_name(project.name, secret);
    if (!is_in_project(project.name, secret))
      return Error{Errc::invalid_argument,
                   "backup.credentials_secret must name a secret of project " + project.name};
  }
  if (std::string problem = problem_of(project); !problem.empty())
    return Error{Errc::invalid_argument, std::move(problem)};
  return ChangedDocument{.value = Bytes(to_json(project))};
}

Result<ChangedDocument> changed_project(const ClusterState& state,
                                        const wire::ChangeProjectRequest& request,
                                        const DocumentRecord* document,
                                        const std::string& new_id = {}) {
  const std::string& name = request.name;
  const bool exists = document != nullptr || name == default_project;
  Result<ProjectRecord> project = ProjectRecord{.name = name};
  if (document != nullptr) project = documents::projects.read(document).copy();
  if (!project || !project->newer.empty())
    return Error{Errc::failed,
                 "a newer version manages project " + name + "; start all masters with it"};
  if (request.action == ProjectAction::create) {
    if (exists && !project->is_removed)
      return Error{Errc::already_exists, "project " + name + " exists"};
    if (exists && project->role != request.role) {
      return Error{Errc::already_exists, "the name " + name +
                                             " is reserved for the data of a removed project of "
                                             "another role; choose another name"};
    }
    if (auto problem = registry::problem_of_removed_team(state, request.role); !problem.empty())
      return Error{Errc::invalid_argument, std::move(problem)};
    return project_with_change({.name = name,
                                .role = request.role,
                                .notes = project->notes,
                                .id = exists ? project->id : new_id,
                                .default_resources = project->default_resources,
                                .backup = project->backup},
                               request.change);
  }
  if (!exists) return reasons::not_found("project", name);
  if (request.action == ProjectAction::change) {
    if (project->is_removed) return Error{Errc::not_found, "project " + name + " was removed"};
    return project_with_change(*std::move(project), request.change);
  }
  if (name == default_project)
    return Error{Errc::invalid_argument, "the default project cannot be removed"};
  if (request.action == ProjectAction::remove) {
    project->is_removed = true;
    project->allow_from.clear();
    return ChangedDocument{.value = Bytes(to_json(*project))};
  }
  const std::string remains =
      project->is_removed ? remains_of_project(state, name) : "it is active";
  if (remains.empty()) return ChangedDocument();
  return Error{Errc::failed, "the name of project " + name + " stays reserved, because " + remains};
}

void change_project(const Call& call, const wire::ChangeProjectRequest& request) {
  if (!call.is_valid(problem_of_project_name(request.name))) return;
  if (!call.has_room()) return;
  const auto& documents = call.state.documents();
  if (request.action == ProjectAction::release &&
      changed_project(call.state, request, documents.get(document_of_project(request.name)))) {
    const std::string team = registry::team_of_project(call.state.tables(), request.name);
    if (auto store = registry::command_to_store_team(call.state, team))
      call.effects.propose(*std::move(store));
    for (const DocumentRecord* page :
         documents_under(call.state, colocation_documents + request.name + '/'))
      call.effects.propose(RemoveDocument{.name = page->name, .replaces = page->revision});
    for (const char* prefix :
         {colocation_documents, migration_documents, "marathon/project-groups/"}) {
      if (const DocumentRecord* its = documents.get(prefix + request.name))
        call.effects.propose(RemoveDocument{.name = its->name, .replaces = its->revision});
    }
  }
  const std::string id = call.random ? hex_of(call.random()) : "";
  call.change_document(document_of_project(request.name), audit_text(request),
                       [&state = call.state, request, id](const DocumentRecord* document) {
                         return changed_project(state, request, document, id);
                       });
}

// A removed project returns with its role.
std::string role_of_new_project(const std::string& name, const Caller& caller,
                                const ClusterState& state) {
  const registry::AccessControl access(state);
  const auto may_own = [&](const std::string& role) {
    return access.allows(caller, Right::run,
                         registry::object_of(ProjectRecord{.name = name, .role = role}));
  };
  if (std::string role = role_of_project(state, name); !role.empty() && may_own(role)) return role;
  if (may_own("*")) return "*";
  std::set<std::string> roles;
  for (const auto& [id, grant] : state.grants()) {
    if (registry::AccessControl::concerns(grant, caller) && !grant.role.ends_with('*') &&
        may_own(grant.role))
      roles.insert(grant.role);
  }
  return roles.size() == 1 ? *roles.begin() : "*";
}

void add_defaults(const Context& context, wire::ChangeProjectRequest& request) {
  if (request.action == wire::ProjectAction::create && request.role.empty())
    request.role = role_of_new_project(request.name, context.request.caller, context.state);
}

}  // namespace

RequestKind handle_with(Handler<wire::ChangeProjectRequest> handler) {
  return handler.completes<add_defaults>().needs<needs_for>().performs<change_project>();
}
RequestKind handle_with(Handler<wire::GetProjects> handler) {
  return handler.answers<project_rows>();
}

}  // namespace cluster::operators
