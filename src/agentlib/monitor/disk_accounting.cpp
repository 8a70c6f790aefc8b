#include "agentlib/monitor/disk_accounting.hpp"

#include <algorithm>
#include <chrono>
#include <tuple>
#include <utility>

#include "base/files/worker.hpp"
#include "base/reasons/reasons.hpp"
#include "base/task/spec_rules.hpp"

namespace cluster::agentlib {
namespace {

constexpr std::chrono::seconds disk_round_pause{1};
// The verdict also depends on other agents, on limits, and on which jobs have ended.
constexpr std::chrono::seconds disk_report_interval{5};

bool has_same_mebibytes(const wire::RoleDiskUse& a, const wire::RoleDiskUse& b) {
  const auto rounded = [](const wire::RoleDiskUse& use) {
    return std::tuple(use.role, use.job, use.volumes >> 20, use.images >> 20, use.sandboxes >> 20,
                      use.set_aside >> 20, use.arriving);
  };
  return rounded(a) == rounded(b);
}

bool is_withdrawn_claim(const std::weak_ptr<DiskClaim>& known) {
  const auto claim = known.lock();
  return !claim || (!claim->on_verdict && claim->bytes.empty());
}

}  // namespace

DiskAccounting::DiskAccounting(runtime::Host& host, std::string agent_directory,
                               AgentModules modules, Hooks hooks)
    : host_(host),
      volumes_(agent_directory + "/volumes"),
      hooks_(std::move(hooks)),
      alarm_(host.make_alarm([this] { on_alarm(); })),
      meter_(std::move(agent_directory), std::move(modules)) {}

void DiskAccounting::on(const wire::DiskWatchList& list) {
  if (list.roles.empty()) {
    was_paused_ = true;
    verdict_ = {};
    growth_ = {};
    measured_.reset();
  }
  list_ = list;
  repeat_at_ = Time::min();
  measure();
}

void DiskAccounting::on(const wire::DiskVerdict& verdict) {
  if (was_paused_ || verdict.number != report_.number) return;
  verdict_ = verdict;
  answer_claims();
  for (const auto& [task, why] : growth_.judge(host_.now(), reported_tasks_, verdict_))
    hooks_.stop(task, why);
  // Refused claims must not hold room that the next attempt needs on another agent.
  if (std::erase_if(claims_, is_withdrawn_claim) > 0) send_report();
}

Result<void> DiskAccounting::check_quota(const std::string& volume) const {
  if (verdict_.exceeded.empty() && verdict_.cluttered.empty()) return {};
  const std::string role = charged_role(list_, volumes_, volume);
  std::string excess = excess_in(verdict_, role);
  if (excess.empty()) excess = excess_in({.exceeded = verdict_.cluttered}, role);
  if (excess.empty()) return {};
  return Error{Errc::permission, std::move(excess)};
}

std::string DiskAccounting::limited_role(const std::string& volume,
                                         const std::string& assigned) const {
  if (list_.roles.empty()) return {};
  std::string role = charged_role(list_, volumes_, volume);
  if (role.empty() || rules::is_role_within(assigned, role)) role = assigned;
  const auto covers_it = [&](const std::string& one) { return rules::is_role_within(role, one); };
  return std::ranges::any_of(list_.roles, covers_it) ? role : "";
}

// It measures again first, because a volume may just have been added or removed.
void DiskAccounting::claim(std::weak_ptr<DiskClaim> wanted) {
  const auto one = wanted.lock();
  if (!one) return;
  if (list_.roles.empty()) return one->on_verdict({});
  claims_.push_back(std::move(wanted));
  is_outdated_ = is_measuring_;
  alarm_->set(host_.now() + disk_round_pause);
  measure();
}

void DiskAccounting::answer_claims() {
  for (const auto& known : claims_) {
    const auto one = known.lock();
    if (!one || !one->is_reported || !one->on_verdict) continue;
    Result<void> result;
    for (const wire::DiskExcess& excess : verdict_.overbooked) {
      for (const auto& [role, bytes] : one->bytes) {
        if (rules::is_role_within(role, excess.role))
          result = reasons::quota_exceeded.of(excess.message)
                       .with("role", excess.role)
                       .as(Errc::permission);
      }
    }
    if (!result) one->bytes.clear();
    std::exchange(one->on_verdict, {})(std::move(result));
  }
}

// Claims do not wait for the end of a long measurement.
void DiskAccounting::on_alarm() {
  if (!is_measuring_) return measure();
  if (!claims_.empty()) send_report();
}

void DiskAccounting::measure() {
  if (list_.roles.empty() || std::exchange(is_measuring_, true)) return;
  if (std::exchange(was_paused_, false)) meter_.reset();
  const auto finish =
      lifeline_.guard([this](DiskMeasurement result) { on_measured(std::move(result)); });
  worker_ = start_worker(
      [this, finish, list = list_, tasks = hooks_.open_tasks()](const std::stop_token& cancel) {
        host_.post([pass = finish, result = meter_.measure(list, tasks, cancel)]() mutable {
          pass(std::move(result));
        });
      });
}

void DiskAccounting::on_measured(DiskMeasurement result) {
  is_measuring_ = false;
  if (was_paused_) return measure();
  measured_ = std::move(result);
  if (std::exchange(is_outdated_, false) && host_.now() < repeat_at_) return measure();
  send_report();
}

void DiskAccounting::send_report() {
  const Time now = host_.now();
  alarm_->set(now + disk_round_pause);
  if (!measured_) return;
  std::vector<wire::RoleDiskUse> uses = measured_->uses;
  std::vector<std::shared_ptr<DiskClaim>> unreported;
  std::erase_if(claims_, is_withdrawn_claim);
  for (const auto& known : claims_) {
    const auto one = known.lock();
    if (!one) continue;
    for (const auto& [role, bytes] : one->bytes) uses.push_back({.role = role, .arriving = bytes});
    if (!one->is_reported) unreported.push_back(one);
  }
  const bool is_quiet = unreported.empty() && verdict_.exceeded.empty() &&
                        std::ranges::equal(uses, report_.uses, has_same_mebibytes);
  // A slow leader gets time to respond, because only the verdict on the last report counts.
  if (now < repeat_at_ && (is_quiet || verdict_.number != report_.number)) return;
  repeat_at_ = now + disk_report_interval;
  report_ = {.number = report_.number + 1, .uses = std::move(uses)};
  reported_tasks_ = measured_->tasks;
  for (const auto& one : unreported) one->is_reported = true;
  hooks_.report(report_);
}

}  // namespace cluster::agentlib
