// Tests the rules and the bounds of the session table.
#include "replog/sessions/session_table.hpp"

#include <deque>
#include <map>

#include "base/random.hpp"
#include "tests/catch.hpp"

using namespace cluster;
using namespace cluster::replog;

namespace {

struct MapOfSessions final : SessionStore {
  Result<void> put_session(ByteView key, ByteView value) override {
    records.erase(std::string(key));
    if (!value.empty()) records.emplace(key, Bytes(value));
    return {};
  }
  Result<std::vector<SessionRecord>> load_sessions() override {
    std::vector<SessionRecord> all;
    for (const auto& [key, value] : records) all.push_back({Bytes(ByteView(key)), value});
    return all;
  }

  std::map<std::string, Bytes> records{{"left over", Bytes("x")}};
};

// Stores and reloads the table after every entry. A command's result is the command.
struct ReloadedTable final : ReplicatedState {
  explicit ReloadedTable(SessionLimits given = {}) : limits(given), table(given) {}

  Result<Bytes> apply(const Entry& entry) override {
    applied += entry.data.view();
    return entry.data;
  }
  Result<SnapshotJob> begin_snapshot() override { return Error{Errc::unsupported, "unused"}; }
  Result<void> restore(SnapshotReader&) override { return {}; }

  ProposalOutcome put(const SessionEntry& entry) {
    ByteWriter out;
    write_session_entry(entry, out);
    last = last.next();
    ProposalOutcome outcome = table.apply({last, Bytes(out.take())}, *this).value();
    const Bytes whole = table.encode();
    REQUIRE(SessionTable::decode(whole.view(), limits).value().encode() == whole);
    table = SessionTable::decode(table.save(store).value().view(), limits, &store).value();
    REQUIRE(table.encode() == whole);
    return outcome;
  }
  std::uint64_t open() { return put({.session = 1000}).number; }
  ProposalOutcome run(std::uint64_t session, std::uint64_t sequence, ByteView text) {
    return put(
        {.verb = SessionVerb::command, .session = session, .sequence = sequence, .command = text});
  }

  SessionLimits limits;
  SessionTable table;
  MapOfSessions store;
  Position last;
  std::string applied;
};

}  // namespace

TEST_CASE("a session applies each command once and in order", "[replog][sessions]") {
  ReloadedTable log;
  const auto session = log.open();

  CHECK(log.run(session, 1, "b").status == ProposalStatus::early);
  CHECK(log.run(session, 0, "a").result == Bytes("a"));
  CHECK(log.run(session, 1, "b").result == Bytes("b"));
  CHECK(log.run(session, 0, "a").result == Bytes("a"));

  log.put({.verb = SessionVerb::acknowledge, .session = session, .awaited = 3, .sequence = 3});
  CHECK(log.table.result_bytes() == 0);
  log.run(session, 2, "abandoned");
  log.run(session, 3, "d");
  CHECK(log.applied == "abd");
}

TEST_CASE("kept results stay the same while their buffer is compacted", "[replog][sessions]") {
  const std::uint64_t seed = GENERATE(1u, 2u, 3u);
  CAPTURE(seed);
  Random random(seed);
  KeptResults results;
  std::deque<std::optional<std::string>> expected;

  for (int step = 0; step < 1000; ++step) {
    if (expected.empty() || random.below(2) == 0) {
      const std::string text(random.below(1u << random.below(14)), static_cast<char>(step));
      expected.push_back(random.below(5) == 0 ? std::nullopt : std::optional(text));
      results.push_back(expected.back());
    } else {
      expected.pop_front();
      results.pop_front();
    }
    REQUIRE(results.size() == expected.size());
    for (std::size_t i = 0; i < expected.size(); ++i) REQUIRE((results[i] == expected[i]));
  }
}

TEST_CASE("delayed duplicates do not revive a closed session", "[replog][sessions]") {
  ReloadedTable log;
  const auto session = log.open();
  log.run(session, 0, "a");
  log.put({.verb = SessionVerb::close, .session = session});

  CHECK(log.open() != session);
  CHECK(log.run(session, 0, "a").status == ProposalStatus::expired);
  CHECK(log.applied == "a");
}

