// The calls of `Client` that run commands inside tasks.
#include <cstdlib>
#include <map>

#include "api/wire/spec_codec.hpp"
#include "client/start.hpp"
#include "client/tasks/exec_channel.hpp"
#include "client/tasks/task_finder.hpp"

namespace cluster::calls {
namespace {

constexpr Duration attach_retry_pause = std::chrono::milliseconds(100);
constexpr Duration attach_silence_max = std::chrono::seconds(60);
constexpr std::uint32_t exec_signal_max = 64;
constexpr std::uint64_t supervisor_output_max = 64 << 20;

// The heartbeats of a channel own it until it is closed.
using ExecChannels = std::map<std::string, std::weak_ptr<ExecChannel>>;

ExecChannels& channels_of(const Call& call) {
  std::shared_ptr<void>& slot = call.exec_sessions();
  if (!slot) slot = std::make_shared<ExecChannels>();
  return *static_cast<ExecChannels*>(slot.get());
}

ExecSession add_channel(const Call& call, const std::shared_ptr<ExecChannel>& channel) {
  ExecChannels& channels = channels_of(call);
  std::erase_if(channels, [](const auto& entry) { return entry.second.expired(); });
  channels[channel->session().id] = channel;
  return channel->session();
}

// Returns null if the session has ended.
std::shared_ptr<ExecChannel> find_channel(const Call& call, const ExecSession& session) {
  const ExecChannels& channels = channels_of(call);
  const auto found = channels.find(session.id);
  const auto channel = found == channels.end() ? nullptr : found->second.lock();
  return channel && !channel->is_closed() ? channel : nullptr;
}

Result<wire::StartExec> exec_request_of(std::vector<std::string> command,
                                        const StartExecOptions& options) {
  if (command.empty()) return Error{Errc::invalid_argument, "the command is empty; name a program"};
  wire::StartExec request{
      .kind = options.terminal ? wire::ExecKind::terminal : wire::ExecKind::command,
      .arguments = std::move(command),
      .size = options.size,
      .container = options.container};
  if (!options.user.empty() || !options.directory.empty() || options.privileged) {
    request.kind = options.terminal ? wire::ExecKind::terminal_as : wire::ExecKind::command_as;
    request.arguments.insert(request.arguments.begin(),
                             {options.directory.empty() ? "." : options.directory, options.user});
  }
  if (options.privileged) {
    request.kind =
        options.terminal ? wire::ExecKind::terminal_privileged : wire::ExecKind::command_privileged;
  }
  for (const auto& [name, value] : options.environment) {
    if (name.empty() || name.find('=') != std::string::npos) {
      return Error{Errc::invalid_argument,
                   "the name of a variable must not be empty or contain '=': '" + name + "'"};
    }
    request.variables.push_back((name + "=").append(value));
  }
  return request;
}

Op<ExecSession> start_exec_call(Call call, std::string name, Result<wire::StartExec> request) {
  if (!request) co_return request.error();
  const auto task = co_await find_task(call, name);
  if (!task) co_return task.error();
  const auto channel = std::make_shared<ExecChannel>(*std::move(request));
  const auto opened = co_await channel->open(call, *task);
  if (!opened) co_return opened.error();
  co_return add_channel(call, channel);
}

Op<ExecResult> exec_call(Call call, std::string name, std::vector<std::string> command,
                         ExecOptions options) {
  const StartExecOptions start{.environment = options.environment, .container = options.container};
  const auto session = co_await start_exec_call(call, name, exec_request_of(command, start));
  if (!session) co_return session.error();
  const auto channel = find_channel(call, *session);
  if (!channel) co_return exec_closed_error();
  Op<void> writing = channel->write(call, options.input, true);
  auto result = co_await channel->read_all(call, options.output_size_max);
  static_cast<void>(co_await writing);  // A command need not read all its input.
  co_return result;
}

Result<void> check_attachable(const wire::TaskAnswer& task) {
  const std::string& id = task.row.key.task.value();
  if (is_terminal(task.row.status.state))
    return Error{Errc::not_found, "task " + id + " has ended"};
  const auto spec = wire::decode_task_spec(task.spec.view());
  if (task.spec.empty() || !spec || spec->settings.standard_input != StandardInput()) return {};
  return Error{Errc::invalid_argument,
               "task " + id + " takes no input; give it the setting standard_input"};
}

Op<ExecSession> attach_call(Call call, std::string name, AttachOptions options) {
  wire::GetTask get;
  // The only task of a job that was just submitted may still wait.
  const wire::SearchTasks list{.job = JobId(name), .ended = false};
  const auto of_job = co_await select_tasks(call, list);
  if (of_job && of_job->rows.size() == 1 && !name.empty()) {
    get.task = of_job->rows.front().key;
  } else {
    const auto found = co_await look_up_task(call, name, EndedTask::refused);
    if (!found) co_return found.error();
    get.task = found->key;
  }
  const auto channel = std::make_shared<ExecChannel>(
      wire::StartExec{.kind = wire::ExecKind::input, .size = options.size});
  for (Time heard = call.host().now();;) {
    const auto task = co_await call.ask<wire::TaskAnswer>(get);
    Result<void> done = task ? check_attachable(*task) : Result<void>(task.error());
    if (!done && done.error().code != Errc::no_leader) co_return done.error();
    if (done && !task->row.agent.empty()) {
      done = co_await channel->open(call, task->row);
      if (done) co_return add_channel(call, channel);
    }
    // With `not_found`, the agent has not prepared the task yet.
    const Errc code = done ? Errc::not_found : done.error().code;
    const bool is_silent = code == Errc::unreachable || code == Errc::timed_out;
    if (code == Errc::not_found || code == Errc::overloaded || code == Errc::no_leader) {
      heard = call.host().now();
    } else if (!is_silent || call.host().now() - heard > attach_silence_max) {
      co_return done.error();
    }
    done = co_await call.sleep(attach_retry_pause);
    if (!done) co_return done.error();
  }
}

class ExecSource final : public Source<ExecEvent> {
 public:
  explicit ExecSource(ExecSession session) : session_(std::move(session)) {}

