// Keeps the input of a task's command open while clients come and go (`StandardInput::open`).
//
// Each client gets a copy of the descriptor that the input is written to. The output of a terminal
// goes to the task's log, so it needs neither a client nor the agent.
#pragma once

#include <string>
#include <vector>

#include "agentlib/access/exec_link.hpp"
#include "task_process.hpp"

class TaskConsole {
 public:
  TaskConsole() = default;
  TaskConsole(const TaskConsole&) = delete;
  ~TaskConsole();

  // Prepares `files` for the command, and lets clients connect. Returns 0 or an errno.
  int open(const std::string& run, bool has_terminal, InputFiles& files);
  // Returns a new descriptor of the terminal that the started command has opened, or -1.
  int take_terminal();

  int readable() const { return events_; }  // To be polled; -1: it is not open.
  void receive();                           // Call it when that is readable.
  void finish(const cluster::agentlib::ExecReport&) const;

 private:
  void watch(int file) const;
  bool serve(int link);

  int events_ = -1;
  int listener_ = -1;
  int input_ = -1;  // The terminal, or our end of the pipe.
  int terminal_link_[2] = {-1, -1};
  std::vector<int> links_;
};
