#include "client/volumes/volume_backups/exec_operation.hpp"

#include <future>
#include <optional>
#include <utility>

#include "api/wire/exec_messages.hpp"
#include "base/random.hpp"

namespace cluster::backups {
namespace {

constexpr Duration exec_read_wait = std::chrono::seconds(3);
constexpr Duration exec_response_max = std::chrono::seconds(30);
constexpr Duration exec_close_max = std::chrono::seconds(5);
constexpr Duration exec_retry_pause = std::chrono::milliseconds(50);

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
  ExecOperation(Agents& agents, Part part, std::vector<std::string> arguments)
      : agents_(agents), part_(std::move(part)), arguments_(std::move(arguments)) {}

  bool is_staged() const override { return false; }
  void allow(wire::VolumePhase) override {}
  Result<void> await() override { return {}; }
  std::optional<std::uint64_t> disk_bytes() const override { return std::nullopt; }

  Result<Bytes> read() override {
    if (!command_) {
      Result<void> done = start();
      if (done) done = command_->write({});
      if (!done) return done.error();
    }
    return command_->read();
  }

  Result<void> write(Bytes data) override {
    if (!command_) {
      if (auto done = start(); !done) return done;
    }
    return data.empty() ? command_->finish() : command_->write(data);
  }

 private:
  Result<void> start() {
    const wire::StartExec request{.session = system_random(),
                                  .framework = part_.framework,
                                  .task = part_.task,
                                  .arguments = arguments_};
    const auto started = agents_.send(part_.agent, request, exec_response_max)();
    // A cancelled request may have started the command, which must then be closed.
    if (started || started.error().code == Errc::cancelled)
      command_.emplace(agents_, part_, request.session);
    return started ? Result<void>() : started.error();
  }

  Agents& agents_;
  const Part part_;
  const std::vector<std::string> arguments_;
  std::optional<RemoteCommand> command_;
};

}  // namespace

std::unique_ptr<Operation> make_exec_operation(Agents& agents, const Part& part,
                                               std::vector<std::string> command) {
  return std::make_unique<ExecOperation>(agents, part, std::move(command));
}

}  // namespace cluster::backups
