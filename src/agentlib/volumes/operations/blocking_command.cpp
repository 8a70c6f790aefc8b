#include "agentlib/volumes/operations/blocking_command.hpp"

#include <poll.h>
#include <sys/wait.h>

#include <cerrno>
#include <cstring>
#include <utility>

namespace cluster::agentlib {

Result<std::unique_ptr<BlockingCommand>> BlockingCommand::start(const std::string& supervisor,
                                                                const std::string& run,
                                                                const TaskEntry& entry,
                                                                Observer observer) {
  const auto process = start_exec(supervisor, run, entry);
  if (!process) return process.error();
  return std::make_unique<BlockingCommand>(*process, std::move(observer));
}

BlockingCommand::BlockingCommand(const ExecProcess& process, Observer observer)
    : supervisor_(process.supervisor),
      observer_(std::move(observer)),
      link_(process.link),
      input_(process.input),
      output_(process.output),
      error_(process.error),
      buffer_(512 << 10, '\0') {}

BlockingCommand::~BlockingCommand() {
  link_.close();
  while (::waitpid(supervisor_, nullptr, 0) < 0 && errno == EINTR) {
  }
}

Result<void> BlockingCommand::write(ByteView data) {
  while (input_ && !data.empty()) {
    if (auto polled = poll_once(data); !polled) return polled;
  }
  return {};
}

Result<void> BlockingCommand::await_output() {
  for (ByteView none; output_ && !has_output_;) {
    if (auto polled = poll_once(none); !polled) return polled;
  }
  return has_output_ ? Result<void>() : finish();
}

Result<void> BlockingCommand::finish() {
  input_.close();
  for (ByteView none; link_ || output_ || error_;) {
    if (auto polled = poll_once(none); !polled) return polled;
  }
  if (!report_) return Error{Errc::failed, "its supervisor died"};
  if (report_->kind == ExecReport::failed) return Error{Errc::failed, report_->message};
  if (report_->kind == ExecReport::task_ended) return Error{Errc::failed, "the task has ended"};
  const bool has_exited = report_->kind == ExecReport::exited;
  if (has_exited && report_->number == 0) return {};
  return Error{Errc::failed, std::string("the command has failed with ") +
                                 (has_exited ? "exit code " : "signal ") +
                                 std::to_string(report_->number)};
}

Result<void> BlockingCommand::poll_once(ByteView& input) {
  constexpr int interval_ms = 10;
  constexpr std::size_t errors_size_max = 500;
  pollfd files[] = {{.fd = input.empty() ? -1 : input_.get(), .events = POLLOUT, .revents = 0},
                    {.fd = link_.get(), .events = POLLIN, .revents = 0},
                    {.fd = error_.get(), .events = POLLIN, .revents = 0},
                    {.fd = output_.get(), .events = POLLIN, .revents = 0}};
  ::poll(files, 4, interval_ms);
  const auto transferred = [](OwnedFile& file, ssize_t count) -> std::size_t {
    if (count > 0) return static_cast<std::size_t>(count);
    if (count == 0 || (errno != EAGAIN && errno != EINTR)) file.close();
    return 0;
  };
  const auto take = [&](OwnedFile& file, const pollfd& state) -> ByteView {
    if (state.revents == 0) return {};
    return {buffer_.data(), transferred(file, ::read(file.get(), buffer_.data(), buffer_.size()))};
  };
  if (files[0].revents != 0) {
    input.remove_prefix(transferred(input_, ::write(input_.get(), input.data(), input.size())));
  }
  if (take(link_, files[1]).size() == sizeof(ExecReport) && !report_) {
    std::memcpy(&report_.emplace(), buffer_.data(), sizeof(ExecReport));
  }
  const std::string error(take(error_, files[2]));
  errors_ += error.substr(0, errors_size_max - errors_.size());
  const ByteView output = take(output_, files[3]);
  has_output_ = has_output_ || !output.empty();
  return observer_(output, error);
}

}  // namespace cluster::agentlib
