// Tests which snapshots a member serves while it makes others.
#include "replog/storage/snapshot_shelf.hpp"

#include "replog/snapshot_transfer.hpp"
#include "tests/unit/replog/hand_host.hpp"

using namespace cluster;
using namespace cluster::replog;
using namespace cluster::replog::test;
using namespace std::chrono_literals;

namespace {

struct Shelf {
  explicit Shelf(std::uint64_t reserve = 0)
      : shelf(
            std::make_shared<SnapshotShelf>(*open_snapshot_files(folder / "snapshots", reserve))) {}

  void put(std::uint64_t id) {
    auto sink = shelf->files().create(
        {.end = Position(id), .configuration = Configuration::of_voters({one}), .id = id});
    REQUIRE(sink.has_value());
    REQUIRE((*sink)->write("state " + std::to_string(id)).has_value());
    REQUIRE((*sink)->finish().has_value());
  }
  bool has(std::uint64_t id) { return shelf->files().read(id, 0, 100).has_value(); }

  TemporaryFolder folder;
  std::shared_ptr<SnapshotShelf> shelf;
};

}  // namespace

TEST_CASE("a snapshot that is being fetched stays, whatever is newer", "[replog][snapshot]") {
  Shelf at;
  for (std::uint64_t id : {1u, 2u, 3u, 4u}) at.put(id);
  at.shelf->note_fetch(1, Time{});

  at.shelf->clear_up(Time{} + 59s);
  CHECK(at.has(1));
  CHECK_FALSE(at.has(2));
  CHECK(at.has(3));
  CHECK(at.has(4));

  at.shelf->clear_up(Time{} + 61s);  // By now, the receiver has the snapshot or is gone.
  CHECK_FALSE(at.has(1));
  CHECK(at.has(3));
}

TEST_CASE("a piece that is asked for again before it was read is read once", "[replog][snapshot]") {
  Shelf at;
  at.put(7);
  HandHost host;
  SnapshotTransfer transfer(host, at.shelf, host.make_queue(runtime::WorkKind::background));
  int answers = 0;
  auto count = [&](Result<Bytes> bytes) {
    CHECK((bytes && *bytes == Bytes(ByteView("state 7"))));
    answers += 1;
  };
  SendSnapshot wanted{two, 7, 0, 100};
  transfer.read(wanted, count);
  transfer.read(wanted, count);
  transfer.read({three, 7, 0, 100}, count);
  HandHost::run(host.background);
  HandHost::run(host.node);
  CHECK(answers == 2);

  transfer.read(wanted, count);  // Repeats the request, as if the answer had been lost.
  HandHost::run(host.background);
  HandHost::run(host.node);
  CHECK(answers == 3);
}

TEST_CASE("whoever fetches a snapshot does not wait for another that is being made",
          "[replog][snapshot]") {
  Shelf at;
  at.put(7);
  HandHost host;
  SnapshotTransfer transfer(host, at.shelf, host.make_queue(runtime::WorkKind::background));
  bool is_made = false;
  host.post_background([&] {  // Simulates long work of the applier.
    at.shelf->do_short_work();
    CHECK(host.node.size() == 1);
    is_made = true;
  });
  int answers = 0;
  transfer.read({two, 7, 0, 100}, [&](Result<Bytes>) { answers += 1; });
  HandHost::run(host.background);
  CHECK(is_made);
  HandHost::run(host.node);
  CHECK(answers == 1);
}

TEST_CASE("snapshots in reused files are read without a reserve too", "[replog][snapshot]") {
  const TemporaryFolder folder;
  std::uint64_t id = 0;
  for (const std::size_t size : {300'000u, 9u, 5000u, 1u, 2'000'000u, 4999u, 70u}) {
    const auto files = *open_snapshot_files(folder / "snapshots", 1 << 20);
    REQUIRE(files->recover()->size() == std::min<std::uint64_t>(id, 2));
    id += 1;
    const SnapshotOffered about{
        .end = Position(id), .configuration = Configuration::of_voters({one}), .id = id};
    REQUIRE((*files->create(about))->write("an abandoned snapshot").has_value());
    const std::string state(size, static_cast<char>('a' + id));

    const auto sink = *files->create(about);
    REQUIRE(sink->write(state).has_value());
    REQUIRE(sink->finish().has_value());
    files->keep_newest(2, {});

    const auto read = (*open_snapshot_files(folder / "snapshots"))->read(id, 0, 4 << 20);
    REQUIRE(read.has_value());
    CHECK((read->view() == state));
  }
}

TEST_CASE("the file of a snapshot is not reused while it is read", "[replog][snapshot]") {
  Shelf at(1 << 20);
  at.put(1);
  const auto reader = *at.shelf->files().open(1);

  for (std::uint64_t id : {2u, 3u, 4u, 5u}) {
    at.put(id);
    at.shelf->clear_up(Time{});
  }

  const auto read = reader->read(100);
  REQUIRE(read.has_value());
  CHECK(read->view() == "state 1");
}
