#include "adapters/marathon/patience.hpp"

#include <utility>

#include "runtime/net/threads/alarm.hpp"

namespace cluster::marathon {
namespace {

constexpr Duration patience_max = std::chrono::seconds(15);
constexpr Duration patience_pause = std::chrono::milliseconds(50);

}  // namespace

Patience::Patience(const MakeAlarm& make_alarm) : alarm_(make_alarm([this] { go_on(); })) {}

Time Patience::end() { return net::steady_now() + patience_max; }
bool Patience::lasts(Time until) { return net::steady_now() < until; }

void Patience::wait(std::function<void()> then) {
  if (waiting_.empty()) alarm_->set(net::steady_now() + patience_pause);
  waiting_.push_back(std::move(then));
}

void Patience::go_on() {
  for (const auto& then : std::exchange(waiting_, {})) then();
}

}  // namespace cluster::marathon
