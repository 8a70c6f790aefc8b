#include "adapters/operator_api/agent/container_sessions.hpp"

#include <algorithm>
#include <utility>

#include "adapters/operator_api/agent/agent_index.hpp"
#include "agentlib/agent_parts.hpp"
#include "api/wire/file_messages.hpp"

namespace cluster::gateway {
namespace {

using AgentCall = mesos::agent::Call;
using mesos::agent::ProcessIO;

constexpr std::size_t ended_sessions_max = 1000;
constexpr std::size_t unsent_output_max = 1024 * 1024;  // Reads nothing more while more waits.
constexpr std::uint32_t log_piece_size = 64 * 1024;
constexpr Duration output_wait = std::chrono::seconds(30);
constexpr Duration slow_look_interval = std::chrono::milliseconds(10);
constexpr int signal_kill = 9;

void send_data(HttpStream& stream, mesos::Format format, ProcessIO::Data::Type type,
               const Bytes& data) {
  if (data.empty()) return;
  ProcessIO message;
  message.set_type(ProcessIO::DATA);
  message.mutable_data()->set_type(type);
  message.mutable_data()->set_data(data.data(), data.size());
  stream.write(mesos::to_record(message, format));
}

std::vector<std::string> exec_arguments(const mesos::CommandInfo& command) {
  if (command.shell()) return {"/bin/sh", "-c", command.value()};
  // The first argument is the name under which the program is started.
  std::vector<std::string> arguments = {command.value()};
  for (int i = 1; i < command.arguments_size(); ++i) arguments.push_back(command.arguments(i));
  return arguments;
}

// The result as waitpid(2) gives it.
int exit_status(const TaskExit& exit) { return exit.signal != 0 ? exit.signal : exit.code << 8; }

wire::WindowSize size_of(const mesos::TTYInfo& terminal) {
  return {.rows = static_cast<std::uint16_t>(terminal.window_size().rows()),
          .columns = static_cast<std::uint16_t>(terminal.window_size().columns())};
}

void answer_waiting(mesos::Format format, HttpReply& reply, const wire::ExecOutput& result) {
  mesos::agent::Response response;
  response.set_type(mesos::agent::Response::WAIT_CONTAINER);
  auto& ended = *response.mutable_wait_container();
  if (result.exit) ended.set_exit_status(exit_status(*result.exit));
  if (!result.problem.empty()) ended.set_message(result.problem);
  reply.respond({.content_type = std::string(mesos::media_type(format)),
                 .body = mesos::encode(response, format)});
}

}  // namespace

std::string missing_container(const std::string& id) {
  return "Container " + id + " cannot be found";
}

ContainerSessions::ContainerSessions(Agent& agent, runtime::Host& host)
    : agent_(agent), host_(host), alarm_(host.make_alarm([this] {
        for (auto& [stream, go_on] : std::exchange(slow_, {})) after_sending(stream, go_on);
      })) {}

ContainerSessions::~ContainerSessions() {
  for (const auto& [id, session] : sessions_) {
    if (session.result) continue;
    const wire::ControlExec close{.session = session.command, .close = true};
    agentlib::AgentParts::ask(agent_, close, [](const wire::AdminBody&) {});
  }
}

template <class F>
void ContainerSessions::ask(wire::AdminBody body, F f) {
  // The agent may answer inside the call.
  agentlib::AgentParts::ask(agent_, body,
                            [&host = host_, f = lifeline_.guard(std::move(f))](auto answer) {
                              host.post([f, answer = std::move(answer)]() mutable { f(answer); });
                            });
}

void ContainerSessions::launch(const AgentCall::LaunchNestedContainerSession& call,
                               const AnswerFormat& format, const Reply& reply) {
  const std::string id = call.container_id().value();
  const TaskKey task = task_of_container(call.container_id().parent().value());
  if (id.empty() || task.task.empty()) {
    return reply->respond(refusal(400,
                                  "The container needs an id, and a task's container as its "
                                  "parent"));
  }
  if (sessions_.contains(id)) return reply->respond(refusal(400, "Container " + id + " exists"));
  if (sessions_.size() >= ended_sessions_max) {
    std::erase_if(sessions_, [](const auto& one) { return one.second.result != nullptr; });
  }
  wire::StartExec start{.session = host_.random_seed(),
                        .framework = task.framework,
                        .task = task.task,
                        .arguments = exec_arguments(call.command())};
  for (const auto& variable : call.command().environment().variables()) {
    start.variables.push_back(variable.name() + "=" + variable.value());
  }
  if (call.container().has_tty_info()) {
    start.kind = wire::ExecKind::terminal;
    start.size = size_of(call.container().tty_info());
  }
  sessions_[id] = {.command = start.session, .task = task, .format = format.format};
  ask(std::move(start), [this, id, format, reply](const wire::AdminBody& answer) {
    if (const auto* failure = answer.get_if<wire::Failure>()) {
      sessions_.erase(id);
      const int status = failure->error.code == Errc::not_found ? 404 : 400;
      return reply->respond(refusal(status, failure->error.context));
    }
    Session& session = sessions_[id];
    session.stream = reply->stream(format.head());
    auto on_gone = lifeline_.guard([this, command = session.command] {
      ask(wire::ControlExec{.session = command, .close = true}, [](const wire::AdminBody&) {});
    });
    session.stream->on_closed(
        [&host = host_, on_gone = std::move(on_gone)] { host.post(on_gone); });
    read_next(id);
  });
}

void ContainerSessions::read_next(const std::string& id) {
  const auto session = sessions_.find(id);
  if (session == sessions_.end()) return;
  const wire::ReadExec read{.session = session->second.command,
                            .output = session->second.output,
                            .error = session->second.error,
                            .wait = output_wait};
  ask(read, [this, id](const wire::AdminBody& answer) { on_output(id, answer); });
}

void ContainerSessions::on_output(const std::string& id, const wire::AdminBody& answer) {
  const auto found = sessions_.find(id);
  if (found == sessions_.end()) return;
  Session& session = found->second;
  const auto* output = answer.get_if<wire::ExecOutput>();
  if (output == nullptr) {
    const auto* failure = answer.get_if<wire::Failure>();
    return finish(session, {.problem = failure ? failure->error.context : "The session has ended"});
  }
  session.output += output->output.size();
  session.error += output->error.size();
  send_data(*session.stream, session.format, ProcessIO::Data::STDOUT, output->output);
  send_data(*session.stream, session.format, ProcessIO::Data::STDERR, output->error);
  if (output->ended) {
    ask(wire::ControlExec{.session = session.command, .close = true},
        [](const wire::AdminBody&) {});
    return finish(session, *output);
  }
  after_sending(session.stream, [this, id] { read_next(id); });
}

void ContainerSessions::finish(Session& session, wire::ExecOutput result) {
  // The caller is checked for as long as the stream exists.
  std::exchange(session.stream, nullptr)->close();
  session.result = std::make_shared<const wire::ExecOutput>(std::move(result));
  for (const Waiting& one : std::exchange(session.waiting, {})) {
    answer_waiting(one.format, *one.reply, *session.result);
  }
}

void ContainerSessions::after_sending(std::shared_ptr<HttpStream> stream,
                                      std::function<void()> go_on) {
  if (stream->waiting_bytes() <= unsent_output_max) return go_on();
  slow_.emplace_back(std::move(stream), std::move(go_on));
  alarm_->set(host_.now() + slow_look_interval);
}

ContainerSessions::Session* ContainerSessions::find(const mesos::ContainerID& id,
                                                    const Reply& reply) {
  const auto found = sessions_.find(id.value());
  if (found != sessions_.end()) return &found->second;
  reply->respond(refusal(404, missing_container(id.value())));
  return nullptr;
}

void ContainerSessions::write_input(const std::string& id, std::vector<AgentCall> calls,
                                    ContainerInput::OnWritten on_written) {
  if (!sessions_.contains(id)) {
    return on_written(refusal(404, missing_container(id)));
  }
  write_next(id, std::move(calls), 0, std::move(on_written));
}

void ContainerSessions::write_next(const std::string& id, std::vector<AgentCall> calls,
                                   std::size_t next, ContainerInput::OnWritten on_written) {
  const auto found = sessions_.find(id);
  if (found == sessions_.end() || found->second.result) return on_written(HttpResponse());
  if (next >= calls.size()) return on_written(std::nullopt);
  Session& session = found->second;
  const ProcessIO& message = calls[next].attach_container_input().process_io();
  wire::AdminBody request = wire::ControlExec{.session = session.command};
  if (message.type() == ProcessIO::DATA) {
    const std::string& data = message.data().data();
    request = wire::WriteExec{.session = session.command,
                              .offset = session.input,
                              .data = Bytes(ByteView(data)),
                              .ended = data.empty()};
    session.input += data.size();
  } else if (message.control().has_tty_info()) {
    request = wire::ControlExec{.session = session.command,
                                .size = size_of(message.control().tty_info())};
  }
  ask(std::move(request),
      [this, id, calls = std::move(calls), next,
       on_written = std::move(on_written)](const wire::AdminBody& answer) mutable {
        if (const auto* failure = answer.get_if<wire::Failure>()) {
          return on_written(refusal(400, failure->error.context));
        }
        write_next(id, std::move(calls), next + 1, std::move(on_written));
      });
}

void ContainerSessions::wait(const mesos::ContainerID& id, mesos::Format format,
                             const Reply& reply) {
  Session* session = find(id, reply);
  if (session == nullptr) return;
  if (session->result) return answer_waiting(format, *reply, *session->result);
  session->waiting.push_back({format, reply});
}

void ContainerSessions::kill(const mesos::ContainerID& id, int signal, const Reply& reply) {
  const Session* session = find(id, reply);
  if (session == nullptr) return;
  if (signal < 0 || signal > 64) return reply->respond(refusal(400, "There is no such signal"));
  const wire::ControlExec kill{
      .session = session->command,
      .signal = static_cast<std::uint8_t>(signal != 0 ? signal : signal_kill)};
  ask(kill, [reply](const wire::AdminBody&) { reply->respond({}); });
}

void ContainerSessions::remove(const mesos::ContainerID& id, const Reply& reply) {
  const Session* session = find(id, reply);
  if (session == nullptr) return;
  if (!session->result) return reply->respond(refusal(500, "Container " + id.value() + " runs"));
  sessions_.erase(id.value());
  reply->respond({});
}

TaskKey ContainerSessions::task_of(const std::string& id) const {
  const auto found = sessions_.find(id);
  return found == sessions_.end() ? TaskKey() : found->second.task;
}

void ContainerSessions::attach_output(const mesos::ContainerID& id, const AnswerFormat& format,
                                      const Reply& reply) {
  const TaskKey task = task_of_container(id.value());
  if (id.has_parent() || task.task.empty()) {
    return reply->respond(refusal(404, "Container " + id.value() +
                                           " is no task's; the output of a "
                                           "session belongs to whoever launched it"));
  }
  const auto follower = std::make_shared<Follower>(
      Follower{.task = task, .format = format.format, .stream = reply->stream(format.head())});
  auto on_gone = lifeline_.guard([weak = std::weak_ptr(follower)] {
    if (const auto one = weak.lock()) one->is_gone = true;
  });
  follower->stream->on_closed(
      [&host = host_, on_gone = std::move(on_gone)] { host.post(on_gone); });
  follow(follower, false);
  follow(follower, true);
}

void ContainerSessions::follow(const std::shared_ptr<Follower>& follower, bool standard_error) {
  const auto type = standard_error ? ProcessIO::Data::STDERR : ProcessIO::Data::STDOUT;
  std::uint64_t& offset = follower->offsets[standard_error ? 1 : 0];
  const wire::ReadTaskLog read{.framework = follower->task.framework,
                               .task = follower->task.task,
                               .standard_error = standard_error,
                               .offset = offset,
                               .size_max = log_piece_size,
                               .wait = output_wait};
  ask(read, [this, follower, standard_error, type, &offset](const wire::AdminBody& answer) {
    if (follower->is_gone) return;
    const auto* chunk = answer.get_if<wire::LogChunk>();
    // The protocol has no message for lost output. What was rotated before the request is none.
    if (chunk == nullptr || (offset > 0 && chunk->offset > offset)) {
      follower->is_gone = true;
      return follower->stream->abort();
    }
    offset = chunk->offset + chunk->data.size();
    send_data(*follower->stream, follower->format, type, chunk->data);
    if (!chunk->ended) {
      after_sending(follower->stream,
                    [this, follower, standard_error] { follow(follower, standard_error); });
    } else if (--follower->open == 0) {
      follower->stream->close();
    }
  });
}

}  // namespace cluster::gateway
