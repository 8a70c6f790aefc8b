// Makes an existing server highly available: Debian's redis-server, without changes to it.
//
// redis appends each change to a file and answers the client when the file is synced. This library
// is loaded into redis (LD_PRELOAD) and replaces the sync: fdatasync returns once a majority of the
// copies has the change. redis starts only on the copy that leads, with the changes of all earlier
// leaders, and waits on the others. So no answered change is lost, whichever copy is killed. Run
// three copies, each in its own folder and with the same CLUSTER_SECRET, and restart them when they
// end:
//
//   SELF=1 MEMBERS="7001 7002 7003" LD_PRELOAD=libexisting_server.so
//       redis-server --port 6379 --appendonly yes --appendfsync always
#include <dlfcn.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <cluster/log.hpp>
#include <cluster/secret.hpp>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <optional>
#include <sstream>
#include <utility>

namespace fs = std::filesystem;

// Keeps all changes, on every copy, in a file from which redis can start.
class History final : public cluster::StateMachine {
 public:
  History() { std::ofstream(file, std::ios::trunc); }  // The log delivers the changes again.

  const fs::path file = fs::absolute("history.aof");

 private:
  void apply(const std::vector<cluster::Entry>& entries) override {
    std::ofstream to(file, std::ios::app);
    for (auto& entry : entries) to << entry.data.view();
    if (!to.flush()) std::abort();  // The disk is full. A copy that lacks changes must not lead.
  }
  // A second redis condenses the changes so far into a snapshot. The next call replaces the changes
  // by it.
  cluster::Result<cluster::SnapshotJob> begin_snapshot() override {
    if (end_ != 0 && fs::exists("snapshot/dump.rdb")) {
      run("tail -c +" + std::to_string(end_ + 1) +
          " history.aof >>snapshot/dump.rdb && mv snapshot/dump.rdb history.aof");
    }
    end_ = fs::file_size(file);
    const std::string command =
        "rm -rf snapshot; mkdir snapshot; cd snapshot; head -c " + std::to_string(end_) +
        " ../history.aof >appendonly.aof;"
        "redis-server --port 0 --unixsocket s --appendonly yes >log & "
        "while kill -0 $! $PPID && ! redis-cli -e -s s save; do sleep 0.1; done >>log 2>&1;"
        "kill -9 $!";
    return cluster::SnapshotJob([command](cluster::SnapshotWriter& to) -> cluster::Result<void> {
      run(command);
      std::ifstream from("snapshot/dump.rdb");
      if (!from) return cluster::Error{cluster::Errc::failed, "no snapshot: see snapshot/log"};
      for (char part[65536]; from.read(part, sizeof part), from.gcount() > 0;) {
        auto written = to.write({part, static_cast<std::size_t>(from.gcount())});
        if (!written) return written;
      }
      return {};
    });
  }
  cluster::Result<void> restore(cluster::SnapshotReader& from) override {
    end_ = 0;
    std::ofstream to(file, std::ios::trunc);
    for (;;) {
      auto part = from.read(65536);
      if (!part) return std::move(part).error();
      if (part->empty()) break;
      to << part->view();
    }
    if (to.flush()) return {};
    return cluster::Error{cluster::Errc::storage, "cannot write " + file.string()};
  }
  static void run(const std::string& command) { (void)std::system(command.c_str()); }

  std::uintmax_t end_ = 0;  // The size of the changes in the newest snapshot.
};

std::optional<cluster::Log::Writer> writer;

void wait_until_leading() {
  ::unsetenv("LD_PRELOAD");  // The redis that makes snapshots must not load this library.
  static History history;
  cluster::LogOptions options;
  options.directory = fs::absolute("log");
  options.cluster = cluster::ClusterUid(45);
  options.self = cluster::NodeId(std::stoul(std::getenv("SELF")));
  options.state_machine = &history;
  options.entry_size_max = 16 << 20;  // Everything that redis appends before a sync is one entry.
  std::istringstream members(std::getenv("MEMBERS"));
  for (std::uint16_t port = 0; members >> port;) {
    options.members.push_back({cluster::NodeId(options.members.size() + 1), {"127.0.0.1", port}});
  }
  auto tls = cluster::tls_from_secret(cluster::secret_from_environment()).value();
  static cluster::Runtime runtime = cluster::Runtime::threads({.security = tls});
  static cluster::Log log = cluster::Log::open(runtime, options).value();
  static std::atomic<std::uint64_t> term = 0;  // The term in which this copy leads.
  log.watch_leadership([](const cluster::Leadership& now) {
    const bool is_over = term != 0 && !(now.is_self && now.term == term);
    if (is_over) ::_exit(1);  // The answers of this redis might be outdated.
    if (now.is_self) term = now.term;
    term.notify_all();
  });
  term.wait(0);
  writer = log.current_writer().value();
  log.read_barrier().get().value();
  fs::remove_all("appendonlydir");
  fs::copy_file(history.file, "appendonly.aof", fs::copy_options::overwrite_existing);
}

// Replaces the C library's function. redis calls it after it has appended changes and before it
// answers.
extern "C" int fdatasync(int descriptor) {
  static fs::path file;
  static std::streamoff known = 0;
  std::error_code none;
  fs::path synced = fs::read_symlink("/proc/self/fd/" + std::to_string(descriptor), none);
  if (!synced.native().ends_with(".incr.aof")) {
    return static_cast<int>(::syscall(SYS_fdatasync, descriptor));
  }
  if (synced != std::exchange(file, synced)) known = 0;
  std::ifstream from(file);
  from.seekg(known);
  std::string news(std::istreambuf_iterator<char>(from), {});
  known += static_cast<std::streamoff>(news.size());
  if (news.empty() || writer->append(cluster::Bytes(std::move(news))).get()) return 0;
  errno = EIO;  // redis ends by it.
  return -1;
}

// Replaces the function that calls a program's `main`.
extern "C" int __libc_start_main(int (*main)(int, char**, char**), int argc, char** argv,
                                 void (*init)(), void (*fini)(), void (*loader_fini)(),
                                 void* stack_end) {
  wait_until_leading();
  auto start =
      reinterpret_cast<decltype(&__libc_start_main)>(::dlsym(RTLD_NEXT, "__libc_start_main"));
  return start(main, argc, argv, init, fini, loader_fini, stack_end);
}
