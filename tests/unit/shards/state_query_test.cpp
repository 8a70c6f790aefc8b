// Tests the queries of members and clients.
#include "tests/unit/shards/receipt_books.hpp"

using namespace cluster;
using namespace cluster::shard_test;

TEST_CASE("a query sees every finished proposal, or fails", "[shards][query]") {
  ReceiptBooks all;
  all.sim.isolate(0);
  all.get(all.log(1).propose(Bytes()));

  CHECK(all.get(all.log(2).query(Bytes())) == Bytes("1"));
  CHECK(all.code(all.log(0).query(Bytes(), {.timeout = 1s})) != Errc::ok);
}

TEST_CASE("a query that fails or is too large stops nothing", "[shards][query]") {
  ReceiptBooks all;
  const auto try_all = [&](auto& handle) {
    CHECK(all.code(handle.query(Bytes("throw"))) == Errc::failed);
    CHECK(all.sim.wait(handle.query(Bytes("fail"))).error().context == "the scan took too long");
    CHECK(all.code(handle.query(Bytes("all"))) == Errc::too_large);
    CHECK(all.code(handle.query(Bytes(std::string(17u << 20, 'x')))) == Errc::too_large);
    CHECK(all.get(handle.query(Bytes())) == Bytes("0"));
  };

  LogClient client = all.client();
  try_all(client);
  try_all(all.log(1));
}

TEST_CASE("queries and commands take turns", "[shards][query]") {
  ReceiptBooks all;
  all.threads[1]->is_held = true;
  std::vector<Op<Bytes>> open;
  for (int i = 0; i < 4; ++i) open.push_back(all.log(1).query(Bytes("page")));
  CHECK(all.code(all.log(1).query(Bytes(), {.timeout = 100ms})) == Errc::timed_out);
  for (int i = 0; i < 3; ++i) {
    std::string batch(1u << 20, 'x');
    LogClient client = all.client();
    all.get(client.append(Bytes(std::move(batch))));
  }
  all.sim.run_for(100ms);

  all.threads[1]->release();
  for (Op<Bytes>& op : open) all.get(std::move(op));

  CHECK(all.books[1].calls == "qaqaqaq");
}

TEST_CASE("a client's query moves on from a member that cannot answer", "[shards][query]") {
  ReceiptBooks all;
  LogClient client = all.client();
  all.get(client.query(Bytes()));

  SECTION("its state hangs") { all.threads[0]->is_held = true; }
  SECTION("its process hangs") { all.sim.pause(0, 30s); }
  SECTION("it has lost its state") { all.lose_state(0); }

  const Bytes count = all.get(all.log(1).propose(Bytes()));
  CHECK(all.get(client.query(Bytes())) == count);
}

TEST_CASE("a witness refuses queries, and its clients find another member", "[shards][query]") {
  ReceiptBooks all;
  all.get(all.log(2).change_members({SetMemberRole{NodeId(3), MemberRole::witness}}));
  LogClient client = all.client({2});

  CHECK(all.get(client.query(Bytes())) == Bytes("0"));
  CHECK(all.code(all.log(2).query(Bytes())) == Errc::unsupported);
}
