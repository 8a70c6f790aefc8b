// Tests that `follow` and `entries` never skip an entry.
#include <future>
#include <vector>

#include "tests/unit/embedding/fixtures.hpp"

namespace cluster::embedding_test {
namespace {

// Returns the position of the only entry that is kept.
Position append_and_truncate(Log& log) {
  const auto at = log.append(std::vector<Bytes>(10, Bytes("x")), patient).get().value();
  REQUIRE(log.truncate(at.back(), patient).get());
  REQUIRE(eventually([&] { return log.range().first == at.back(); }));
  return at.back();
}

}  // namespace

TEST_CASE("an observer ends with a warning when its next entries are truncated", "[embedding]") {
  struct Sink final : LogSink {
    void write(const LogLine& line) override {
      ends += line.event.starts_with("an observer") ? 1 : 0;
    }
    std::atomic<int> ends = 0;
  } sink;
  std::atomic<std::size_t> seen = 0;
  std::atomic<std::size_t> kept = 0;
  testing::LocalCluster place(1);
  const auto runtime = start_runtime({.log_sink = &sink, .log_level = LogLevel::warning});
  const auto log = share(Log::open(*runtime, place.log_options(0)));
  std::promise<void> truncated;
  const auto observer = [&seen, busy = truncated.get_future().share()](const auto& entries) {
    seen += entries.size();
    busy.wait();
  };
  log->follow(Position(1), observer);
  const Position first = log->append(Bytes("first"), patient).get().value();
  REQUIRE(eventually([&] { return seen == 1; }));

  append_and_truncate(*log);
  truncated.set_value();
  log->follow(first.next(), observer);

  CHECK(eventually([&] { return sink.ends == 2; }));
  log->follow(Position(1), [&](const auto& entries) { kept += entries.size(); });
  REQUIRE(log->append(Bytes("last"), patient).get());
  CHECK(eventually([&] { return kept == 2; }));
  CHECK(seen == 1);
}

TEST_CASE("a reader of entries gets each one, or the reason why not", "[embedding]") {
  testing::LocalCluster place(1);
  auto log = share(Log::open(place.runtime(0), place.log_options(0)));
  auto entries = log->entries(Position(1));
  CHECK(fails_with(entries.next({.timeout = std::chrono::milliseconds(1)}).get(), Errc::timed_out));
  std::stop_source stop;
  auto cancelled = entries.next({.cancel = stop.get_token()});
  CHECK(fails_with(entries.next().get(), Errc::invalid_argument));
  stop.request_stop();
  CHECK(fails_with(cancelled.get(), Errc::cancelled));

  auto waiting = entries.next();
  const Position first = log->append(Bytes("first"), patient).get().value();
  CHECK(waiting.get().value().at(0).position == first);

  const Position kept = append_and_truncate(*log);
  CHECK(fails_with(entries.next().get(), Errc::truncated));
  CHECK(fails_with(entries.next().get(), Errc::truncated));
  entries = log->entries(kept);
  CHECK(entries.next().get().value().at(0).position == kept);

  waiting = entries.next();
  entries = log->entries(kept.next());
  CHECK(fails_with(waiting.get(), Errc::closed));
  waiting = entries.next();
  log.reset();
  CHECK(fails_with(waiting.get(), Errc::closed));
}

TEST_CASE("a log with a state refuses readers of entries", "[embedding]") {
  testing::LocalCluster place(1);
  CountingState state;
  LogOptions options = place.log_options(0);
  options.state = &state;
  const auto log = share(Log::open(place.runtime(0), options));

  CHECK(fails_with(log->entries(Position(1)).next().get(), Errc::unsupported));
}

}  // namespace cluster::embedding_test
