#include "client/steps/step_runner.hpp"

#include <algorithm>
#include <utility>

namespace cluster::calls {
namespace {

bool is_lasting_failure(Errc code) {
  return code == Errc::invalid_argument || code == Errc::permission || code == Errc::unsupported ||
         code == Errc::too_large || code == Errc::disk_full || code == Errc::fenced;
}

Result<bool> attempt_step(const OperationStep& step) {
  if (step.is_done) {
    if (auto is_done = step.is_done(); !is_done || *is_done) return is_done;
  }
  if (step.round) return step.round();
  if (const auto done = step.run(); !done) return done.error();
  return true;
}

}  // namespace

bool is_failover(const Error& error) {
  return error.code == Errc::no_leader || error.code == Errc::overloaded;
}

StepRunner::StepRunner(StepHost& host, OnProgress on_progress)
    : host_(host), on_progress_(std::move(on_progress)) {}

Result<void> StepRunner::run(const std::vector<OperationStep>& steps) {
  for (const OperationStep& step : steps) {
    failing_since_.reset();
    awaited_.reset();
    Result<bool> is_done = false;
    while (is_done && !*is_done) is_done = advance(step);
    if (!is_done) return with_advice(is_done.error());
  }
  return {};
}

Result<bool> StepRunner::advance(const OperationStep& step) {
  if (auto ended = host_.ended(); ended && !step.ignores_cancel) return *std::move(ended);
  auto is_done = attempt_step(step);
  if (is_done) {
    failing_since_.reset();
    return is_done;
  }
  const Error& error = is_done.error();
  if (step.retry == StepRetry::transient && error.code == Errc::already_exists)
    return wait(error.context);
  if (!failing_since_) failing_since_ = host_.now();
  if (!may_retry(step, error)) return is_done;
  return wait(error.context);
}

bool StepRunner::may_retry(const OperationStep& step, const Error& error) const {
  if (host_.now() - *failing_since_ > step.retry_time_max) return false;
  if (step.retry == StepRetry::transient)
    return has_begun_ ? !is_lasting_failure(error.code) : error.code == Errc::conflict;
  return step.retry == StepRetry::failover && has_begun_ && is_failover(error);
}

// The pauses begin short, because services may be down meanwhile.
Result<bool> StepRunner::wait(const std::string& reason, StepWait how) {
  using namespace std::chrono_literals;
  if (std::exchange(awaited_, reason) != reason) awaited_since_ = host_.now();
  const Duration waited = host_.now() - awaited_since_;
  if (waited > how.patience) return Error{Errc::fenced, reason};
  if (waited > 1s && on_progress_ && !reason.empty() && std::exchange(reported_, reason) != reason)
    on_progress_("waiting: " + reason);
  const auto slept =
      host_.sleep(how.interval > 0s ? how.interval : std::clamp<Duration>(waited / 25, 5ms, 2s));
  if (!slept) return slept.error();
  return false;
}

void StepRunner::advise(std::string how_to_resume, std::optional<Outcome> outcome) {
  advice_ = std::move(how_to_resume);
  outcome_ = outcome;
}

Error StepRunner::with_advice(Error error) const {
  if (!advice_.empty()) {
    error.context += "; " + advice_;
  } else if (has_begun_ && is_failover(error)) {
    error.context += "; repeat the operation to continue it";
    error.outcome = Outcome::maybe;
  }
  error.outcome = outcome_.value_or(error.outcome);
  return error;
}

}  // namespace cluster::calls
