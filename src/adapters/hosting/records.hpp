// Stores what an optional API must remember about one project, in the cluster's keys.
//
// Reading needs the right `view` for the whole project, and writing the right `run`. Reads are
// linearizable on every master. All methods block, also through a failover, and may be called from
// several threads. The records of a removed project are deleted with its data.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cluster/result.hpp"
#include "cluster/types.hpp"

namespace cluster::hosting {

// All records of a write must also fit into one log entry, which has 1 MiB by default.
inline constexpr std::size_t record_size_max = 960u << 10;

struct Record {
  std::string key{};
  std::string value{};         // JSON text.
  std::uint64_t revision = 0;  // It grows with every write of the record.
};

struct RecordList {
  std::vector<Record> records{};  // Sorted by key.
  std::uint64_t revision = 0;     // `Records::changes` continues from here.
};

struct RecordWrite {
  std::string key{};
  std::optional<std::string> value{};       // None removes the record.
  std::optional<std::uint64_t> expected{};  // Its revision. 0: it must not exist.
};

struct RecordChange {
  std::string key{};
  std::optional<std::string> before{};  // None: it was created.
  std::optional<std::string> after{};   // None: it was removed.
  std::uint64_t revision = 0;
};

struct RecordChanges {
  std::vector<RecordChange> changes{};
  std::uint64_t revision = 0;  // The next call continues from here.
};

class Records {
 public:
  virtual ~Records() = default;

  virtual Result<std::optional<Record>> get(const std::string& key) = 0;
  virtual Result<RecordList> list(const std::string& prefix) = 0;
  // Applies up to 127 writes together and once, and returns their revision. Fails with `conflict`,
  // and changes nothing, if an expected revision differs.
  virtual Result<std::uint64_t> write(std::vector<RecordWrite>) = 0;
  // Waits for changes after the revision, and returns none after `timeout`. Fails with `truncated`
  // if they are no longer kept.
  virtual Result<RecordChanges> changes(const std::string& prefix, std::uint64_t after,
                                        Duration timeout) = 0;

  Result<std::uint64_t> put(std::string key, std::string value,
                            std::optional<std::uint64_t> expected = {}) {
    return write({{std::move(key), std::move(value), expected}});
  }
  Result<std::uint64_t> remove(std::string key, std::optional<std::uint64_t> expected = {}) {
    return write({{std::move(key), std::nullopt, expected}});
  }
};

}  // namespace cluster::hosting
