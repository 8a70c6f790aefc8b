// Tests users' keys over real sockets and logs: three masters, and clients that are not members.
#include <future>

#include "tests/unit/node/three_masters.hpp"

using namespace cluster;
using Catch::Contains;
using registry::KeyAnswer;
using std::chrono::milliseconds;
using std::chrono::seconds;
using test::key_masters;
using test::key_patience;
using test::ThreeMasters;

namespace {

PutKey put(std::string key, std::string value, LeaseId lease = {}) {
  return {.key = std::move(key), .value = Bytes(std::move(value)), .lease = lease};
}

template <class T>
T value_of(Result<T> result) {
  if (!result) FAIL(result.error().message());
  return *std::move(result);
}

template <class T>
T get(Op<T> op) {
  return value_of(op.get());
}

}  // namespace

TEST_CASE("what one client puts through any master, another reads through any other",
          "[node][keys]") {
  ThreeMasters cluster;
  Registry one = cluster.keys(), two = cluster.keys();
  const Revision made = get(one.put("a", Bytes(std::string("\0\xff", 2))));
  const registry::KeyCommand read{.body = Transaction{.then = {ReadKeys{KeyRange::key("a"), {}}}}};
  for (std::size_t i = 0; i < key_masters; ++i) {
    auto answer = value_of(cluster.ask_at(i, read));
    const auto& range = std::get<RangeResult>(answer.results.at(0));
    REQUIRE(range.keys.size() == 1);
    CHECK(range.keys[0].value.view() == ByteView("\0\xff", 2));
    CHECK(range.keys[0].modified == made);
  }
  CHECK(get(two.get("a"))->modified == made);
}

TEST_CASE("a command of a session that is sent to every master is applied once", "[node][keys]") {
  ThreeMasters cluster;
  Registry keys = cluster.keys();
  const LeaseId session = get(keys.grant_lease(seconds(600))).id;
  const registry::KeyCommand command{.stamp = {session, 1, 1}, .body = put("a", "x")};
  const Revision first = value_of(cluster.ask_at(0, command)).revision;
  for (std::size_t i = 0; i < key_masters; ++i) {
    CHECK(value_of(cluster.ask_at(i, command)).revision == first);
  }
  CHECK(get(keys.get("a"))->version == 1);
}

TEST_CASE("the state's refusals are answers at once, and what is the leader's is not taken",
          "[node][keys]") {
  ThreeMasters cluster;
  Registry keys = cluster.keys();
  get(keys.set_namespace("small", {.keys = 1}));
  const KeyCallOptions small{.space = "small"};
  get(keys.put(put("a", "1"), small));
  auto refused = keys.put(put("b", "1"), small).get();
  REQUIRE_FALSE(refused);
  CHECK(refused.error().code == Errc::overloaded);
  CHECK_THAT(refused.error().context, Contains("may hold 1 keys"));
  CHECK(keys.range(KeyRange::all(), {}, {.space = "unknown"}).get().error().code ==
        Errc::not_found);

  const LeaseId lease = get(keys.grant_lease(seconds(600))).id;
  auto ended = cluster.ask_at(0, {.body = registry::ExpireLease{lease, 0}});
  REQUIRE_FALSE(ended);
  CHECK(ended.error().code == Errc::invalid_argument);
  CHECK(get(keys.keep_alive({lease})).empty());
  auto garbage = cluster.client()
                     .ask_at(cluster.endpoint(0), wire::AskKeys{Bytes("\1nonsense")}, key_patience)
                     .get();
  REQUIRE_FALSE(garbage);
  CHECK(garbage.error().code == Errc::unsupported);
  // The first size exceeds the limit of a request, and the second one that of an entry.
  for (std::size_t size : {std::size_t{5} << 20, std::size_t{2} << 20}) {
    CHECK(keys.put(put("large", std::string(size, 'x'))).get().error().code == Errc::too_large);
  }
}

TEST_CASE("a row of questions for changes tells each once, whoever answers them",
          "[node][keys][watch]") {
  ThreeMasters cluster;
  Registry keys = cluster.keys();
  Revision last;
  for (int i = 0; i < 6; ++i) last = get(keys.put(put("a", std::to_string(i))));
  registry::KeyWatchRequest question{.range = KeyRange::key("a"), .from = Revision(1)};
  std::string told;
  for (std::size_t i = 0; question.from <= last; ++i) {
    if (i == 3) cluster.stop(i % key_masters);  // The stopped master must not cause a gap.
    if (i % key_masters == 0 && i >= 3) continue;
    auto news = value_of(cluster.watch_at(i % key_masters, question, seconds(1)));
    for (const KeyEvent& event : news.batch.events) told += event.now.value.view();
    question.from = news.batch.upto.next();
    if (i < 3) last = get(keys.put(put("a", std::to_string(6 + i))));
  }
  CHECK(told == "012345678");
}

TEST_CASE("a question for changes ends in its time, and says how far it saw",
          "[node][keys][watch]") {
  ThreeMasters cluster;
  Registry keys = cluster.keys();
  Revision last;
  for (int i = 0; i < 3; ++i) last = get(keys.put(put("a", "x")));
  const registry::KeyWatchRequest quiet{.range = KeyRange::key("b"), .from = Revision(1)};
  for (std::size_t i = 0; i < key_masters; ++i) {
    // A member may be behind for a moment, but never reports more than it knows.
    auto next = quiet;
    while (next.from <= last) {
      auto batch = value_of(cluster.watch_at(i, next, milliseconds(1))).batch;
      CHECK(batch.events.empty());
      REQUIRE(batch.upto.next() >= next.from);
      next.from = std::max(next.from, batch.upto.next());
    }
    CHECK(next.from == last.next());
  }
  get(keys.compact(last));
  for (std::size_t i = 0; i < key_masters; ++i) {
    registry::KeyNews gone;  // The member may not know the change yet.
    while (!gone.end) gone = value_of(cluster.watch_at(i, quiet, milliseconds(1)));
    CHECK(gone.end->error.code == Errc::truncated);
    CHECK(gone.end->resume_from == last.next());
  }
}
