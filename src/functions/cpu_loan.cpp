#include "functions/cpu_loan.hpp"

#include <chrono>
#include <utility>

namespace cluster::functions {
namespace {

constexpr Duration refusal_time = std::chrono::minutes(1);
constexpr Duration other_agent_refusal = std::chrono::hours(24);
constexpr int failures_max = 3;

Resources one_cpu() { return Resources::parse("cpus:1").value(); }

// Tasks outlive their agent, so a holder watches this process. A confined one cannot see it.
Command holder_command(int process) {
  const std::string lives = "test -d /proc/" + std::to_string(process);
  return {.shell = lives + " || exec sleep 86400; while " + lives + "; do sleep 1 || exit; done"};
}

}  // namespace

CpuLoan::CpuLoan(runtime::Host& host, work::OwnAgent agent, std::string name,
                 std::function<void()> on_change)
    : host_(host),
      agent_(std::move(agent)),
      name_(std::move(name)),
      on_change_(std::move(on_change)) {}

bool CpuLoan::is_connected() const {
  return client_ && client_->is_subscribed() && agent_.is_registered();
}

void CpuLoan::hold(std::uint32_t count) {
  // A client that has found no master since the last calls may have outdated addresses.
  const bool is_stale = wanted_ == 0 && count > 0 && client_ && !client_->is_subscribed();
  wanted_ = count;
  if (client_ && (client_->is_ended() || is_refused() || is_stale)) {
    client_.reset();
    holders_.clear();
    returning_.clear();
  }
  if (!client_ && count > 0 && !is_refused()) subscribe();
  while (cpus() > count) give_back();
  if (client_ && cpus() < count && std::exchange(is_suppressed_, false))
    client_->call(scheduler::ReviveCall{});
}

void CpuLoan::renew() {
  give_back();
  hold(wanted_);
}

void CpuLoan::subscribe() {
  SchedulerOptions options{.masters = agent_.masters(),
                           .name = name_,
                           .role = "functions",
                           .token = agent_.token,
                           .offer_size = {.least = one_cpu(), .most = one_cpu()}};
  if (options.masters.empty()) return refuse("the node is closed");
  is_suppressed_ = false;
  failures_ = 0;
  client_ = std::make_unique<scheduler::ClientDriver>(
      host_, std::move(options), host_.logger().with_part("functions"),
      [this](const scheduler::ClientTell& news) { hear(news); });
}

void CpuLoan::give_back() {
  const TaskId holder = *returning_.insert(holders_.front()).first;
  holders_.pop_front();
  client_->call(scheduler::KillCall{holder});
}

void CpuLoan::hear(const scheduler::ClientTell& news) {
  if (const auto* offered = std::get_if<scheduler::TellOffers>(&news)) {
    for (const SchedulerOffer& offer : offered->offers) on(offer);
  } else if (const auto* update = std::get_if<scheduler::TellUpdate>(&news)) {
    on(update->status);
  } else if (const auto* failed = std::get_if<scheduler::TellError>(&news)) {
    // A framework that was removed after a lost session begins again as a new one.
    const Errc code = failed->error.code;
    if (failed->fatal && code != Errc::closed && code != Errc::not_found)
      refuse(failed->error.context);
  }
  on_change_();
}

// Offers stop only at the first needless one, because resuming them brings those of all agents.
void CpuLoan::on(const SchedulerOffer& offer) {
  if (offer.agent != agent_.id)
    return client_->call(scheduler::DeclineCall{{offer.id}, other_agent_refusal});
  if (cpus() >= wanted_) {
    is_suppressed_ = true;
    client_->call(scheduler::SuppressCall{});
    return client_->call(scheduler::DeclineCall{{offer.id}});
  }
  const TaskSpec holder{.id = holders_.emplace_back("slot-" + std::to_string(++holders_made_)),
                        .name = name_,
                        .command = holder_command(agent_.process),
                        .resources = one_cpu()};
  client_->call(scheduler::AcceptCall{{offer.id}, {holder}});
}

void CpuLoan::on(const TaskStatus& status) {
  client_->call(scheduler::AcknowledgeCall{status.task, status.sequence});
  if (!is_terminal(status.state)) return;
  if (returning_.erase(status.task) > 0 && status.state == TaskState::killed) failures_ = 0;
  const bool has_failed = status.state == TaskState::error || status.state == TaskState::failed;
  if (std::erase(holders_, status.task) > 0 && has_failed && ++failures_ == failures_max)
    refuse("the tasks that hold them fail: " + status.message);
}

void CpuLoan::refuse(const std::string& why) {
  refused_until_ = host_.now() + refusal_time;
  host_.logger().with_part("functions").warning(cannot_borrow, "why", why);
}

}  // namespace cluster::functions
