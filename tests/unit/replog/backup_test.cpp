// Tests backups of any log, which are complete or refused, and new clusters from them.
#include <filesystem>

#include "base/bytes/crc32c.hpp"
#include "replog/recovery/backup.hpp"
#include "replog/recovery/backup_restore.hpp"
#include "replog/recovery/inspection.hpp"
#include "replog/storage/directory.hpp"
#include "tests/snapshot_text.hpp"
#include "tests/unit/replog/machines.hpp"
#include "tests/unit/replog/replicas.hpp"

using namespace cluster;
using namespace cluster::replog;
using namespace cluster::replog::test;
using Catch::Contains;
using cluster::test::SnapshotText;

namespace {

NewClusterOptions new_cluster(const std::string& directory, ClusterUid cluster = ClusterUid(8)) {
  return {.directory = directory,
          .cluster = cluster,
          .member = NodeId(3),
          .endpoint = {"127.0.0.1", cluster::test::free_port()},
          .seed = 5,
          .store_bytes_max = std::size_t{1} << 30};
}

WallTime start_of_year(int year) { return std::chrono::sys_days(std::chrono::year(year) / 1 / 1); }

// Returns the first term of a log that is restored at `now` from a backup of `term`.
std::uint64_t restored_term(LogContent content, std::uint64_t term, WallTime now) {
  SnapshotText backup;
  BackupWriter writer(backup);
  REQUIRE(writer.begin({.cluster = ClusterUid(7),
                        .member = NodeId(2),
                        .first = Position(1),
                        .end = Position(1),
                        .decided_end = Position(1),
                        .term = term,
                        .content = content}));
  REQUIRE(writer.finish());
  const TemporaryFolder folder;
  SnapshotText in(backup.bytes);
  REQUIRE(restore_backup(in, new_cluster(folder / "made"), now));
  return term_of(
      inspect_directory(folder / "made", InspectionDepth::quick).value().recovered.promised);
}

std::uint64_t after_elections(std::uint64_t term, unsigned count) {
  return term_of({.round = ballot_of(term).round + count, .member = NodeId(9)});
}

BackupHead small_head() {
  return {.cluster = ClusterUid(7),
          .member = NodeId(2),
          .first = Position(4),
          .end = Position(9),
          .decided_end = Position(8),
          .term = 3 << 16 | 2,
          .taken_at = WallTime(std::chrono::milliseconds(12345)),
          .snapshot = BackupHead::Snapshot{.size = 5, .checksum = crc32c("state")}};
}

std::string small_backup() {
  SnapshotText out;
  BackupWriter writer(out);
  REQUIRE(writer.begin(small_head()));
  REQUIRE(writer.put_snapshot("state"));
  REQUIRE(writer.put_entries({{Position(4), Bytes("a")}, {Position(7), Bytes("b")}}));
  REQUIRE(writer.finish());
  return out.bytes;
}

Error refusal_of(std::string bytes) {
  SnapshotText in(std::move(bytes));
  auto checked = check_backup(in);
  REQUIRE_FALSE(checked.has_value());
  return checked.error();
}

}  // namespace

TEST_CASE("what a backup holds is read back as it was written", "[replog][backup]") {
  SnapshotText in(small_backup());
  BackupReader reader(in);
  auto head = reader.begin();
  REQUIRE(head);
  CHECK(*head == small_head());
  auto snapshot = reader.next();
  REQUIRE(snapshot);
  CHECK(std::get<Bytes>(*snapshot) == Bytes("state"));
  auto entries = reader.next();
  REQUIRE(entries);
  CHECK(std::get<std::vector<Entry>>(*entries) ==
        std::vector<Entry>{{Position(4), Bytes("a")}, {Position(7), Bytes("b")}});
  auto end = reader.next();
  REQUIRE(end);
  CHECK(std::get<BackupEnd>(*end).entries == 2);
}

TEST_CASE("a backup of which any byte is wrong, missing or too many is refused",
          "[replog][backup]") {
  const std::string sound = small_backup();
  SnapshotText in(sound);
  REQUIRE(check_backup(in));

  for (std::size_t i = 0; i < sound.size(); ++i) {
    std::string harmed = sound;
    harmed[i] = static_cast<char>(harmed[i] ^ 4);
    INFO("byte " << i);
    CHECK(refusal_of(harmed).code == Errc::corrupt);
  }
  for (std::size_t size = 0; size < sound.size(); ++size) {
    CHECK(refusal_of(sound.substr(0, size)).code == Errc::corrupt);
  }
  CHECK_THAT(refusal_of(sound + "x").context, Contains("bytes follow its end"));
  CHECK_THAT(refusal_of(sound.substr(0, sound.size() - 3)).context, Contains("cut off"));
  CHECK_THAT(refusal_of("something else").context, Contains("no backup"));
}

