#include "registry/work/codec.hpp"

#include "tests/catch.hpp"
#include "tests/unit/work/rows.hpp"

namespace cluster::work {

TEST_CASE("rows are read as they were written", "[work][codec]") {
  Random random(5);
  for (int i = 0; i < 50; ++i) {
    const Table table = test::make_table(random);
    CHECK(decode_table(encode(table).view()).value() == table);
    const Report report = test::make_report(random);
    CHECK(decode_report(encode(report).view()).value() == report);
  }
  CHECK(decode_member(encode(test::make_member()).view()).value() == test::make_member());
  CHECK(decode_spec(encode(test::make_spec()).view()).value() == test::make_spec());
}

TEST_CASE("ten thousand pieces take a few bytes each", "[work][codec]") {
  Table table;
  Report report;
  for (std::uint32_t piece = 0; piece < 10'000; ++piece) {
    const LeaseId owner(piece % 3 + 1);
    table.rows.push_back({.owner = owner, .token = Revision(7 + piece / 1000)});
    if (piece % 3 == 0) report.held.push_back({piece, Revision(7 + piece / 1000), true});
  }
  CHECK(encode(table).size() < 12'000);
  CHECK(encode(report).size() < 8'000);
}

TEST_CASE("a row of a newer version is told apart from one that is broken", "[work][codec]") {
  std::string newer(encode(test::make_spec()).view());
  newer[0] = 9;
  CHECK(decode_spec(newer).error().code == Errc::unsupported);
  CHECK(decode_spec("").error().code == Errc::corrupt);
  CHECK(decode_spec(std::string(encode(test::make_spec()).view()) + "x").error().code ==
        Errc::corrupt);
}

}  // namespace cluster::work
