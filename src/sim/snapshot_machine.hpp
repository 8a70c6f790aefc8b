// A state machine whose correct state is known at every position, and its snapshots on a simulated
// disk.
#pragma once

#include <functional>
#include <limits>
#include <memory>
#include <string>
#include <vector>

#include "replog/storage/snapshot_files.hpp"
#include "runtime/background_restore.hpp"
#include "sim/coverage.hpp"
#include "sim/log_checker.hpp"

namespace cluster::sim {

// The snapshots on a member's disk.
struct SnapshotDisk {
  struct Stored {
    replog::SnapshotOffered about;
    std::string bytes;
  };
  std::vector<Stored> stored;  // In the order in which they were completed.
  // The disk fails when this many more bytes of snapshots were written.
  std::size_t room = no_limit;
  std::uint64_t failures = 0;
  bool is_state_incomplete = false;
  // A disk of limited size has `size` bytes, of which others take `other_bytes()`.
  std::uint64_t size = 0;
  std::function<std::uint64_t()> other_bytes{};
  std::shared_ptr<std::uint64_t> unfinished_bytes = std::make_shared<std::uint64_t>(0);
  replog::DiskSpace space() const;
  static constexpr std::size_t no_limit = std::numeric_limits<std::size_t>::max();
};

class SimSnapshotFiles final : public replog::SnapshotFiles {
 public:
  explicit SimSnapshotFiles(SnapshotDisk& disk) : disk_(disk) {}

  Result<std::vector<replog::SnapshotOffered>> recover() override;
  Result<std::unique_ptr<replog::SnapshotSink>> create(const replog::SnapshotOffered&) override;
  Result<std::unique_ptr<SnapshotReader>> open(std::uint64_t id) const override;
  Result<Bytes> read(std::uint64_t id, std::uint64_t offset, std::size_t bytes_max) const override;
  void keep_newest(std::size_t count, const std::vector<std::uint64_t>& wanted) override;
  replog::DiskSpace space() const override { return disk_.space(); }
  Result<void> mark_state_incomplete(bool is_incomplete) override {
    disk_.is_state_incomplete = is_incomplete;
    return {};
  }
  bool is_state_incomplete() const override { return disk_.is_state_incomplete; }

 private:
  const SnapshotDisk::Stored* find(std::uint64_t id) const;

  SnapshotDisk& disk_;
};

// Its state is a checksum of everything that it applied. However it reached a position, the state
// must match the entries chosen up to there. It can wrap another state machine, whose snapshots are
// then parts of its own. Snapshots are read in the background.
class SumMachine final : public StateMachine, public runtime::BackgroundRestore {
 public:
  SumMachine(NodeId member, LogChecker& checker, Coverage& coverage, StateMachine* other = nullptr)
      : member_(member), checker_(checker), coverage_(coverage), other_(other) {}

  void apply(const std::vector<Entry>&) override;
  Result<SnapshotJob> begin_snapshot() override;
  Result<void> restore(SnapshotReader&) override;
  Job begin_restore() override;

 private:
  void become(const std::string& text);

  NodeId member_;
  LogChecker& checker_;
  Coverage& coverage_;
  StateMachine* other_;
  Position last_;
  std::uint64_t sum_ = 0;
};

}  // namespace cluster::sim
