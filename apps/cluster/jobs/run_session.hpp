// Follows the job of `cluster run` to its end: prints its output, connects its input, and stops it
// on a signal or when nobody reads its output.
#pragma once

#include <memory>
#include <optional>

#include "client.hpp"
#include "job_input.hpp"
#include "signals.hpp"
#include "tasks/log_printer.hpp"

namespace cluster::app {

class RunSession {
 public:
  // Prints the output of `stage`. The client and the signals must outlive this.
  RunSession(const Client&, SignalWait&, JobHandle, const StageSpec& stage);

  // Returns the job after its end, or nothing if this program leaves it earlier.
  std::optional<Result<JobInfo>> follow();

  int signal() const { return signal_; }              // The first one; 0: none.
  int output_error() const { return output_error_; }  // An errno. 0: all output was written.
  bool has_lost_output() const { return has_lost_output_; }

 private:
  bool on_event(const Result<std::optional<LogEvent>>&);  // Returns true if more may follow.
  void on_signal(int signal);
  void await_stop();
  bool must_leave();

  const Client& client_;
  SignalWait& signals_;
  const JobHandle job_;
  Stream<LogEvent> events_;
  LogPrinter printer_;
  std::optional<Op<JobHandle>> stopping_;
  int signal_ = 0;
  int output_error_ = 0;
  bool has_lost_output_ = false;
  bool has_reported_problem_ = false;
  std::unique_ptr<JobInput> input_;
};

}  // namespace cluster::app
