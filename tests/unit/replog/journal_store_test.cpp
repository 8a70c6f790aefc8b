// Tests how a journal handles each kind of damage.
#include "replog/journal/journal_store.hpp"

#include <filesystem>

#include "replog/journal/journal_keeper.hpp"
#include "replog/journal/journal_recovery.hpp"
#include "replog/recovery/inspection.hpp"
#include "tests/unit/replog/journal.hpp"

using namespace cluster;
using namespace cluster::replog;
using namespace cluster::replog::test;
using Catch::Contains;

TEST_CASE("no bit of a journal can be flipped without being noticed", "[replog][journal]") {
  Journal journal(small().segment_bytes, GENERATE(1u, 2u));
  fill(journal, 1, 4);
  journal.commit({SetPromise{ballot(9)}, PutEntry{entry(4, ballot(9), "four")},
                  PutEntry{entry(5, ballot(9), std::string(5000, '\0'))},
                  PutEntry{entry(6, ballot(9), "six")}, SetChosenEnd{Position(3)}});
  journal.commit({PutEntry{entry(7, ballot(9), "seven")}});
  const std::string whole = journal.bytes(first_segment);
  const std::size_t used = whole.find_last_not_of('\0') + 1;
  REQUIRE(used > 6 * journal::block_bytes);

  int reported = 0;
  for (std::size_t at = 0; at < used; ++at) {
    journal.change(first_segment, [&](std::string& bytes) {
      bytes = whole;
      bytes[at] = static_cast<char>(bytes[at] ^ (1 << (at % 8)));
    });
    auto recovered = journal.open();
    INFO("offset " << at << (recovered ? "" : ": " + recovered.error().message()));
    REQUIRE(recovered.has_value());  // The journal must survive any single flipped bit.
    std::string difference = differs(*recovered, journal.model);
    INFO(difference);
    REQUIRE(difference.empty());
    reported += recovered->damaged.empty() ? 0 : 1;
  }
  CHECK(reported > 1000);
  // Padding and data that exists twice can be damaged without loss.
  CHECK(reported < static_cast<int>(used));
}

TEST_CASE("a last group that lacks a sector was never durable, and is cut", "[replog][journal]") {
  Journal journal;
  fill(journal, 1, 3);
  auto expected = journal.model;
  fill(journal, 3, 4, 3000);
  std::size_t end = journal.bytes(first_segment).find_last_not_of('\0') / 4096 * 4096;
  const std::size_t sector = GENERATE(0u, 2u, 4u);
  journal.change(first_segment, [&](std::string& bytes) {
    std::fill_n(bytes.begin() + static_cast<std::ptrdiff_t>(end + sector * 512), 512, '\0');
  });

  auto recovered = journal.open();
  REQUIRE(recovered.has_value());
  CHECK(differs(*recovered, expected).empty());
  CHECK(recovered->damaged.empty());
  CHECK(journal.bytes(first_segment).find_last_not_of('\0') < end);  // The rest was cleared.
}

TEST_CASE("a last group that was written whole is kept, and its damage reported",
          "[replog][journal]") {
  Journal journal;
  fill(journal, 1, 4, 3000);
  journal.change(first_segment, [&](std::string& bytes) { bytes[bytes.rfind("ddd")] ^= 2; });

  auto recovered = journal.open();
  REQUIRE(recovered.has_value());
  CHECK(recovered->damaged == std::vector<PositionRange>{{Position(3), Position(4)}});
  CHECK(recovered->entries.size() == 2);
}

TEST_CASE("a replica that may have lost its newest promise stops, and says what to do",
          "[replog][journal]") {
  Journal journal;
  fill(journal, 1, 3);
  journal.commit({SetPromise{ballot(99)}});
  journal.change(first_segment, [&](std::string& bytes) {
    std::size_t last = bytes.find_last_not_of('\0');
    bytes[last] ^= 1;                     // Damages the copy of the header,
    bytes[last / 4096 * 4096 + 20] ^= 1;  // and the header itself.
  });
  // The header ends with an unused field, so this damages a used part of the copy.
  journal.change(first_segment, [&](std::string& bytes) {
    std::size_t block = bytes.find_last_not_of('\0') / 4096 * 4096;
    bytes[block + 4096 - 256 + 20] ^= 1;
  });

  auto recovered = journal.open();
  REQUIRE_FALSE(recovered.has_value());
  CHECK(recovered.error().code == Errc::corrupt);
  CHECK_THAT(recovered.error().context, Contains("000000000001.segment, offset") &&
                                            Contains("must not vote") &&
                                            Contains("add a new one with an empty directory"));
}

