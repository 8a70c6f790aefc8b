#include "master/state/share_usage.hpp"

#include <chrono>
#include <set>
#include <utility>
#include <vector>

#include "api/model/built_images.hpp"
#include "api/model/colocation.hpp"
#include "api/model/uploads.hpp"
#include "base/bytes/sha256.hpp"
#include "master/state/access_objects.hpp"
#include "master/state/teams.hpp"
#include "master/state/totals.hpp"

namespace cluster::registry {
namespace {

// The team of a row depends on other rows, so sums are kept by role or project. No role begins with
// a slash.
std::string project_group(std::string_view project) { return "/" + std::string(project); }
std::string usage_group(const AccessObject& object) {
  return object.role.empty() ? project_group(project_of_name(object.job)) : object.role;
}

enum DocumentAmount : std::uint8_t { sum_documents, sum_services, sum_instances };

RowSummand usage_of_document(const DocumentRecord& row) {
  const bool is_service = documents::services.has_name(row.name);
  return {usage_group(owner_of_document(row)),
          {1, is_service ? 1 : 0,
           is_service ? documents::services.read(&row).or_empty().instances : 0}};
}
constexpr TableSum<DocumentRecord> document_usage{"documents of teams", usage_of_document};

RowSummand usage_of_upload(const DocumentRecord& row) {
  if (!row.name.starts_with(upload_documents)) return {};
  return {std::string(account_of_chunk(row.name, row.value.view())),
          {static_cast<std::int64_t>(stored_chunk_size(row.value.view()))}};
}
constexpr TableSum<DocumentRecord> upload_usage{"uploads of teams", usage_of_upload};

RowSummand usage_of_secret(const SecretRecord& row) {
  return {usage_group(object_of_secret(row.name)), {1}};
}
constexpr TableSum<SecretRecord> secret_usage{"secrets of teams", usage_of_secret};

RowSummand usage_of_framework(const FrameworkRecord& row) {
  return {row.role, {row.state == FrameworkRecord::State::removed ? 0 : 1}};
}
constexpr TableSum<FrameworkRecord> framework_usage{"frameworks of teams", usage_of_framework};

std::string minute_term(WallTime time) {
  return number_term(static_cast<std::uint64_t>(time.time_since_epoch() / std::chrono::minutes(1)));
}

// The group has the minute of the expiry, and one line each for the user and the user's groups.
RowSummand usage_of_token(const TokenRecord& token) {
  std::string group = minute_term(token.expires_at) + token.principal + "\n";
  for (const std::string& one : token.groups) group += one + "\n";
  return {std::move(group), {1}};
}
constexpr TableSum<TokenRecord> token_usage{"tokens of teams", usage_of_token};

Caller holder_in_lines(std::string_view lines) {
  const auto next = [&] {
    std::string line(lines.substr(0, lines.find('\n')));
    lines.remove_prefix(line.size() + 1);
    return line;
  };
  Caller holder{.name = next()};
  while (!lines.empty()) holder.groups.push_back(next());
  return holder;
}

enum JobUsageAmount : std::uint8_t { sum_jobs, sum_job_instances, sum_job_tasks };

RowSummand usage_of_job(const JobRecord& job) {
  const ClusterSize size = size_of_job(job);
  return {role_of(job.spec), {size.jobs, size.instances, size.tasks}};
}
constexpr TableSum<JobRecord> job_usage{"jobs of teams", usage_of_job};

// In the default project, only the versions of a service have its role.
IndexTerms usage_terms_of_version(const JobRecord& job) {
  const std::string& service = job.spec.service;
  if (service.empty() || !project_of_name(service).empty()) return {};
  return {role_of(job.spec)};
}
constexpr TableIndex<JobRecord> versions_for_usage{"versions for usage", usage_terms_of_version};

class TeamUsage {
 public:
  TeamUsage(const ClusterState& state, const std::string& team) : state_(state), team_(team) {}

  std::int64_t sum(const RowSums& sums, std::size_t amount = 0) const {
    std::int64_t total = 0;
    for_roles(sums.groups, [&](const RowAmounts& amounts) { total += amounts[amount]; });
    for_roles(projects_by_role.terms(state_), [&](const std::set<std::string>& names) {
      for (const std::string& name : names) {
        const auto its = sums.groups.find(project_group(name.substr(name.find('/') + 1)));
        if (its != sums.groups.end()) total += its->second[amount];
      }
    });
    return total;
  }

  std::int64_t of_jobs(JobUsageAmount amount) const {
    return sum(state_.jobs().sums(job_usage), amount);
  }

  std::int64_t of_documents(DocumentAmount amount) const {
    std::int64_t total = sum(state_.documents().sums(document_usage), amount);
    std::set<std::string> names;
    for_roles(state_.jobs().terms(versions_for_usage), [&](const std::set<JobId>& versions) {
      for (const JobId& version : versions) names.insert(state_.find(version)->spec.service);
    });
    for (const std::string& name : names) {
      const auto service = documents::services.find(state_, name);
      if (service && owns(object_of(state_.tables(), *service).role))
        total += amount == sum_instances ? service->instances : 1;
    }
    return total;
  }

