// A RocksDB database as the state of a log. Its directory contains:
//
//   db/        the database
//   next/      a complete replacement, which takes the place of db/ even after a crash
//   transfer/  the files that the log sends and receives
//   scratch/   temporary files, which each start deletes
#pragma once

#include <rocksdb/db.h>
#include <rocksdb/utilities/write_batch_with_index.h>

#include <cluster/log.hpp>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <ostream>
#include <string>
#include <vector>

namespace kv {

// Removes the first word and one space from `text`, and returns the word.
std::string take_word(cluster::ByteView& text);

// The log calls one method at a time, so there is no lock. It treats an exception as an error.
class Store final : public cluster::DurableState, cluster::StateFiles, cluster::SessionStore {
 public:
  explicit Store(const std::filesystem::path& directory);

  void dump(std::ostream&) const;  // Call it only while no log uses the store.

  // The commands are "put KEY VALUE" and "append KEY VALUE". A query is a key.
  cluster::Result<cluster::Bytes> apply(const cluster::Entry&) override;
  cluster::Result<cluster::Bytes> answer_query(cluster::ByteView key) override;
  cluster::Result<void> commit(const cluster::StateCheckpoint&) override;
  cluster::Result<cluster::StateCheckpoint> checkpoint() override;
  cluster::Result<void> sync() override;

  cluster::SessionStore* as_session_store() override { return this; }
  cluster::Result<void> put_session(cluster::ByteView key, cluster::ByteView value) override;
  cluster::Result<std::vector<cluster::SessionRecord>> load_sessions() override;

  cluster::StateFiles* as_state_files() override { return this; }
  std::string transfer_directory() override { return root_ / "transfer"; }
  cluster::Result<void> link_files(const std::string& directory) override;
  cluster::Result<void> adopt_files(const std::string& directory) override;
  std::uint64_t estimate_state_bytes() override;
  cluster::Result<void> discard_outdated_state() override;

  // Backups use these streams.
  cluster::Result<cluster::SnapshotJob> begin_snapshot() override;
  cluster::Result<void> restore(cluster::SnapshotReader&) override;

 private:
  void open();
  std::string get(const std::string& key);
  void scan(char table, const std::function<void(cluster::ByteView, cluster::ByteView)>&) const;
  // Returns an unused path, whose files are deleted with the last copy of the pointer.
  std::shared_ptr<const std::filesystem::path> make_scratch();

  const std::filesystem::path root_;
  std::unique_ptr<rocksdb::DB> db_;
  rocksdb::WriteBatchWithIndex batch_;  // The changes since the last commit.
  std::uint64_t scratch_count_ = 0;
};

}  // namespace kv
