// Tests the keys of proposals, and the `SessionStore` that keeps them.
#include <type_traits>

#include "tests/unit/shards/receipt_books.hpp"

using namespace cluster;
using namespace cluster::shard_test;

TEST_CASE("a retry with a key after the proposer's crash is applied once", "[shards][once]") {
  ReceiptBooks all(GENERATE(false, true));
  const std::string command(2000, 'x');  // Members compress it, and clients do not.
  auto unanswered = all.log(1).propose_once("order", Bytes(command));
  REQUIRE(all.sim.run_until([&] { return all.books[0].file.count == 1; }));

  for (std::size_t i = 0; i < 3; ++i) all.sim.restart(i);
  LogClient client = all.client();

  CHECK(all.get(client.propose_once("order", Bytes(command))) == Bytes("1" + command));
  CHECK(all.code(client.propose_once("order", Bytes("other"))) == Errc::already_exists);
  CHECK(all.code(client.propose_once("", Bytes())) == Errc::invalid_argument);
  CHECK(all.get(client.propose_once("next", Bytes(command))) == Bytes("2" + command));
}

TEST_CASE("keys survive a copy of the state and a restored backup", "[shards][once]") {
  ReceiptBooks all(GENERATE(false, true));
  all.get(all.log(0).propose_once("order", Bytes("a")));

  all.books[2].has_store = true;
  all.lose_state(2);
  CHECK(all.get(all.log(2).propose_once("order", Bytes("a"))) == Bytes("1a"));
  CHECK(all.books[2].calls.find('r') != std::string::npos);

  const replog::test::TemporaryFolder folder;
  all.get(all.log(0).backup(folder / "backup"));
  ReceiptBook book;
  LogHost host = must(LogHost::open(all.sim.runtime(3), all.sim.node(3).host_options("new")));
  Log restored = must(host.restore_log(shard, folder / "backup", {.state = &book}));
  CHECK(all.get(restored.propose_once("order", Bytes("a"))) == Bytes("1a"));
}

TEST_CASE("a commit stores only the sessions and keys that changed", "[shards][once]") {
  ReceiptBooks all(false);
  const Bytes large(std::string(500'000, 'x'));
  all.get(all.log(0).propose_once("order", large));
  all.get(all.log(2).propose(large));
  all.sim.crash(2);  // Its result stays in the table.
  CHECK(all.books[0].file.checkpoint.log_state.size() > 1'000'000);

  all.books[0].has_store = true;
  all.sim.restart(0);
  all.get(all.log(0).propose(Bytes()));
  all.books[0].written = 0;
  all.sim.restart(0);
  all.get(all.log(0).propose_once("next", Bytes("a")));

  CHECK(all.books[0].written < 2000);
  CHECK(all.get(all.log(0).propose_once("order", large)).view().starts_with("1x"));
}

TEST_CASE("a log does not open with other sessions than its checkpoint's", "[shards][once]") {
  ReceiptBooks all;
  ReceiptBook& book = all.books[2];
  all.get(all.log(2).propose(Bytes()));
  const Bytes older = book.file.sessions.begin()->second;
  all.get(all.log(2).propose_once("order", Bytes()));
  all.sim.crash(2);

  SECTION("a record is missing") { book.file.sessions.erase(book.file.sessions.begin()); }
  SECTION("a record is outdated") { book.file.sessions.begin()->second = older; }
  SECTION("the store is gone") { book.has_store = false; }
  all.sim.restart(2);

  REQUIRE(code_of(all.opened(2)) == (book.has_store ? Errc::corrupt : Errc::unsupported));
  CHECK(all.opened(2).error().context.find("SessionStore") != std::string::npos);
}

TEST_CASE("a member stops at a copy whose sessions it cannot read", "[shards][once]") {
  ReceiptBooks all;
  SECTION("it has no store") { all.books[2].has_store = false; }
  SECTION("snapshots lack the records") {
    for (ReceiptBook& book : all.books) book.omits_sessions = true;
  }

  all.lose_state(2);

  CHECK(all.comes_to_say(2, "SessionStore"));
}

TEST_CASE("an entry still binds to its position and its data", "[shards][once]") {
  Entry entry{Position(1), Bytes("a")};
  auto& [position, data] = entry;
  position = Position(2);
  const auto [copied_position, copied_data] = entry;
  auto [own_position, own_data] = Entry(entry);

  static_assert(std::is_same_v<decltype(copied_data), const Bytes>);
  CHECK(&data == &entry.data);
  CHECK(Entry{copied_position, copied_data} == Entry{Position(2), Bytes("a")});
  CHECK(Entry{own_position, own_data} == entry);
}