  Op<std::optional<ExecEvent>> next(Call call) override {
    if (has_ended_) co_return std::optional<ExecEvent>();
    const auto channel = find_channel(call, session_);
    if (!channel) co_return exec_closed_error();
    auto event = co_await channel->read(call);
    if (!event) co_return event.error();
    has_ended_ = event->has_ended;
    co_return std::optional(*std::move(event));
  }

 private:
  const ExecSession session_;
  bool has_ended_ = false;
};

Op<void> write_exec_call(Call call, ExecSession session, Bytes data, bool is_last) {
  const auto channel = find_channel(call, session);
  Result<void> done = exec_closed_error();
  if (channel) done = co_await channel->write(call, data, is_last);
  if (is_last && (!channel || channel->is_closed())) co_return Result<void>();
  co_return done;
}

Op<void> control_exec_call(Call call, ExecSession session, wire::ControlExec request) {
  const auto channel = find_channel(call, session);
  if (!channel && request.close) co_return Result<void>();
  if (!channel) co_return exec_closed_error();
  if (request.close) co_return co_await channel->close(call);
  co_return co_await channel->control(call, request);
}

Result<void> check_signal_number(std::uint32_t signal) {
  if (signal > 0 && signal <= exec_signal_max) return {};
  return Error{Errc::invalid_argument,
               "signals have the numbers 1 to 64, not " + std::to_string(signal)};
}

// Has the task's supervisor carry out an action, and returns the fields of its output.
Op<std::vector<std::string>> supervisor_call(Call call, std::string name, wire::ExecKind kind,
                                             std::string action) {
  wire::StartExec request{.kind = kind};
  request.arguments.push_back(action);
  const auto session = co_await start_exec_call(call, name, request);
  if (!session) co_return session.error();
  const auto channel = find_channel(call, *session);
  if (!channel) co_return exec_closed_error();
  const auto result = co_await channel->read_all(call, supervisor_output_max);
  if (!result) co_return result.error();
  if (result->exit != TaskExit()) co_return Error{Errc::failed, std::string(result->error.view())};
  std::vector<std::string> values;
  for (std::string_view rest = result->output.view(); rest.find('\0') != rest.npos;)
    rest.remove_prefix(values.emplace_back(rest.substr(0, rest.find('\0'))).size() + 1);
  co_return values;
}

Op<void> control_task_call(Call call, std::string name, wire::ExecKind kind, std::string action) {
  const auto done = co_await supervisor_call(call, name, kind, action);
  if (!done) co_return done.error();
  co_return Result<void>();
}

Op<void> signal_task_call(Call call, std::string name, std::uint32_t signal) {
  if (auto valid = check_signal_number(signal); !valid) co_return valid;
  co_return co_await control_task_call(call, name, wire::ExecKind::signal, std::to_string(signal));
}

Op<std::vector<ProcessInfo>> processes_call(Call call, std::string name) {
  const auto values = co_await supervisor_call(call, name, wire::ExecKind::inspect, "processes");
  if (!values) co_return values.error();
  std::vector<ProcessInfo> all;
  for (std::size_t i = 0; i + 5 <= values->size(); i += 5) {
    const auto number = [&](std::size_t k) { return std::atoll((*values)[i + k].c_str()); };
    all.push_back({static_cast<std::uint32_t>(number(0)), static_cast<std::uint32_t>(number(1)),
                   static_cast<std::uint32_t>(number(2)), std::chrono::milliseconds(number(3)),
                   Bytes((*values)[i + 4])});
  }
  co_return all;
}

Op<std::vector<FileChange>> file_changes_call(Call call, std::string name) {
  const auto values = co_await supervisor_call(call, name, wire::ExecKind::inspect, "changes");
  if (!values) co_return values.error();
  std::vector<FileChange> all;
  for (std::size_t i = 0; i + 2 <= values->size(); i += 2)
    all.push_back({Bytes((*values)[i]), (*values)[i + 1]});
  co_return all;
}

Op<void> signal_exec_call(Call call, ExecSession session, std::uint32_t signal) {
  if (auto valid = check_signal_number(signal); !valid) return Op<void>::ready(valid.error());
  return control_exec_call(std::move(call), std::move(session),
                           {.signal = static_cast<std::uint8_t>(signal)});
}

}  // namespace
}  // namespace cluster::calls

