#include "replog/opened_log.hpp"

#include <utility>

#include "formats/log_directory/unrecorded_replica.hpp"
#include "replog/founding.hpp"
#include "replog/hosting/member_options.hpp"
#include "replog/journal/stores.hpp"
#include "replog/recovery/new_cluster.hpp"
#include "replog/state/state_calls.hpp"
#include "replog/storage/disks.hpp"
#include "replog/storage/founding_note.hpp"

namespace cluster::replog {
namespace {

// Four segments hold the entries between two snapshots and those that are kept before them.
constexpr std::uint64_t reserved_bytes_min = 64 << 20;
constexpr std::uint64_t reserve_to_snapshot_ratio = 16;

Result<DriverSnapshots> recover_snapshots(runtime::Host& host, const LogOptions& options,
                                          const Identity& identity, LogId log,
                                          const Recovered& recovered) {
  if (!has_state(options)) return DriverSnapshots{};
  const std::string directory = options.directory + "/snapshots";
  Disks* disks = host.disks();
  auto files =
      disks != nullptr
          ? disks->open_snapshots(directory)
          : open_snapshot_files(directory, options.reserved_bytes / reserve_to_snapshot_ratio);
  if (!files) return std::move(files).error();
  return recover_state(options, identity, log, recovered, *std::move(files));
}

// Stores a missing record, and notes a change of the state's kind.
Result<void> update_record(Store& store, const LogOptions& options, Recovered& recovered) {
  Configuration& members = recovered.configuration;
  if (members.is_empty()) return {};
  auto record = record_at_open(options.directory, store, recovered, has_state(options));
  if (!record) return std::move(record).error();
  // A start without the state does not make the entries complete.
  const auto home = has_state(options) ? Result<StateHome>(state_home_of(options))
                                       : state_home_of(options.directory, store, recovered);
  if (!home) return home.error();
  record->state = *home;
  if (*record == members.record()) return {};
  members = members.with_record(*record);
  return store.commit({SetConfiguration{members}});
}

Result<OpenedLog> recover(runtime::Host& host, std::shared_ptr<Store> store, LogOptions& options,
                          std::size_t window_bytes, LogId log) {
  auto recovered = store->recover(window_bytes);
  if (!recovered) return std::move(recovered).error();
  const bool has_data = recovered->kept_from > Position(1) || !recovered->entries.empty();
  if (has_data && recovered->configuration.is_empty()) {
    return Error{Errc::conflict, options.directory +
                                     " holds an unfinished restore: repeat Log::restore, or delete "
                                     "the directory and the state"};
  }
  auto checked = check_membership(options, store->identity(), recovered->configuration);
  if (!checked) return std::move(checked).error();
  drop_stale_address(options.addresses, store->identity().member, options.listen,
                     recovered->configuration, host.logger());
  auto snapshots = recover_snapshots(host, options, store->identity(), log, *recovered);
  if (!snapshots) return std::move(snapshots).error();
  if (auto noted = update_record(*store, options, *recovered); !noted)
    return std::move(noted).error();
  return OpenedLog{std::move(store), *std::move(recovered), *std::move(snapshots)};
}

}  // namespace

Result<void> complete_options(LogOptions& options) {
  if (auto checked = complete_founding(options); !checked) return checked;
  if (auto checked = check_member_options(options); !checked) return checked;
  auto wrong = [](std::string what) { return Error{Errc::invalid_argument, std::move(what)}; };
  if (options.state != nullptr && options.state_machine != nullptr) {
    return wrong(
        "LogOptions has both state and state_machine; set one of them, and neither for a Registry "
        "or Node");
  }
  if (options.apply_on && options.state == nullptr) {
    return wrong(
        "apply_on needs LogOptions::state; a state_machine runs where the runtime delivers");
  }
  if (options.heartbeat_interval * 3 > options.election_timeout) {
    return wrong("election_timeout must be at least three heartbeat_intervals");
  }
  if (options.entry_size_max == 0 || options.entry_size_max > entry_size_limit) {
    return wrong("entry_size_max must be from 1 to " + std::to_string(entry_size_limit));
  }
  if (options.reserved_bytes != 0 && (options.reserved_bytes < reserved_bytes_min ||
                                      options.reserved_bytes > options.store_bytes_max)) {
    return wrong("the log's reserve (reserved_bytes) must be 0, or from 64 MiB to store_bytes_max");
  }
  if (options.reserved_bytes != 0 && options.store != StoreKind::journal) {
    return wrong("reserved_bytes needs StoreKind::journal");
  }
  if (options.state_stall_timeout <= Duration::zero()) {
    return wrong("state_stall_timeout is not positive; Duration::max() disables it");
  }
  if (options.heartbeat_interval <= Duration::zero()) {
    return wrong("heartbeat_interval is not positive");
  }
  return {};
}

Result<std::unique_ptr<Store>> open_store_of(runtime::Host& host, const LogOptions& options,
                                             bool may_create) {
  Identity identity{.cluster = options.cluster,
                    .member = options.self,
                    .incarnation = host.random_seed() | 1,
                    .content = options.content};
  if (!may_create) identity.incarnation = 0;
  if (Disks* disks = host.disks()) return disks->open_store(options.directory, identity);
  std::function<void(Callback)> prepare_on;
  if (host.lends_background()) {
    prepare_on = [&host](Callback step) { host.post_background(std::move(step)); };
  }
  return open_store(options.directory, identity, options.store, options.store_bytes_max,
                    std::move(prepare_on), options.reserved_bytes);
}

StateHome state_home_of(const LogOptions& options) {
  if (durable_state(options) != nullptr) return StateHome::elsewhere;
  return has_state(options) ? StateHome::snapshots : StateHome::none;
}

Result<OpenedLog> open_directory(runtime::Host& host, LogOptions& options) {
  if (auto checked = complete_options(options); !checked) return std::move(checked).error();
  if (!options.members.empty() && host.disks() == nullptr) {
    const FoundingNote note{options.directory, options.founding_note_directory, options.cluster,
                            options.self};
    if (auto is_first = note.check_absent(); !is_first) return std::move(is_first).error();
  }
  auto store = open_store_of(host, options, !options.members.empty() || !options.join.empty());
  if (!store) return std::move(store).error();
  return recover(host, *std::move(store), options, recover_window_bytes, LogId{});
}

Result<OpenedLog> recover_log(runtime::Host& host, std::shared_ptr<Store> store,
                              LogOptions& options, std::size_t window_bytes, LogId log) {
  if (auto checked = complete_options(options); !checked) return std::move(checked).error();
  if (options.reserved_bytes != 0) {
    return Error{Errc::invalid_argument, "reserved_bytes needs a log with a directory of its own"};
  }
  return recover(host, std::move(store), options, window_bytes, log);
}

}  // namespace cluster::replog
