#include "master/control/host.hpp"

#include <algorithm>
#include <iterator>
#include <tuple>
#include <utility>

#include "api/admin/volume_backup_task.hpp"
#include "master/replica/driver.hpp"

namespace cluster::master {
namespace {

// The last argument of `request` receives the result.
template <class... Arguments>
void refuse_if_empty(std::function<void(Arguments...)>& request, runtime::Host& host,
                     const char* why) {
  if (request) return;
  request = [&host, why](const Arguments&... arguments) {
    host.post([done = std::get<sizeof...(Arguments) - 1>(std::tie(arguments...)), why] {
      done(Error{Errc::unsupported, why});
    });
  };
}

Surroundings with_defaults(Surroundings outside, runtime::Host& host) {
  refuse_if_empty(outside.http, host, "this master sends no HTTP requests");
  refuse_if_empty(outside.ask_agent, host, "this master asks no agents");
  refuse_if_empty(outside.call_provider, host, "this master calls no machine providers");
  refuse_if_empty(outside.write_backup, host, "this master writes no backups");
  refuse_if_empty(outside.run_backup_task, host, "this master backs up no volumes");
  if (!outside.compute) {
    outside.compute = [&host](const std::function<void()>& work, std::function<void()> done) {
      work();
      host.post(std::move(done));
    };
  }
  if (!outside.random_bytes) {
    outside.random_bytes = [](std::size_t) -> Result<std::string> {
      return Error{Errc::unsupported, "this master creates no secrets"};
    };
  }
  return outside;
}

}  // namespace

ControllerHost::ControllerHost(ControllerParts parts, Surroundings surroundings,
                               std::vector<ControllerKind> kinds, TurnBudget budget)
    : parts_(parts),
      surroundings_(with_defaults(std::move(surroundings), parts.host)),
      kinds_(std::move(kinds)),
      budget_(budget) {
  alarm_ = parts_.host.make_alarm([this] {
    parts_.master.act(lifeline_.guard([this](Timestamp at, Core* core, Effects& effects) {
      if (core != nullptr) run_turn({.at = at, .master = *core, .effects = effects});
      alarm_at_ = time_never;
      set_alarm();
    }));
  });
  parts_.registry.subscribe(lifeline_.guard(
      [this](Position, const std::vector<ClusterEvent>& events) { on_applied(events); }));
  parts_.master.on_leading(lifeline_.guard([this](bool is_leading) {
    stop();
    if (is_leading) start();
  }));
}

ControllerHost::~ControllerHost() {
  lifeline_ = {};
  stop();
}

void ControllerHost::start() {
  for (const ControllerKind& kind : kinds_) {
    auto context = std::make_unique<ControllerContext>(parts_, surroundings_, kind.name,
                                                       [this] { set_alarm(); });
    auto controller = kind.make(*context);
    if (controller) running_.push_back({kind.name, std::move(context), std::move(controller)});
  }
  set_alarm();
}

// A destructor may call the master, which must not reach any controller from then on.
void ControllerHost::stop() {
  std::vector<Running> ended = std::exchange(running_, {});
  for (const Running& one : ended) one.context->lifeline_ = {};
  while (!ended.empty()) ended.pop_back();
}

void ControllerHost::on_applied(const std::vector<ClusterEvent>& events) {
  for (const Running& one : running_) {
    one.context->wake_followed(events);
    one.controller->on_applied(events);
  }
}

void ControllerHost::on_report(const TaskKey& task, const TaskStatus& status) {
  for (const Running& one : running_) one.controller->on_report(task, status);
}

void ControllerHost::run_turn(const ControllerTurn& turn) {
  std::size_t keys = 0;
  const auto has_budget = [&] {
    return keys == 0 ||
           (keys < budget_.keys_max && parts_.host.now() < turn.at.now + budget_.time_max);
  };
  for (std::size_t i = 0; i < running_.size() && has_budget(); ++i) {
    const Running& one = running_[next_++ % running_.size()];
    const auto reconcile = [&](const std::string& key) {
      ++keys;
      one.controller->reconcile(key, turn);
    };
    one.context->keys.run_due(turn.at, reconcile, has_budget);
  }
}

// The alarm is never postponed, which at worst costs an empty turn.
void ControllerHost::set_alarm() {
  Time due = alarm_at_;
  for (const Running& one : running_) due = std::min(due, one.context->keys.deadline());
  if (std::exchange(alarm_at_, due) != due) alarm_->set(std::max(due, parts_.host.now()));
}

Metrics ControllerHost::metrics() const {
  Metrics all;
  for (const Running& one : running_)
    std::ranges::move(one.controller->metrics(), std::back_inserter(all));
  return all;
}

std::string ControllerHost::broken_invariant() const {
  for (const Running& one : running_) {
    const std::string problem = one.controller->broken_invariant();
    if (!problem.empty()) return std::string(one.name) + ": " + problem;
  }
  return {};
}

}  // namespace cluster::master
