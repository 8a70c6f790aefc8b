// A sharded, replicated SQLite in a program that has its own Asio loop. Each shard is a log of a
// `LogHost` and a database file. docs/library/examples.md describes the commands on standard input.
// All processes need the same CLUSTER_SECRET.
//
//   sqlite_shards SELF PORT...     host number SELF of those ports; 0: a client
#include <fcntl.h>
#include <sqlite3.h>
#include <unistd.h>

#include <asio/bind_executor.hpp>
#include <asio/io_context.hpp>
#include <cluster/adapters/asio.hpp>
#include <cluster/log_client.hpp>
#include <cluster/log_host.hpp>
#include <cluster/secret.hpp>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <map>
#include <mutex>
#include <sstream>
#include <thread>

using namespace cluster;
using Connection = std::shared_ptr<sqlite3>;

// The statement is wrong, so it fails alike on every replica.
struct SqlError : std::runtime_error {
  using std::runtime_error::runtime_error;
};

Connection open_database(const std::string& path, int flags) {
  sqlite3* raw = nullptr;
  const int code = sqlite3_open_v2(path.c_str(), &raw, flags, nullptr);
  Connection db(raw, sqlite3_close);
  if (code != SQLITE_OK) throw std::runtime_error(path + ": " + sqlite3_errstr(code));
  sqlite3_busy_timeout(raw, 5000);
  return db;
}

// Runs statements with `blob` as their parameter, and returns all values, separated by spaces.
std::string run(const Connection& db, const std::string& sql, ByteView blob = "") {
  std::string values;
  for (const char* rest = sql.c_str(); *rest != '\0';) {
    sqlite3_stmt* statement = nullptr;
    int code = sqlite3_prepare_v2(db.get(), rest, -1, &statement, &rest);
    if (statement) sqlite3_bind_blob64(statement, 1, blob.data(), blob.size(), SQLITE_STATIC);
    while (statement && (code = sqlite3_step(statement)) == SQLITE_ROW) {
      for (int i = 0; i < sqlite3_column_count(statement); ++i) {
        const auto* value = static_cast<const char*>(sqlite3_column_blob(statement, i));
        if (!values.empty()) values += ' ';
        if (value) values.append(value, value + sqlite3_column_bytes(statement, i));
      }
    }
    const std::string message = sqlite3_errmsg(db.get());
    sqlite3_finalize(statement);
    for (int own : {SQLITE_ERROR, SQLITE_CONSTRAINT, SQLITE_MISMATCH, SQLITE_TOOBIG, SQLITE_AUTH}) {
      if (code == own) throw SqlError(message);
    }
    if (code != SQLITE_OK && code != SQLITE_DONE) throw std::runtime_error(message);
  }
  return values;
}

// Keeps users' statements away from the transaction and the checkpoint.
int authorize(void*, int action, const char* first, const char* second, const char*, const char*) {
  const auto is_ours = [](const char* name) { return name && ByteView(name) == "_checkpoint"; };
  const bool is_denied = action == SQLITE_TRANSACTION || action == SQLITE_SAVEPOINT ||
                         action == SQLITE_PRAGMA || action == SQLITE_ATTACH;
  return is_denied || is_ours(first) || is_ours(second) ? SQLITE_DENY : SQLITE_OK;
}

void sync_file(const std::string& path) {
  const int file = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  const bool is_synced = ::fsync(file) == 0;
  if (::close(file) != 0 || !is_synced) throw std::runtime_error("cannot sync " + path);
}

// An exception from these methods stops the replica.
class Database final : public DurableState {
 public:
  explicit Database(std::string path) : path_(std::move(path)) { open(); }