TEST_CASE(
    "a newest segment without its header stops the replica where more follows than was "
    "written with it",
    "[replog][journal]") {
  Journal journal;
  std::uint64_t at = 1;
  while (!journal.disk.names.contains("000000000002.segment") ||
         journal.bytes("000000000002.segment").find_first_not_of('\0') == std::string::npos) {
    fill(journal, at, at + 1, 3000);
    at += 1;
  }
  const std::uint64_t first_in_it = at - 1;
  auto lose_header = [&] {
    journal.change("000000000002.segment",
                   [](std::string& bytes) { std::fill_n(bytes.begin(), 4096, '\0'); });
  };

  SECTION("what was written with it may have been cut off by the crash, as a whole") {
    journal.change(first_segment, remove_seal);
    lose_header();
    auto recovered = journal.open();
    REQUIRE(recovered.has_value());
    CHECK(recovered->entries.back().position == Position(first_in_it - 1));
    CHECK(journal.bytes("000000000002.segment").find_first_not_of('\0') == std::string::npos);
  }
  SECTION("the seal of the segment before shows that the write was completed") {
    lose_header();
    auto recovered = journal.open();
    REQUIRE_FALSE(recovered.has_value());
    CHECK_THAT(recovered.error().context, Contains("000000000002.segment"));
  }
  SECTION("one group more was durable only after it") {
    fill(journal, at, at + 1);
    lose_header();
    auto recovered = journal.open();
    REQUIRE_FALSE(recovered.has_value());
    CHECK(recovered.error().code == Errc::corrupt);
    CHECK_THAT(recovered.error().context, Contains("000000000002.segment") &&
                                              Contains("groups follow") &&
                                              Contains("must not vote"));
  }
}

TEST_CASE("neighbours tell what a group held whose headers are both damaged", "[replog][journal]") {
  Journal journal;
  fill(journal, 1, 6);
  journal.change(first_segment, [&](std::string& bytes) {
    std::fill_n(bytes.begin() + 4 * 4096, 4096, '\x77');  // Belongs to the third entry.
  });
  auto recovered = journal.open();
  REQUIRE(recovered.has_value());
  CHECK(recovered->damaged == std::vector<PositionRange>{{Position(3), Position(4)}});
  CHECK(differs(*recovered, journal.model).empty());

  journal.change(first_segment, [&](std::string& bytes) {
    std::fill_n(bytes.begin() + 5 * 4096, 4096, '\x77');  // Belongs to the fourth entry.
  });
  recovered = journal.open();
  REQUIRE(recovered.has_value());
  CHECK(differs(*recovered, journal.model).empty());
  CHECK(is_damaged(*recovered, Position(3)));
  CHECK(is_damaged(*recovered, Position(4)));
}

TEST_CASE("a journal of many segments is known by its catalogs", "[replog][journal]") {
  Journal journal;
  journal.commit({SetConfiguration{
      Configuration(Position(1), {Member{.id = two, .endpoint = {"h", 1}}}, NodeId(9))}});
  fill(journal, 1, 100, 2000);
  REQUIRE(journal.disk.names.contains("000000000004.segment"));
  auto recovered = journal.open();
  REQUIRE(recovered.has_value());
  CHECK(differs(*recovered, journal.model).empty());

  SECTION("a damaged entry in an old segment is found when it is read") {
    journal.change("000000000002.segment", [](std::string& bytes) { bytes[5 * 4096 + 600] ^= 1; });
    recovered = journal.open();
    REQUIRE(recovered.has_value());
    REQUIRE(recovered->damaged.size() == 1);
    Position at = recovered->damaged[0].first;
    CHECK(journal.store->check(Position(1), Position(200), 1 << 30).value().damaged ==
          std::vector<Position>{at});
    CHECK(journal.store->read(at, at.next(), 100).value().damaged == at);
    CHECK(differs(*recovered, journal.model).empty());
  }
  SECTION("without its catalog a segment is read by itself") {
    journal.change("000000000003.segment",
                   [](std::string& bytes) { std::fill_n(bytes.begin() + 4096, 4096, 'z'); });
    recovered = journal.open();
    REQUIRE(recovered.has_value());
    CHECK(recovered->damaged.empty());
    CHECK(differs(*recovered, journal.model).empty());
  }
  SECTION("a segment that is gone is reported by position") {
    journal.disk.names.erase("000000000002.segment");
    recovered = journal.open();
    REQUIRE(recovered.has_value());
    CHECK(recovered->damaged.size() == 1);
    CHECK(differs(*recovered, journal.model).empty());
  }
  SECTION(
      "a newest segment that is gone stops the replica, where the ready one after it shows it") {
    auto newest = [&] {
      std::string name;
      for (const auto& [each, inode] : journal.disk.names) {
        if (inode->now.find_first_not_of('\0') != std::string::npos) name = each;
      }
      return name;
    };
    for (std::uint64_t at = 100; journal.disk.names.rbegin()->first == newest(); ++at) {
      REQUIRE(at < 200);
      fill(journal, at, at + 1);
    }
    journal.disk.names.erase(newest());
    recovered = journal.open();
    REQUIRE_FALSE(recovered.has_value());
    CHECK_THAT(recovered.error().context, Contains("the file is missing"));
  }
  SECTION("a segment of another directory is refused") {
    auto opened = open_journal_on(std::make_unique<FaultyFolder>(journal.disk),
                                  {mine.cluster, NodeId(3), 7}, false, small());
    REQUIRE_FALSE(opened.has_value());
    CHECK_THAT(opened.error().context, Contains("belongs to another directory"));
  }
}

