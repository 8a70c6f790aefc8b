#include "master/operator/changes/instance_table.hpp"

#include <limits>
#include <memory>
#include <string_view>
#include <utility>

#include "api/model/job_network.hpp"
#include "base/text/parse.hpp"
#include "master/operator/queries/client_machines.hpp"

namespace cluster::operators {
namespace {

constexpr std::size_t empty_groups_max = 10'000;
constexpr std::size_t kept_rows_per_visit = 100;

}  // namespace

void InstanceTable::mark(const JobId& id) {
  if (!is_listed_) return;
  const JobRecord* job = state_.find(id);
  if (job != nullptr && is_client(*job)) {
    const std::set<std::string>& groups = allowing_.at(group_of(*job));
    marked_.insert(groups.begin(), groups.end());
  }
  if (job != nullptr && (is_discoverable(job->spec) || changed_network(state_, *job))) {
    const std::string& group = group_of(*job);
    if (group_of_job_.emplace(id, group).second) jobs_[group].insert(id);
    marked_.insert(group);
    return;
  }
  const auto known = group_of_job_.find(id);
  if (known == group_of_job_.end()) return;
  listed_.erase(known->second);  // Another job may take the id before the next listing.
  std::set<JobId>& jobs = jobs_[known->second];
  jobs.erase(id);
  if (jobs.empty()) jobs_.erase(known->second);
  marked_.insert(std::move(known->second));
  group_of_job_.erase(known);
}

void InstanceTable::mark(const JobRef& task) {
  mark(task.job);
  ListedJob* job = find_listed(task.job);
  if (job != nullptr && task.index < job->tasks.size()) job->tasks[task.index] = {};
}

void InstanceTable::mark_all_of(const JobId& id) {
  if (ListedJob* job = find_listed(id)) job->tasks.clear();
  mark(id);
}

ListedJob* InstanceTable::find_listed(const JobId& id) {
  const auto group = group_of_job_.find(id);
  const auto jobs = group == group_of_job_.end() ? listed_.end() : listed_.find(group->second);
  if (jobs == listed_.end()) return nullptr;
  const auto job = jobs->second.find(id);
  return job == jobs->second.end() ? nullptr : &job->second;
}

void InstanceTable::mark(const AgentId& agent) {
  network_.mark(agent);
  const TasksOfAgent* tasks = is_listed_ ? state_.tasks_of(agent) : nullptr;
  if (tasks == nullptr) return;
  for (const TaskKey& key : tasks->keys) {
    const TaskRecord* task = state_.find(key);
    if (task != nullptr && task->job) mark(*task->job);
  }
}

void InstanceTable::note_clients(const std::string& group,
                                 const std::vector<const JobRecord*>& jobs) {
  if (const auto last = clients_of_.extract(group)) {
    for (const std::string& name : last.mapped()) {
      allowing_[name].erase(group);
      if (allowing_[name].empty()) allowing_.erase(name);
    }
  }
  for (const JobRecord* job : jobs) {
    if (job->state != JobState::active) continue;
    for (const std::string& name : allowed_clients_of(*job)) {
      allowing_[name].insert(group);
      clients_of_[group].insert(name);
    }
  }
}

std::size_t InstanceTable::list(const std::string& group, const InstanceSources& sources,
                                ClientMachines& clients) {
  std::vector<const JobRecord*> jobs;
  if (const auto known = jobs_.find(group); known != jobs_.end()) {
    for (const JobId& id : known->second) {
      if (const JobRecord* job = state_.find(id)) jobs.push_back(job);
    }
  }
  note_clients(group, jobs);
  std::span<const wire::InstanceRow> earlier;
  if (const auto known = groups_.find(group); known != groups_.end())
    earlier = known->second.rows->instances;
  ListedJobs& listed = listed_[group];
  InstanceList found = list_group(sources, jobs, clients, earlier, listed);
  if (listed.empty()) listed_.erase(group);
  if (found.is_complete) {
    incomplete_.erase(group);
  } else {
    incomplete_.insert(group);
  }
  awaiting_.erase(group);
  if (found.awaits_agents) awaiting_.insert(group);
  std::vector<wire::InstanceRow>& rows = found.rows.rows;
  const std::size_t visited =
      1 + jobs.size() +
      std::max(found.tasks_read + earlier.size() / kept_rows_per_visit, rows.size());
  if (found.is_unchanged) return visited;
  Group& changed = groups_[group];
  if (changed.revision != 0) {
    changes_.erase(changed.revision);
    if (changed.rows->instances.empty()) --empty_;
  }
  if (rows.empty()) ++empty_;
  registry::subtract(digest_, changed.digest);
  registry::add(digest_, found.digest);
  const auto shared = std::make_shared<wire::DiscoveryRows>();
  if (!rows.empty()) shared->instances = std::move(rows);
  changed = {.rows = shared, .revision = ++revision_, .digest = found.digest};
  changes_[revision_] = group;
  if (observer_) observer_(group, changed.rows, changed.digest[0]);
  return visited;
}

bool InstanceTable::mark_first_jobs(std::ptrdiff_t& budget) {
  is_listed_ = true;
  for (auto one = state_.jobs().lower_bound(*next_job_); one != state_.jobs().end(); ++one) {
    if (budget-- <= 0) {
      next_job_ = one->first;
      return false;
    }
    const JobRecord& job = one->second;
    if (is_discoverable(job.spec) || changed_network(state_, job)) mark(one->first);
  }
  next_job_.reset();
  return true;
}

bool InstanceTable::work(const InstanceSources& sources, std::ptrdiff_t& budget) {
  if (next_job_ && !mark_first_jobs(budget)) return false;
  if (left_.empty()) left_.swap(marked_);
  ClientMachines clients(sources);
  while (!left_.empty() && budget > 0) {
    const auto group = left_.extract(left_.begin());
    marked_.erase(group.value());
    budget -= static_cast<std::ptrdiff_t>(list(group.value(), sources, clients));
  }
  if (empty_ > empty_groups_max) forget_empty_groups();
  return left_.empty();
}

void InstanceTable::refresh(const InstanceSources& sources) {
  std::ptrdiff_t unlimited = std::numeric_limits<std::ptrdiff_t>::max();
  marked_.merge(std::exchange(left_, {}));
  work(sources, unlimited);
  if (network_.refresh(sources, revision_ + 1)) ++revision_;
  registry::Digest all = digest_;
  registry::add(all, network_.digest());
  cursor_ = std::to_string(term_) + "-" + std::to_string(revision_) + "-" + cursor_of(all);
}

// Clients that do not know the latest changes get the whole list then.
void InstanceTable::forget_empty_groups() {
  std::erase_if(groups_, [this](const auto& one) {
    return one.second.rows->instances.empty() && changes_.erase(one.second.revision) > 0;
  });
  empty_ = 0;
  oldest_ = revision_;
}

wire::InstanceRows InstanceTable::since(const std::string& cursor) const {
  const std::string own = std::to_string(term_) + "-";
  std::string_view rest =
      cursor.starts_with(own) ? std::string_view(cursor).substr(own.size()) : "";
  const std::uint64_t known = take_number<std::uint64_t>(rest).value_or(0);
  wire::InstanceRows answer{.cursor = cursor_};
  answer.cluster = std::to_string(state_.cluster().value());
  answer.is_change = known >= oldest_ && known <= revision_;
  answer.network = network_.since(answer.is_change ? known : 0);
  const auto add = [&](const Group& group) {
    answer.rows.insert(answer.rows.end(), group.rows->instances.begin(),
                       group.rows->instances.end());
  };
  if (!answer.is_change) {
    for (const auto& [name, group] : groups_) add(group);
    return answer;
  }
  for (auto one = changes_.upper_bound(known); one != changes_.end(); ++one) {
    answer.changed.push_back(one->second);
    add(groups_.at(one->second));
  }
  return answer;
}

}  // namespace cluster::operators