  Result<Bytes> apply(const Entry& entry) override {
    run(db_, sqlite3_get_autocommit(db_.get()) ? "BEGIN; SAVEPOINT one" : "SAVEPOINT one");
    try {
      sqlite3_set_authorizer(db_.get(), authorize, nullptr);
      Bytes result("ok " + run(db_, std::string(entry.data.view())));
      sqlite3_set_authorizer(db_.get(), nullptr, nullptr);
      run(db_, "RELEASE one");
      batch_.push_back(entry);
      return result;
    } catch (const SqlError& error) {
      sqlite3_set_authorizer(db_.get(), nullptr, nullptr);
      if (!sqlite3_get_autocommit(db_.get())) {
        run(db_, "ROLLBACK TO one; RELEASE one");
      } else {  // "OR ROLLBACK" has undone the whole batch.
        for (const Entry& undone : std::exchange(batch_, {})) apply(undone).value();
      }
      return Bytes(std::string("error ") + error.what());
    }
  }
  Result<void> commit(const StateCheckpoint& at) override {
    const std::string end = std::to_string(at.applied_end.value());
    run(db_, "UPDATE _checkpoint SET log_state = ?, applied_end = " + end, at.log_state.view());
    if (!sqlite3_get_autocommit(db_.get())) run(db_, "COMMIT");
    batch_.clear();
    return {};
  }
  Result<StateCheckpoint> checkpoint() override {
    return StateCheckpoint{Position(std::stoull(run(db_, "SELECT applied_end FROM _checkpoint"))),
                           Bytes(run(db_, "SELECT log_state FROM _checkpoint"))};
  }
  Result<void> sync() override {  // One synchronous write makes the earlier ones durable.
    run(db_, "PRAGMA synchronous = FULL; PRAGMA user_version = 1; PRAGMA synchronous = NORMAL");
    return {};
  }

  // A reader that begins with an empty WAL keeps the database file unchanged until it ends.
  Result<SnapshotJob> begin_snapshot() override {
    const std::lock_guard lock(readers_);
    if (run(db_, "PRAGMA wal_checkpoint(TRUNCATE)")[0] != '0') return Error{Errc::failed, "busy"};
    const Connection reader = open_database(path_, SQLITE_OPEN_READONLY);
    run(reader, "BEGIN; SELECT 1 FROM _checkpoint");
    auto file = std::make_shared<std::ifstream>(path_, std::ios::binary);
    return SnapshotJob([reader, file](SnapshotWriter& to) -> Result<void> {
      for (std::string part(1 << 20, '\0'); file->read(part.data(), 1 << 20).gcount() > 0;) {
        to.write(ByteView(part.data(), static_cast<std::size_t>(file->gcount()))).value();
      }
      return file->eof() ? Result<void>{} : Error{Errc::storage, "cannot read the database"};
    });
  }
  Result<void> restore(SnapshotReader& from) override {
    std::ofstream file(path_ + ".new", std::ios::binary);
    for (Bytes part; !(part = from.read(1 << 20).value()).empty();) file << part.view();
    if (!file.flush()) return Error{Errc::storage, "cannot write " + path_ + ".new"};
    sync_file(path_ + ".new");
    const std::lock_guard lock(readers_);
    db_.reset();
    for (const char* suffix : {"-wal", "-shm"}) std::filesystem::remove(path_ + suffix);
    std::filesystem::rename(path_ + ".new", path_);
    sync_file(".");
    open();
    return {};
  }

  std::string query(const std::string& sql) {
    const std::lock_guard lock(readers_);
    return run(open_database(path_, SQLITE_OPEN_READONLY), sql);
  }

 private:
  void open() {
    db_ = open_database(path_, SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE);
    run(db_, "PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL");
    run(db_, "CREATE TABLE IF NOT EXISTS _checkpoint AS SELECT 0 AS applied_end, '' AS log_state");
  }

  const std::string path_;
  std::mutex readers_;
  Connection db_;
  std::vector<Entry> batch_;  // The commands of the open transaction.
};

class Server {
 public:
  Server(NodeId self, std::vector<Endpoint> hosts) : hosts_(std::move(hosts)) {
    if (!self) return;
    name_ = "sqlite." + std::to_string(self.value());
    host_.emplace(LogHost::open(runtime_, {name_, cluster_, self, endpoint(self)}).value());
    for (const LogId shard : host_->logs()) open(shard, {});
  }

