#include "service_wait.hpp"

#include <fmt/format.h>

#include <chrono>
#include <cstdio>

#include "job_files/job_text.hpp"
#include "text.hpp"

namespace cluster::app {
namespace {

using State = ServiceProgress::State;

constexpr auto explained_after = std::chrono::seconds(3);  // Without progress.

bool needs_operator(const ServiceDeployment& deployment) {
  return deployment.state == DeploymentState::paused ||
         deployment.waits_for == DeploymentWait::promotion;
}

std::string text_of_deployment(const wire::ServiceRow& row) {
  const ServiceDeployment& deployment = *row.record.deployment;
  std::string text = fmt::format("version {}: {}", deployment.to, to_string(deployment.state));
  for (const wire::VersionCount& count : row.counts) {
    if (count.wanted == 0 && count.running == 0) continue;
    text += ", " + std::to_string(count.ready) + " of " + std::to_string(count.wanted) +
            " instances of version " + std::to_string(count.version) + " ready";
  }
  return text + (deployment.message.empty() ? "" : "; " + deployment.message);
}

ServiceProgress of_deployment(const wire::ServiceRow& row, const ServiceWish& wish) {
  if (!row.record.deployment) return {.state = State::done, .text = ""};
  const ServiceDeployment& deployment = *row.record.deployment;
  if (deployment.to != wish.version) {
    return {.state = State::failed,
            .text = fmt::format("version {} is deployed instead", deployment.to)};
  }
  ServiceProgress progress{.state = State::goes_on, .text = text_of_deployment(row)};
  const bool is_back = wish.goes_back && deployment.state == DeploymentState::rolled_back;
  if (deployment.state == DeploymentState::succeeded || is_back || needs_operator(deployment)) {
    progress.state = State::done;
  } else if (has_ended(deployment.state)) {
    progress.state = State::failed;
  }
  return progress;
}

// Counts all versions together: a deployment that was paused or has failed may leave several.
ServiceProgress of_instances(const wire::ServiceRow& row, const ServiceWish& wish) {
  const ServiceRecord& service = row.record;
  const std::uint32_t wanted = wish.instances.value_or(service.instances);
  if (service.instances != wanted) {
    return {.state = State::failed,
            .text = fmt::format("the service is to have {} now, and not {}",
                                count_of(service.instances, "instance"), wanted)};
  }
  std::uint32_t ready = 0;
  std::uint32_t kept = 0;
  std::uint32_t running = 0;
  for (const wire::VersionCount& count : row.counts) {
    ready += count.ready;
    kept += count.wanted;
    running += count.running;
  }
  ServiceProgress progress{.text =
                               fmt::format("{} of {} ready", ready, count_of(wanted, "instance"))};
  if (running > wanted) progress.text += fmt::format(", {} to end", running - wanted);
  const bool is_deployed = is_deploying(service) && !needs_operator(*service.deployment);
  const bool is_complete = ready >= wanted && kept == wanted && running <= wanted;
  if (is_deployed) progress.text += "; " + text_of_deployment(row);
  if (!is_deployed && is_complete) progress.state = State::done;
  return progress;
}

// Says what keeps the instances of a service from becoming ready.
void print_reasons(CliClient& client, const std::string& name) {
  const auto answer = client.ask<wire::Explanation>(wire::GetExplanation{name});
  if (!answer) return;  // Masters of earlier versions cannot explain it.
  for (const std::string& reason : answer->reasons) {
    std::fprintf(stderr, "  %s\n", for_terminal(reason).c_str());
  }
}

// Prints each new state once, and the reasons if there is no progress for some seconds.
class ProgressLines {
 public:
  ProgressLines(CliClient& client, std::string name) : client_(client), name_(std::move(name)) {}

  void show(const std::string& text, bool has_failed) {
    const auto now = std::chrono::steady_clock::now();
    if (text != said_) {
      std::fprintf(stderr, "%s\n", for_terminal(text).c_str());
      said_ = text;
      said_at_ = now;
      has_explained_ = false;
    }
    if (!has_failed && (has_explained_ || now < said_at_ + explained_after)) return;
    print_reasons(client_, name_);
    has_explained_ = true;
  }

