// Opens a log's directory: checks the options, and recovers what the store and the snapshot files
// hold.
#pragma once

#include <memory>

#include "cluster/log.hpp"
#include "replog/driver/snapshots.hpp"
#include "replog/storage/store.hpp"
#include "runtime/host.hpp"

namespace cluster::replog {

// The content of a directory, before anything runs on it.
struct OpenedLog {
  std::shared_ptr<Store> store;
  Recovered recovered;
  DriverSnapshots snapshots;
};

// Memory for recent entries. A log of a `LogHost` gets less, because a host may have thousands.
inline constexpr std::size_t recover_window_bytes = 4u << 20;
inline constexpr std::size_t shared_window_bytes = 256u << 10;

// Checks the options, and sets those that a join token decides.
Result<void> complete_options(LogOptions&);
StateHome state_home_of(const LogOptions&);
// An empty directory gets an identity only with `may_create`.
Result<std::unique_ptr<Store>> open_store_of(runtime::Host&, const LogOptions&, bool may_create);

// Both set the options that a join token decides. They fail with `invalid_argument` if the options
// make no sense, and otherwise like `Log::open`.
Result<OpenedLog> open_directory(runtime::Host&, LogOptions&);
Result<OpenedLog> recover_log(runtime::Host&, std::shared_ptr<Store>, LogOptions&,
                              std::size_t window_bytes = recover_window_bytes, LogId log = {});

}  // namespace cluster::replog
