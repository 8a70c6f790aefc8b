#include "sim/tasks/frameworks.hpp"

#include <algorithm>
#include <utility>

namespace cluster::sim {

using std::chrono::milliseconds;

namespace {

const Resources& need() {
  static const Resources resources = Resources::parse("cpus:1;mem:100").value();
  return resources;
}

constexpr Duration long_timeout = std::chrono::minutes(1);

}  // namespace

TaskFrameworks::TaskFrameworks(World& world, Network& network, TaskCluster& cluster,
                               Coverage& coverage, FrameworkPlan plan,
                               std::function<Logger(const std::string& name)> logger)
    : world_(world), cluster_(cluster), network_(network), coverage_(coverage), plan_(plan) {
  for (std::size_t i = 0; i < plan.frameworks; ++i) {
    Framework& framework = frameworks_.emplace_back();
    framework.name = "framework-" + std::string(1, static_cast<char>('a' + i));
    framework.process.id = ProcessId(plan.first_process + i);
    framework.process.logger = logger(framework.name);
    act_later(framework);
  }
}

TaskFrameworks::~TaskFrameworks() { crash_all(); }

std::vector<ProcessId> TaskFrameworks::processes() const {
  std::vector<ProcessId> ids;
  for (const Framework& framework : frameworks_) ids.push_back(framework.process.id);
  return ids;
}

void TaskFrameworks::start_all() {
  for (std::size_t i = 0; i < size(); ++i) start(i);
}

void TaskFrameworks::crash_all() {
  for (std::size_t i = 0; i < size(); ++i) crash(i);
}

void TaskFrameworks::start(std::size_t i) {
  Framework& framework = frameworks_[i];
  if (framework.client || framework.was_torn_down) return;
  auto process = std::make_unique<Process>(world_, network_, framework.process);
  Client& client = framework.client.emplace(Client{});
  client.number = ++clients_;
  client.host = process.get();
  client.runtime = runtimes_.emplace_back(std::make_unique<Runtime>(std::move(process))).get();
  SchedulerOptions options{.masters = cluster_.endpoints(),
                           .name = framework.name,
                           .failover_timeout = plan_.failover_timeout,
                           .framework = framework.id,
                           .acknowledge_automatically = !plan_.acknowledges_by_hand};
  client.scheduler =
      Scheduler::start(*client.runtime, std::move(options), handlers_of(framework, client.number))
          .value();
}

void TaskFrameworks::end(std::optional<Client>& client) {
  if (!client) return;
  client->host->kill();
  client.reset();
}

void TaskFrameworks::crash(std::size_t i) {
  end(frameworks_[i].client);
  end(frameworks_[i].former);
}

void TaskFrameworks::take_over(std::size_t i) {
  Framework& framework = frameworks_[i];
  // Before it knows its id, another process would be another framework.
  if (!framework.client || framework.id.empty()) return;
  end(framework.former);
  framework.former = std::exchange(framework.client, std::nullopt);
  coverage_.count("a framework's second process took over");
  start(i);
  // An old process may subscribe again and replace the new one, so it must not live for ever.
  world_.after(between(world_.random(), milliseconds(1), milliseconds(400)),
               [this, &framework, number = framework.former->number] {
                 if (framework.former && framework.former->number == number) end(framework.former);
               });
}

void TaskFrameworks::pause(std::size_t i, Duration duration) {
  if (frameworks_[i].client) frameworks_[i].client->host->pause(world_.now() + duration, false);
}

template <class F>
void TaskFrameworks::later(Framework& framework, Duration wait, F f) {
  world_.after(wait, [&framework, number = framework.client->number, f = std::move(f)] {
    if (framework.client && framework.client->number == number) f(*framework.client);
  });
}

SchedulerHandlers TaskFrameworks::handlers_of(Framework& framework, std::uint64_t client) {
  SchedulerHandlers handlers;
  handlers.on_subscribed = [this, &framework, client](Scheduler& scheduler, const FrameworkId& id,
                                                      bool resumed) {
    subscribed(framework, client, scheduler, id, resumed);
  };
  handlers.on_offers = [this, &framework, client](Scheduler& scheduler, const auto& offers) {
    for (const SchedulerOffer& offer : offers) offered(framework, client, scheduler, offer);
  };
  handlers.on_update = [this, &framework, client](Scheduler& scheduler, const TaskStatus& status) {
    updated(framework, client, scheduler, status);
  };
  handlers.on_error = [this, &framework, client](Scheduler&, const Error& error, bool is_fatal) {
    if (is_fatal) refused(framework, client, error);
  };
  return handlers;
}

void TaskFrameworks::subscribed(Framework& framework, std::uint64_t client, Scheduler& scheduler,
                                const FrameworkId& id, bool) {
  ids_[client] = id;
  if (!framework.client || framework.client->number != client) return;
  framework.id = id;
  if (std::exchange(framework.client->is_suppressed, false)) scheduler.revive();
  // A new process does not know whether the last calls of the old one arrived. Later the client
  // asks by itself.
  if (std::exchange(framework.client->has_asked, true)) return;
  std::vector<TaskId> open;
  for (const auto& [task, known] : framework.tasks) {
    if (!known.is_over) open.push_back(task);
  }
  if (!open.empty()) scheduler.reconcile(open);
}

TaskSpec TaskFrameworks::new_task(Framework& framework) {
  Random& random = world_.random();
  TaskSpec task;
  task.id = TaskId(framework.name.substr(framework.name.size() - 1) +
                   std::to_string(++framework.launched));
  task.name = "simulated";
  task.command.argv = {"run"};
  task.resources = need();
  task.kill_grace = milliseconds(random.chance(1, 2) ? 30 : 300);
  if (random.chance(1, 6)) {
    if (random.chance(1, 2)) {
      task.settings.restart = {.restarts_max = 2, .delay = milliseconds(20)};
    }
    task.settings.checks = {{.command = {"check"},
                             .grace = milliseconds(10),
                             .interval = milliseconds(200),
                             .timeout = milliseconds(50),
                             .failures_max = 1}};
  }
  if (plan_.waits_for_agents && random.chance(1, 2)) {
    task.settings.unreachable_max = milliseconds(200 + random.below(4000));
  }
  return task;
}

void TaskFrameworks::offered(Framework& framework, std::uint64_t client, Scheduler& scheduler,
                             const SchedulerOffer& offer) {
  if (!framework.client || framework.client->number != client) return;
  if (!world_.random().chance(1, 6)) return use(framework, scheduler, offer);
  // It thinks about the offer, which may become void meanwhile.
  later(framework, milliseconds(world_.random().below(200)),
        [this, &framework, offer](Client& to) { use(framework, *to.scheduler, offer); });
}

void TaskFrameworks::use(Framework& framework, Scheduler& scheduler, const SchedulerOffer& offer) {
  Random& random = world_.random();
  const Duration refuse = milliseconds(100 + random.below(400));
  std::vector<TaskSpec> tasks;
  Resources left = offer.resources;
  while (!is_stopped_ && framework.launched < plan_.tasks && left.contains(need()) &&
         random.chance(2, 3)) {
    tasks.push_back(new_task(framework));
    left -= need();
    framework.tasks[tasks.back().id];
  }
  if (!tasks.empty()) return scheduler.accept({offer.id}, std::move(tasks), refuse);
  scheduler.decline({offer.id}, refuse);
  const bool is_done = is_stopped_ || framework.launched >= plan_.tasks;
  if (is_done && !std::exchange(framework.client->is_suppressed, true)) scheduler.suppress();
}

void TaskFrameworks::updated(Framework& framework, std::uint64_t client, Scheduler& scheduler,
                             const TaskStatus& status) {
  const FrameworkId& id = ids_[client];
  cluster_.checker().on_update(id, client, status);
  if (id != framework.id) return;  // It was removed, and is another one now.
  const auto found = framework.tasks.find(status.task);
  if (found == framework.tasks.end()) {
    return cluster_.checker().violated(framework.name + " is told of task " + status.task.value() +
                                       ", which it never launched");
  }
  if (is_terminal(status.state)) {
    coverage_.count("a task ended as " + std::string(to_string(status.state)) +
                    (status.reason.empty() ? "" : ", " + status.reason));
    found->second.is_over = true;
  }
  if (!plan_.acknowledges_by_hand) return;
  if (!framework.client || framework.client->number != client || world_.random().chance(1, 2)) {
    return scheduler.acknowledge(status);
  }
  later(framework, milliseconds(world_.random().below(300)),
        [status](Client& to) { to.scheduler->acknowledge(status); });
}

// The master has ended the session for good.
void TaskFrameworks::refused(Framework& framework, std::uint64_t client, const Error& error) {
  if (!framework.client || framework.client->number != client || framework.client->leaving) return;
  const bool was_replaced = error.code == Errc::fenced;
  if (was_replaced) {
    coverage_.count("a framework's process was replaced");
  } else if (framework.wants_teardown && error.code == Errc::closed) {
    was_removed(framework);  // The answer to its teardown was lost.
  } else if (plan_.failover_timeout >= long_timeout || error.code != Errc::closed) {
    return cluster_.checker().violated(framework.name + " is refused: " + error.message());
  } else {
    coverage_.count("a framework was removed while it was away");
    framework.id = FrameworkId();
    framework.tasks.clear();  // Nobody will tell of their ends.
  }
  // A process can't end itself in a call of its own handler.
  later(framework, milliseconds(1), [this, &framework](Client&) {
    end(framework.client);
    for (std::size_t i = 0; i < size(); ++i) {
      if (&frameworks_[i] == &framework) start(i);
    }
  });
}

void TaskFrameworks::act_later(Framework& framework) {
  world_.after(between(world_.random(), plan_.think_max / 10, plan_.think_max), [this, &framework] {
    act(framework);
    act_later(framework);
  });
}

void TaskFrameworks::kill(Framework& framework, const TaskId& task) {
  Known& known = framework.tasks.at(task);
  if (known.is_over || known.killed_by == framework.client->number) return;
  known.killed_by = framework.client->number;
  framework.client->scheduler->kill(task);
}

void TaskFrameworks::act(Framework& framework) {
  if (!framework.client || framework.id.empty()) return;
  Client& client = *framework.client;
  Random& random = world_.random();
  calls_ += 1;
  if (is_stopped_) {
    if (plan_.has_teardown && &framework == &frameworks_.front()) return tear_down(framework);
    for (const auto& [task, known] : framework.tasks) kill(framework, task);
    return;
  }
  switch (random.below(8)) {
    case 0: return client.scheduler->reconcile();
    case 1: return static_cast<void>(client.scheduler->explain());
    case 2: {
      const bool is_suppressed = std::exchange(client.is_suppressed, !client.is_suppressed);
      return is_suppressed ? client.scheduler->revive() : client.scheduler->suppress();
    }
    case 3:
    case 4: {
      if (framework.tasks.empty()) return;
      auto victim = framework.tasks.begin();
      std::advance(victim, random.below(framework.tasks.size()));
      return kill(framework, victim->first);
    }
    default:
      if (client.is_suppressed) client.scheduler->revive();
      client.is_suppressed = false;
  }
}

void TaskFrameworks::tear_down(Framework& framework) {
  Client& client = *framework.client;
  framework.wants_teardown = true;
  if (!client.leaving) {
    client.leaving = client.scheduler->teardown();
    return;
  }
  if (!client.leaving->is_done()) return;
  const bool is_gone = client.leaving->get().has_value();
  end(framework.client);
  if (!is_gone) return start(0);  // No master has heard of it in time.
  was_removed(framework);
}

void TaskFrameworks::was_removed(Framework& framework) {
  coverage_.count("a framework removed itself");
  framework.was_torn_down = true;
  framework.tasks.clear();
}

void TaskFrameworks::stop() { is_stopped_ = true; }

bool TaskFrameworks::is_settled() {
  return std::all_of(frameworks_.begin(), frameworks_.end(), [this](const Framework& framework) {
    if (plan_.has_teardown && &framework == &frameworks_.front()) return framework.was_torn_down;
    return framework.client && !framework.id.empty() &&
           std::all_of(framework.tasks.begin(), framework.tasks.end(),
                       [](const auto& task) { return task.second.is_over; });
  });
}

std::string TaskFrameworks::check() {
  for (const Framework& framework : frameworks_) {
    if (framework.was_torn_down) continue;
    if (!framework.client || framework.id.empty()) return framework.name + " is not subscribed";
    for (const auto& [task, known] : framework.tasks) {
      if (!known.is_over)
        return framework.name + " was not told how task " + task.value() + " ended";
    }
    if (plan_.has_teardown && &framework == &frameworks_.front()) {
      return framework.name + " cannot remove itself";
    }
  }
  return "";
}

}  // namespace cluster::sim
