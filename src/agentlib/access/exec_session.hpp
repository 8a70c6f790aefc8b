// One command inside a task: its supervisor, and the input and output that are under way. Used only
// on the thread of TaskCommands.
//
// Neither side can flood the other: the command is not read while the client is slow, and the
// client gets no answer to more input while the command does not read.
#pragma once

#include <poll.h>

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "agentlib/access/exec_link.hpp"
#include "agentlib/access/exec_process.hpp"
#include "api/wire/admin_body.hpp"
#include "cluster/result.hpp"

namespace cluster::agentlib {

class ExecSession {
 public:
  using Clock = std::chrono::steady_clock;
  using Answer = std::function<void(Result<wire::AdminBody>)>;  // Called on this thread.

  // With `awaits_input`, the supervisor sends the descriptor for the command's input later.
  ExecSession(ExecProcess process, bool awaits_input, Clock::time_point now);
  ExecSession(const ExecSession&) = delete;
  // Closes the link, which ends the command. The caller waits for the supervisor.
  ~ExecSession();

  void write(const wire::WriteExec&, Answer);
  void read(const wire::ReadExec&, Answer, Clock::time_point now);
  void control(const wire::ControlExec&);
  void keep_alive(Clock::time_point now) { heard_at_ = now; }

  static constexpr std::size_t file_count = 4;
  void fill(pollfd* files) const;  // Fills in `file_count` entries.
  void on_ready(const pollfd* files);
  void on_time(Clock::time_point now);
  Clock::time_point deadline() const;
  // The client has not been heard for a long time.
  bool is_abandoned(Clock::time_point now) const;
  pid_t supervisor() const { return process_.supervisor; }  // 0: it is that of the task.

 private:
  // Output that the client has not confirmed.
  struct Output {
    Bytes sent{};
    std::string unsent{};
    std::uint64_t offset = 0;     // The offset of the first byte of `sent`.
    std::uint64_t drain_end = 0;  // Later bytes can only be from background processes.

    bool confirm(std::uint64_t end);
    Bytes send();  // Returns all of it.
    std::size_t size() const { return sent.size() + unsent.size(); }
    std::uint64_t end() const { return offset + size(); }
  };
  struct Reader {
    Answer answer;
    Clock::time_point until;
  };

  void read_from(int& file, Output& output);
  void write_input();
  void drain(int& file, Output& output);
  void take_report();
  void take_file(ExecReport::Kind kind, int file);
  void answer_reader(bool is_late);
  bool has_ended() const { return process_.link < 0 && process_.output < 0 && process_.error < 0; }

  ExecProcess process_;
  bool awaits_input_;
  bool has_terminal_ = false;
  Clock::time_point heard_at_;
  std::string input_;            // Accepted, but not yet written.
  std::uint64_t input_end_ = 0;  // The offset after `input_`.
  bool is_input_over_ = false;
  Answer writer_;  // Waits for room in `input_`; may be empty.
  Output output_;
  Output error_;
  std::optional<Clock::time_point> drain_at_;  // Set once the command has ended.
  std::optional<Reader> reader_;
  std::optional<ExecReport> end_;
};

}  // namespace cluster::agentlib
