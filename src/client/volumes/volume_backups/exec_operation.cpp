#include "client/volumes/volume_backups/exec_operation.hpp"

#include <deque>
#include <future>
#include <thread>
#include <utility>

#include "api/wire/exec_messages.hpp"
#include "api/wire/monitor_messages.hpp"
#include "base/files/volume_names.hpp"
#include "base/random.hpp"
#include "base/task/spec_rules.hpp"

namespace cluster::backups {
namespace {

constexpr Duration exec_read_wait = std::chrono::seconds(3);
constexpr Duration exec_response_max = std::chrono::seconds(30);
constexpr Duration exec_close_max = std::chrono::seconds(5);
constexpr Duration exec_removal_max = std::chrono::minutes(2);
constexpr Duration exec_retry_pause = std::chrono::milliseconds(50);

// Repeats a request while the previous command still holds its volume.
Result<void> ask_when_released(Agents& agents, const admin::AgentTarget& agent,
                               const wire::AdminBody& request) {
  constexpr int attempts_max = 100;
  for (int attempt = 1;; ++attempt) {
    // The tasks that use the volume may have to stop first.
    const Duration timeout = rules::kill_grace_max + exec_response_max;
    const auto done = request.is<wire::RemoveVolume>()
                          ? agents.clean_up(agent, request, exec_removal_max)
                          : agents.send(agent, request, timeout)();
    if (done) return {};
    if (done.error().code != Errc::already_exists || attempt == attempts_max) return done.error();
    std::this_thread::sleep_for(exec_retry_pause);
  }
}

class RemoteCommand {
 public:
  RemoteCommand(Agents& agents, const Part& part, std::uint64_t session)
      : agents_(agents),
        part_(part),
        position_{.session = session},
        heartbeat_(agents.keep_alive(part.agent, wire::ControlExec{.session = session})) {}
  RemoteCommand(const RemoteCommand&) = delete;
  ~RemoteCommand() {
    const wire::ControlExec close{.session = position_.session, .close = true};
    static_cast<void>(agents_.clean_up(part_.agent, close, exec_close_max));
  }

  // Returns no bytes after the command has succeeded.
  Result<Bytes> read() {
    while (!has_ended_) {
      auto output = poll(exec_read_wait);
      if (!output || !output->empty()) return output;
    }
    return Bytes();
  }

  // Empty data ends the input.
  Result<void> write(const Bytes& data) {
    const wire::WriteExec request{
        .session = position_.session, .offset = written_, .data = data, .ended = data.empty()};
    written_ += data.size();
    for (;;) {
      auto response = std::async(std::launch::async, [&] { return ask(request); });
      // The command may not read on before its output is read.
      while (!data.empty() && response.wait_for(exec_retry_pause) != std::future_status::ready) {
        if (auto printed = print({}); !printed) return printed;
      }
      const auto done = response.get();
      if (done) return {};
      if (done.error().code != Errc::timed_out) return done.error();
    }
  }

  Result<void> finish() {
    Result<void> done = write({});
    while (done && !has_ended_) done = print(exec_read_wait);
    return done;
  }

 private:
  Result<wire::AdminBody> ask(wire::AdminBody request) {
    return agents_.send(part_.agent, std::move(request), exec_response_max)();
  }

  Result<void> print(Duration wait) {
    const auto output = poll(wait);
    if (!output) return output.error();
    agents_.observer().on_output(output->view(), {});
    return {};
  }

  Result<Bytes> poll(Duration wait) {
    position_.wait = wait;
    const auto response = admin::expect<wire::ExecOutput>(ask(position_));
    if (!response) return response.error();
    position_.output += response->output.size();
    position_.error += response->error.size();
    agents_.observer().on_output({}, response->error.view());
    has_ended_ = response->ended;
    const std::optional<TaskExit>& exit = response->exit;
    if (!has_ended_ || exit == TaskExit{}) return response->output;
    const std::string what = "the command for " + part_.title() + " has failed";
    if (!exit) return Error{Errc::failed, what + ": " + response->problem};
    return Error{Errc::failed,
                 what + " with exit code " +
                     std::to_string(exit->signal != 0 ? 128 + exit->signal : exit->code)};
  }

