// A model of a database: immutable tables, and a manifest that says what each must contain. The
// command "N" replaces table N, and "+" only counts. A call that meets wrong data fails.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>

#include "cluster/log.hpp"
#include "replog/storage/file_tree.hpp"

namespace cluster::sim {

struct TableOptions {
  std::size_t table_bytes = 700'000;
  bool offers_files = false;
  bool estimates = true;
  bool discards = true;
  bool is_careless = false;  // `restore` writes in place, and takes an error for the end.
};

class TableState final : public DurableState, public StateFiles, public replog::FileTreeUser {
 public:
  using Link = std::function<void(const std::string& from, const std::string& to)>;

  TableState(replog::FileTree& tree, Link link, const std::string& root, TableOptions options)
      : tree_(tree), link_(std::move(link)), data_(root + "/data"), options_(options) {}

  Result<Bytes> apply(const Entry&) override;
  Result<SnapshotJob> begin_snapshot() override;
  Result<void> restore(SnapshotReader&) override;
  Result<StateCheckpoint> checkpoint() override;
  Result<void> commit(const StateCheckpoint&) override;
  Result<void> sync() override { return {}; }
  std::uint64_t estimate_state_bytes() override {
    return options_.estimates ? tables_.size() * options_.table_bytes : 0;
  }
  Result<void> discard_outdated_state() override;
  StateFiles* as_state_files() override { return options_.offers_files ? this : nullptr; }

  std::string transfer_directory() override { return data_ + ".transfer"; }
  Result<void> link_files(const std::string& directory) override;
  Result<void> adopt_files(const std::string& directory) override;
  replog::FileTree& file_tree() override { return tree_; }

  Result<void> verify();
  std::uint64_t sum() const { return sum_; }  // Depends on every applied entry.

  std::atomic<bool> fails_views = false;
  std::atomic<int> views = 0, discards = 0, broken_restores = 0;

 private:
  Result<void> put(const std::string& path, ByteView);
  std::string table(std::uint64_t version) const;

  replog::FileTree& tree_;
  const Link link_;
  const std::string data_;
  const TableOptions options_;
  std::map<std::string, std::uint64_t> tables_;  // The position that wrote each.
  std::atomic<std::uint64_t> sum_ = 0;
  bool is_verified_ = false;
};

}  // namespace cluster::sim
