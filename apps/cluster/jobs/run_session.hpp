// Follows one job to its end and prints the output of its tasks. Used only on the node thread.
//
// It goes on after the loss of any connection: output is read from the offset at which it stopped.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "client.hpp"
#include "model/records.hpp"
#include "output_streamer.hpp"

namespace cluster::app {

class RunSession {
 public:
  struct Hooks {
    std::function<void()> on_done;  // There is nothing more to follow.
    // A task of the job was launched.
    std::function<void(const TaskKey&)> on_launch{};
  };

  // Prints the output of the job's first stage. Only a command for failures may follow it.
  RunSession(CliClient& client, const JobSpec& job, Hooks hooks);

  const JobRecord& job() const { return record_; }
  const std::string& problem() const { return problem_; }
  int output_error() const { return output_error_; }  // An errno. 0: all output was written.

  void stop();

 private:
  struct Followed {
    std::uint32_t attempt = 0;  // The last one.
    std::uint32_t lost_runs = 0;
  };

  void ask_job();
  void job_answered(Result<wire::JobAnswer> answer);
  void follow_task(std::uint32_t index, const JobTask& task);
  void stream_ended(const TaskKey& task, bool standard_error, const std::string& problem);
  void finish_when_idle();
  void finish(const std::string& problem);
  void print(const TaskKey& task, bool standard_error, ByteView data);
  void check_output(std::FILE* file);
  void flush(const TaskKey& task, bool standard_error);
  void look();
  void ask_why();
  void tell_loss(const std::string& why);

  CliClient& client_;
  const JobId job_;
  const bool many_;
  const Hooks hooks_;
  JobRecord record_;
  std::map<std::uint32_t, Followed> followed_;  // By the task's index.
  std::map<TaskId, std::uint32_t> indices_;
  std::map<std::pair<TaskId, bool>, std::string> lines_;
  bool job_over_ = false;
  bool is_lost_ = false;  // No master has answered the last question, and the user knows it.
  Time asked_at_{};
  std::string problem_;
  int output_error_ = 0;
  std::set<std::string> said_;  // Reasons to wait that were printed.
  bool asking_why_ = false;
  OutputStreamer streamer_;
  std::unique_ptr<runtime::Alarm> alarm_;
  std::unique_ptr<runtime::Alarm> again_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::app