TEST_CASE("a journal without an identity starts anew only if it was never used",
          "[replog][journal]") {
  Journal journal;
  const bool is_used = GENERATE(false, true);
  if (is_used) fill(journal, 1, 3);
  journal.store.reset();
  Identity next = mine;
  ++next.incarnation;

  const auto opened =
      open_journal_on(std::make_unique<FaultyFolder>(journal.disk), next, true, small());

  REQUIRE(opened.has_value() == !is_used);
  if (is_used) CHECK_THAT(opened.error().context, Contains("beside a journal that was in use"));
}

TEST_CASE("a segment that is cut short is never taken for the end", "[replog][journal]") {
  Journal journal;
  fill(journal, 1, 20);
  const std::string name = GENERATE(true, false) ? first_segment : "000000000002.segment";
  const std::size_t written = journal.bytes(name).find_last_not_of('\0') / 4096 * 4096 + 4096;
  const std::size_t size = GENERATE(0u, 100u, 4096u, 8192u, 8292u, 12288u, 20000u);
  CAPTURE(name, size);
  REQUIRE(size < written);
  journal.store.reset();
  journal.change(name, [&](std::string& bytes) { bytes.resize(size); });

  auto recovered = journal.open();

  if (name == first_segment) {  // The catalog in the next one names what is lost.
    REQUIRE(recovered.has_value());
    CHECK_FALSE(recovered->damaged.empty());
  } else {
    REQUIRE_FALSE(recovered.has_value());
    CHECK(recovered.error().code == Errc::corrupt);
    CHECK_THAT(recovered.error().context, Contains(name) && Contains("cut short"));
  }
}

TEST_CASE("a journal that lacks its newest segments does not open", "[replog][journal]") {
  Journal journal;
  fill(journal, 1, 50);  // The last entry is in the fourth segment.
  const std::uint64_t first_lost = GENERATE(1u, 2u, 3u, 4u);
  const bool is_zeroed = GENERATE(false, true);
  const bool is_upgraded = GENERATE(false, true);
  CAPTURE(first_lost, is_zeroed, is_upgraded);
  if (is_upgraded) {
    for (std::uint64_t at = 1; at < 4; ++at) journal.change(journal::segment_name(at), remove_seal);
    CHECK(differs(journal.open().value(), journal.model).empty());
  }
  journal.store.reset();
  journal.disk.restart();
  for (std::uint64_t at = first_lost; journal.disk.names.contains(journal::segment_name(at));
       ++at) {
    const std::string name = journal::segment_name(at);
    journal.change(name, [](std::string& bytes) { std::ranges::fill(bytes, '\0'); });
    if (!is_zeroed) journal.disk.names.erase(name);
  }

  auto recovered = journal.open();

  REQUIRE_FALSE(recovered.has_value());
  CHECK(recovered.error().code == Errc::corrupt);
  CHECK_THAT(recovered.error().context, Contains(journal::segment_name(first_lost)) &&
                                            Contains("missing or empty") &&
                                            Contains("copy it again"));
  CHECK(journal.disk.operations == 0);  // Nothing was changed, so the copy can be completed.
}

