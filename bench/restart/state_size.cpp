#include "bench/restart/state_size.hpp"

#include <lmdb.h>

#include <array>
#include <atomic>
#include <cinttypes>
#include <utility>

#include "bench/restart/support.hpp"

namespace bench {
namespace {

using namespace cluster;

constexpr std::size_t row_bytes = 16 << 10;

void check_lmdb(int code) {
  if (code != 0) fail(mdb_strerror(code));
}

Error never_needed() { return {Errc::unsupported, "this benchmark does not transfer its state"}; }

// Keeps each command in LMDB, under its position.
class RowsOnDisk final : public DurableState {
 public:
  explicit RowsOnDisk(const std::string& directory) {
    std::filesystem::create_directories(directory);
    check_lmdb(mdb_env_create(&environment_));
    check_lmdb(mdb_env_set_mapsize(environment_, std::size_t{64} << 30));
    // A transaction may move between workers, so it must not hold LMDB's lock.
    check_lmdb(mdb_env_open(environment_, directory.c_str(),
                            MDB_NOMETASYNC | MDB_NOLOCK | MDB_NORDAHEAD, 0600));
    check_lmdb(mdb_dbi_open(transaction(), nullptr, 0, &table_));
  }
  ~RowsOnDisk() override {
    mdb_txn_abort(transaction_);
    mdb_env_close(environment_);
  }

  Result<Bytes> apply(const Entry& entry) override {
    put(std::to_string(entry.position.value()), entry.data.view());
    return Bytes();
  }
  Result<StateCheckpoint> checkpoint() override {
    return StateCheckpoint{Position(std::stoull("0" + get("end"))), Bytes(get("log"))};
  }
  Result<void> commit(const StateCheckpoint& reached) override {
    put("end", std::to_string(reached.applied_end.value()));
    put("log", reached.log_state.view());
    check_lmdb(mdb_txn_commit(std::exchange(transaction_, nullptr)));
    return {};
  }
  Result<void> sync() override {
    check_lmdb(mdb_env_sync(environment_, 1));
    return {};
  }
  Result<SnapshotJob> begin_snapshot() override { return never_needed(); }
  Result<void> restore(SnapshotReader&) override { return never_needed(); }

 private:
  MDB_txn* transaction() {
    if (transaction_ == nullptr) check_lmdb(mdb_txn_begin(environment_, nullptr, 0, &transaction_));
    return transaction_;
  }
  void put(std::string name, ByteView data) {
    MDB_val key{name.size(), name.data()};
    MDB_val value{data.size(), const_cast<char*>(data.data())};
    check_lmdb(mdb_put(transaction(), table_, &key, &value, 0));
  }
  std::string get(std::string name) {
    MDB_val key{name.size(), name.data()};
    MDB_val value{};
    const int code = mdb_get(transaction(), table_, &key, &value);
    if (code == MDB_NOTFOUND) return {};
    check_lmdb(code);
    return {static_cast<const char*>(value.mv_data), value.mv_size};
  }

  MDB_env* environment_ = nullptr;
  MDB_txn* transaction_ = nullptr;
  MDB_dbi table_ = 0;
};

class RowsInMemory final : public ReplicatedState {
 public:
  Result<Bytes> apply(const Entry& entry) override {
    rows_.push_back(entry.data);
    return Bytes();
  }
  Result<SnapshotJob> begin_snapshot() override {
    snapshot_bytes +=
        rows_.size() * row_bytes;  // Also counts one that the end of the run cuts off.
    return SnapshotJob([rows = rows_](SnapshotWriter& to) -> Result<void> {
      for (const Bytes& row : rows) {
        if (auto written = to.write(row.view()); !written) return written;
      }
      return {};
    });
  }
  Result<void> restore(SnapshotReader&) override { return never_needed(); }

  std::atomic<std::uint64_t> snapshot_bytes = 0;

 private:
  std::vector<Bytes> rows_;
};

Log open_with(Runtime& runtime, const std::string& directory, ReplicatedState& state) {
  LogOptions options = lone_member(directory + "/log");
  options.state = &state;
  return must(Log::open(runtime, std::move(options)));
}

void load_rows(Log log, std::uint64_t mebibytes) {
  const Bytes row(std::string(row_bytes, 'x'));
  for (std::uint64_t done = 0; done < mebibytes; ++done) {
    std::vector<Op<Bytes>> open;
    while (open.size() < (1 << 20) / row_bytes) open.push_back(log.propose(row));
    for (Op<Bytes>& proposal : open) must(proposal.get());
  }
}

double restart_ms(Runtime& runtime, const std::string& directory) {
  forget_cached(directory);
  const auto begin = Clock::now();
  RowsOnDisk state(directory);
  Log log = open_with(runtime, directory, state);
  must(log.read_barrier().get());
  return micros(Clock::now() - begin) / 1e3;
}

}  // namespace

void measure_durable_restart(const std::string& folder, std::uint64_t mebibytes) {
  Runtime runtime = Runtime::threads({.security = Insecure{}});
  struct Size {
    const char* name;
    std::uint64_t mebibytes;
    std::vector<double> times{};
  };
  std::array sizes{Size{"large", mebibytes}, Size{"small", 1}};
  for (const Size& size : sizes) {
    RowsOnDisk state(folder + "/" + size.name);
    load_rows(open_with(runtime, folder + "/" + size.name, state), size.mebibytes);
  }
  for (int round = 0; round < 9; ++round) {
    for (Size& size : sizes) size.times.push_back(restart_ms(runtime, folder + "/" + size.name));
  }
  for (const Size& size : sizes) {
    std::printf("{\"bench\":\"%s_restart\",\"mib\":%" PRIu64
                ",\"ms\":%.2f,\"ms_min\":%.2f,\"ms_max\":%.2f}\n",
                size.name, size.mebibytes, median(size.times), std::ranges::min(size.times),
                std::ranges::max(size.times));
  }
}

void measure_snapshots(const std::string& folder, std::uint64_t mebibytes) {
  Runtime runtime = Runtime::threads({.security = Insecure{}});
  RowsInMemory state;
  load_rows(open_with(runtime, folder, state), mebibytes);
  std::printf("{\"bench\":\"snapshots\",\"mib\":%" PRIu64 ",\"snapshot_mib\":%" PRIu64 "}\n",
              mebibytes, state.snapshot_bytes >> 20);
}

}  // namespace bench
