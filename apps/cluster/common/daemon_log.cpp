#include "daemon_log.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <mutex>
#include <string_view>
#include <thread>
#include <utility>

#include "cluster/text.hpp"

namespace cluster::app {
namespace {

constexpr std::size_t unwritten_log_bytes_max = 4u << 20;
constexpr std::chrono::seconds log_flush_time_max{3};

std::string present_time_text() {
  return utc_text(std::chrono::floor<std::chrono::milliseconds>(std::chrono::system_clock::now()));
}

// It bypasses stdio, whose lock would make `exit` wait for a hung disk.
void write_standard_error(std::string_view text) {
  while (!text.empty()) {
    const ssize_t written = ::write(STDERR_FILENO, text.data(), text.size());
    if (written <= 0) return;
    text.remove_prefix(static_cast<std::size_t>(written));
  }
}

}  // namespace

std::string timed_text(const LogLine& line) {
  return fmt::format("{} {} {} {}\n", present_time_text(), to_string(line.level), line.part,
                     to_text(line));
}

struct DaemonLog::Queue {
  void write_until_closed() {
    std::unique_lock lock(mutex);
    while (true) {
      changed.wait(lock, [this] { return !text.empty() || is_closed; });
      if (text.empty()) return;
      std::string lines = std::exchange(text, {});
      if (const std::size_t count = std::exchange(dropped, 0)) {
        lines += fmt::format("{} warning cluster log lines were dropped count={}\n",
                             present_time_text(), count);
      }
      is_writing = true;
      lock.unlock();
      write_standard_error(lines);
      lock.lock();
      is_writing = false;
      changed.notify_all();
    }
  }

  std::mutex mutex;
  std::condition_variable changed;
  std::string text;
  std::size_t dropped = 0;
  bool is_writing = false;
  bool is_closed = false;
};

DaemonLog::DaemonLog() : queue_(std::make_shared<Queue>()) {
  std::thread([queue = queue_] { queue->write_until_closed(); }).detach();
}

DaemonLog::~DaemonLog() {
  flush();
  const std::lock_guard lock(queue_->mutex);
  queue_->is_closed = true;
  queue_->changed.notify_all();
}

void DaemonLog::write(const LogLine& line) {
  const std::string text = timed_text(line);
  std::unique_lock lock(queue_->mutex);
  if (queue_->text.size() >= unwritten_log_bytes_max) {
    queue_->dropped += 1;
    return;
  }
  queue_->text += text;
  lock.unlock();
  queue_->changed.notify_all();
}

void DaemonLog::flush() {
  std::unique_lock lock(queue_->mutex);
  queue_->changed.wait_for(lock, log_flush_time_max,
                           [this] { return queue_->text.empty() && !queue_->is_writing; });
}

}  // namespace cluster::app
