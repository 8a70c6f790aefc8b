// Tests what format 2 of the journal adds: stamps, recycled segments and runs.
#include "tests/unit/replog/journal.hpp"
#include "tests/unit/replog/runs.hpp"

using namespace cluster;
using namespace cluster::replog;
using namespace cluster::replog::test;

TEST_CASE("a recycled segment is not zeroed", "[replog][journal]") {
  Journal journal;
  journal.disk.clears = false;
  fill_and_truncate(journal, 1, 200);
  journal.disk.unsynced_bytes = 0;

  fill_and_truncate(journal, 200, 480);

  // Each of the 20 segments loses its header, and gets its seal.
  CHECK(journal.disk.unsynced_bytes <= 2 * 21 * journal::block_bytes);
  CHECK(differs(journal.open().value(), journal.model).empty());
}

TEST_CASE("a recycled segment tells a torn group from a damaged one", "[replog][journal]") {
  Journal journal;
  fill_and_truncate(journal, 1, 200);
  const auto [name, header] = active_segment(journal);
  const std::string before = journal.bytes(name);
  const Model without = journal.model;
  fill_and_truncate(journal, 200, 201);
  const std::string after = journal.bytes(name);
  const auto group =
      static_cast<std::size_t>(std::ranges::mismatch(before, after).in1 - before.begin()) / 4096 *
      4096;
  REQUIRE(group > 0);
  REQUIRE_FALSE(journal::is_zero(ByteView(before).substr(group, 4096)));
  const auto reopen_with = [&](const std::function<void(std::string&)>& how) {
    journal.change(name, [&](std::string& bytes) { how(bytes = after); });
    return journal.open().value();
  };

  for (std::size_t at = group; at < group + 6 * 512; at += 512) {
    const Recovered torn =
        reopen_with([&](std::string& bytes) { bytes.replace(at, 512, before, at, 512); });
    CHECK(differs(torn, without).empty());
    CHECK(torn.damaged.empty());
  }
  for (std::size_t bit = 0; bit < 64; ++bit) {
    const Recovered damaged = reopen_with([&](std::string& bytes) {
      bytes[group + 600] ^= 1;
      bytes[group + 1016 + bit / 8] ^= static_cast<char>(1 << bit % 8);  // The sector's stamp.
    });
    CHECK(damaged.damaged == std::vector<PositionRange>{{Position(200), Position(201)}});
  }
}

TEST_CASE("a segment whose first group is torn was never used, even if its second is whole",
          "[replog][journal]") {
  Journal journal;
  const Member member{.id = two, .endpoint = {std::string(900, 'h'), 1}};
  journal.commit({SetConfiguration{Configuration(Position(1), {member}, NodeId(9))}});
  Model before;
  for (std::uint64_t at = 1; active_segment(journal).second.sequence == 1; ++at) {
    before = journal.model;
    fill(journal, at, at + 1);
  }
  journal.change(first_segment, remove_seal);
  journal.change("000000000002.segment",
                 [](std::string& bytes) { std::fill_n(bytes.begin() + 4096 + 512, 512, '\0'); });

  CHECK(differs(journal.open().value(), before).empty());
}

TEST_CASE("damage costs a whole run, and no other entry", "[replog][journal]") {
  Journal journal;
  const Kind kind = GENERATE(Kind::data, Kind::proposal);
  journal.commit({PutEntry{entry(1, ballot(1), "before")},
                  PutGroup{{Position(2), ballot(1), run_of(kind, {"one", "two", "three"}, 1)}},
                  PutEntry{entry(5, ballot(1), "after")}});
  CHECK(journal.store->read(Position(3), Position(4), 100).value().entries ==
        std::vector{journal.model.entries.at(Position(3))});
  journal.store.reset();
  journal.change(first_segment, [](std::string& bytes) { bytes[bytes.find("two")] ^= 1; });

  journal.store =
      open_journal_on(std::make_unique<FaultyFolder>(journal.disk), mine, false, small()).value();
  const auto found = journal::recover_journal(*std::make_unique<FaultyFolder>(journal.disk), {});
  const Recovered recovered = journal.store->recover(1 << 20).value();

  const std::vector<PositionRange> lost{{Position(2), Position(5)}};
  CHECK(found.value().findings.at(0).positions == lost);
  CHECK(recovered.damaged == lost);
  CHECK(differs(recovered, journal.model).empty());
}

TEST_CASE("a journal keeps format 1 until all members are upgraded", "[replog][journal]") {
  Journal journal(small().segment_bytes, 1);
  const auto rows_of_run = [&](std::uint64_t at) {
    journal.commit({PutGroup{{Position(at), ballot(at), run_of(Kind::proposal, {"a", "b"}, 1)}}});
    const auto [name, header] = active_segment(journal);
    return journal::scan_segment(journal.bytes(name), header, 0).groups.back().rows.size();
  };
  fill_and_truncate(journal, 1, 100);
  CHECK(rows_of_run(100) == 2);
  CHECK(active_segment(journal).second.version == 1);

  journal.store->allow_newest_format();
  fill(journal, 102, 120);
  CHECK(differs(journal.open().value(), journal.model).empty());
  fill_and_truncate(journal, 120, 200);

  CHECK(rows_of_run(200) == 1);
  CHECK(active_segment(journal).second.version == 2);
  CHECK(differs(journal.open().value(), journal.model).empty());
}
