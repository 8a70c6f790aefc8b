#include "client/volumes/volume_backups/agents.hpp"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/random.hpp"
#include "base/reasons/reasons.hpp"
#include "client/volumes/volume_backups/exec_operation.hpp"
#include "client/volumes/volume_backups/step_window.hpp"

namespace cluster::backups {
namespace {

constexpr Duration step_time_max = std::chrono::seconds(60);
constexpr Duration queued_step_time_max = std::chrono::minutes(3);
constexpr Duration close_time_max = std::chrono::seconds(5);

class StagedOperation final : public Operation {
 public:
  StagedOperation(Agents& agents, Part part, std::uint64_t id)
      : agents_(agents),
        part_(std::move(part)),
        id_(id),
        heartbeat_(agents.keep_alive(part_.agent, wire::StepVolumeOperation{.operation = id})) {}
  ~StagedOperation() override {
    const wire::StepVolumeOperation close{.operation = id_, .step = wire::VolumeStep::close};
    static_cast<void>(agents_.clean_up(part_.agent, close, close_time_max));
  }

  bool is_staged() const override { return true; }
  void allow(wire::VolumePhase phase) override {
    send({.step = wire::VolumeStep::advance, .phase = phase});
  }
  Result<void> await() override {
    for (;; send(step_)) {
      auto taken = take(admin::expect<wire::VolumeOperationStatus>(response_()));
      if (!taken || status_.is_done) return taken;
    }
  }
  Result<Bytes> read() override {
    if (!reads_) send({.step = wire::VolumeStep::read});
    if (auto done = reads_ ? read_ahead() : await(); !done) return done.error();
    return status_.data;
  }
  Result<void> write(Bytes data) override {
    const wire::StepVolumeOperation step{
        .operation = id_, .step = wire::VolumeStep::write, .data = std::move(data)};
    if (!writes_) {
      send(step);
      return await();
    }
    while (writes_->is_full()) {
      if (auto taken = take(writes_->await_oldest()); !taken) return taken;
    }
    writes_->send(step);
    return {};
  }
  std::optional<std::uint64_t> disk_bytes() const override { return status_.disk_bytes; }
  void set_window(std::size_t messages) override {
    const std::size_t size = std::min<std::size_t>(messages, status_.window);
    if (size == 0 || reads_) return;
    const auto send_step = [this](const wire::StepVolumeOperation& step) {
      return agents_.send(part_.agent, step, queued_step_time_max);
    };
    reads_.emplace(send_step, size);
    writes_.emplace(send_step, size);
  }

 private:
  Result<void> read_ahead() {
    while (!reads_->is_full()) reads_->send({.operation = id_, .step = wire::VolumeStep::read});
    for (;;) {
      const bool is_written = writes_->is_empty();
      auto taken = take((is_written ? reads_ : writes_)->await_oldest());
      if (!taken || (is_written && status_.is_done)) return taken;
    }
  }

  Result<void> take(Result<wire::VolumeOperationStatus> status) {
    if (!status) {
      const Error& error = status.error();
      reasons::Statement why =
          reasons::volume_operation_failed.of("on " + part_.hostname + ": " + error.context);
      if (!error.reason.empty()) why.reason = error.reason;
      return std::move(why).with("agent", part_.agent.id.value()).as(error.code);
    }
    status_ = *std::move(status);
    agents_.observer().on_output(status_.output.view(), status_.error.view());
    return {};
  }

  void send(wire::StepVolumeOperation step) {
    step_ = std::move(step);
    step_.operation = id_;
    response_ = agents_.send(part_.agent, step_, step_time_max);
  }

  Agents& agents_;
  const Part part_;
  const std::uint64_t id_;
  const std::shared_ptr<const void> heartbeat_;
  wire::StepVolumeOperation step_;
  PendingResponse response_;
  wire::VolumeOperationStatus status_;
  std::optional<StepWindow> reads_;
  std::optional<StepWindow> writes_;
};

}  // namespace

std::vector<Group> group_parts(const std::vector<Part>& parts, GroupBy by) {
  std::vector<Group> groups;
  for (std::size_t i = 0; i < parts.size(); ++i) {
    const auto found = std::ranges::find_if(groups, [&](const Group& group) {
      const Part& other = parts[group.parts.front()];
      return by != GroupBy::part && other.agent.id == parts[i].agent.id &&
             (by == GroupBy::agent || other.instance == parts[i].instance);
    });
    (found == groups.end() ? groups.emplace_back() : *found).parts.push_back(i);
  }
  return groups;
}

Result<void> advance(const std::vector<Group>& groups,
                     std::initializer_list<wire::VolumePhase> phases) {
  for (const wire::VolumePhase phase : phases) {
    for (const Group& group : groups) group.operation->allow(phase);
    for (const Group& group : groups) {
      if (auto done = group.operation->await(); !done) return done;
    }
  }
  return {};
}

Result<void> advance(Operation& operation, std::initializer_list<wire::VolumePhase> phases) {
  for (const wire::VolumePhase phase : phases) {
    operation.allow(phase);
    if (auto done = operation.await(); !done) return done;
  }
  return {};
}

Agents::Agents(AgentLink link, Observer observer)
    : link_(std::move(link)), observer_(std::move(observer)) {}

Result<std::unique_ptr<Operation>> Agents::start(const Part& part,
                                                 wire::StartVolumeOperation request) {
  request.operation = system_random();
  request.framework = part.framework;
  request.task = part.task;
  const bool restores_dump = request.kind == wire::VolumeOperationKind::restore_dump;
  if (!request.command.empty() && !restores_dump)
    return make_exec_operation(*this, part, request.command);
  // It exists before the request, so that it also closes an operation whose start is cancelled.
  std::unique_ptr<Operation> operation =
      std::make_unique<StagedOperation>(*this, part, request.operation);
  const auto accepted = send(part.agent, request, step_time_max)();
  if (!accepted) return accepted.error();
  const Result<void> started = advance(*operation, {wire::VolumePhase::started});
  if (started) return operation;
  // A database on an external volume may be larger than its agent's disk.
  if (!restores_dump || started.error().code != Errc::disk_full) return started.error();
  observer_.on_warning(part.hostname +
                       " has no space for the dump, so it is verified here and then "
                       "streamed to the command; do not interrupt this");
  return make_exec_operation(*this, part, request.command);
}

PendingResponse Agents::send(const admin::AgentTarget& agent, wire::AdminBody request,
                             Duration timeout) const {
  return (is_committed_ ? link_.send_anyway : link_.send)(agent, std::move(request), timeout);
}

Result<wire::AdminBody> Agents::clean_up(const admin::AgentTarget& agent, wire::AdminBody request,
                                         Duration timeout) const {
  return link_.send_anyway(agent, std::move(request), timeout)();
}

Result<void> Agents::commit() {
  if (link_.stop.stop_requested()) return Error{Errc::cancelled, "the call was cancelled"};
  if (commit_guard_) {
    if (auto allowed = commit_guard_(); !allowed) return allowed;
  }
  is_committed_ = true;
  return {};
}

std::shared_ptr<const void> Agents::keep_alive(const admin::AgentTarget& agent,
                                               wire::AdminBody request) {
  return link_.keep_alive(agent, std::move(request));
}

}  // namespace cluster::backups