  Agents& agents_;
  const Part& part_;
  wire::ReadExec position_;
  const std::shared_ptr<const void> heartbeat_;
  std::uint64_t written_ = 0;
  bool has_ended_ = false;
};

class ExecOperation final : public Operation {
 public:
  ExecOperation(Agents& agents, Part part, wire::StartVolumeOperation request)
      : agents_(agents), part_(std::move(part)), request_(std::move(request)) {
    if (request_.kind != Kind::snapshot_backup) return;
    for (wire::VolumePart& one : request_.parts)
      one.target = one.volume + ".backup-" + agentlib::time_in_names();
  }
  ~ExecOperation() override {
    commands_.clear();
    for (const std::string& name : temporary_) {
      const auto removed = ask_when_released(agents_, part_.agent, wire::RemoveVolume{name});
      if (removed || removed.error().code == Errc::not_found) continue;
      agents_.observer().on_warning("the volume " + name + " is left: " + removed.error().context);
    }
  }

  bool is_staged() const override { return false; }
  void allow(wire::VolumePhase phase) override { phase_ = phase; }
  std::optional<std::uint64_t> disk_bytes() const override { return std::nullopt; }

  Result<void> await() override {
    const bool copies = request_.kind == Kind::copy || request_.kind == Kind::snapshot_backup;
    if (copies && phase_ == wire::VolumePhase::prepared) return copy("begin");
    if (copies && phase_ == wire::VolumePhase::captured)
      return copy(request_.replaces ? "force" : "new");
    if (request_.kind != Kind::restore || phase_ != wire::VolumePhase::frozen) return {};
    for (const wire::VolumePart& one : request_.parts) {
      Result<void> done = Error{Errc::not_found, ""};
      if (request_.replaces) done = start_on_volume(wire::ExecKind::write_volume, one.volume);
      if (!done && done.error().code == Errc::not_found)
        done = start_on_volume(wire::ExecKind::create_volume, one.volume);
      if (!done) return done;
    }
    return {};
  }

  Result<Bytes> read() override {
    if (commands_.empty()) {
      const wire::VolumePart& one = request_.parts.at(parts_read_++);
      Result<void> done = request_.command.empty()
                              ? start_on_volume(wire::ExecKind::read_volume,
                                                one.target.empty() ? one.volume : one.target)
                              : start(wire::ExecKind::command, request_.command);
      if (done) done = commands_.front().write({});
      if (!done) return done.error();
    }
    auto data = commands_.front().read();
    if (data && data->empty()) commands_.clear();
    return data;
  }

  // The commands hold their volumes until all parts are restored.
  Result<void> write(Bytes data) override {
    if (commands_.empty()) {
      if (auto done = start(wire::ExecKind::command, request_.command); !done) return done;
    }
    return data.empty() ? commands_.at(parts_written_++).finish()
                        : commands_.at(parts_written_).write(data);
  }

 private:
  using Kind = wire::VolumeOperationKind;

  Result<void> start(wire::ExecKind kind, std::vector<std::string> arguments) {
    const wire::StartExec request{.session = system_random(),
                                  .framework = part_.framework,
                                  .task = part_.task,
                                  .kind = kind,
                                  .arguments = std::move(arguments)};
    Result<void> done = ask_when_released(agents_, part_.agent, request);
    // A cancelled request may have started the command, which must then be closed.
    if (done || done.error().code == Errc::cancelled)
      commands_.emplace_back(agents_, part_, request.session);
    return done;
  }

  Result<void> start_on_volume(wire::ExecKind kind, const std::string& volume) {
    return request_.stops_tasks ? start(kind, {volume, "force"}) : start(kind, {volume});
  }

  Result<void> copy(const std::string& mode) {
    std::vector<std::string> words{mode};
    for (const wire::VolumePart& one : request_.parts)
      words.insert(words.end(), {one.volume, one.target});
    if (auto started = start(wire::ExecKind::copy_volume, words); !started) return started;
    for (const wire::VolumePart& one : request_.parts) {
      if (mode == "begin") temporary_.push_back(agentlib::name_of_copying(one.target));
      if (mode != "begin" && request_.kind == Kind::snapshot_backup)
        temporary_.push_back(one.target);
    }
    Result<void> done = commands_.front().finish();
    commands_.clear();
    return done;
  }

  Agents& agents_;
  const Part part_;
  wire::StartVolumeOperation request_;
  wire::VolumePhase phase_ = wire::VolumePhase::started;
  std::deque<RemoteCommand> commands_;
  std::size_t parts_read_ = 0;
  std::size_t parts_written_ = 0;
  std::vector<std::string> temporary_;  // The volumes to remove at the end.
};

}  // namespace

std::unique_ptr<Operation> make_exec_operation(Agents& agents, const Part& part,
                                               wire::StartVolumeOperation request) {
  return std::make_unique<ExecOperation>(agents, part, std::move(request));
}

}  // namespace cluster::backups
