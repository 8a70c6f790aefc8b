// Tracks which jobs have instances that could be launched, at a cost that depends only on the jobs
// that have changed.
#include <algorithm>
#include <set>
#include <vector>

#include "master/jobs/colocations.hpp"
#include "master/jobs/instances.hpp"
#include "master/state/team_importance.hpp"

namespace cluster::jobs {
namespace {

bool has_launchable(const JobProgress& book) {
  return std::ranges::any_of(book.stages, [&](const StageProgress& stage) {
    return JobInstances::launchable(book, stage) > 0;
  });
}

// A skipped stage has ended at once, although the stages before it may still run.
std::optional<std::size_t> blocker_behind_skipped(const JobProgress& book,
                                                  const StageProgress& stage) {
  std::vector<std::size_t> skipped;
  for (const std::size_t before : stage.after) {
    if (book.stages[before].is_skipped) skipped.push_back(before);
  }
  std::set<std::size_t> seen;
  while (!skipped.empty()) {
    const StageProgress& next = book.stages[skipped.back()];
    skipped.pop_back();
    for (const std::size_t before : next.after) {
      const StageProgress& other = book.stages[before];
      if (!other.has_outcome || other.running > 0) return before;
      if (other.is_skipped && seen.insert(before).second) skipped.push_back(before);
    }
  }
  return std::nullopt;
}

}  // namespace

std::optional<std::size_t> JobInstances::blocked_by(const JobProgress& book,
                                                    const StageProgress& stage) {
  for (std::size_t before : stage.after) {
    const StageProgress& other = book.stages[before];
    // Tasks that are being killed must have ended, too.
    const bool is_over =
        book.has_outcomes ? other.has_outcome && other.running == 0 : other.left == 0;
    if (!is_over) return before;
  }
  return blocker_behind_skipped(book, stage);
}

std::uint32_t JobInstances::launchable(const JobProgress& book, const StageProgress& stage) {
  const auto ready = static_cast<std::uint32_t>(stage.ready.size());
  if (ready == 0 || !book.active || book.waits || blocked_by(book, stage)) return 0;
  if (stage.is_gang && (stage.running > 0 || stage.resting > 0)) return 0;
  if (stage.running_max == 0) return ready;
  return std::min(ready, stage.running_max - std::min(stage.running_max, stage.running));
}

bool JobInstances::has_demand() const {
  const auto has_some = [this](const JobQueueKey& job) { return has_launchable(jobs_.at(job)); };
  const auto is_unchanged = [this](const auto& job) { return !changed_.contains(job.first); };
  return std::ranges::any_of(changed_, has_some) ||
         std::ranges::any_of(waiting_.jobs(), is_unchanged);
}

void JobInstances::forget_satisfied() {
  // One large job is not searched after each of its events.
  while (changed_.size() > 1 && !has_launchable(jobs_.at(*changed_.begin())))
    classify(changed_.extract(changed_.begin()).value());
}

// Classifies all waiting jobs again if the priorities of a role reach further or less far.
void JobInstances::review_teams() {
  const auto is_current = [&](const auto& role) {
    return role.second != registry::confining_team(registry_.tables(), role.first).empty();
  };
  if (!waiting_.jobs().empty() && std::ranges::all_of(confined_, is_current)) return;
  confined_.clear();
  for (const auto& [order, its_class] : waiting_.jobs()) mark_changed(order.job, jobs_.at(order));
}

WaitingJobs::Changes JobInstances::update_waiting() {
  if (std::exchange(may_teams_differ_, false)) review_teams();
  for (const JobQueueKey& order : std::exchange(changed_, {})) classify(order);
  return waiting_.take_changes();
}

void JobInstances::refine(const JobId& id) {
  const auto book = find(id);
  if (book != jobs_.end() && !std::exchange(book->second.is_refined, true))
    mark_changed(id, book->second);
}

void JobInstances::mark_changed(const JobId& id, JobProgress& book) {
  if (!std::exchange(book.is_changed, true)) changed_.insert(orders_.at(id));
}

void JobInstances::classify(const JobQueueKey& order) {
  JobProgress& book = jobs_.at(order);
  book.is_changed = false;
  waiting_.remove(order);
  if (!has_launchable(book)) return;
  const JobSpec& job = record(order).spec;
  std::optional<Precedence> highest;
  std::vector<WaitingStage> stages;
  for (std::size_t i = 0; i < book.stages.size(); ++i) {
    if (book.stages[i].ready.empty()) continue;
    highest = std::max(highest, std::optional(precedence_of(job, i)));
    if (launchable(book, book.stages[i]) == 0) continue;
    stages.push_back({.number = i, .ready = book.stages[i].ready.size()});
    const TaskSettings& settings = job.stages[i].settings;
    // A coarse class of groups is skipped while a new group of its project is being committed.
    book.is_refined = book.is_refined || find_group_home(registry_, settings).has_value();
  }
  JobClass its = class_of_job(job, stages, book.is_refined);
  its.precedence = its.in_team = highest.value();
  if (const Precedence plain = between_teams(its.in_team); plain != its.in_team) {
    const auto [role, is_new] = confined_.try_emplace(its.role);
    if (is_new) role->second = !registry::confining_team(registry_.tables(), its.role).empty();
    if (role->second) its.precedence = plain;
  }
  waiting_.add({order, stages.front().number}, its);
}

}  // namespace cluster::jobs