 private:
  CliClient& client_;
  const std::string name_;
  std::string said_;
  std::chrono::steady_clock::time_point said_at_ = std::chrono::steady_clock::now();
  bool has_explained_ = false;
};

}  // namespace

ServiceProgress progress_of(const wire::ServiceRow& row, const ServiceWish& wish) {
  if (row.record.is_stopping) {
    return {.state = State::failed, .text = "service " + row.record.name + " is being removed"};
  }
  return wish.version ? of_deployment(row, wish) : of_instances(row, wish);
}

Result<wire::Deployed> ask_for_version(CliClient& client, const std::string& service,
                                       const wire::AdminBody& request) {
  const std::optional<ServiceRecord> before = record_of(client, service);
  auto response = ask_any_when_able(client, request);
  if (!response || !response->is<wire::Done>())
    return admin::expect<wire::Deployed>(std::move(response));
  const std::optional<ServiceRecord> now = record_of(client, service);
  if (!now || !now->deployment) return wire::Deployed();
  const DeploymentState state = now->deployment->state;
  const bool has_begun =
      !request.is<wire::DeployRequest>() || wish_after_deploy(before, *now).version;
  return wire::Deployed{.version = has_begun ? now->deployment->to : now->current,
                        .is_deploying = has_begun,
                        .is_rolling_back = state == DeploymentState::rolling_back ||
                                           state == DeploymentState::rolled_back,
                        .is_same = now == before};
}

ServiceWish wish_of(const wire::Deployed& deployed) {
  return deployed.is_deploying ? ServiceWish{.version = deployed.version} : ServiceWish();
}

ServiceWish wish_after_deploy(const std::optional<ServiceRecord>& before,
                              const ServiceRecord& now) {
  if (!now.deployment) return {};
  const bool is_new = !before || !before->deployment ||
                      before->deployment->to != now.deployment->to ||
                      before->deployment->started_at != now.deployment->started_at;
  // How an earlier deployment ends or has ended says nothing about this command.
  const bool is_over =
      has_ended(now.deployment->state) || now.deployment->state == DeploymentState::rolling_back;
  if (!is_new && is_over) return {};
  return {.version = now.deployment->to};
}

std::optional<ServiceRecord> record_of(CliClient& client, const std::string& service) {
  auto answer = client.ask<wire::ServiceRows>(wire::GetServices{.name = service});
  if (!answer || answer->rows.empty()) return std::nullopt;
  return std::move(answer->rows.front().record);
}

int wait_for(CliClient& client, const std::string& service, const ServiceWish& wish) {
  ProgressLines lines(client, service);
  std::uint64_t revision = 0;
  while (true) {
    auto answer = client.ask<wire::ServiceRows>(wire::GetServices{
        .name = service, .after = revision, .wait = std::chrono::milliseconds(500)});
    if (!answer && answer.error().code == Errc::no_leader) continue;
    if (!answer) return fail(answer.error());
    if (answer->rows.empty()) return fail(Error{Errc::not_found, "no service " + service});
    revision = answer->rows.front().revision;
    const ServiceProgress progress = progress_of(answer->rows.front(), wish);
    lines.show(progress.text, progress.state == State::failed);
    if (progress.state != State::goes_on) return progress.state == State::done ? 0 : 1;
  }
}

int wait_for_instances(CliClient& client, const JobId& id, std::uint32_t instances) {
  ProgressLines lines(client, id.value());
  std::uint64_t revision = 0;
  while (true) {
    const auto answer = client.ask<wire::JobAnswer>(
        wire::GetJob{.job = id, .after = revision, .wait = std::chrono::milliseconds(500)});
    if (!answer && answer.error().code == Errc::no_leader) continue;
    if (!answer) return fail(answer.error());
    revision = answer->job.revision;
    const JobCount count = count_tasks(answer->job);
    const bool has_ended = is_terminal(answer->job.state);
    lines.show(progress_text(answer->job), has_ended);
    if (has_ended) return 1;
    if (count.launched == instances && count.waiting == 0) return 0;
  }
}

}  // namespace cluster::app
