#include "log_printer.hpp"

#include <algorithm>
#include <cerrno>

#include "text.hpp"

namespace cluster::app {

int LogPrinter::print(const LogEvent& event) {
  if (event.kind == LogEventKind::waiting) complain("waiting: " + event.message);
  if (event.kind == LogEventKind::warning) complain(event.message);
  if (event.kind != LogEventKind::output && event.kind != LogEventKind::closed) return 0;
  const bool is_plain = prefix_ == Prefix::none && !timestamps_;
  const Bytes text = is_plain ? event.data : Bytes(decorate(event));
  if (text.empty()) return 0;
  has_printed_ = true;
  std::FILE* const file = event.standard_error ? errors_ : stdout;
  std::fwrite(text.data(), 1, text.size(), file);
  // A large write bypasses the buffer and fails before the flush, which then has nothing to do.
  const bool is_written = std::fflush(file) == 0 && std::ferror(file) == 0;
  return is_written || file == stderr ? 0 : errno;
}

std::string LogPrinter::decorate(const LogEvent& event) {
  const auto entry = lines_.try_emplace({event.task, event.standard_error}).first;
  Line& line = entry->second;
  const std::string start = line_start(event);
  const ByteView ends = prefix_ == Prefix::index ? "\r\n" : "\n";
  const std::string& progress_task = progress_tasks_[event.standard_error];
  std::string ready;
  for (ByteView data = event.data.view(); !data.empty();) {
    const ByteView part = data.substr(0, std::min(data.find_first_of(ends), data.size() - 1) + 1);
    data.remove_prefix(part.size());
    const bool is_end = ends.find(part.back()) != ends.npos;
    if (std::exchange(line.is_after_return, is_end && part.back() == '\r') && part == "\n") {
      if (progress_task != event.task) continue;  // Another task's line has ended it already.
    } else if (!line.has_begun) {
      line.text = start;
    }
    line.text += part;
    line.has_begun = !is_end;
    if (is_end || prefix_ == Prefix::none) ready += take_line(event, line);
  }
  if (event.kind != LogEventKind::closed) return ready;
  line.is_after_return = false;
  if (!line.text.empty() || (!progress_task.empty() && progress_task == event.task))
    ready = take_line(event, line) + '\n';
  lines_.erase(entry);
  return ready;
}

// A task overwrites only its own progress line.
std::string LogPrinter::take_line(const LogEvent& event, Line& line) {
  const std::string before =
      std::exchange(progress_tasks_[event.standard_error], line.is_after_return ? event.task : "");
  return (before.empty() || before == event.task ? "" : "\n") + std::exchange(line.text, {});
}

std::string LogPrinter::line_start(const LogEvent& event) const {
  std::string start;
  if (prefix_ != Prefix::none)
    start = "[" + (prefix_ == Prefix::task ? event.task : std::to_string(event.index)) + "] ";
  if (timestamps_) start += event.at == WallTime() ? "- " : utc_text(event.at) + " ";
  return start;
}

void complain_if_incomplete(const LogEvent& event) {
  if (event.kind != LogEventKind::closed || event.message.empty()) return;
  complain("the output of " + event.task + " is not complete: " + event.message);
}

}  // namespace cluster::app
