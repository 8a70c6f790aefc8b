#include "agentlib/volumes/operations/volume_operations.hpp"

#include <unistd.h>

#include <algorithm>
#include <future>
#include <optional>
#include <set>
#include <thread>

#include "agentlib/access/slot_shares.hpp"
#include "agentlib/model.hpp"
#include "agentlib/monitor/disk_accounting.hpp"
#include "agentlib/preparation/volume_health.hpp"
#include "agentlib/process/task_directory.hpp"
#include "agentlib/storage/identity_files.hpp"
#include "agentlib/volumes/arrivals.hpp"
#include "agentlib/volumes/operations/numbered_steps.hpp"
#include "api/model/volume_identity.hpp"
#include "base/files/worker.hpp"
#include "base/task/spec_rules.hpp"

namespace cluster::agentlib {
namespace {

constexpr std::size_t volume_operations_max = 256;
constexpr Duration volume_step_wait = std::chrono::seconds(2);
constexpr Duration volume_client_silence_max = std::chrono::seconds(60);
// Without a leader, an operation continues after this time.
constexpr Duration disk_verdict_wait_max = std::chrono::seconds(10);

bool has_volume_id(const std::string& json) {
  const auto identity = parse_volume_identity(json);
  return identity && rules::is_scoped_id(identity->id);
}

std::string problem_of_operation(const wire::StartVolumeOperation& request) {
  if (request.kind == wire::VolumeOperationKind::restore_dump) {
    const bool is_valid = request.parts.size() == 1 && !request.command.empty() &&
                          is_safe(TaskKey{request.framework, request.task});
    return is_valid ? "" : "name one dump, a task and a command";
  }
  if (is_sandbox_backup(request)) {
    const bool is_valid =
        request.parts.size() == 1 && is_safe(TaskKey{request.framework, request.task});
    return is_valid ? "" : "name a task, and one directory of its sandbox";
  }
  const bool is_scheduled = request.kind >= wire::VolumeOperationKind::capture;
  if (request.kind > wire::VolumeOperationKind::restore_dump && !is_scheduled &&
      (request.parts.size() != 1 || request.move == 0))
    return "name one volume, and the number of its move";
  const bool is_staged = request.kind >= wire::VolumeOperationKind::stage;
  if (is_staged && request.move == 0) return "give the number of the restore";
  std::vector<std::string> names;
  for (const wire::VolumePart& part : request.parts) {
    const bool is_renamed = is_staged && !part.target.empty();
    if ((is_scheduled && !has_volume_id(part.identity)) ||
        (is_renamed && !has_volume_id(part.target_identity)))
      return "give each volume an identity with an id";
    names.push_back(part.volume);
    if (request.kind == wire::VolumeOperationKind::copy || is_renamed) names.push_back(part.target);
  }
  std::set<std::string> seen;
  for (const std::string& name : names) {
    if (!rules::is_scoped_id(name)) return rules::problem_of_scoped_id("the volume's name", name);
    if (!seen.insert(name).second) return "the volume " + name + " is named twice";
  }
  return names.empty() && request.kind != wire::VolumeOperationKind::discard ? "name a volume" : "";
}

// Returns "" for moves and scheduled backups, which the leader starts.
std::string owner_of_operation(const std::string& directory,
                               const wire::StartVolumeOperation& request) {
  if (request.kind > wire::VolumeOperationKind::restore_dump) return "";
  if (request.kind == wire::VolumeOperationKind::restore_dump || is_sandbox_backup(request))
    return slot_owner_of_task(directory, {request.framework, request.task});
  const wire::VolumePart& part = request.parts.front();
  const auto identity = read_identity(directory + "/volumes", part.volume);
  std::string role = identity ? identity->role : "";
  // The caller's permission for this role was checked only if the volume is new.
  if (request.kind == wire::VolumeOperationKind::restore && identity &&
      *identity == VolumeIdentity() &&
      ::access((directory + "/volumes/" + part.volume).c_str(), F_OK) != 0)
    role = part.role;
  return slot_owner(role, project_of_name(part.volume));
}

}  // namespace

struct VolumeOperations::Operation {
  explicit Operation(std::function<void()> on_change) : channel(std::move(on_change)) {}

