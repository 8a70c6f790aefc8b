// Tests how many old segments a journal with its own thread keeps.
#include <algorithm>
#include <chrono>

#include "replog/journal/journal_disk.hpp"
#include "replog/journal/journal_keeper.hpp"
#include "tests/catch.hpp"
#include "tests/unit/net/support.hpp"
#include "tests/unit/replog/faulty_files.hpp"
#include "tests/unit/replog/support.hpp"

using namespace cluster;
using namespace cluster::replog;
using namespace cluster::replog::test;

namespace {

constexpr std::uint64_t spare_size = 64 << 10;

struct Recycling {
  explicit Recycling(std::uint64_t segments_max,
                     cluster::Duration idle_after = std::chrono::hours(1))
      : keeper(*folder,
               {.segment_bytes = spare_size,
                .bytes_max = segments_max * spare_size,
                .idle_after = idle_after},
               1, 0, 0, {}) {}

  bool has(std::uint64_t sequence) const {
    return std::filesystem::exists(directory / journal::segment_name(sequence));
  }

  // Uses twelve segments, gives them back, and returns the number of spares.
  std::ptrdiff_t fill_and_truncate() {
    const std::uint64_t first = taken + 1;
    for (int i = 0; i < 12; ++i) REQUIRE(keeper.take(++taken, spare_size));
    keeper.committed(0, true);
    REQUIRE(net_test::eventually([&] { return has(taken + 2); }));
    for (std::uint64_t old = first; old <= taken; ++old) keeper.give_back(old, spare_size);
    REQUIRE(net_test::eventually([&] { return !has(taken); }));
    return spares();
  }

  std::ptrdiff_t spares() const {
    return std::ranges::count_if(folder->list().value(), journal::is_spare_name);
  }

  TemporaryFolder directory;
  std::unique_ptr<journal::Folder> folder = journal::open_folder(directory / ".");
  journal::Keeper keeper;
  std::uint64_t taken = 0;
};

}  // namespace

TEST_CASE("a busy journal keeps up to eight spares while its disk has room",
          "[replog][journal][spares]") {
  Recycling busy(1000);
  CHECK(busy.fill_and_truncate() == 2);
  CHECK(busy.fill_and_truncate() == 8);
  CHECK(busy.fill_and_truncate() == 8);

  busy.keeper.advise_room(10 * spare_size);
  CHECK(busy.fill_and_truncate() == 2);
}

TEST_CASE("a busy journal near its limit keeps two spares", "[replog][journal][spares]") {
  Recycling busy(16);
  busy.fill_and_truncate();
  CHECK(busy.fill_and_truncate() == 2);
}

TEST_CASE("a journal that is no longer busy returns to two spares", "[replog][journal][spares]") {
  Recycling busy(1000, std::chrono::milliseconds(200));
  REQUIRE(net_test::eventually([&] { return busy.fill_and_truncate() > 2; }));
  CHECK(net_test::eventually([&] { return busy.spares() == 2; }));
}

TEST_CASE("an idle journal deletes only surplus spares, also after a disk error",
          "[replog][journal][spares]") {
  const std::uint64_t seed = GENERATE(range(1u, 13u));
  CAPTURE(seed);
  FaultyDisk disk(seed);
  FaultyFolder folder(disk);
  std::vector<std::string> spares(8, "spare-");
  for (std::size_t i = 0; i < spares.size(); ++i) {
    spares[i] += std::to_string(i);
    REQUIRE(folder.create(spares[i]).value()->reserve(spare_size));
  }
  REQUIRE(folder.create(journal::segment_name(1)).value()->reserve(spare_size));
  disk.plan.fail_at = disk.operations + 1 + disk.random.below(6);
  const std::uint64_t reserved = seed % 2 * 5 * spare_size;
  const std::uint64_t expected = spare_size + std::max(reserved, 2 * spare_size);

  {
    const journal::Keeper keeper(folder,
                                 {.segment_bytes = spare_size,
                                  .bytes_max = 1000 * spare_size,
                                  .reserved_bytes = reserved,
                                  .idle_after = std::chrono::milliseconds(1)},
                                 2, 1, disk.used(), spares);
    REQUIRE(net_test::eventually([&] { return keeper.bytes() <= expected; }));
  }

  CHECK(disk.used() == expected);
  CHECK(disk.names.contains(journal::segment_name(1)));
}
