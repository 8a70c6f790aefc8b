// Runs a command of the supervisor (exec_link.hpp) for a thread that may block. The supervisor ends
// the command if the agent dies.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "agentlib/access/exec_link.hpp"
#include "agentlib/access/exec_process.hpp"
#include "base/files/owned_file.hpp"

namespace cluster::agentlib {

class BlockingCommand {
 public:
  // Gets what the command has printed, and is also called regularly while it prints nothing. An
  // error ends the call that waits.
  using Observer = std::function<Result<void>(ByteView output, ByteView error)>;

  static Result<std::unique_ptr<BlockingCommand>> start(const std::string& supervisor,
                                                        const std::string& run, const TaskEntry&,
                                                        Observer);
  BlockingCommand(const ExecProcess&, Observer);
  BlockingCommand(const BlockingCommand&) = delete;
  ~BlockingCommand();  // Ends the command, and waits for that.

  // Drops the data if the command reads no more.
  Result<void> write(ByteView);
  Result<void> await_output();
  // Ends its input, and waits for its end. Fails unless its exit code is 0.
  Result<void> finish();
  // Returns the first line of its standard error.
  std::string complaint() const { return errors_.substr(0, errors_.find('\n')); }

 private:
  Result<void> poll_once(ByteView& input);

  const pid_t supervisor_;
  const Observer observer_;
  OwnedFile link_;
  OwnedFile input_;
  OwnedFile output_;
  OwnedFile error_;
  std::string buffer_;
  std::string errors_;
  bool has_output_ = false;
  std::optional<ExecReport> report_;
};

}  // namespace cluster::agentlib