  OperationChannel channel;
  std::string owner;  // Empty: it counts for no share.
  Time heard_at{};
  bool is_closed = false;
  wire::StepVolumeOperation step;  // It waits for its response while `answer` is set.
  Answer answer;
  Time answer_at{};
  NumberedSteps reads;
  NumberedSteps writes;
  std::jthread thread;  // The last member, because it uses the channel.
};

VolumeOperations::VolumeOperations(runtime::Host& host, TaskMonitor& monitor, VolumeHolds& holds,
                                   std::string agent_directory, std::string supervisor,
                                   AskAgent ask, std::function<void()> report)
    : host_(host),
      monitor_(monitor),
      holds_(holds),
      directory_(std::move(agent_directory)),
      supervisor_(std::move(supervisor)),
      ask_(std::move(ask)),
      report_(std::move(report)),
      alarm_(host.make_alarm([this] { update(); })) {}

VolumeOperations::~VolumeOperations() {
  for (const auto& [key, operation] : operations_) operation->channel.shut_down();
  operations_.clear();
}

bool VolumeOperations::serve(runtime::SessionId session, const wire::AdminBody& body,
                             const Answer& answer) {
  if (const auto* request = body.get_if<wire::StartVolumeOperation>()) {
    answer(start(session, *request));
  } else if (const auto* next = body.get_if<wire::StepVolumeOperation>()) {
    step(session, *next, answer);
  } else if (const auto* control = body.get_if<wire::ControlExec>(); control && control->probe) {
    answer(control->session == wire::probe_of_moves ? wire::AdminBody(wire::VolumeOperationStatus{})
                                                    : wire::AdminBody(wire::Done{}));
  } else {
    return false;
  }
  update();
  return true;
}

void VolumeOperations::on_close(runtime::SessionId session) {
  for (const auto& [key, operation] : operations_) {
    if (key.first != session) continue;
    operation->is_closed = true;
    operation->answer = nullptr;
    operation->reads = operation->writes = {};
    operation->channel.cancel();
  }
}

Result<void> VolumeOperations::check_source(const std::string& volume) const {
  const std::string path = directory_ + "/volumes/" + volume;
  if (::access(path.c_str(), F_OK) == 0) return {};
  if (!why_volume_is_missing(directory_ + "/volumes", volume).empty())
    return Error{Errc::not_found, "the agent has no directory " + path};
  if (!monitor_.users_of(volume).empty()) return Error{Errc::overloaded, "a task is creating it"};
  return Error{volume_is_unused, "no task has had the volume " + volume};
}

Result<wire::AdminBody> VolumeOperations::start(runtime::SessionId session,
                                                const wire::StartVolumeOperation& request) {
  if (std::string problem = problem_of_operation(request); !problem.empty()) {
    return Error{Errc::invalid_argument, std::move(problem)};
  }
  if (request.kind == wire::VolumeOperationKind::send_changes) {
    if (auto found = check_source(request.parts.front().volume); !found) return found.error();
  }
  if (is_sandbox_backup(request) &&
      std::ranges::count(monitor_.open_tasks(), TaskKey{request.framework, request.task},
                         &OpenTask::key) > 0)
    return Error{Errc::conflict, "task " + request.task.value() + " has not ended"};
  const bool adds_data = request.kind == wire::VolumeOperationKind::copy ||
                         request.kind == wire::VolumeOperationKind::restore ||
                         (request.kind == wire::VolumeOperationKind::stage && !request.replaces);
  if (adds_data && !operations_.contains({session, request.operation})) {
    for (const wire::VolumePart& part : request.parts) {
      if (auto allowed = monitor_.disks().check_quota(part.volume); !allowed)
        return allowed.error();
    }
  }
  if (operations_.size() >= volume_operations_max) {
    return Error{Errc::overloaded, "too many backups and restores run on this agent; try again"};
  }
  const std::string owner = is_shared_ ? owner_of_operation(directory_, request) : "";
  if (!owner.empty() && !operations_.contains({session, request.operation})) {
    const auto held = std::ranges::count_if(
        operations_, [&](const auto& one) { return one.second->owner == owner; });
    const auto fits =
        check_slot_share(owner, static_cast<std::size_t>(held),
                         volume_operations_max - operations_.size(), "volume operations");
    if (!fits) return fits.error();
  }
  std::unique_ptr<Operation>& operation = operations_[{session, request.operation}];
  if (operation) return wire::AdminBody(wire::Done{});  // The request came twice.
  operation = std::make_unique<Operation>(
      [&host = host_, wake = lifeline_.guard([this] { update(); })] { host.post(wake); });
  operation->owner = owner;
  operation->heard_at = host_.now();
  operation->thread = start_worker([&channel = operation->channel, request, report = report_,
                                    options = options_for(request, operation->channel),
                                    logger = host_.logger().with_part("volumes")] {
    Result<void> result = VolumeProcedure(request, channel, options).run();
    if (!result) {
      const bool is_transfer = request.move != 0 && request.kind < wire::VolumeOperationKind::stage;
      logger.warning(
          is_transfer ? "a transfer has ended early" : "a snapshot, backup or restore has failed",
          "of", request.parts.empty() ? std::string() : request.parts.front().volume, "why",
          result.error().context);
    }
    const bool is_reported = request.kind == wire::VolumeOperationKind::restore ||
                             request.kind > wire::VolumeOperationKind::capture;
    if (is_reported && !channel.is_shut_down()) report();
    channel.end(std::move(result));
  });
  return wire::AdminBody(wire::Done{});
}

void VolumeOperations::step(runtime::SessionId session, const wire::StepVolumeOperation& request,
                            const Answer& answer) {
  const auto found = operations_.find({session, request.operation});
  if (found == operations_.end()) {
    return answer(
        Error{Errc::not_found,
              "the operation was interrupted by a lost connection or a restart of the agent"});
  }
  Operation& operation = *found->second;
  operation.heard_at = host_.now();
  if (request.step == wire::VolumeStep::keep_alive) {
    return answer(wire::AdminBody(wire::VolumeOperationStatus{.is_done = true}));
  }
  const bool is_read = request.step == wire::VolumeStep::read;
  if (request.number != 0 && (is_read || request.step == wire::VolumeStep::write)) {
    // On a slow link, the heartbeats of the client's other transfers wait behind its data.
    for (const auto& [key, other] : operations_) {
      if (key.first == session) other->heard_at = operation.heard_at;
    }
    return (is_read ? operation.reads : operation.writes).add(host_.now(), request, answer);
  }
  if (request.step == wire::VolumeStep::close) operation.is_closed = true;
  operation.step = request;
  operation.answer_at = host_.now() + volume_step_wait;
  if (const Answer earlier = std::exchange(operation.answer, answer)) {
    earlier(wire::AdminBody(wire::VolumeOperationStatus{}));
  }
}

void VolumeOperations::update() {
  const Time now = host_.now();
  for (const auto& [key, operation] : operations_) {
    if (now > operation->heard_at + volume_client_silence_max) {
      operation->is_closed = true;
      operation->channel.cancel();
    }
    for (NumberedSteps* steps : {&operation->writes, &operation->reads})
      operation->is_closed ? steps->decline_all() : steps->serve(now, operation->channel);
    if (!operation->answer) continue;
    auto status = operation->channel.serve(operation->step);
    if (!status && now < operation->answer_at) continue;
    if (!status) status = wire::VolumeOperationStatus{};
    if (*status) (*status)->window = NumberedSteps::window;
    std::exchange(operation->answer,
                  {})(*status ? Result<wire::AdminBody>(**status) : status->error());
  }
  std::erase_if(operations_, [](const auto& entry) {
    return entry.second->is_closed && !entry.second->answer && entry.second->channel.has_ended();
  });
  alarm_->set(operations_.empty() ? time_never : now + volume_step_wait);
}

// The functions run on the operation's thread, which this object outlives.
ProcedureOptions VolumeOperations::options_for(const wire::StartVolumeOperation& request,
                                               const OperationChannel& channel) {
  const auto await_holds = [this, &channel](const std::vector<std::string>& volumes,
                                            IfInUse if_in_use) -> Result<HeldVolumes> {
    const auto promise = std::make_shared<std::promise<Result<HeldVolumes>>>();
    auto future = promise->get_future();
    host_.post(lifeline_.guard([this, volumes, if_in_use, promise] {
      hold(volumes, if_in_use,
           [promise](Result<HeldVolumes> held) { promise->set_value(std::move(held)); });
    }));
    while (future.wait_for(std::chrono::milliseconds(50)) != std::future_status::ready) {
      if (auto wanted = channel.check(); !wanted) return wanted.error();
    }
    return future.get();
  };
  const auto block = [this](HeldVolumes held) {
    host_.post(lifeline_.guard([this, held = std::move(held)] { blocked_.push_back(held); }));
  };
  return {.agent_directory = directory_,
          .supervisor = supervisor_,
          .hold = await_holds,
          .block = block,
          .ask = ask_,
          .claim = claimer_for(request, channel)};
}

// The leader checks the restores that it decides itself.
ClaimSpace VolumeOperations::claimer_for(const wire::StartVolumeOperation& request,
                                         const OperationChannel& channel) {
  const bool is_copy = request.kind == wire::VolumeOperationKind::copy;
  if (!is_copy && request.kind != wire::VolumeOperationKind::restore) return {};
  std::vector<std::string> roles;
  for (const wire::VolumePart& part : request.parts) {
    const bool has_target =
        is_copy && ::access((directory_ + "/volumes/" + part.target).c_str(), F_OK) == 0;
    roles.push_back(
        monitor_.disks().limited_role(has_target ? part.target : part.volume, part.role));
  }
  if (std::ranges::all_of(roles, [](const std::string& role) { return role.empty(); })) return {};
  return [this, &channel, roles](const std::vector<std::uint64_t>& growth) -> Result<SpaceClaim> {
    constexpr std::chrono::milliseconds interval{50};
    const auto claim = std::make_shared<DiskClaim>();
    for (std::size_t i = 0; i < roles.size(); ++i) {
      if (!roles[i].empty() && growth[i] > 0) claim->bytes[roles[i]] += growth[i];
    }
    const auto promise = std::make_shared<std::promise<Result<void>>>();
    auto verdict = promise->get_future();
    claim->on_verdict = [promise](Result<void> result) { promise->set_value(std::move(result)); };
    host_.post(
        lifeline_.guard([this, weak = std::weak_ptr(claim)] { monitor_.disks().claim(weak); }));
    for (Duration waited{}; verdict.wait_for(interval) != std::future_status::ready;
         waited += interval) {
      if (auto wanted = channel.check(); !wanted) return wanted.error();
      if (waited >= disk_verdict_wait_max) return SpaceClaim(claim);
    }
    if (auto fits = verdict.get(); !fits) return fits.error();
    return SpaceClaim(claim);
  };
}

void VolumeOperations::hold(const std::vector<std::string>& volumes, IfInUse if_in_use,
                            const OnHeld& on_held) {
  for (const std::string& volume : volumes) {
    if (!holds_.has(volume)) continue;
    return on_held(
        Error{Errc::already_exists, "another copy of the volume " + volume + " is under way"});
  }
  if (if_in_use == IfInUse::share) {
    HeldVolumes held;
    for (const std::string& volume : volumes) {
      held.holds.push_back(holds_.take(volume));
      for (const TaskKey& user : monitor_.users_of(volume)) {
        held.runs.push_back(run_directory(directory_, user));
      }
    }
    return on_held(std::move(held));
  }
  // All are requested at once, or the task's successor would be stopped for the second volume.
  const auto results = std::make_shared<std::vector<Result<VolumeHold>>>();
  const auto collect = [results, on_held, count = volumes.size()](Result<VolumeHold> result) {
    results->push_back(std::move(result));
    if (results->size() < count) return;
    HeldVolumes held;
    for (const Result<VolumeHold>& one : std::exchange(*results, {})) {
      if (!one) return on_held(one.error());
      held.holds.push_back(*one);
    }
    on_held(std::move(held));
  };
  for (const std::string& volume : volumes) {
    monitor_.free_volume(volume, if_in_use == IfInUse::stop_tasks, collect);
  }
}

}  // namespace cluster::agentlib
