#include "master/parts/secrets.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "api/model/project.hpp"
#include "api/model/project_logins.hpp"
#include "api/wire/spec_codec.hpp"
#include "base/task/framework_names.hpp"
#include "base/task/registry_secret.hpp"
#include "cluster/project_names.hpp"
#include "master/parts/activity.hpp"
#include "master/parts/agents.hpp"
#include "master/parts/sessions.hpp"
#include "master/parts/task_tokens.hpp"
#include "master/parts/volume_claims.hpp"
#include "master/state/job_lookup.hpp"
#include "master/state/registry_shares.hpp"
#include "master/state/task_secrets.hpp"

namespace cluster::master {
namespace {

// Nearly no task uses secrets, so a spec is decoded only if it contains the name of the setting.
TaskSettings settings_with_secrets(const Bytes& spec) {
  if (spec.view().find("secrets") == ByteView::npos) return {};
  auto task = wire::decode_task_spec(spec.view());
  return task ? std::move(task->settings) : TaskSettings{};
}

bool spec_has_image(const Bytes& spec) {
  if (spec.view().find("image") == ByteView::npos) return false;
  const auto task = wire::decode_task_spec(spec.view());
  const auto has_image = [](const auto& part) { return !part.image.empty(); };
  return task &&
         (has_image(task->settings) || std::ranges::any_of(task->settings.containers, has_image));
}

std::string role_of_pull(const ClusterState& state, const TaskRecord& task) {
  if (const StageSpec* stage = registry::stage_of(state.tables(), task.job)) return role_of(*stage);
  const FrameworkRecord* framework = state.find(task.key.framework);
  return framework == nullptr ? "" : framework->role;
}

Result<std::vector<wire::TaskSecret>> open_secrets(const Parts& parts, const AgentId& agent,
                                                   const TaskSettings& settings) {
  if (std::string problem = problem_of_secrets(parts, agent, settings); !problem.empty()) {
    return Error{Errc::not_found, std::move(problem)};
  }
  std::vector<wire::TaskSecret> values;
  std::set<std::string> names;  // A task can use one secret twice.
  for (const SecretUse& use : settings.secrets) {
    if (!names.insert(use.name).second) continue;
    auto value = parts.options.secrets->open(use.name, parts.state.secrets().at(use.name).value);
    if (!value) return std::move(value).error();
    values.push_back({.name = use.name, .value = *std::move(value)});
  }
  return values;
}

}  // namespace

std::string problem_of_secrets(const Parts& parts, const AgentId& agent,
                               const TaskSettings& settings) {
  if (settings.secrets.empty()) return {};
  if (auto missing = registry::missing_secret(parts.state, settings); !missing.empty()) {
    return missing;
  }
  if (!parts.options.secrets) {
    return "the leading master has no key for secrets; start all masters with --secrets-key";
  }
  const Session* session = parts.sessions.find(parts.agents.session_of(agent));
  if (session == nullptr || session->peer.is_private) return {};
  return "agent " + agent.value() +
         " is on another machine and its connection is not encrypted; secrets need TLS (--certs)";
}

Bytes registry_credentials_for(const Parts& parts, const AgentId& agent, std::string_view project,
                               std::string_view role) {
  if (!parts.agents.session_of(agent)) return {};
  const auto secret_of = [&](std::string_view owner) {
    TaskSettings settings;
    settings.secrets = {{.name = qualified_name(owner, rules::registry_secret)}};
    const auto values = open_secrets(parts, agent, settings);
    return values ? values->front().value : Bytes();
  };
  ProjectLogins logins;
  const Bytes own = project.empty() ? Bytes() : secret_of(project);
  if (const auto record = documents::projects.find(parts.state, project); record && !own.empty())
    logins = {.owner = record->name + project_separator + record->id,
              .file = std::string(own.view())};
  const std::string team = registry::team_of_pull(parts.state, project, role);
  if (team.empty())
    return logins.owner.empty() ? secret_of({})
                                : Bytes(with_project_logins(secret_of({}).view(), logins));
  logins.is_of_team = true;
  logins.shared_images = registry::images_shared_with(parts.state, team);
  logins.cluster_has_logins = parts.state.secrets().contains(rules::registry_secret);
  const Bytes common = logins.shared_images.empty() ? Bytes() : secret_of({});
  return Bytes(with_project_logins(common.view(), logins));
}

void send_task(Timestamp at, const Parts& parts, const TaskRecord& task, bool is_known,
               Effects& effects) {
  const SessionId session = parts.agents.session_of(task.agent);
  if (!session) return;  // The task is sent when the agent registers.
  const auto drop = [&](const Error& why) {
    if (is_known) return;  // The task runs with the values that it has.
    effects.propose(EndTask{.key = task.key,
                            .status = {.task = task.key.task,
                                       .state = TaskState::dropped,
                                       .sequence = 1,
                                       .reason = "no_secret",
                                       .message = why.context,
                                       .agent = task.agent,
                                       .at = at.wall}});
  };
  if (auto sent = send_task_token(at, parts, task, effects); !sent) return drop(sent.error());
  const std::string_view project = task.job ? project_of_name(task.job->job.value())
                                            : project_of_framework(task.key.framework.value());
  const bool has_own_logins = !project.empty() && parts.state.secrets().contains(qualified_name(
                                                      project, rules::registry_secret));
  const bool has_logins = has_own_logins || parts.state.secrets().contains(rules::registry_secret);
  // A new leader comes here for every task, and most need nothing.
  const StageSpec* stage = is_known ? registry::stage_of(parts.state.tables(), task.job) : nullptr;
  if (stage != nullptr && stage->settings.secrets.empty() && !has_logins) return;
  const Bytes spec = task.own_spec();
  const TaskSettings settings = settings_with_secrets(spec);
  // Without any logins, a team is still kept from the images that earlier ones have pulled.
  const bool needs_logins = (has_logins || !is_known) && spec_has_image(spec);
  const std::string role = needs_logins ? role_of_pull(parts.state, task) : "";
  const Bytes credentials =
      needs_logins ? registry_credentials_for(parts, task.agent, project, role) : Bytes();
  if (is_known && settings.secrets.empty() && credentials.empty()) return;
  wire::RunTask run{.framework = task.key.framework,
                    .task = task.key.task,
                    .spec = spec_with_claims(parts.state, parts.agents.volumes(), task)};
  if (!settings.secrets.empty()) {
    auto secrets = open_secrets(parts, task.agent, settings);
    if (!secrets) return drop(secrets.error());
    run.secrets = *std::move(secrets);
  }
  if (!credentials.empty()) {
    // The task itself may use the cluster's secret under its own name.
    const bool is_of_team = !registry::team_of_pull(parts.state, project, role).empty();
    if (!is_of_team) {
      const Bytes common =
          has_own_logins ? registry_credentials_for(parts, task.agent, {}, {}) : credentials;
      if (!common.empty()) run.secrets.push_back({rules::registry_secret, common});
    }
    if (has_own_logins || is_of_team)
      run.secrets.push_back({rules::joined_registry_secrets, credentials});
  }
  if (!is_known) parts.activity.on_sent(at, task.key);
  effects.send(session, wire::AgentMessage(std::move(run)));
}

}  // namespace cluster::master
