#include "agentlib/volumes/exec_bridge.hpp"

#include <utility>

namespace cluster::agentlib {
namespace {

constexpr Duration bridge_read_wait = std::chrono::seconds(3);
constexpr Duration bridge_greeting_interval = std::chrono::seconds(10);
constexpr std::size_t bridge_errors_max = 2000;

// The first complaint has the cause. Later ones say that the other side has gone.
std::string first_complaint(const std::string& errors) {
  return errors.substr(0, std::min<std::size_t>(errors.find('\n'), 300));
}

}  // namespace

ExecBridge::ExecBridge(runtime::Host& host, TaskCommands& commands, AskAgent ask, TaskEntry own,
                       admin::AgentTarget agent, wire::StartExec other, Done done)
    : host_(host),
      commands_(commands),
      ask_(std::move(ask)),
      agent_(std::move(agent)),
      done_(std::move(done)),
      sides_{Command{.session = own.session}, Command{.session = other.session}},
      alarm_(host.make_alarm([this] { keep_alive(); })) {
  alarm_->set(host_.now() + bridge_greeting_interval);
  ask_there(std::move(other), checked([this, own = std::move(own)](const wire::AdminBody&) mutable {
              commands_.start(own, checked([this](const wire::AdminBody&) {
                                read(here);
                                read(there);
                              }));
              own.hold.reset();
            }));
}

ExecBridge::~ExecBridge() {
  commands_.close(sides_[here].session);
  ask_(agent_, wire::ControlExec{.session = sides_[there].session, .close = true},
       [](const Result<wire::AdminBody>&) {});
}

TaskCommands::Answer ExecBridge::checked(OnAnswer on_answer) {
  return lifeline_.guard([this, on_answer = std::move(on_answer)](Result<wire::AdminBody> answer) {
    answer ? on_answer(*std::move(answer)) : finish(std::move(answer).error());
  });
}

void ExecBridge::ask_there(wire::AdminBody request, TaskCommands::Answer answer) {
  ask_(agent_, std::move(request),
       [&host = host_, answer = std::move(answer)](Result<wire::AdminBody> body) {
         host.post([answer, body = std::move(body)]() mutable { answer(std::move(body)); });
       });
}

void ExecBridge::read(Side side) {
  const Command& command = sides_[side];
  const wire::ReadExec request{.session = command.session,
                               .output = command.output,
                               .error = command.error,
                               .wait = bridge_read_wait};
  TaskCommands::Answer answer = checked([this, side](const wire::AdminBody& body) {
    const auto* output = body.get_if<wire::ExecOutput>();
    if (output == nullptr) return finish(Error{Errc::protocol, "the response is of another kind"});
    on_output(side, *output);
  });
  side == here ? commands_.read(request, std::move(answer)) : ask_there(request, std::move(answer));
}

void ExecBridge::on_output(Side side, const wire::ExecOutput& output) {
  Command& command = sides_[side];
  const std::uint64_t offset = std::exchange(command.output, command.output + output.output.size());
  command.error += output.error.size();
  if (command.errors.size() < bridge_errors_max) command.errors += output.error.view();
  if (!output.problem.empty()) command.errors += output.problem + "\n";
  if (side == here && output.ended) {
    if (output.exit == TaskExit{}) return finish({});
    const std::string& errors = command.errors.empty() ? sides_[there].errors : command.errors;
    const bool may_pass = output.exit == TaskExit{.code = exit_try_again};
    return finish(Error{may_pass ? Errc::overloaded : Errc::failed,
                        errors.empty() ? "the copy was interrupted" : first_complaint(errors)});
  }
  if (output.output.empty() && !output.ended) return read(side);
  const Side to = side == here ? there : here;
  write(to, {.session = sides_[to].session,
             .offset = offset,
             .data = output.output,
             .ended = output.ended});
}

// Reads on at the other side once this one has room.
void ExecBridge::write(Side side, wire::WriteExec part) {
  TaskCommands::Answer answer = lifeline_.guard([this, side, part](Result<wire::AdminBody> done) {
    // An agent does not answer while its command reads nothing.
    if (!done && done.error().code == Errc::timed_out) return write(side, part);
    if (!done) return finish(std::move(done).error());
    if (!part.ended) read(side == here ? there : here);
  });
  side == here ? commands_.write(part, std::move(answer))
               : ask_there(std::move(part), std::move(answer));
}

// One command is not read while the other has no room. Its agent must not take it for abandoned.
void ExecBridge::keep_alive() {
  const auto ignore = [](const Result<wire::AdminBody>&) {};
  commands_.control({.session = sides_[here].session}, ignore);
  ask_(agent_, wire::ControlExec{.session = sides_[there].session}, ignore);
  alarm_->set(host_.now() + bridge_greeting_interval);
}

void ExecBridge::finish(Result<void> result) {
  lifeline_ = {};
  std::exchange(done_, {})(std::move(result));
}

}  // namespace cluster::agentlib
