#include "agentlib/history/usage_recorder.hpp"

#include <algorithm>
#include <utility>

#include "base/files/worker.hpp"

namespace cluster::agentlib {
namespace {

constexpr std::size_t unsampled_ends_max = 500;  // Each holds the spec of its task.
constexpr Duration sample_lifetime = std::chrono::seconds(1);

Duration rest_of_step(WallTime at) {
  return wire::usage_fine_step - at.time_since_epoch() % wire::usage_fine_step;
}

}  // namespace

UsageRecorder::UsageRecorder(runtime::Host& host, TaskMonitor& monitor,
                             const std::string& agent_directory)
    : host_(host),
      monitor_(monitor),
      file_(agent_directory),
      meter_(monitor.open_tasks()),
      sampled_at_(host.now()),
      alarm_(host.make_alarm([this] { sample(); })) {
  set_alarm();
}

void UsageRecorder::on_process_ended(OpenTask task, const TaskTotals& totals) {
  ended_.push_back({std::move(task), totals});
  if (ended_.size() >= unsampled_ends_max) sample();
}

void UsageRecorder::refresh(std::function<void()> on_current) {
  if (!is_sampling_ && ended_.empty() && host_.now() < current_until_) return on_current();
  waiting_.push_back(std::move(on_current));
  sample();
}

void UsageRecorder::sample() {
  if (std::exchange(is_sampling_, true)) return;
  monitor_.measure(
      lifeline_.guard([this](const std::vector<TaskUsage>& usage) { on_measured(usage); }));
}

void UsageRecorder::on_measured(const std::vector<TaskUsage>& usage) {
  const Time now = host_.now();
  UsageSample next{.at = host_.wall_now(),
                   .elapsed = now - std::exchange(sampled_at_, now),
                   .open = monitor_.open_tasks(),
                   .usage = usage,
                   .ended = std::exchange(ended_, {})};
  // Otherwise the newest step of a query would have only some of the agents.
  current_until_ = now + std::min(sample_lifetime, rest_of_step(next.at));
  auto done = lifeline_.guard([this](const Result<void>& written) { on_written(written); });
  worker_ = start_worker([this, taken = std::move(next), done] {
    host_.post([report = done, written = file_.add(meter_.on_sample(taken))]() mutable {
      report(written);
    });
  });
}

void UsageRecorder::on_written(const Result<void>& written) {
  if (!written && !is_failing_) {
    host_.logger().with_part("agent").warning("cannot record usage", "why",
                                              written.error().context);
  }
  is_failing_ = !written;
  is_sampling_ = false;
  set_alarm();
  for (const auto& on_current : std::exchange(waiting_, {})) on_current();
}

// Samples are taken in the middle of a step, so that a late timer leaves no step empty.
void UsageRecorder::set_alarm() {
  alarm_->set(host_.now() + rest_of_step(host_.wall_now() + wire::usage_fine_step / 2));
}

}  // namespace cluster::agentlib
