#include "functions/borrower.hpp"

#include <algorithm>
#include <chrono>

namespace cluster::functions {
namespace {

using namespace std::chrono_literals;

constexpr Duration decision_interval = 100ms;
constexpr Duration idle_time_max = 1s;
constexpr Duration grant_time_max = 200ms;  // A free cpu arrives within this time.
constexpr Duration yield_interval = 4s;
constexpr Duration contested_yield_interval = 500ms;  // The last cpu has not come back.
constexpr Duration shortage_time_max = 1s;
constexpr Duration starvation_time_max = 30s;

// Returns for how long the condition has been true.
Duration time_while(bool condition, Time& since, Time now) {
  since = condition ? std::min(since, now) : time_never;
  return condition ? now - since : Duration();
}

}  // namespace

std::shared_ptr<Borrower> Borrower::open(const Engine& engine, const work::OwnAgent& agent) {
  if (agent.refusal.empty()) return std::make_shared<Borrower>(engine, agent);
  engine.host.logger().with_part("functions").warning(cannot_borrow, "why", agent.refusal);
  return nullptr;
}

Borrower::Borrower(const Engine& engine, const work::OwnAgent& agent)
    : host_(engine.host), runner_(engine.runner), loop_(engine.loop), slots_(engine.slots) {
  loan_.emplace(host_, agent, "functions of " + engine.work_options.member.substr(0, 200),
                [this] { alarm_->set(host_.now()); });
  runner_->change([](Slots& slots) { slots.set_limit(0); });
}

Load Borrower::on_demand(Load load) {
  const Demand demand = runner_->demand();
  if (demand.wanted > peak_) peak_ = demand.wanted;
  const bool is_urgent = demand.wanted > wanted_ || (is_yielding_ && demand.used < cpus_);
  if (is_urgent && !is_due_.exchange(true))
    host_.post([self = shared_from_this()] { self->decide(); });
  // Slots that it can probably borrow count as idle, or an idle copy would never take over calls.
  return is_short_ || demand.wanted == slots_ ? load : Load{.idle = slots_ - demand.wanted};
}

void Borrower::stop() {
  is_stopped_ = true;
  runner_->change([this](Slots& slots) { slots.set_limit(slots_); });
  host_.post([self = shared_from_this()] {
    self->loan_.reset();
    self->alarm_.reset();
  });
}

void Borrower::decide() {
  is_due_ = false;
  if (is_stopped_) return;
  if (!alarm_) alarm_ = host_.make_alarm([this] { decide(); });
  const Time now = host_.now();
  follow_demand(now);
  const std::uint32_t wanted = wanted_;
  const std::uint32_t cpus = loan_->cpus();
  const bool is_refused = loan_->is_refused();
  const Duration short_for = time_while(cpus < wanted && !is_refused, short_since_, now);
  is_yielding_ = should_yield(now);
  const std::uint32_t lent = std::min(is_yielding_ ? cpus - 1 : cpus, wanted);
  const std::uint32_t limit = is_refused ? slots_ : std::max(lent, limit_without_cpus(now));

  std::uint32_t used = 0;
  runner_->change([&](Slots& slots) {
    if (is_stopped_) return;
    slots.set_limit(limit);
    slots.set_overdraft(short_for > shortage_time_max && !is_yielding_);
    used = slots.demand().used;
  });
  loan_->hold(std::max(wanted, used));
  if (is_yielding_ && used < loan_->cpus()) {
    cpus_before_yield_ = loan_->cpus();
    is_yielding_ = false;
    loan_->renew();
  }

  const bool is_short = short_for > grant_time_max;
  const bool has_changed = cpus_.exchange(loan_->cpus()) != loan_->cpus();
  if (is_short_.exchange(is_short) != is_short || has_changed) loop_->soon([] {});
  if (wanted > 0 || cpus_ > 0) alarm_->set(now + decision_interval);
}

// It keeps what it has while no master could lend it again.
void Borrower::follow_demand(Time now) {
  const std::uint32_t peak = std::max(peak_.exchange(0), runner_->demand().wanted);
  const bool keeps = now - wanted_at_ < idle_time_max || (cpus_ > 0 && !loan_->is_connected());
  if (peak < wanted_ && keeps) return;
  wanted_ = peak;
  wanted_at_ = now;
}

bool Borrower::should_yield(Time now) {
  const std::uint32_t cpus = loan_->cpus();
  if (cpus == 0 || loan_->is_returning() || !loan_->is_connected()) calm_since_ = now;
  if (wanted_ < cpus_before_yield_ || cpus >= cpus_before_yield_) cpus_before_yield_ = 0;
  return now - calm_since_ >= (cpus_before_yield_ > 0 ? contested_yield_interval : yield_interval);
}

// One call at a time runs on no cpu of its own, rather than none for ever.
std::uint32_t Borrower::limit_without_cpus(Time now) {
  const bool has_none = loan_->cpus() == 0;
  const Duration empty_for = time_while(has_none && wanted_ > 0, empty_since_, now);
  if (!is_starved_ && empty_for > starvation_time_max) {
    const char* why = loan_->is_connected() ? "tasks use them all, or a quota or a drain forbids it"
                                            : "no master serves the agent";
    host_.logger()
        .with_part("functions")
        .warning("no cpu for 30 s, so one call runs at a time", "why", why);
  }
  is_starved_ = has_none && (is_starved_ || empty_for > starvation_time_max);
  return is_starved_ || (empty_for > shortage_time_max && !loan_->is_connected()) ? 1 : 0;
}

}  // namespace cluster::functions
