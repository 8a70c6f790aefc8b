// Opens a replica's directory with the store that it keeps.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "replog/storage/directory.hpp"
#include "replog/storage/store.hpp"

namespace cluster::replog {

// `expected`: see `Directory::open`; `prepare_on`: see `JournalOptions`. Fails with `storage` if
// `bytes_max` is too small.
Result<std::unique_ptr<Store>> open_store(const std::string& directory, const Identity& expected,
                                          StoreKind, std::uint64_t bytes_max,
                                          std::function<void(Callback)> prepare_on = {},
                                          std::uint64_t reserved_bytes = 0);

}  // namespace cluster::replog