  Op<Bytes> write(LogId shard, const std::string& sql) {
    if (shards_.contains(shard)) return shards_.at(shard).log.propose(Bytes(sql), patient_);
    if (!clients_.contains(shard)) {
      const LogClientOptions options{.cluster = cluster_, .members = hosts_, .log = shard};
      clients_.emplace(shard, LogClient::open(runtime_, options).value());
    }
    return clients_.at(shard).propose(Bytes(sql), patient_);
  }

  std::string manage(const std::string& verb, LogId shard, const std::string& rest) {
    if (!host_) throw std::runtime_error("a client can only write");
    std::vector<Peer> named;
    std::istringstream words(rest);
    for (std::uint64_t id = 0; words >> id;) named.push_back({NodeId(id), endpoint(NodeId(id))});
    if (verb == "create") return open(shard, {.members = named}), "";
    if (verb == "join") return open(shard, {.join = rest}), "";
    if (!shards_.contains(shard)) throw std::runtime_error("this host does not have the shard");
    auto& [database, log] = shards_.at(shard);
    if (verb == "read") return log.read_barrier(patient_).get().value(), database->query(rest);
    if (verb == "leader") return std::to_string(log.leadership().leader.value());
    if (verb == "add" && named.size() == 1) {
      const AddMember newcomer{.endpoint = named[0].endpoint, .host = named[0].id};
      return to_string(log.add_member(newcomer).get().value());
    }
    if (verb == "replace" && named.size() == 2) {
      return log.replace_member(named[0].id, named[1].id, patient_).get().value(), "";
    }
    if (verb != "drop") throw std::runtime_error("unknown command; see docs/library/examples.md");
    shards_.erase(shard);
    host_->remove_log(shard).value();
    std::filesystem::remove(path(shard));
    return "";
  }

 private:
  struct Shard {
    std::unique_ptr<Database> database;
    Log log;
  };

  Endpoint endpoint(NodeId host) const { return hosts_.at(host.value() - 1); }
  std::string path(LogId id) const { return name_ + "." + std::to_string(id.value()) + ".db"; }
  void open(LogId shard, LogOptions options) {
    auto database = std::make_unique<Database>(path(shard));
    options.state = database.get();
    options.serve_clients = true;
    shards_.emplace(shard, Shard{std::move(database), host_->open_log(shard, options).value()});
  }

  const ClusterUid cluster_{48};
  const CallOptions patient_{.timeout = std::chrono::seconds(100)};
  const std::vector<Endpoint> hosts_;
  std::string name_;
  const Tls tls_ = tls_from_secret(secret_from_environment()).value();
  Runtime runtime_ = Runtime::threads({.security = tls_});
  std::optional<LogHost> host_;
  std::map<LogId, Shard> shards_;
  std::map<LogId, LogClient> clients_;
};

int main(int argc, char** argv) try {
  if (argc < 3) return std::cerr << "usage: sqlite_shards SELF PORT...\n", 2;
  std::vector<Endpoint> hosts;
  for (int i = 2; i < argc; ++i) {
    hosts.push_back({"127.0.0.1", static_cast<std::uint16_t>(std::stoul(argv[i]))});
  }
  Server server(NodeId(std::stoul(argv[1])), hosts);
  asio::io_context io;
  std::jthread loop;
  const auto work = asio::make_work_guard(io);
  loop = std::jthread([&io] { io.run(); });
  auto print = asio::bind_executor(io, [](const Result<Bytes>& result) {
    std::cout << (result ? result->view() : "error " + result.error().message()) << std::endl;
  });
  for (std::string line; std::getline(std::cin, line);) {
    std::istringstream words(line);
    std::string verb, rest;
    std::uint64_t shard = 0;
    std::getline(words >> verb >> shard >> std::ws, rest);
    try {  // Writes overlap; the other commands block.
      async_wait(verb == "write"
                     ? server.write(LogId(shard), rest)
                     : Op<Bytes>::ready(Bytes("ok " + server.manage(verb, LogId(shard), rest))),
                 print);
    } catch (const std::exception& error) {
      async_wait(Op<Bytes>::ready(Bytes(std::string("error ") + error.what())), print);
    }
  }
} catch (const std::exception& error) {
  return std::cerr << error.what() << "\n", 1;
}
