// Prints the events of `TaskApi::logs`.
#pragma once

#include <cstdio>
#include <map>
#include <string>
#include <utility>

#include "cluster/client/logs.hpp"

namespace cluster::app {

class LogPrinter {
 public:
  enum class Prefix : std::uint8_t { none, index, task };

  // With a prefix, it prints whole lines. The tasks' standard error goes to `errors`.
  // With `Prefix::index`, a carriage return ends a line too, so that progress bars appear.
  LogPrinter(Prefix prefix, bool timestamps, std::FILE* errors)
      : prefix_(prefix), timestamps_(timestamps), errors_(errors) {}

  // Returns 0, or an errno if the standard output cannot be written.
  int print(const LogEvent&);
  bool has_printed() const { return has_printed_; }

 private:
  struct Line {
    std::string text;  // This is not printed yet.
    bool has_begun = false;
    bool is_after_return = false;  // The last byte was a carriage return that ended a line.
  };

  std::string decorate(const LogEvent&);
  std::string take_line(const LogEvent&, Line&);
  std::string line_start(const LogEvent&) const;

  const Prefix prefix_;
  const bool timestamps_;
  std::FILE* const errors_;
  std::map<std::pair<std::string, bool>, Line> lines_;  // By task and stream.
  std::map<bool, std::string> progress_tasks_;          // By stream: whose line lacks its newline.
  bool has_printed_ = false;
};

// Prints a warning if the event ends a stream that was not read completely.
void complain_if_incomplete(const LogEvent&);

}  // namespace cluster::app