TEST_CASE("an inspection reports a journal without any segment", "[replog][inspection]") {
  TemporaryFolder folder;
  commit(*open_or_fail(folder / "log", StoreKind::journal), {SetPromise{ballot(7)}});
  REQUIRE(std::filesystem::remove(folder / ("log/" + first_segment)));

  auto found = inspect_directory(folder / "log",
                                 GENERATE(InspectionDepth::quick, InspectionDepth::complete));

  REQUIRE(found.has_value());
  REQUIRE(found->fatal.has_value());
  CHECK_THAT(found->fatal->context, Contains(first_segment) && Contains("missing"));
}

TEST_CASE("an inspection misses a snapshot only if the member must have one",
          "[replog][inspection]") {
  TemporaryFolder folder;
  Identity identity = mine;
  identity.content = GENERATE(LogContent::registry, LogContent::unknown);
  const MemberRole role = GENERATE(MemberRole::voter, MemberRole::witness);
  const StoreKind kind = GENERATE(StoreKind::journal, StoreKind::lmdb);
  const Member leader{.id = NodeId(1), .incarnation = 1, .endpoint = {"h", 1}};
  const Member self{
      .id = mine.member, .incarnation = mine.incarnation, .role = role, .endpoint = {"h", 2}};
  commit(*open_store(folder / "log", identity, kind, test_bytes_max).value(),
         {SetConfiguration{Configuration(Position(1), {leader, self}, NodeId(9))},
          SetChosenEnd{Position(5), 1}, TruncatePrefix{Position(5), 1}});

  auto found = inspect_directory(folder / "log", InspectionDepth::complete);

  REQUIRE(found.has_value());
  CHECK(found->fatal.has_value() ==
        (identity.content == LogContent::registry && role == MemberRole::voter));
}

TEST_CASE("a segment that has lost only unused blocks is used to its end", "[replog][journal]") {
  Journal journal;
  fill(journal, 1, 4);
  journal.change(first_segment, [](std::string& bytes) { bytes.resize(6 * 4096); });

  for (std::uint64_t at = 4; at < 20; ++at) {
    auto recovered = journal.open();
    REQUIRE(recovered.has_value());
    CHECK(recovered->damaged.empty());
    CHECK(differs(*recovered, journal.model).empty());
    fill(journal, at, at + 1);
  }
}

TEST_CASE("a restart reads lone entries in large ranges", "[replog][journal]") {
  Journal journal(4 << 20);
  fill(journal, 1, 2000);
  journal.disk.reads = 0;

  auto recovered = journal.open();
  auto entries = journal.store->read(Position(1), Position(2000), 1 << 30);

  REQUIRE(recovered.has_value());
  CHECK(differs(*recovered, journal.model).empty());
  REQUIRE(entries.has_value());
  CHECK(entries->entries.size() == 1999);
  CHECK(journal.disk.reads < 100);
}

TEST_CASE("what is committed while a range is read is read as well", "[replog][journal]") {
  Journal journal;
  fill(journal, 1, 5);
  std::uint64_t next = 5;
  int left = 0;
  // Commits directly after the data that was just read, where there were zeros before.
  std::function<void()> commit_one = [&] {
    if (left == 0) return;
    left -= 1;
    fill(journal, next, next + 1);
    next += 1;
    journal.disk.after_read = commit_one;
  };

  for (int round = 0; round < 15; ++round) {
    left = 6;
    journal.disk.after_read = commit_one;
    auto read = journal.store->read(Position(1), Position(1000), 1 << 30);
    REQUIRE(read.has_value());
    CHECK(left < 6);
    CHECK_FALSE(read->damaged);
    CHECK(read->entries.size() == next - 1);
  }
}

TEST_CASE("a block that cannot be read costs its own entry and no neighbour", "[replog][journal]") {
  Journal journal;
  fill(journal, 1, 12);
  // Block 0 is the segment's header, and block 1 begins the first group.
  journal.disk.unreadable = {1 + 7};

  auto checked = journal.store->check(Position(1), Position(12), 1 << 30);
  auto read = journal.store->read(Position(1), Position(12), 1 << 30);

  REQUIRE(checked.has_value());
  CHECK(checked->damaged == std::vector<Position>{Position(7)});
  REQUIRE(read.has_value());
  CHECK(read->entries.size() == 6);
  CHECK(read->damaged == Position(7));
}

