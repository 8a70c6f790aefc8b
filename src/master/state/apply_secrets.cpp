// Secrets: values that operators store for tasks, encrypted by the masters' key.
#include <sstream>
#include <utility>

#include "api/model/format.hpp"
#include "api/wire/spec_codec.hpp"
#include "base/task/framework_names.hpp"
#include "base/task/registry_secret.hpp"
#include "base/task/secret_name.hpp"
#include "master/state/access_objects.hpp"
#include "master/state/apply.hpp"
#include "master/state/registry_shares.hpp"
#include "master/state/teams.hpp"

namespace cluster {
namespace {

constexpr std::size_t sealed_size_max = rules::secret_size_max + 1024;
constexpr std::size_t key_name_size_max = 64;

std::string problem_of_secret(const SecretRecord& secret) {
  if (auto problem = rules::problem_of_secret_name("a secret's name", secret.name);
      !problem.empty()) {
    return problem;
  }
  if (secret.value.key.size() > key_name_size_max) return "the name of its key is too long";
  if (secret.value.data.size() <= sealed_size_max) return "";
  return "a secret has at most " + std::to_string(rules::secret_size_max) + " bytes";
}

}  // namespace

void RegistryApply::on(const SetSecret& command) {
  SecretRecord row = command.secret;
  const auto refuse_it = [&](std::string why) { refuse({.secret = row.name}, std::move(why)); };
  if (std::string problem = problem_of_secret(row); !problem.empty()) {
    return refuse_it(std::move(problem));
  }
  const SecretRecord* known = tables_.secrets.get(row.name);
  if (command.is_resealed) {
    if (known == nullptr || known->revision != row.revision) {
      return refuse_it("the secret has changed meanwhile");
    }
    SealedValue value = std::move(row.value);
    row = *known;
    row.value = std::move(value);
  } else {
    if (known == nullptr && tables_.secrets.size() >= state_.limits_.secrets_max) {
      return refuse_it("there are " + std::to_string(state_.limits_.secrets_max) +
                       " secrets already");
    }
    row.set_by = row.set_by.substr(0, state_.limits_.audit_text_max);
    row.revision = at_.value();
  }
  const std::string name = row.name;
  if (known != nullptr) erase(tables_.secrets, name);
  insert(tables_.secrets, std::move(row));
  events_.push_back(ClusterEvent{.kind = Kind::secret_changed, .secret = name});
}

void RegistryApply::on(const RemoveSecret& command) {
  if (!tables_.secrets.contains(command.name)) {
    return refuse({.secret = command.name}, "no such secret is stored");
  }
  erase(tables_.secrets, command.name);
  while (command.name == rules::registry_secret) {
    const auto share = tables_.documents.lower_bound(std::string(registry::registry_share_prefix));
    if (share == tables_.documents.end() ||
        !share->second.name.starts_with(registry::registry_share_prefix))
      break;
    erase(tables_.documents, std::string(share->second.name));
  }
  events_.push_back(ClusterEvent{.kind = Kind::secret_changed, .secret = command.name});
}

namespace registry {

std::string team_of_pull(const ClusterState& state, std::string_view project,
                         std::string_view role) {
  if (state.format() < format_of_safe_defaults) return {};
  const std::string team = team_of_role(state.tables(), role);
  return team.empty() ? team_of_project(state.tables(), project) : team;
}

std::set<std::string> images_shared_with(const ClusterState& state, const std::string& team) {
  const DocumentRecord* share = state.documents().get(std::string(registry_share_prefix) + team);
  std::istringstream lines(share == nullptr ? "" : std::string(share->value.view()));
  std::set<std::string> images;
  for (std::string image; std::getline(lines, image);) images.insert(image);
  return images;
}

std::map<std::string, std::string> registry_shares_of_stored_work(const ClusterState& state) {
  if (!state.secrets().contains(rules::registry_secret)) return {};
  std::map<std::string, std::set<std::string>> images;  // By team.
  const auto add = [&](std::string_view project, std::string_view role,
                       const TaskSettings& settings) {
    std::set<std::string>& its = images[team_of_pull(state, project, role)];
    its.insert(settings.image);
    for (const TaskContainer& container : settings.containers) its.insert(container.image);
  };
  const auto add_job = [&](std::string_view name, const JobSpec& job) {
    for (const StageSpec& stage : job.stages)
      add(project_of_name(name), role_of(stage), stage.settings);
  };
  for (const auto& [id, job] : state.jobs()) add_job(id.value(), job.spec);
  for (const auto& schedule : documents::schedules.all(state))
    add_job(schedule.key(), scheduled_job_of(*schedule));
  for (const auto& [key, task] : state.tasks()) {
    const FrameworkRecord* framework = task.job ? nullptr : state.find(key.framework);
    if (framework == nullptr) continue;
    if (const auto spec = wire::decode_task_spec(task.own_spec().view()))
      add(project_of_framework(key.framework.value()), framework->role, spec->settings);
  }
  std::map<std::string, std::string> shares;
  for (const auto& [team, its] : images) {
    for (const std::string& image : its) {
      if (!team.empty() && !image.empty() && image.find('\n') == std::string::npos)
        shares[std::string(registry_share_prefix) + team] += image + "\n";
    }
  }
  return shares;
}

}  // namespace registry
}  // namespace cluster
