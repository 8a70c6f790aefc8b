// The calls that wait until a service has what a change has asked for.
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "api/lists/job_lists.hpp"
#include "api/lists/service_lists.hpp"
#include "base/reasons/reasons.hpp"
#include "client/jobs/waiting.hpp"
#include "client/services/deployment_progress.hpp"
#include "client/start.hpp"

namespace cluster::calls {
namespace {

constexpr Duration explained_after = std::chrono::seconds(3);  // Without progress.
// An instance that becomes ready does not change the service's revision, so the watch polls.
constexpr Duration readiness_poll_min = std::chrono::milliseconds(25);
constexpr Duration readiness_poll_max = std::chrono::milliseconds(500);

DeploymentProgress scaled_job_progress(const JobInfo& job, std::uint32_t instances) {
  DeploymentProgress progress{.text = progress_text(job)};
  if (is_terminal(job.state)) {
    progress.outcome = DeploymentOutcome::failed;
  } else if (job.counts.launched == instances && job.counts.waiting == 0) {
    progress.outcome = DeploymentOutcome::reached;
  }
  return progress;
}

// The counts of a service leave out the tasks that are being stopped, but those of its jobs do not.
Op<std::uint64_t> count_launched_tasks(Call call, ServiceRecord service) {
  std::uint64_t launched = 0;
  for (const ServiceVersion& version : service.versions) {
    const bool is_target = service.deployment && version.number == service.deployment->to;
    if (version.job.empty() || (version.number != service.current && !is_target)) continue;
    const wire::GetJob get{.job = JobId(version.job)};
    const auto found = co_await call.ask<wire::JobAnswer>(get);
    if (!found && found.error().code != Errc::not_found) co_return found.error();
    if (found) launched += operators::info_of(found->job).counts.launched;
  }
  co_return launched;
}

class DeploymentWatch final : public Source<DeploymentProgress> {
 public:
  DeploymentWatch(Deployment awaited, bool skips_progress)
      : awaited_(std::move(awaited)), skips_progress_(skips_progress) {}

  Op<std::optional<DeploymentProgress>> next(Call call) override {
    if (awaited_.service.empty())
      co_return Error{Errc::invalid_argument, "the deployment names no service"};
    while (!has_ended_) {
      auto progress = co_await read(call);
      if (!progress) {
        const auto paused = co_await pause_after(call, progress.error());
        if (!paused) co_return paused.error();
        continue;
      }
      has_ended_ = progress->outcome != DeploymentOutcome::open;
      if (skips_progress_ && !has_ended_) continue;
      const bool is_new = std::exchange(text_, progress->text) != progress->text;
      if (is_new) explain_at_ = call.host().now() + explained_after;
      const bool is_stalled = !has_ended_ && explain_at_ && call.host().now() >= *explain_at_;
      if (is_stalled || progress->outcome == DeploymentOutcome::failed) {
        explain_at_.reset();
        const wire::GetExplanation get{.name = awaited_.service};
        auto why = co_await call.ask<Explanation>(get);
        if (why) progress->reasons = std::move(why->reasons);
      }
      if (is_new || has_ended_ || !progress->reasons.empty())
        co_return std::optional(*std::move(progress));
    }
    co_return std::optional<DeploymentProgress>();
  }

 private:
  Op<DeploymentProgress> read(Call call) {
    const std::string& name = awaited_.service;
    const wire::GetServices get{.name = name, .after = revision_, .wait = poll_};
    poll_ = std::min(poll_ * 3 / 2, readiness_poll_max);
    const auto found = co_await call.ask<wire::ServiceRows>(get);
    if (!found) co_return found.error();
    if (awaited_.is_superseded) {
      DeploymentProgress over{.outcome = DeploymentOutcome::reached,
                              .text = "applied earlier, and superseded by a later change"};
      if (!found->rows.empty()) over.service = operators::info_of(found->rows.front());
      co_return over;
    }
    if (!found->rows.empty()) {
      const wire::ServiceRow& row = found->rows.front();
      revision_ = row.revision;
      DeploymentProgress progress = progress_of(row, awaited_);
      progress.service = operators::info_of(row);
      if (awaited_.goal != DeploymentGoal::instances ||
          progress.outcome != DeploymentOutcome::reached)
        co_return progress;
      const auto launched = co_await count_launched_tasks(call, row.record);
      if (!launched) co_return launched.error();
      if (*launched > row.record.instances) {
        progress.outcome = DeploymentOutcome::open;
        progress.text += fmt::format(", {} to end", *launched - row.record.instances);
      }
      co_return progress;
    }
    if (awaited_.goal == DeploymentGoal::removal) {
      co_return DeploymentProgress{.outcome = DeploymentOutcome::reached,
                                   .text = "removed service " + name};
    }
    if (!awaited_.instances || awaited_.version != 0 || !rules::is_scoped_id(name))
      co_return reasons::not_found("service", name);
    // `scale` also takes the id of a job that belongs to no service.
    const wire::GetJob get_plain{.job = JobId(name), .after = revision_, .wait = poll_};
    const auto plain = co_await call.ask<wire::JobAnswer>(get_plain);
    if (!plain) co_return plain.error();
    revision_ = plain->job.revision;
    co_return scaled_job_progress(operators::info_of(plain->job), *awaited_.instances);
  }

  const Deployment awaited_;
  const bool skips_progress_;
  std::uint64_t revision_ = 0;
  Duration poll_ = readiness_poll_min;
  std::string text_;
  std::optional<Time> explain_at_;
  bool has_ended_ = false;
};

Op<DeploymentProgress> wait_for_deployment(Call call, Deployment deployment) {
  DeploymentWatch watch(deployment, true);
  auto last = co_await watch.next(call);
  if (!last) co_return last.error();
  DeploymentProgress progress = std::move(**last);
  if (progress.outcome != DeploymentOutcome::failed) co_return progress;
  std::string text = fmt::format("{}: {}", deployment.service, progress.text);
  for (const std::string& reason : progress.reasons) text += "; " + reason;
  co_return Error{Errc::failed, std::move(text)};
}

}  // namespace

}  // namespace cluster::calls

namespace cluster {

Op<DeploymentProgress> Client::ServiceApi::wait(Deployment deployment) const {
  return calls::start(client_, calls::wait_for_deployment, std::move(deployment));
}

Stream<DeploymentProgress> Client::ServiceApi::watch(Deployment deployment) const {
  return calls::stream<DeploymentProgress>(
      client_, std::make_shared<calls::DeploymentWatch>(std::move(deployment), false));
}

}  // namespace cluster