TEST_CASE("a journal says what lone entries take on the disk", "[replog][journal]") {
  Journal journal;
  fill(journal, 1, 6);
  // Only one segment, which is still being filled.
  CHECK(journal.store->space(Position(1), Position(6)) == 0);

  fill(journal, 6, 101);

  const std::uint64_t taken = journal.store->space(Position(1), Position(101));
  CHECK(taken >= 100 * journal::block_bytes - small().segment_bytes);
  CHECK(taken <= 100 * journal::block_bytes + small().segment_bytes);
  CHECK(journal.store->space(Position(60), Position(101)) < taken);
  CHECK(journal.store->space(Position(101), Position(101)) == 0);
  CHECK(journal.store->space(Position(500), Position(600)) == 0);
}

TEST_CASE("a journal on a full disk stops before a group is half written", "[replog][journal]") {
  Journal journal;
  journal.disk.plan.bytes_max = 300 << 10;
  Result<void> committed;
  std::uint64_t kept = 0;
  for (std::uint64_t at = 1; at < 1000 && committed; ++at) {
    committed = journal.store->commit({PutEntry{entry(at, ballot(1), std::string(3000, 'x'))}});
    if (committed) kept = at;
  }
  REQUIRE_FALSE(committed.has_value());
  CHECK(committed.error().code == Errc::disk_full);
  CHECK_THAT(committed.error().context, Contains("free some"));
  CHECK_FALSE(journal.store->commit({SetPromise{ballot(1)}}).has_value());

  journal.disk.plan.bytes_max = 1 << 20;
  CHECK(journal.open().value().entries.size() == kept);
  commit(*journal.store, {PutEntry{entry(kept + 1, ballot(1), "room")}});
}

TEST_CASE("a disk without room for a whole segment is used up before the journal stops",
          "[replog][journal]") {
  Journal journal;
  const std::uint64_t segment = small().segment_bytes;
  journal.disk.plan.bytes_max = 3 * segment + segment / 2;
  Result<void> committed;
  std::uint64_t kept = 0;
  for (std::uint64_t at = 1; at < 1000 && committed; ++at) {
    committed = journal.store->commit({PutEntry{entry(at, ballot(1), std::string(3000, 'x'))}});
    if (committed) kept = at;
  }
  REQUIRE_FALSE(committed.has_value());
  // Each entry takes a block. Each segment also needs one for its header and one for its initial
  // state.
  CHECK(kept == 3 * (16 - 2) + (8 - 2));

  // With more space, the journal continues at the next position.
  journal.disk.plan.bytes_max = 8 * segment;
  CHECK(journal.open().value().entries.size() == kept);
  for (std::uint64_t at = kept + 1; at < kept + 40; ++at) {
    commit(*journal.store, {PutEntry{entry(at, ballot(1), std::string(3000, 'y'))}});
  }
  CHECK(journal.open().value().entries.size() == kept + 39);
}

TEST_CASE("a damaged journal can be looked into, and nothing is changed", "[replog][inspection]") {
  TemporaryFolder folder;
  const StoreKind kind = GENERATE(StoreKind::journal, StoreKind::lmdb);
  const std::string data =
      folder / (kind == StoreKind::lmdb ? "log/data.mdb" : "log/" + first_segment);
  {
    auto store = open_or_fail(folder / "log", kind);
    commit(*store, {SetPromise{ballot(7)}, PutEntry{entry(1, ballot(7), "whole")},
                    PutEntry{entry(2, ballot(7), "soon to be damaged")},
                    PutEntry{entry(3, ballot(7), "whole again")}, SetChosenEnd{Position(2), 7}});
    CHECK(inspect_directory(folder / "log", InspectionDepth::quick).value().is_in_use);
  }
  auto sound = inspect_directory(folder / "log", InspectionDepth::complete);
  REQUIRE(sound.has_value());
  CHECK(sound->damage.empty());
  CHECK_FALSE(sound->is_in_use);
  REQUIRE(damage(data, "soon to be damaged") > 0);
  const std::string before = read_file(data);

  auto found = inspect_directory(folder / "log", InspectionDepth::complete);
  REQUIRE(found.has_value());
  CHECK(found->directory.identity == mine);
  CHECK(found->recovered.promised == ballot(7));
  CHECK(found->recovered.chosen_end == Position(2));
  CHECK(found->first == Position(1));
  REQUIRE(found->damage.size() == 1);
  CHECK(found->damage[0].file == data);
  CHECK(found->damage[0].positions == std::vector<PositionRange>{{Position(2), Position(3)}});
  CHECK(found->store->read(Position(3), Position(4), 100).value().entries.size() == 1);
  CHECK_FALSE(found->store->commit({SetPromise{ballot(8)}}).has_value());
  CHECK(read_file(data) == before);
}
