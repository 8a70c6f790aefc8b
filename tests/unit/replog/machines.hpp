// State machines for tests that need one. The logs call them from other threads.
#pragma once

#include <mutex>
#include <string>

#include "cluster/log.hpp"
#include "cluster/state_machine.hpp"

namespace cluster::replog::test {

class NoState final : public StateMachine {
 public:
  void apply(const std::vector<Entry>&) override {}
  Result<SnapshotJob> begin_snapshot() override {
    return SnapshotJob([](SnapshotWriter& writer) { return writer.write("nothing"); });
  }
  Result<void> restore(SnapshotReader&) override { return {}; }
};

// Keeps a line for each entry. Of the same line several times in a row it keeps one, because an
// append may have been repeated.
class Lines final : public StateMachine {
 public:
  explicit Lines(bool has_positions = false) : has_positions_(has_positions) {}

  void apply(const std::vector<Entry>& entries) override {
    std::lock_guard lock(mutex_);
    for (const Entry& entry : entries) {
      std::string line = has_positions_ ? std::to_string(entry.position.value()) + ' ' : "";
      line += std::string(entry.data.view()) + '\n';
      if (!text_.ends_with(line)) text_ += line;
    }
  }
  Result<SnapshotJob> begin_snapshot() override {
    return SnapshotJob([text = text()](SnapshotWriter& to) { return to.write(text); });
  }
  Result<void> restore(SnapshotReader& from) override {
    std::string read;
    for (;;) {
      auto more = from.read(1000);
      if (!more) return std::move(more).error();
      if (more->empty()) break;
      read += more->view();
    }
    std::lock_guard lock(mutex_);
    text_ = std::move(read);
    return {};
  }
  std::string text() const {
    const std::lock_guard lock(mutex_);
    return text_;
  }

 private:
  const bool has_positions_;
  mutable std::mutex mutex_;
  std::string text_;
};

}  // namespace cluster::replog::test
