// The calls of `Client` that copy files into and out of tasks. A thread packs or unpacks the files
// (base/files/file_stream.hpp), and a pipe connects it to the command in the task.
#include <fcntl.h>
#include <unistd.h>

#include <cerrno>

#include "base/files/file_stream.hpp"
#include "base/files/owned_file.hpp"
#include "client/start.hpp"
#include "client/tasks/exec_channel.hpp"
#include "client/tasks/task_finder.hpp"

namespace cluster::calls {
namespace {

constexpr std::size_t file_copy_part_size = 1 << 20;
constexpr std::size_t file_copy_report_max = 16 << 10;

// Appends the lines of `text`, up to a limit.
void add_copy_problems(std::string& report, std::string_view text) {
  while (!text.empty() && report.size() < file_copy_report_max) {
    const std::string_view line = text.substr(0, text.find('\n'));
    report.append(report.empty() ? "" : "; ").append(line);
    text.remove_prefix(std::min(line.size() + 1, text.size()));
  }
}

// Reads a whole part, or less at the end.
Result<void> read_copy_part(int pipe, Bytes& part) {
  int error = 0;
  std::string data;
  data.resize_and_overwrite(file_copy_part_size, [&](char* to, std::size_t) {
    std::size_t size = 0;
    while (size < file_copy_part_size && error == 0) {
      const ssize_t count = ::read(pipe, to + size, file_copy_part_size - size);
      if (count == 0) break;
      if (count > 0) size += static_cast<std::size_t>(count);
      if (count < 0 && errno != EINTR) error = errno;
    }
    return size;
  });
  if (error != 0) return agentlib::system_error("read the files", error);
  part = Bytes(std::move(data));
  return {};
}

Op<ExecResult> send_from_pipe(Call call, std::shared_ptr<ExecChannel> channel, int pipe) {
  Op<ExecResult> reading = channel->read_all(call, ExecOptions().output_size_max);
  Bytes part;
  const std::function<Result<void>()> fill = [&] { return read_copy_part(pipe, part); };
  for (bool is_last = false; !is_last;) {
    auto done = co_await call.blocking(fill);
    is_last = part.size() < file_copy_part_size;
    if (done) done = co_await channel->write(call, part, is_last);
    if (done) continue;
    if (channel->is_closed()) break;  // The reader knows why.
    static_cast<void>(co_await channel->close(call));
    static_cast<void>(co_await reading);
    co_return done.error();
  }
  co_return co_await reading;
}

Op<ExecResult> receive_into_pipe(Call call, std::shared_ptr<ExecChannel> channel, int pipe) {
  Bytes part;
  const std::function<Result<void>()> drain = [&] {
    return agentlib::write_whole(pipe, part.view());
  };
  std::string errors;
  for (Op<ExecEvent> next = channel->read(call);;) {
    const auto event = co_await next;
    if (!event) co_return event.error();
    // The agent sends the next part while this one is written.
    if (!event->has_ended) next = channel->read(call);
    if (errors.size() < file_copy_report_max) errors += event->error.view();
    part = event->output;
    const auto written = co_await call.blocking(drain);
    if (written && !event->has_ended) continue;
    if (!event->has_ended) {
      static_cast<void>(co_await channel->close(call));
      static_cast<void>(co_await next);
    }
    // If the pipe is closed, the receiver says why.
    errors += event->message;
    co_return ExecResult{.error = Bytes(std::move(errors)),
                         .exit = event->exit.value_or(TaskExit{.code = 1})};
  }
}

struct FileCopy {
  std::string task;
  std::string remote;
  std::string local;
  std::string container;
  bool is_download = false;
};

wire::StartExec file_copy_request(const FileCopy& copy) {
  return {.kind = copy.is_download ? wire::ExecKind::read_files : wire::ExecKind::write_files,
          .arguments = {copy.remote.empty() ? "." : copy.remote},
          .container = copy.container};
}

// Closes the pipe, so that the other side stops too.
Result<void> copy_local_files(const FileCopy& copy, agentlib::OwnedFile& pipe) {
  std::string report;
  const auto note = [&](const std::string& text) { add_copy_problems(report, text); };
  const bool is_complete = copy.is_download
                               ? agentlib::receive_files(pipe.get(), {.path = copy.local}, note)
                               : agentlib::send_files(copy.local, pipe.get(), note);
  pipe.close();
  return is_complete ? Result<void>() : Error{Errc::failed, report};
}

Op<void> copy_files_call(Call call, FileCopy copy) {
  const EndedTask ended = copy.is_download ? EndedTask::allowed : EndedTask::refused;
  const auto task = co_await find_task(call, copy.task, ended);
  if (!task) co_return task.error();
  std::array<int, 2> ends{};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0)
    co_return agentlib::system_error("create a pipe", errno);
  ::fcntl(ends[0], F_SETPIPE_SZ, static_cast<int>(file_copy_part_size));
  agentlib::OwnedFile local_end(ends[copy.is_download ? 0 : 1]);
  agentlib::OwnedFile remote_end(ends[copy.is_download ? 1 : 0]);
  const auto channel = std::make_shared<ExecChannel>(file_copy_request(copy));
  const auto opened = co_await channel->open(call, *task);
  if (!opened) co_return opened;

  Op<void> working = call.blocking([&] { return copy_local_files(copy, local_end); });
  const auto transfer = copy.is_download ? receive_into_pipe : send_from_pipe;
  const auto remote = co_await transfer(call, channel, remote_end.get());
  remote_end.close();
  const auto local = co_await working;
  static_cast<void>(co_await channel->close(call));

  if (local && remote && remote->exit == TaskExit()) co_return Result<void>();
  if (const auto why = call.ended()) co_return Error{why->code, why->context, Outcome::maybe};
  if (!remote) co_return remote.error();
  std::string report;
  add_copy_problems(report, remote->error.view());
  if (!local) add_copy_problems(report, local.error().context);
  if (report.empty()) report = "the copy is incomplete";
  co_return Error{Errc::failed, report};
}

}  // namespace
}  // namespace cluster::calls

namespace cluster {

Op<void> Client::TaskApi::copy_to(std::string task, std::string source, std::string destination,
                                  CopyFilesOptions options) const {
  task = calls::qualified_task(client_.project_, task);
  return calls::start(client_, calls::copy_files_call,
                      calls::FileCopy{.task = std::move(task),
                                      .remote = std::move(destination),
                                      .local = std::move(source),
                                      .container = std::move(options.container)});
}

Op<void> Client::TaskApi::copy_from(std::string task, std::string source, std::string destination,
                                    CopyFilesOptions options) const {
  task = calls::qualified_task(client_.project_, task);
  return calls::start(client_, calls::copy_files_call,
                      calls::FileCopy{.task = std::move(task),
                                      .remote = std::move(source),
                                      .local = std::move(destination),
                                      .container = std::move(options.container),
                                      .is_download = true});
}

}  // namespace cluster
