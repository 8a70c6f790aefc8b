// Connects a command of this agent to a command of another one: the output of each is the input of
// the other. Node thread only.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "agentlib/access/task_commands.hpp"
#include "api/outputs/stage_copies.hpp"

namespace cluster::agentlib {

class ExecBridge {
 public:
  using Done = std::function<void(Result<void>)>;

  // Starts both commands, the other agent's first. Calls `done` once, never inside this call, when
  // this agent's command has ended or a connection is lost; `done` may destroy this object.
  ExecBridge(runtime::Host&, TaskCommands&, AskAgent ask, TaskEntry here, admin::AgentTarget agent,
             wire::StartExec there, Done done);
  ExecBridge(const ExecBridge&) = delete;
  ExecBridge& operator=(const ExecBridge&) = delete;
  ~ExecBridge();  // Ends both commands.

 private:
  enum Side { here, there };
  struct Command {
    std::uint64_t session = 0;
    std::uint64_t output = 0;  // So much was read.
    std::uint64_t error = 0;
    std::string errors{};  // The beginning of what it has complained about.
  };
  using OnAnswer = std::function<void(wire::AdminBody)>;

  TaskCommands::Answer checked(OnAnswer);
  void ask_there(wire::AdminBody, TaskCommands::Answer);
  void read(Side);
  void on_output(Side, const wire::ExecOutput&);
  void write(Side, wire::WriteExec);
  void keep_alive();
  void finish(Result<void>);

  runtime::Host& host_;
  TaskCommands& commands_;
  const AskAgent ask_;
  const admin::AgentTarget agent_;
  Done done_;
  std::array<Command, 2> sides_;
  std::unique_ptr<runtime::Alarm> alarm_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::agentlib
