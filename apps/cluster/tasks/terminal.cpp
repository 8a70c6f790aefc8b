#include "terminal.hpp"

#include <sys/ioctl.h>
#include <unistd.h>

#include <cstdlib>

namespace cluster::app {

RawTerminal::RawTerminal(bool is_wanted)
    : is_changed_(is_wanted && ::tcgetattr(STDIN_FILENO, &before_) == 0) {
  if (!is_changed_) return;
  termios raw = before_;
  ::cfmakeraw(&raw);
  ::tcsetattr(STDIN_FILENO, TCSADRAIN, &raw);
}

RawTerminal::~RawTerminal() {
  if (is_changed_) ::tcsetattr(STDIN_FILENO, TCSADRAIN, &before_);
}

TerminalSize size_of_terminal() {
  winsize size{};
  if (::ioctl(STDIN_FILENO, TIOCGWINSZ, &size) != 0) return {};
  return {.rows = size.ws_row, .columns = size.ws_col};
}

std::string kind_of_terminal() {
  const char* const kind = std::getenv("TERM");
  return kind == nullptr ? "xterm" : kind;
}

void ExecUpkeep::look(ExecRun& run) {
  if (const auto now = size_of_terminal(); has_terminal_ && now != size_) {
    size_ = now;
    run.resize(size_);
  }
}

}  // namespace cluster::app
