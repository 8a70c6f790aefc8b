// Tests that the library's open files and threads are bounded.
#include <algorithm>
#include <future>
#include <vector>

#include "replog/journal/journal_store.hpp"
#include "replog/journal/open_files.hpp"
#include "runtime/host.hpp"
#include "runtime/net/threads/worker_pool.hpp"
#include "tests/unit/embedding/fixtures.hpp"

namespace cluster::embedding_test {

TEST_CASE("a journal of many segments keeps few files open", "[embedding]") {
  constexpr std::uint64_t count = 60;
  testing::LocalCluster place(1);
  const std::string path = place.log_options(0).directory;
  const auto open = [&] {
    const replog::Identity identity{
        .cluster = ClusterUid(1), .member = NodeId(1), .incarnation = 1};
    auto directory = replog::Directory::open(path, identity, replog::shared_journal).value();
    return replog::open_journal_store(std::move(directory),
                                      {.segment_bytes = 64 << 10, .has_thread = false})
        .value();
  };
  const auto limit =
      count_files("/proc/self/fd") + 2 * std::ptrdiff_t{replog::journal::open_files_max} + 2;
  auto store = open();
  std::vector<replog::LogEntry> written(count);
  for (std::uint64_t i = 0; i < count; ++i) {
    written[i].position = Position(i + 1);
    written[i].value.kind = replog::Kind::data;
    written[i].value.data = Bytes(std::string(40 << 10, static_cast<char>(i)));
    REQUIRE(store->commit({replog::PutEntry{written[i]}}));
  }
  REQUIRE(count_files(path.c_str()) >= std::ptrdiff_t{count});

  for (int start = 0; start < 2; ++start) {
    CHECK((store->read(Position(1), Position(count + 1), 1 << 30).value().entries == written));
    CHECK(store->check(Position(1), Position(count + 1), 1 << 30).value().damaged.empty());
    CHECK(count_files("/proc/self/fd") <= limit);
    store.reset();
    store = open();
  }
}

TEST_CASE("a blocked work queue delays no other, within the limit of workers", "[embedding]") {
  const auto kind = GENERATE(runtime::WorkKind::apply, runtime::WorkKind::background);
  std::vector<std::vector<int>> ran(20);
  std::atomic<int> done = 0;
  const auto runtime = start_runtime({.workers_max = 3});
  const auto threads = count_threads();
  std::promise<void> release;
  runtime->host().make_queue(kind)->post([blocked = release.get_future()] { blocked.wait(); });

  for (auto& own : ran) {
    const auto queue = runtime->host().make_queue(kind);
    for (int i = 0; i < 500; ++i)
      queue->post([&own, &done, i] {
        own.push_back(i);
        ++done;
      });
  }

  REQUIRE(eventually([&] { return done == 20 * 500; }));
  CHECK(count_threads() <= threads + 3);
  for (const auto& own : ran) CHECK(std::is_sorted(own.begin(), own.end()));
}

TEST_CASE("a work queue that never runs empty shares the only worker", "[embedding]") {
  std::atomic<bool> other_ran = false;
  std::function<void()> again;
  const auto runtime = start_runtime({.workers_max = 0});
  again = [&, busy = runtime->host().make_queue(runtime::WorkKind::apply)] {
    if (!other_ran) busy->post(again);
  };
  again();

  runtime->host().make_queue(runtime::WorkKind::apply)->post([&] { other_ran = true; });

  CHECK(eventually([&] { return other_ran.load(); }));
}

TEST_CASE("workers end when idle, and start again", "[embedding]") {
  std::thread([] {}).join();  // A sanitizer starts its own thread with the first one.
  const auto threads = count_threads();
  std::atomic<int> ran = 0;
  net::WorkerPool pool("test", 4, std::chrono::milliseconds(1));
  for (int round = 1; round <= 10; ++round) {
    for (int i = 0; i < 10; ++i) pool.execute([&] { ++ran; });
    REQUIRE(eventually([&] { return ran == 10 * round && count_threads() <= threads; }));
  }
}

}  // namespace cluster::embedding_test