TEST_CASE("a backup without one of its frames is refused", "[replog][backup]") {
  SnapshotText whole;
  SnapshotText less;
  BackupHead head = small_head();
  head.snapshot.reset();
  for (SnapshotText* out : {&whole, &less}) {
    BackupWriter writer(*out);
    REQUIRE(writer.begin(head));
    REQUIRE(writer.put_entries({{Position(4), Bytes("a")}}));
    if (out == &whole) REQUIRE(writer.put_entries({{Position(5), Bytes("b")}}));
    REQUIRE(writer.finish());
  }
  // The frames are the head, the first entry, the second entry and the end. The second entry is
  // removed.
  const std::string& bytes = whole.bytes;
  std::vector<std::size_t> starts;
  for (std::size_t at = 8; at < bytes.size();) {
    starts.push_back(at);
    at += 8 + static_cast<unsigned char>(bytes[at]) +
          std::size_t{256} * static_cast<unsigned char>(bytes[at + 1]);
  }
  REQUIRE(starts.size() == 4);
  CHECK_THAT(refusal_of(bytes.substr(0, starts[2]) + bytes.substr(starts[3])).context,
             Contains("a part of it is missing"));
}

TEST_CASE(
    "a new cluster of a stopped member's backup has its snapshot and entries, at their "
    "positions",
    "[replog][backup]") {
  Lines words(true);
  Replicas replicas(1, [&](LogOptions& options) {
    options.state_machine = &words;
    options.snapshots.keep_bytes = 0;
  });
  for (int i = 0; i < 30; ++i) get(replicas[0].append(Bytes("w" + std::to_string(i))));
  get(replicas[0].read_barrier());
  get(replicas[0].take_snapshot());
  for (int i = 30; i < 40; ++i) get(replicas[0].append(Bytes("w" + std::to_string(i))));
  get(replicas[0].read_barrier());
  const std::string expected = words.text();
  const std::uint64_t term = replicas[0].leadership().term;
  const std::string from = replicas.options(0).directory;

  SnapshotText in_use;
  auto refused = back_up_directory(from, WallTime{}, in_use);
  REQUIRE_FALSE(refused.has_value());
  CHECK(refused.error().code == Errc::address_in_use);

  replicas.stop(0);
  SnapshotText backup;
  auto head = back_up_directory(from, WallTime{}, backup);
  if (!head) FAIL(head.error().message());
  CHECK(head->cluster == ClusterUid(7));
  CHECK(head->snapshot.has_value());
  CHECK(head->first > Position(30));

  TemporaryFolder folder;
  const auto options = new_cluster(folder / "made");
  SnapshotText in(backup.bytes);
  auto restored = restore_backup(in, options);
  if (!restored) FAIL(restored.error().message());
  CHECK(restored->identity.cluster == ClusterUid(8));
  CHECK(restored->entries == 10);

  Lines made(true);
  LogOptions log_options;
  log_options.directory = options.directory;
  log_options.state_machine = &made;
  auto log = Log::open(replicas.runtime, std::move(log_options));
  if (!log) FAIL(log.error().message());
  get(log->read_barrier());
  CHECK(made.text() == expected);
  CHECK(log->leadership().term > term);
  get(log->append(Bytes("more")));
  CHECK(log->members().members.size() == 1);
}

TEST_CASE("a restored log takes new members, which get everything", "[replog][backup]") {
  SnapshotText backup;
  {
    Replicas replicas(1);
    for (int i = 0; i < 20; ++i) get(replicas[0].append(Bytes("w" + std::to_string(i))));
    const std::string from = replicas.options(0).directory;
    replicas.stop(0);
    REQUIRE(back_up_directory(from, WallTime{}, backup));
  }
  TemporaryFolder folder;
  const auto options = new_cluster(folder / "made");
  SnapshotText in(backup.bytes);
  auto restored = restore_backup(in, options);
  if (!restored) FAIL(restored.error().message());
  Runtime runtime = Runtime::threads({.security = cluster::Insecure{}});
  LogOptions first;
  first.directory = options.directory;
  auto log = Log::open(runtime, first);
  if (!log) FAIL(log.error().message());

  LogOptions second;
  second.directory = folder / "joined";
  second.listen = {"127.0.0.1", cluster::test::free_port()};
  CallOptions patient{.timeout = 60s};
  second.join = to_string(get(log->add_member({.endpoint = second.listen}, patient)));
  auto joined = Log::open(runtime, second);
  if (!joined) FAIL(joined.error().message());

  CHECK(comes_true([&] { return joined->catch_up().get().has_value(); }));
  auto entries = get(joined->read(Position(1), joined->range().end));
  REQUIRE(entries.size() == 20);
  CHECK(entries.front().data == Bytes("w0"));
  CHECK(entries.back().data == Bytes("w19"));
}

TEST_CASE("restored masters have higher terms than all earlier ones", "[replog][backup]") {
  std::vector<std::uint64_t> reached{after_elections(0, 3)};
  WallTime now = start_of_year(2027);

  for (const std::size_t source : {0u, 0u, 2u, 2u, 4u, 0u}) {
    now += 1s;
    const std::uint64_t term = restored_term(LogContent::node, reached[source], now);
    CHECK(term > reached.back());
    reached.push_back(after_elections(term, 20));
  }
}

