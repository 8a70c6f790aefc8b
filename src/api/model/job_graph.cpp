#include "api/model/job_graph.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "api/model/failure_hook.hpp"
#include "base/text/parse.hpp"

namespace cluster {
namespace {

using StageLinks = std::vector<std::vector<std::size_t>>;

std::vector<bool> stages_reached(const StageLinks& links, std::vector<std::size_t> open) {
  std::vector<bool> is_reached(links.size());
  while (!open.empty()) {
    const std::size_t stage = open.back();
    open.pop_back();
    if (is_reached[stage]) continue;
    is_reached[stage] = true;
    open.insert(open.end(), links[stage].begin(), links[stage].end());
  }
  return is_reached;
}

// Finds the stages of an ended batch whose successes a retry must not rely on.
class UndoneWork {
 public:
  explicit UndoneWork(const JobRecord& job)
      : job_(job), kinds_(stage_kinds(job)), earlier_(kinds_.size()), later_(kinds_.size()) {
    for (std::size_t i = 0; i < kinds_.size(); ++i) {
      numbers_.emplace(job.spec.stages[i].name, i);
      // A handler may undo work just as well.
      if (kinds_[i] != StageKind::work && job.stages[i].began_at != WallTime{})
        cleanups_.push_back(i);
    }
    for (std::size_t i = 0; i < kinds_.size(); ++i) {
      earlier_[i] = numbers_of(job.spec.stages[i].after);
      for (const std::size_t before : earlier_[i]) later_[before].push_back(i);
    }
  }

  const std::vector<std::size_t>& cleanups() const { return cleanups_; }

  std::vector<std::size_t> numbers_of(const std::vector<std::string>& names) const {
    std::vector<std::size_t> numbers;
    for (const std::string& name : names) {
      if (const auto found = numbers_.find(name); found != numbers_.end())
        numbers.push_back(found->second);
    }
    return numbers;
  }

  // Marks the stages that come after any of these, also indirectly.
  std::vector<bool> followers_of(const std::vector<std::size_t>& stages) const {
    std::vector<std::size_t> next;
    for (const std::size_t one : stages)
      next.insert(next.end(), later_[one].begin(), later_[one].end());
    return stages_reached(later_, std::move(next));
  }

  std::vector<std::size_t> kept_by(const std::vector<std::size_t>& named,
                                   const std::vector<ChosenTasks>& chosen) const {
    std::vector<bool> has_success(kinds_.size());
    std::vector<std::size_t> again = named;
    for (std::size_t i = 0; i < kinds_.size(); ++i) {
      if (is_unneeded(job_.stages[i])) continue;
      bool has_rest = false;
      job_.tasks[i].for_each_run([&](std::size_t, std::size_t, const JobTask& task) {
        if (task.state == JobTask::State::succeeded) has_success[i] = true;
        has_rest |= task.state != JobTask::State::succeeded;
      });
      if (has_rest) again.push_back(i);
    }
    std::vector<bool> is_whole = followers_of(again);
    for (const std::size_t stage : named) {
      std::size_t count = 0;
      for (const ChosenTasks& some : chosen) count += some.stage == stage ? some.count : 0;
      if (chosen.empty() || count == job_.tasks[stage].size()) is_whole[stage] = true;
    }
    const std::vector<bool> is_again = stages_reached(later_, again);
    const std::vector<bool> precedes = stages_reached(earlier_, cleanups_);
    const std::vector<bool> follows = stages_reached(later_, cleanups_);
    std::vector<std::size_t> repeated, kept;
    for (std::size_t i = 0; i < kinds_.size(); ++i) {
      if (kinds_[i] == StageKind::work && is_again[i] && (precedes[i] || !follows[i]))
        repeated.push_back(i);
    }
    const std::vector<bool> is_relied_on = stages_reached(earlier_, repeated);
    for (std::size_t i = 0; !repeated.empty() && i < kinds_.size(); ++i) {
      if (kinds_[i] == StageKind::work && has_success[i] && !is_whole[i] &&
          (named.empty() || precedes[i] || is_relied_on[i]))
        kept.push_back(i);
    }
    return kept;
  }

