// How deployments proceed: what they wait for, when they fail, and what follows a batch.
#include <algorithm>
#include <utility>

#include "base/reasons/reasons.hpp"
#include "base/reasons/sentences.hpp"
#include "cluster/text.hpp"
#include "master/controllers/services/round.hpp"
#include "master/service_rules/rollout.hpp"

namespace cluster::services {
namespace {

constexpr Duration dependency_interval = std::chrono::seconds(1);
constexpr int status_refused = 403;

std::string version_text(std::uint32_t version) { return "version " + std::to_string(version); }

// True if the new version has exited, while the old one never has: that is more likely a wrong
// command than a one-time command.
bool ends_a_server(const Instances& fresh, const Instances* old) {
  const RestartCondition restart = fresh.job->spec.stages.front().settings.restart_when;
  if (fresh.completed == 0 || old == nullptr || restart == RestartCondition::never) return false;
  return std::ranges::all_of(old->job->tasks.front(), [](const JobTask& task) {
    return task.attempt > 0 && task.failures == 0 && !task.exit;
  });
}

}  // namespace

bool ServiceCore::Round::tolerates(const ClusterState& state, const Instances& version,
                                   const Instance& one) const {
  if (!one.is_wanted || !one.is_up || one.health != Instance::Health::down ||
      !settings().deployment.accept_unhealthy)
    return false;
  const TaskRecord* task =
      state.find(TaskKey{jobs_framework(), version.job->tasks.front()[one.index].task});
  if (task == nullptr) return false;
  const std::optional<TaskStatus> status = status_of(*task);
  return status && status->ready == false &&
         reasons::of_status(status->reason, status->message) == reasons::check_failed;
}

// Looks for reasons to end or to interrupt the deployment.
bool ServiceCore::check_deployment(Round& round) {
  const ServiceDeployment& deployment = *round.service.deployment;
  if (deployment.state == DeploymentState::paused) return false;
  const std::uint32_t target = round.goals.front().version;
  const Instances* fresh = round.find(target);
  if (fresh == nullptr) {
    fail(round, "the job of " + version_text(target) + " was stopped");
    return true;
  }
  if (fresh->failed > 0) {
    const std::string why =
        "an instance of " + version_text(target) + " has failed, and is not restarted";
    if (deployment.state == DeploymentState::rolling_back) {
      end(round, DeploymentState::rolled_back, deployment.message + "; " + why);
    } else {
      fail(round, why);
    }
    return true;
  }
  if (deployment.state == DeploymentState::rolling_back) return check_progress(round, *fresh);
  if (round.settings().deployment.rollback && ends_a_server(*fresh, round.find(deployment.from))) {
    fail(round,
         "the new version has exited, so the service returns to " + version_text(deployment.from) +
             " (a one-time command needs restart_when = \"never\", or restart: \"no\" in Compose)");
    return true;
  }
  if (deployment.batch == 0 && fresh->wanted == 0 && check_dependencies(round)) return true;
  const std::uint32_t failures = failures_of(*fresh->job) - deployment.failures_before;
  if (failures >= round.settings().deployment.failures_max) {
    fail(round, "instances of " + version_text(target) + " failed " + std::to_string(failures) +
                    (failures == 1 ? " time" : " times"));
    return true;
  }
  return deployment.state == DeploymentState::running && check_progress(round, *fresh);
}

// Returns true if the deployment can't begin yet, because of the services that it depends on.
bool ServiceCore::check_dependencies(Round& round) {
  const ServiceDeployment& deployment = *round.service.deployment;
  for (const std::string& name : round.settings().depends_on) {
    const auto other = services_.find(name);
    const Live* live = other == services_.end() || !other->second.stored ? nullptr : &other->second;
    const ServiceRecord* record = live == nullptr ? nullptr : live->stored.get();
    const bool is_changing = record != nullptr && is_deploying(*record);
    if (record != nullptr && record->current != 0 && !is_changing && live->is_healthy) continue;
    if (record != nullptr && record->current == 0 && !is_changing) {
      fail(round, "service " + name + ", on which it depends, could not be deployed");
      return true;
    }
    round.wake(round.at.now + dependency_interval);
    if (deployment.waits_for != DeploymentWait::service) {
      ServiceRecord next = round.service;
      enter(next, DeploymentState::waiting, round.at.wall, "waits for service " + name,
            DeploymentWait::service);
      save(round, next);
      return true;
    }
    std::optional<Live::Progress>& progress = round.live.progress;
    // The deployment of the other service has a deadline of its own.
    if (is_changing || !progress || progress->step != deployment.state_since) {
      progress = Live::Progress{.step = deployment.state_since, .at = round.at.now};
    }
    if (round.at.now >= progress->at + round.settings().deployment.deadline) {
      fail(round, "service " + name + ", on which it depends, is not ready after " +
                      to_text(round.settings().deployment.deadline));
    }
    return true;
  }
  if (deployment.waits_for != DeploymentWait::service) return false;
  ServiceRecord next = round.service;
  enter(next, DeploymentState::running, round.at.wall);
  save(round, next);
  return true;
}

// Ends the deployment, or its way back, if no further instance has become ready for too long.
bool ServiceCore::check_progress(Round& round, const Instances& fresh) {
  const ServiceDeployment& deployment = *round.service.deployment;
  std::optional<Live::Progress>& progress = round.live.progress;
  if (!progress || progress->step != deployment.state_since || fresh.ready > progress->ready) {
    progress =
        Live::Progress{.step = deployment.state_since, .ready = fresh.ready, .at = round.at.now};
  }
  const Duration deadline = round.settings().deployment.deadline;
  if (round.at.now < progress->at + deadline) {
    round.wake(progress->at + deadline);
    return false;
  }
  const std::uint32_t goal = round.goals.front().count;
  const std::string why = std::to_string(std::min(fresh.ready, goal)) + " of " +
                          std::to_string(goal) + " instances of " +
                          version_text(round.goals.front().version) +
                          " are ready, and no further one has become ready in " + to_text(deadline);
  const std::uint32_t accepted =
      round.settings().deployment.accept_unhealthy ? fresh.up + fresh.completed : fresh.ready;
  if (deployment.state == DeploymentState::rolling_back) {
    // The service keeps trying, but the deployment is over.
    end(round, DeploymentState::rolled_back, deployment.message + "; " + why);
  } else if (accepted >= goal && is_last_batch(round.service)) {
    // Only old instances do not stop, or slow checks have no result yet.
    end(round, DeploymentState::succeeded, "");
  } else {
    fail(round, why);
  }
  return true;
}

// Called when no instance can be started or stopped now.
bool ServiceCore::advance(Round& round) {
  const ServiceDeployment& deployment = *round.service.deployment;
  if (deployment.state == DeploymentState::paused) return false;
  const Goal& goal = round.goals.front();
  const Instances& fresh = *round.find(goal.version);
  const bool is_back = deployment.state == DeploymentState::rolling_back;
  if (is_back || is_last_batch(round.service)) {
    std::uint32_t stopping = 0;
    for (const auto& [version, now] : round.versions) {
      // With a delay, old instances go on for a while on purpose.
      const Duration delay = now.job->spec.stages.front().settings.stop_delay;
      if (version != goal.version && delay == Duration::zero()) stopping += now.stopping;
    }
    if (!round.is_even || stopping > 0) return false;
    const auto tolerated = std::ranges::count_if(
        fresh.all, [&](const Instance& one) { return round.tolerates(state_, fresh, one); });
    if (fresh.ready + static_cast<std::uint32_t>(tolerated) < goal.count) return false;
    end(round, is_back ? DeploymentState::rolled_back : DeploymentState::succeeded,
        is_back ? deployment.message : "");
    return true;
  }
  if (fresh.ready >= goal.count) {
    finish_batch(round);
    return keys_.is_held(round.live.key);
  }
  // Instances that were ready may have failed since.
  const bool is_broken = fresh.wanted - fresh.down < goal.count;
  if (deployment.state == DeploymentState::running || !is_broken) return false;
  ServiceRecord next = round.service;
  enter(next, DeploymentState::running, round.at.wall);
  save(round, next);
  return true;
}

// A batch is followed by its pause, then by the approval, then by an operator's promotion.
void ServiceCore::finish_batch(Round& round) {
  const ServiceDeployment& deployment = *round.service.deployment;
  const DeploymentSettings& settings = round.settings().deployment;
  const bool is_first = deployment.state == DeploymentState::running;
  if (is_first) round.live.approval.reset();
  ServiceRecord next = round.service;
  // Without new instances there is nothing to watch.
  if (is_first && settings.pause > Duration::zero() && round.goals.front().count > 0) {
    enter(next, DeploymentState::pausing, round.at.wall);
    return save(round, next);
  }
  if (deployment.state == DeploymentState::pausing) {
    // The clock of the leader that began the pause may differ from this one.
    std::optional<Live::Progress>& pause = round.live.progress;
    if (!pause || pause->step != deployment.state_since) {
      pause = Live::Progress{.step = deployment.state_since, .at = round.at.now};
    }
    if (round.at.now < pause->at + settings.pause) return round.wake(pause->at + settings.pause);
  }
  const bool is_approved = deployment.waits_for == DeploymentWait::promotion;
  if (!settings.approval_url.empty() && !is_approved) {
    const std::optional<Live::Approval>& approval = round.live.approval;
    const bool is_answered = approval && approval->version == deployment.to &&
                             approval->batch == deployment.batch && approval->status;
    if (is_answered && *approval->status == status_refused) {
      return fail(round, "its approval URL has refused it");
    }
    const bool is_granted = is_answered && *approval->status >= 200 && *approval->status < 300;
    if (!is_granted) return ask_for_approval(round);
  }
  if (settings.is_manual && deployment.batch == 0) {
    if (deployment.waits_for == DeploymentWait::promotion) return;
    enter(next, DeploymentState::waiting, round.at.wall,
          "waits for `cluster promote " + round.name + "`", DeploymentWait::promotion);
    return save(round, next);
  }
  begin_next_batch(next, round.at.wall);
  save(round, next);
}

void ServiceCore::ask_for_approval(Round& round) {
  const ServiceDeployment& deployment = *round.service.deployment;
  std::optional<Live::Approval>& approval = round.live.approval;
  const bool is_known =
      approval && approval->version == deployment.to && approval->batch == deployment.batch;
  if (!is_known) approval = Live::Approval{.version = deployment.to, .batch = deployment.batch};
  const std::string message =
      "waits for its approval URL" + (approval->problem.empty() ? "" : ": " + approval->problem);
  if (deployment.waits_for != DeploymentWait::approval || deployment.message != message) {
    ServiceRecord next = round.service;
    enter(next, DeploymentState::waiting, round.at.wall, message, DeploymentWait::approval);
    return save(round, next);
  }
  if (approval->ask_again > round.at.now) return round.wake(approval->ask_again);
  // The response sets an earlier time.
  approval->ask_again = round.at.now + 6 * tuning_.approval_interval;
  round.wake(approval->ask_again);
  const auto field = [](std::string_view name, std::uint32_t value) {
    return ", \"" + std::string(name) + "\": " + std::to_string(value);
  };
  round.effects.approvals.push_back(
      {.service = round.name,
       .version = deployment.to,
       .batch = deployment.batch,
       .url = round.settings().deployment.approval_url,
       .body = "{\"service\": \"" + round.name + "\"" + field("version", deployment.to) +
               field("from", deployment.from) + field("batch", deployment.batch + 1) +
               field("instances", round.service.instances) +
               field("new_instances", round.goals.front().count) + "}"});
}

void ServiceCore::on_approval(Time now, const ApprovalRequest& request,
                              const Result<HttpAnswer>& answer) {
  const auto found = services_.find(request.service);
  if (found == services_.end()) return;
  std::optional<Live::Approval>& approval = found->second.approval;
  if (!approval || approval->version != request.version || approval->batch != request.batch) return;
  approval->ask_again = now + tuning_.approval_interval;
  approval->status.reset();
  if (answer) approval->status = answer->status;
  approval->problem = answer ? "it responded with status " + std::to_string(answer->status)
                             : answer.error().context;
  wake(found->second, now);
}

void ServiceCore::fail(Round& round, const std::string& why) {
  const ServiceDeployment& deployment = *round.service.deployment;
  logger_.warning("deployment failed", "service", round.name, "version", deployment.to, "why", why);
  const bool goes_back = round.settings().deployment.rollback &&
                         deployment.state != DeploymentState::rolling_back &&
                         round.find(deployment.from) != nullptr;
  if (!goes_back) return end(round, DeploymentState::failed, why);
  ServiceRecord next = round.service;
  go_back(next, round.at.wall, why);
  save(round, next);
}

void ServiceCore::end(Round& round, DeploymentState how, const std::string& message) {
  ServiceRecord next = round.service;
  if (how == DeploymentState::failed) {
    const Instances* fresh = round.find(next.deployment->to);
    next.deployment->new_instances = fresh == nullptr ? 0 : fresh->wanted;
  }
  enter(next, how, round.at.wall, message);
  ++ended_[how];
  logger_.info("deployment ended", "service", round.name, "version", next.deployment->to, "how",
               to_string(how));
  save(round, next);
}

}  // namespace cluster::services