TEST_CASE("a restore with a wrong clock outranks its source, and fits JSON", "[replog][backup]") {
  const LogContent content = GENERATE(LogContent::node, LogContent::unknown);
  const int year = GENERATE(1960, 1970, 2026, 2027, 2089, 2100, 9999);
  CAPTURE(content, year);
  const std::uint64_t source = restored_term(content, after_elections(0, 3), start_of_year(2027));

  const std::uint64_t term = restored_term(content, source, start_of_year(year));

  CHECK(term > after_elections(source, 1'000'000));
  CHECK(term < std::uint64_t{1} << 53);
}

TEST_CASE("a restored or recovered log outranks a successor of an hour ago", "[replog][backup]") {
  const bool is_restored = GENERATE(true, false);
  const TemporaryFolder folder;
  Replicas replicas(1);
  get(replicas[0].append(Bytes("one")));
  get(replicas[0].backup(folder / "backup"));
  const auto now = std::chrono::floor<WallTime::duration>(std::chrono::system_clock::now());
  const auto earlier = restored_term(LogContent::unknown, replicas[0].leadership().term, now - 1h);
  LogOptions options = replicas.options(0);
  replicas.stop(0);
  if (is_restored) options.directory = folder / "made";

  auto log = is_restored ? Log::restore(replicas.runtime, folder / "backup", options)
                         : Log::recover(replicas.runtime, options);

  if (!log) FAIL(log.error().message());
  get(log->append(Bytes("two")));
  CHECK(log->leadership().term > after_elections(earlier, 100'000));
}

TEST_CASE("a backup is not restored over a member, nor into its own cluster", "[replog][backup]") {
  TemporaryFolder folder;
  BackupHead head = small_head();
  head.snapshot.reset();
  head.first = Position(1);
  SnapshotText backup;
  BackupWriter writer(backup);
  REQUIRE(writer.begin(head));
  REQUIRE(writer.finish());

  SnapshotText once(backup.bytes);
  REQUIRE(restore_backup(once, new_cluster(folder / "a")));
  SnapshotText again(backup.bytes);
  auto over = restore_backup(again, new_cluster(folder / "a"));
  REQUIRE_FALSE(over.has_value());
  CHECK(over.error().code == Errc::already_exists);
  SnapshotText same(backup.bytes);
  auto own = restore_backup(same, new_cluster(folder / "b", head.cluster));
  REQUIRE_FALSE(own.has_value());
  CHECK(own.error().code == Errc::invalid_argument);
}

TEST_CASE("a backup of an earlier release is refused if it evidently lacks the data",
          "[replog][backup]") {
  struct Case {
    LogContent content;
    std::uint64_t first, end, entries;
    bool is_refused;
  };
  const Case made = GENERATE(Case{LogContent::own, 51, 52, 1, true},    // A `DurableState`.
                             Case{LogContent::own, 1, 48, 0, true},     // A removed witness.
                             Case{LogContent::node, 40, 52, 5, true},   // Lost snapshots.
                             Case{LogContent::own, 40, 52, 11, false},  // A truncated log.
                             Case{LogContent::own, 1, 4, 0, false});    // An empty log.
  const bool is_vouched = GENERATE(false, true);
  CAPTURE(made.first, made.end, is_vouched);
  BackupHead head = small_head();
  head.first = Position(made.first);
  head.end = head.decided_end = Position(made.end);
  head.content = made.content;
  head.snapshot.reset();
  head.is_vouched = is_vouched;
  SnapshotText out;
  BackupWriter writer(out);
  REQUIRE(writer.begin(head));
  for (std::uint64_t i = 0; i < made.entries; ++i) {
    REQUIRE(writer.put_entries({{head.first.plus(i), Bytes("a")}}));
  }
  REQUIRE(writer.finish());
  const bool is_accepted = is_vouched || !made.is_refused;

  SnapshotText checked(out.bytes);
  CHECK(check_backup(checked).has_value() == is_accepted);
  TemporaryFolder folder;
  SnapshotText restored(out.bytes);
  CHECK(restore_backup(restored, new_cluster(folder / "made")).has_value() == is_accepted);
}

TEST_CASE("a stopped member of a truncated log is backed up unless it has lost its state",
          "[replog][backup]") {
  const bool has_state = GENERATE(false, true);
  Lines words(true);
  Replicas replicas(1, [&](LogOptions& options) {
    if (has_state) options.state_machine = &words;
    options.snapshots.keep_bytes = 0;
  });
  Position last;
  for (int i = 0; i < 3; ++i) last = get(replicas[0].append(Bytes("w")));
  if (has_state) get(replicas[0].read_barrier());
  get(has_state ? replicas[0].take_snapshot() : replicas[0].truncate(last));
  REQUIRE(comes_true([&] { return replicas[0].range().first > Position(1); }));
  get(replicas[0].append(Bytes("w")));
  replicas.stop(0);
  const std::string from = replicas.options(0).directory;
  std::filesystem::remove_all(from + "/snapshots");
  std::filesystem::create_directory(from + "/snapshots");

  SnapshotText backup;
  CHECK(back_up_directory(from, WallTime{}, backup).has_value() == !has_state);
}