namespace cluster {

Op<ExecResult> Client::ExecApi::run(std::string task, std::vector<std::string> command,
                                    ExecOptions options) const {
  task = calls::qualified_task(client_.project_, task);
  return calls::start(client_, calls::exec_call, std::move(task), std::move(command),
                      std::move(options));
}

Op<ExecSession> Client::ExecApi::start(std::string task, std::vector<std::string> command,
                                       StartExecOptions options) const {
  task = calls::qualified_task(client_.project_, task);
  return calls::start(client_, calls::start_exec_call, std::move(task),
                      calls::exec_request_of(std::move(command), options));
}

Op<ExecSession> Client::ExecApi::start_archive(std::string task, std::string path,
                                               TaskArchiveOptions options) const {
  task = calls::qualified_task(client_.project_, task);
  const char* action = options.extract ? "extract" : options.header_only ? "stat" : "read";
  Result<wire::StartExec> request = wire::StartExec{.kind = wire::ExecKind::archive,
                                                    .arguments = {action, std::move(path)},
                                                    .container = std::move(options.container)};
  if (options.extract ? options.as_user : options.skip_mounts && !options.header_only) {
    request->kind = wire::ExecKind::archive_as;
    request->arguments.front() = options.extract ? "extract-as-user" : "export";
  }
  return calls::start(client_, calls::start_exec_call, std::move(task), std::move(request));
}

Op<void> Client::TaskApi::signal(std::string task, std::uint32_t signal) const {
  task = calls::qualified_task(client_.project_, task);
  return calls::start(client_, calls::signal_task_call, std::move(task), signal);
}

Op<void> Client::TaskApi::pause(std::string task) const {
  task = calls::qualified_task(client_.project_, task);
  return calls::start(client_, calls::control_task_call, std::move(task), wire::ExecKind::pause,
                      std::string("pause"));
}

Op<void> Client::TaskApi::resume(std::string task) const {
  task = calls::qualified_task(client_.project_, task);
  return calls::start(client_, calls::control_task_call, std::move(task), wire::ExecKind::pause,
                      std::string("resume"));
}

Op<std::vector<ProcessInfo>> Client::TaskApi::processes(std::string task) const {
  task = calls::qualified_task(client_.project_, task);
  return calls::start(client_, calls::processes_call, std::move(task));
}

Op<std::vector<FileChange>> Client::TaskApi::file_changes(std::string task) const {
  task = calls::qualified_task(client_.project_, task);
  return calls::start(client_, calls::file_changes_call, std::move(task));
}

Op<ExecSession> Client::ExecApi::attach(std::string task, AttachOptions options) const {
  task = calls::qualified_task(client_.project_, task);
  return calls::start(client_, calls::attach_call, std::move(task), options);
}

Stream<ExecEvent> Client::ExecApi::output(ExecSession session) const {
  return calls::stream<ExecEvent>(client_, std::make_shared<calls::ExecSource>(std::move(session)));
}

Op<void> Client::ExecApi::write(ExecSession session, Bytes data) const {
  return calls::start(client_, calls::write_exec_call, std::move(session), std::move(data), false);
}

Op<void> Client::ExecApi::close_input(ExecSession session) const {
  return calls::start(client_, calls::write_exec_call, std::move(session), Bytes(), true);
}

Op<void> Client::ExecApi::signal(ExecSession session, std::uint32_t signal) const {
  return calls::start(client_, calls::signal_exec_call, std::move(session), signal);
}

Op<void> Client::ExecApi::resize(ExecSession session, TerminalSize size) const {
  return calls::start(client_, calls::control_exec_call, std::move(session),
                      wire::ControlExec{.size = size});
}

Op<void> Client::ExecApi::close(ExecSession session) const {
  return calls::start(client_, calls::control_exec_call, std::move(session),
                      wire::ControlExec{.close = true});
}

}  // namespace cluster