TEST_CASE("a full table expires the least recently used session", "[replog][sessions]") {
  ReloadedTable log({.sessions_max = 2});
  const auto used = log.open();
  const auto unused = log.open();
  log.run(used, 0, "a");
  log.open();

  CHECK(log.run(unused, 0, "b").status == ProposalStatus::expired);
  CHECK(log.run(used, 1, "c").status == ProposalStatus::applied);
}

TEST_CASE("the session that keeps most loses its results first", "[replog][sessions]") {
  ReloadedTable log({.result_bytes_max = 1000});
  const auto modest = log.open();
  const auto greedy = log.open();
  log.run(modest, 0, "a");
  for (std::uint64_t i = 0; i < 10; ++i) log.run(greedy, i, std::string(200, 'x'));
  CHECK(log.run(greedy, 10, std::string(5000, 'x')).result.size() == 5000);

  CHECK(log.table.result_bytes() <= 1000);
  CHECK(log.run(greedy, 0, "x").status == ProposalStatus::result_lost);
  CHECK(log.run(greedy, 9, "x").result.size() == 200);
  CHECK(log.run(greedy, 10, "x").status == ProposalStatus::result_lost);
  CHECK(log.run(modest, 0, "a").result == Bytes("a"));
  CHECK(log.applied.size() == 7001);
}

TEST_CASE("a silent session expires as others age, but not by one leap", "[replog][sessions]") {
  ReloadedTable log;
  log.open();
  const std::vector active{log.open(), log.open()};
  std::uint64_t age_ms = 3'600'000;
  const auto pass_seconds = [&](int count) {
    for (int i = 0; i < count; ++i, age_ms += 1000) {
      for (auto id : active)
        log.put({.verb = SessionVerb::acknowledge, .session = id, .age_ms = age_ms});
    }
  };

  pass_seconds(100);
  CHECK(log.table.sessions() == 3);
  pass_seconds(30);
  CHECK(log.table.sessions() == 2);
}

TEST_CASE("all sessions survive a long outage of the log", "[replog][sessions]") {
  ReloadedTable log;
  std::vector<std::uint64_t> sessions(40);
  for (auto& id : sessions) {
    id = log.open();
    log.run(id, 0, "a");
  }

  for (const auto id : sessions) {
    const ProposalOutcome retried =
        log.put({.verb = SessionVerb::command, .session = id, .age_ms = 600'000, .command = "a"});
    REQUIRE(retried.status == ProposalStatus::applied);
  }

  CHECK(log.applied.size() == sessions.size());
}

TEST_CASE("a key outlasts its result, and ends only by its age or the limit",
          "[replog][sessions]") {
  ReloadedTable log(
      {.keys = {.keys_min = 2, .keep_ms = 1000, .keys_max = 4, .result_bytes_max = 150}});
  const auto session = log.open();
  std::uint64_t sequence = 0;
  std::uint64_t age_ms = 0;
  const auto once = [&](ByteView key, ByteView text) {
    return log.put({.verb = SessionVerb::command,
                    .session = session,
                    .sequence = sequence++,
                    .age_ms = age_ms,
                    .command = text,
                    .key = make_command_key(key, text).value()});
  };
  const std::string large(100, 'x');
  once("a", "a");
  for (const char* key : {"b", "c", "d"}) once(key, large);

  CHECK(once("a", "a").result == Bytes("a"));
  CHECK(once("b", large).status == ProposalStatus::result_lost);
  CHECK(once("d", large).result == Bytes(large));
  CHECK(log.applied.size() == 301);

  once("e", "e");
  CHECK(log.table.keys() == 4);
  age_ms = 1001;
  once("f", "f");
  CHECK(log.table.keys() == 2);
  sequence = 0;
  CHECK(once("a", "a").status == ProposalStatus::key_forgotten);
}

TEST_CASE("a table without keys and times keeps its stored bytes", "[replog][sessions]") {
  using namespace std::string_view_literals;
  ReloadedTable log;
  log.run(log.open(), 0, "a");

  CHECK(log.table.encode().view() == "\1\0\1\351\3\0\0\0\0\0\0\1\2\0\0\1\1\1a"sv);
}