 private:
  const JobRecord& job_;
  std::vector<StageKind> kinds_;
  StageLinks earlier_, later_;
  std::map<std::string_view, std::size_t> numbers_;
  std::vector<std::size_t> cleanups_;  // These stages have begun.
};

}  // namespace

StageKind kind_by_condition(const StageSpec& stage) {
  if (stage.settings.when == StageCondition::failed) return StageKind::handler;
  return stage.settings.when == StageCondition::ended ? StageKind::cleanup : StageKind::work;
}

std::vector<StageKind> stage_kinds(const JobRecord& job) {
  const std::vector<StageSpec>& specs = job.spec.stages;
  std::vector<StageKind> kinds(job.stages.size());
  std::vector<std::size_t> handlers;
  for (std::size_t i = 0; i < kinds.size(); ++i) {
    kinds[i] = kind_by_condition(specs[i]);
    // A hook that comes after all other stages has no followers.
    if (kinds[i] == StageKind::handler && specs[i].after.size() + 1 != specs.size())
      handlers.push_back(i);
  }
  if (handlers.empty()) return kinds;
  std::map<std::string_view, std::vector<std::size_t>> followers;
  for (std::size_t i = 0; i < kinds.size(); ++i) {
    for (const std::string& name : specs[i].after) followers[name].push_back(i);
  }
  while (!handlers.empty()) {
    const std::size_t handler = handlers.back();
    handlers.pop_back();
    if (job.stages[handler].outcome == StageRecord::Outcome::skipped) continue;
    for (const std::size_t follower : followers[specs[handler].name]) {
      if (kinds[follower] != StageKind::work) continue;
      kinds[follower] = StageKind::handler;
      handlers.push_back(follower);
    }
  }
  return kinds;
}

bool is_failure_hook(const StageSpec& stage) {
  return stage.name == failure_hook_stage && stage.settings.when == StageCondition::failed;
}

bool fails_its_job(const StageRecord& stage) {
  if (stage.cause == StageRecord::Cause::none) return stage.outcome == StageRecord::Outcome::failed;
  return stage.cause == StageRecord::Cause::failure ||
         stage.cause == StageRecord::Cause::time_limit;
}

std::vector<std::string> stages_in_list(std::string_view list) {
  return list.empty() ? std::vector<std::string>() : split<std::string>(list, ",");
}

std::optional<RetryRisk> risk_of_retry(const JobRecord& job, const std::vector<std::string>& named,
                                       const std::vector<ChosenTasks>& chosen) {
  if (!is_terminal(job.state)) return std::nullopt;
  const UndoneWork work(job);
  std::vector<std::size_t> needed = work.numbers_of(named);
  // A retry that names an unknown stage is refused for that.
  if (work.cleanups().empty() || needed.size() < named.size() ||
      std::ranges::find_first_of(needed, work.cleanups()) != needed.end())
    return std::nullopt;
  std::vector<std::size_t> kept = work.kept_by(needed, chosen);
  if (kept.empty()) return std::nullopt;
  // The followers of a further stage may rely on still others.
  for (; !kept.empty(); kept = work.kept_by(needed, {}))
    needed.insert(needed.end(), kept.begin(), kept.end());
  RetryRisk risk{.cleanup = &job.spec.stages[work.cleanups().front()]};
  const std::vector<bool> is_implied = work.followers_of(needed);
  for (const std::size_t stage : std::set(needed.begin(), needed.end())) {
    if (!is_implied[stage]) risk.stages.push_back(job.spec.stages[stage].name);
  }
  return risk;
}

bool meets_condition(const JobRecord& ended, StageCondition when) {
  if (when == StageCondition::failed) return has_failed(ended);
  return when == StageCondition::ended || ended.state == JobState::succeeded;
}

}  // namespace cluster
