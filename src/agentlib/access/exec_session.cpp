#include "agentlib/access/exec_session.hpp"

#include <fcntl.h>
#include <signal.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

namespace cluster::agentlib {

namespace {

constexpr std::size_t input_max = 1 << 20;
constexpr std::size_t output_max = 1 << 20;
constexpr std::chrono::seconds exec_wait_max{5};
constexpr std::chrono::seconds silence_max{60};
// Background processes may keep the output of an ended command open. Docker waits as long.
constexpr std::chrono::seconds exec_linger{2};
constexpr char end_of_input = 4;  // A terminal takes ctrl-D for the end of its input.

void close_file(int& file) {
  if (file >= 0) ::close(std::exchange(file, -1));
}

}  // namespace

ExecSession::ExecSession(ExecProcess process, bool awaits_input, Clock::time_point now)
    : process_(process), awaits_input_(awaits_input), heard_at_(now) {}

ExecSession::~ExecSession() {
  const Error gone{Errc::closed, "the command was closed"};
  if (writer_) writer_(gone);
  if (reader_) reader_->answer(gone);
  for (int* file : {&process_.link, &process_.input, &process_.output, &process_.error}) {
    close_file(*file);
  }
}

bool ExecSession::Output::confirm(std::uint64_t end) {
  if (end < offset || end - offset > size()) return false;
  const auto count = static_cast<std::size_t>(end - offset);
  if (count > sent.size()) send();
  sent = count == sent.size() ? Bytes() : sent.slice(count, sent.size() - count);
  offset = end;
  return true;
}

Bytes ExecSession::Output::send() {
  if (!unsent.empty()) sent = Bytes(std::move(std::exchange(unsent, {}).insert(0, sent.view())));
  return sent;
}

void ExecSession::write(const wire::WriteExec& message, Answer answer) {
  // A repeated message brings some bytes again.
  const std::uint64_t known = input_end_ - std::min(input_end_, message.offset);
  if (message.offset > input_end_) {
    return answer(Error{Errc::protocol, "a part of the input is missing"});
  }
  if (known < message.data.size()) {
    const ByteView fresh = message.data.view().substr(static_cast<std::size_t>(known));
    input_end_ += fresh.size();
    if (!is_input_over_) input_ += fresh;
  }
  if (message.ended && !std::exchange(is_input_over_, true) && has_terminal_) {
    input_ += end_of_input;
  }
  if (writer_) writer_(wire::AdminBody(wire::Done{}));
  writer_ = std::move(answer);
  write_input();
}

void ExecSession::write_input() {
  while (process_.input >= 0 && !input_.empty()) {
    const ssize_t n = ::write(process_.input, input_.data(), input_.size());
    if (n < 0 && errno == EINTR) continue;
    if (n < 0 && errno == EAGAIN) break;
    if (n < 0) {  // The command reads no more, which is not a failure.
      close_file(process_.input);
      break;
    }
    input_.erase(0, static_cast<std::size_t>(n));
  }
  const bool is_starting = awaits_input_ && process_.link >= 0;
  if (process_.input < 0 && !is_starting) input_.clear();
  if (is_input_over_ && input_.empty() && !has_terminal_ && process_.input >= 0) {
    if (process_.supervisor == 0) ::send(process_.link, &end_of_input_mark, 1, MSG_NOSIGNAL);
    close_file(process_.input);
  }
  if (writer_ && input_.size() < input_max)
    std::exchange(writer_, {})(wire::AdminBody(wire::Done{}));
}

void ExecSession::read(const wire::ReadExec& message, Answer answer, Clock::time_point now) {
  if (!output_.confirm(message.output) || !error_.confirm(message.error)) {
    return answer(Error{Errc::protocol, "the command's output is not kept from there on"});
  }
  if (reader_) reader_->answer(wire::AdminBody(wire::ExecOutput{}));
  const auto wait =
      std::clamp<Clock::duration>(message.wait, Clock::duration::zero(), exec_wait_max);
  reader_ = Reader{.answer = std::move(answer), .until = now + wait};
  answer_reader(wait == Clock::duration::zero());
}

void ExecSession::answer_reader(bool is_late) {
  const bool has_data = output_.size() != 0 || error_.size() != 0;
  if (!reader_ || (!has_data && !has_ended() && !is_late)) return;
  wire::ExecOutput answer{.output = output_.send(), .error = error_.send(), .ended = has_ended()};
  if (answer.ended) {
    const ExecReport::Kind kind = end_ ? end_->kind : ExecReport::failed;
    if (!end_) answer.problem = "its supervisor died";
    if (kind == ExecReport::failed && end_) answer.problem = end_->message;
    if (kind == ExecReport::task_ended) answer.problem = "the task has ended";
    if (kind == ExecReport::exited) answer.exit = TaskExit{.code = end_->number};
    if (kind == ExecReport::signaled) answer.exit = TaskExit{.signal = end_->number};
  }
  const Answer to = std::move(reader_->answer);
  reader_.reset();
  to(wire::AdminBody(std::move(answer)));
}

void ExecSession::control(const wire::ControlExec& message) {
  const unsigned char signal = message.signal;
  if (signal != 0 && process_.link >= 0) ::send(process_.link, &signal, 1, MSG_NOSIGNAL);
  if (message.size == wire::WindowSize{} || process_.input < 0) return;
  winsize size{};
  size.ws_row = message.size.rows;
  size.ws_col = message.size.columns;
  ::ioctl(process_.input, TIOCSWINSZ, &size);
}

// A file that is not wanted has no descriptor here, because poll reports a hangup in any case.
void ExecSession::fill(pollfd* files) const {
  files[0] = {.fd = process_.link, .events = POLLIN, .revents = 0};
  files[1] = {.fd = input_.empty() ? -1 : process_.input, .events = POLLOUT, .revents = 0};
  const auto wanted = [](int file, const Output& output) {
    return pollfd{.fd = output.size() < output_max ? file : -1, .events = POLLIN, .revents = 0};
  };
  files[2] = wanted(process_.output, output_);
  files[3] = wanted(process_.error, error_);
}

void ExecSession::on_ready(const pollfd* files) {
  if (files[1].revents != 0) write_input();
  if (files[2].revents != 0) read_from(process_.output, output_);
  if (files[3].revents != 0) read_from(process_.error, error_);
  if (files[0].revents != 0) take_report();
  answer_reader(false);
}

void ExecSession::read_from(int& file, Output& output) {
  int waiting = 0;
  ::ioctl(file, FIONREAD, &waiting);
  const auto piece = std::clamp<std::size_t>(static_cast<std::size_t>(waiting), 4096, output_max);
  const std::size_t before = output.unsent.size();
  ssize_t n = 0;
  output.unsent.resize_and_overwrite(before + piece, [&](char* data, std::size_t) {
    n = ::read(file, data + before, piece);
    return before + static_cast<std::size_t>(std::max<ssize_t>(n, 0));
  });
  if (n > 0 || (n < 0 && (errno == EAGAIN || errno == EINTR))) return;
  close_file(file);  // The terminal of an ended command reports EIO.
}

void ExecSession::take_report() {
  ExecReport report;
  iovec content{.iov_base = &report, .iov_len = sizeof report};
  alignas(cmsghdr) char room[CMSG_SPACE(sizeof(int))] = {};
  msghdr message{};
  message.msg_iov = &content;
  message.msg_iovlen = 1;
  message.msg_control = room;
  message.msg_controllen = sizeof room;
  const ssize_t n = ::recvmsg(process_.link, &message, MSG_CMSG_CLOEXEC | MSG_DONTWAIT);
  // A supervisor that exits with unread input causes one ECONNRESET, ahead of its last report.
  if (n < 0 && (errno == EAGAIN || errno == EINTR || errno == ECONNRESET)) return;
  if (n != static_cast<ssize_t>(sizeof report)) {
    close_file(process_.link);
    return write_input();
  }
  if (report.kind != ExecReport::terminal && report.kind != ExecReport::input) {
    if (!end_) end_ = report;  // The first one has the reason.
    return;
  }
  const cmsghdr* header = CMSG_FIRSTHDR(&message);
  if (header == nullptr || header->cmsg_type != SCM_RIGHTS) return;
  int file = -1;
  std::memcpy(&file, CMSG_DATA(header), sizeof file);
  take_file(report.kind, file);
}

void ExecSession::take_file(ExecReport::Kind kind, int file) {
  ::fcntl(file, F_SETFL, ::fcntl(file, F_GETFL) | O_NONBLOCK);
  awaits_input_ = false;
  process_.input = file;
  if (kind == ExecReport::terminal) {
    has_terminal_ = true;
    process_.output = file;
    process_.input = ::fcntl(file, F_DUPFD_CLOEXEC, 0);
    if (is_input_over_) input_ += end_of_input;
  }
  write_input();
}

// Closes the file once everything that the command itself wrote has been read. No pipe holds more
// than `output_max`.
void ExecSession::drain(int& file, Output& output) {
  if (output.end() >= output.drain_end) close_file(file);
  while (file >= 0 && output.size() < output_max) {
    const std::size_t before = output.size();
    read_from(file, output);
    if (output.size() == before || output.end() >= output.drain_end) close_file(file);
  }
}

void ExecSession::on_time(Clock::time_point now) {
  if (end_ && process_.link < 0 && !drain_at_) {
    drain_at_ = now + exec_linger;
    for (Output* one : {&output_, &error_}) one->drain_end = one->end() + output_max;
  }
  if (drain_at_ && *drain_at_ <= now) {
    drain_at_ = now + exec_linger;  // A slow reader needs further rounds.
    drain(process_.output, output_);
    drain(process_.error, error_);
    answer_reader(false);
  }
  if (reader_ && reader_->until <= now) answer_reader(true);
}

ExecSession::Clock::time_point ExecSession::deadline() const {
  constexpr auto never = Clock::time_point::max();
  return std::min(
      {reader_ ? reader_->until : never, heard_at_ + silence_max, drain_at_.value_or(never)});
}

bool ExecSession::is_abandoned(Clock::time_point now) const {
  return heard_at_ + silence_max <= now;
}

}  // namespace cluster::agentlib