  std::int64_t tasks_of_frameworks() const {
    std::int64_t total = 0;
    for (const auto& [owner, held] : state_.held_by_owner()) {
      if (owner.first == jobs_framework()) continue;
      const FrameworkRecord* framework = state_.find(owner.first);
      if (framework != nullptr && owns(framework->role)) total += held.tasks;
    }
    return total;
  }

 private:
  bool owns(const std::string& role) const {
    return role.starts_with(team_) && team_of_role(state_.tables(), role) == team_;
  }

  template <class Map, class Use>
  void for_roles(const Map& by_role, Use use) const {
    for (auto at = by_role.lower_bound(team_); at != by_role.end() && at->first.starts_with(team_);
         ++at) {
      if (owns(at->first)) use(at->second);
    }
  }

  const ClusterState& state_;
  const std::string& team_;
};

}  // namespace

std::optional<std::int64_t> stored_in_cluster(const ClusterState& state, SharedLimit limit) {
  switch (limit) {
    case SharedLimit::agents: return count_registered_agents(state);
    case SharedLimit::services: return size_of_cluster(state).services;
    case SharedLimit::instances: return size_of_cluster(state).instances;
    case SharedLimit::jobs: return size_of_cluster(state).jobs;
    case SharedLimit::tasks: return size_of_cluster(state).tasks;
    case SharedLimit::job_mib: return state.open_job_bytes().total[0];
    case SharedLimit::ended_job_mib: return state.large_ended_job_bytes().total[0];
    case SharedLimit::frameworks: return state.frameworks().sums(framework_usage).total[0];
    case SharedLimit::upload_mib: return state.documents().sums(upload_usage).total[0];
    case SharedLimit::secrets: return std::ssize(state.secrets());
    case SharedLimit::documents: return std::ssize(state.documents());
    case SharedLimit::tokens: return std::ssize(state.tokens());
    case SharedLimit::roles: return std::ssize(state.roles());
    case SharedLimit::grants: return std::ssize(state.grants());
    case SharedLimit::ended_tasks: return std::ssize(state.history());
    case SharedLimit::audit: return std::ssize(state.audit());
    case SharedLimit::events: return std::ssize(state.events());
    default: return std::nullopt;
  }
}

std::int64_t stored_by_team(const ClusterState& state, SharedLimit limit, const std::string& team) {
  const TeamUsage usage(state, team);
  switch (limit) {
    case SharedLimit::services: return usage.of_documents(sum_services);
    case SharedLimit::instances:
      return usage.of_documents(sum_instances) + usage.of_jobs(sum_job_instances);
    case SharedLimit::jobs: return usage.of_jobs(sum_jobs);
    case SharedLimit::tasks: return usage.of_jobs(sum_job_tasks) + usage.tasks_of_frameworks();
    case SharedLimit::job_mib: return usage.sum(state.open_job_bytes());
    case SharedLimit::ended_job_mib: return usage.sum(state.large_ended_job_bytes());
    case SharedLimit::frameworks: return usage.sum(state.frameworks().sums(framework_usage));
    case SharedLimit::secrets: return usage.sum(state.secrets().sums(secret_usage));
    case SharedLimit::documents: return usage.of_documents(sum_documents);
    case SharedLimit::upload_mib: {
      const auto& accounts = state.documents().sums(upload_usage).groups;
      const auto its = accounts.find(sha256_hex(team));
      return its == accounts.end() ? 0 : its->second[0];
    }
    default: return 0;
  }
}

std::map<ShareOwner, std::int64_t> valid_tokens_by_owner(const ClusterState& state, WallTime now) {
  const auto& groups = state.tokens().sums(token_usage).groups;
  const std::string minute = minute_term(now);
  std::map<std::string_view, std::int64_t> by_holder;
  for (auto at = groups.lower_bound(minute); at != groups.end(); ++at)
    by_holder[std::string_view(at->first).substr(minute.size())] += at->second[0];
  std::map<ShareOwner, std::int64_t> counts;
  for (const auto& [holder, count] : by_holder)
    counts[share_owner(state, holder_in_lines(holder))] += count;
  return counts;
}

AccessObject owner_of_document(const DocumentRecord& row) {
  const std::string key = row.name.substr(row.name.find('/') + 1);
  if (!project_of_name(key).empty()) return {.job = key};
  if (row.name.starts_with(held_image_documents) || row.name.starts_with(colocation_documents))
    return {.job = key.substr(0, key.find('/')) + project_separator};
  if (documents::projects.has_name(row.name))
    return {.role = documents::projects.read(&row).or_empty().role};
  if (documents::schedules.has_name(row.name))
    return object_of(documents::schedules.read(&row).or_empty());
  return {};
}

}  // namespace cluster::registry
