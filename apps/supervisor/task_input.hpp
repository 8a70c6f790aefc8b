// Connects the input of a task's command to a client of the agent (agentlib/access/exec_link.hpp).
#pragma once

#include <string>

#include "agentlib/access/exec_link.hpp"
#include "agentlib/process/run_files.hpp"
#include "task_console.hpp"
#include "task_process.hpp"

class TaskInput {
 public:
  enum class Event {
    none,
    connected,  // The command may start.
    failed,     // There is no pipe for the command; errno says why.
    closed,     // The client has left.
  };

  TaskInput(const std::string& run, cluster::agentlib::OrderedInput kind)
      : run_(run), kind_(kind), is_ready_(kind == cluster::agentlib::OrderedInput::none) {}
  TaskInput(const TaskInput&) = delete;
  ~TaskInput();

  // True if the command need not wait for a client.
  bool is_ready() const { return is_ready_; }
  // Lets a client connect. An open input is ready afterwards. Returns 0 or an errno.
  int listen();

  int readable() const {
    return is_open() ? console_.readable() : link_ >= 0 ? link_ : listener_;
  }                 // To be polled; -1: nothing.
  Event receive();  // Call it when that is readable.

  const InputFiles& files() const { return files_; }
  // Closes our copy of what the command reads, so that it can notice the end. Returns the
  // terminal whose output belongs in the log, or -1.
  int task_started();
  // Tells the client how the task has ended, and disconnects it.
  void finish(const cluster::agentlib::ExitRecord& how);

 private:
  Event connect(const cluster::agentlib::InputRequest& request);
  bool make_pipe();
  bool is_open() const { return kind_ >= cluster::agentlib::OrderedInput::open_pipe; }

  const std::string& run_;
  const cluster::agentlib::OrderedInput kind_;
  bool is_ready_;
  int listener_ = -1;
  int link_ = -1;
  InputFiles files_;
  TaskConsole console_;
};
