// Measures the time that a member needs to restore its state after a restart, and a plain
// sequential read of the same files in the same run.
//
//   restart_bench [DIR] [SHAPE ...]
//   restart_bench DIR --state MIB    (see restart/state_size.hpp)
//
// A shape is ENTRIESxBYTES or ENTRIESxBYTESxBATCH: the number of entries, their size, and the
// number of entries appended together. The defaults are the largest logs that the default
// `SnapshotPolicy` allows before the first snapshot, by disk space, by data and by number. The
// files are dropped from the page cache before each measurement. It prints one JSON line for each
// shape, with the medians and their ratio.
#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "bench/restart/state_size.hpp"
#include "bench/restart/support.hpp"
#include "bench/run_directory.hpp"
#include "cluster/log.hpp"
#include "cluster/runtime.hpp"

namespace {

using namespace cluster;
using namespace bench;

constexpr int rounds = 5;

struct Shape {
  std::uint64_t entries = 0;
  std::size_t bytes = 0;
  std::size_t batch = 1;
};

double seconds_of(const std::function<void()>& work) {
  auto begin = Clock::now();
  work();
  return std::chrono::duration<double>(Clock::now() - begin).count();
}

// Its state is the number of entries that it has seen.
class Counter final : public StateMachine {
 public:
  void apply(const std::vector<Entry>& entries) override { count += entries.size(); }
  Result<SnapshotJob> begin_snapshot() override {
    return SnapshotJob(
        [text = std::to_string(count)](SnapshotWriter& to) { return to.write(text); });
  }
  Result<void> restore(SnapshotReader& from) override {
    auto text = from.read(100);
    if (!text) return std::move(text).error();
    count = std::strtoull(std::string(text->view()).c_str(), nullptr, 10);
    return {};
  }
  std::uint64_t count = 0;
};

Log open_log(Runtime& runtime, const std::string& directory, Counter& counter) {
  LogOptions options = lone_member(directory);
  options.state_machine = &counter;
  return must(Log::open(runtime, std::move(options)));
}

void fill(Log& log, const Shape& shape) {
  const Bytes data(std::string(shape.bytes, 'x'));
  for (std::uint64_t done = 0; done < shape.entries; done += shape.batch) {
    must(log.append(std::vector<Bytes>(shape.batch, data)).get());
  }
}

std::uint64_t read_all(const std::string& directory) {
  std::vector<char> buffer(1 << 20);
  std::uint64_t bytes = 0;
  for (const std::string& path : files_of(directory)) {
    int file = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
    if (file < 0) fail("cannot read " + path);
    for (ssize_t got; (got = ::read(file, buffer.data(), buffer.size())) > 0;) {
      bytes += static_cast<std::uint64_t>(got);
    }
    ::close(file);
  }
  return bytes;
}

void measure(const std::string& directory, const Shape& shape) {
  Runtime runtime = Runtime::threads({.security = Insecure{}});
  std::uint64_t seen = 0;
  {
    Counter counter;
    Log log = open_log(runtime, directory, counter);
    fill(log, shape);
    must(log.read_barrier().get());
    seen = counter.count;
  }
  std::vector<double> reads;
  std::vector<double> restarts;
  std::uint64_t bytes = 0;
  for (int round = 0; round < rounds; ++round) {
    forget_cached(directory);
    reads.push_back(seconds_of([&] { bytes = read_all(directory); }));
    forget_cached(directory);
    Counter counter;
    std::optional<Log> log;
    restarts.push_back(seconds_of([&] {
      log.emplace(open_log(runtime, directory, counter));
      must(log->read_barrier().get());
    }));
    if (counter.count != seen) fail("the state is another one after the restart");
  }
  std::printf(
      "{\"bench\":\"restart\",\"entries\":%llu,\"bytes\":%zu,\"batch\":%zu,\"disk_mb\":%.0f,"
      "\"restart_s\":%.3f,\"plain_read_s\":%.3f,\"ratio\":%.2f}\n",
      static_cast<unsigned long long>(shape.entries), shape.bytes, shape.batch,
      static_cast<double>(bytes) / 1e6, median(restarts), median(reads),
      median(restarts) / median(reads));
  std::fflush(stdout);
}

Shape shape_of(const char* text) {
  unsigned long long entries = 0;
  Shape shape;
  int fields = std::sscanf(text, "%llux%zux%zu", &entries, &shape.bytes, &shape.batch);
  if (fields < 2 || entries == 0 || shape.batch == 0) fail(std::string("no shape: ") + text);
  shape.entries = entries;
  return shape;
}

}  // namespace

int main(int argc, char** argv) {
  const std::string folder =
      bench::make_run_directory(argc > 1 ? argv[1] : "/tmp", "restart_bench");
  if (argc == 4 && std::string(argv[2]) == "--state") {
    const auto mebibytes = std::strtoull(argv[3], nullptr, 10);
    if (mebibytes == 0) fail(std::string("--state takes a number of MiB, not ") + argv[3]);
    measure_durable_restart(folder, mebibytes);
    measure_snapshots(folder, mebibytes);
    std::filesystem::remove_all(folder);
    return 0;
  }
  std::vector<Shape> shapes;
  for (int i = 2; i < argc; ++i) shapes.push_back(shape_of(argv[i]));
  if (shapes.empty()) shapes = {{16'000, 100, 1}, {60, 1'000'000, 1}, {999'000, 1, 1000}};
  for (const Shape& shape : shapes) {
    measure(folder + "/log", shape);
    std::filesystem::remove_all(folder + "/log");
  }
  std::filesystem::remove_all(folder);
  return 0;
}
