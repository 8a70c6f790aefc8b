// This program's terminal, while it belongs to a command elsewhere.
#pragma once

#include <termios.h>

#include <string>

#include "exec_run.hpp"

namespace cluster::app {

// While it exists, each key goes to the command, also ctrl-C.
class RawTerminal {
 public:
  explicit RawTerminal(bool is_wanted);
  RawTerminal(const RawTerminal&) = delete;
  ~RawTerminal();

 private:
  termios before_{};
  bool is_changed_;
};

TerminalSize size_of_terminal();  // 0: standard input is no terminal.
std::string kind_of_terminal();   // The value of TERM.

// Tells a command when the terminal's size changes.
class ExecUpkeep {
 public:
  static constexpr Duration pause = std::chrono::milliseconds(200);

  // `size` is what the command knows.
  ExecUpkeep(bool has_terminal, TerminalSize size) : has_terminal_(has_terminal), size_(size) {}
  void look(ExecRun& run);  // Call it after each `pause`.

 private:
  bool has_terminal_;
  TerminalSize size_;
};

}  // namespace cluster::app
