// Known kinds of network failures. Members that can continue must do so.
#include <memory>

#include "sim/disk_faults.hpp"
#include "sim/log_cluster.hpp"
#include "tests/catch.hpp"
#include "tests/sim/settled_log.hpp"

using namespace cluster;
using namespace cluster::sim;
using std::chrono::milliseconds;
using std::chrono::seconds;

TEST_CASE("a partial partition like Cloudflare's of 2020 ends no term and stops no append",
          "[sim][scenario]") {
  // "A Byzantine failure in the real world": two members could not reach each other while a third
  // reached both, and elections followed each other for hours.
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    INFO("seed " << seed);
    SettledLog settled(3, seed);
    LogMember& leader = settled.leader();
    LogMember& cut_off = *settled.followers()[0];
    LogMember& between = *settled.followers()[1];
    std::size_t terms = settled.cluster.terms();

    settled.cluster.cut(leader, cut_off);
    settled.run(seconds(10));

    CHECK(settled.cluster.terms() == terms);
    CHECK(settled.cluster.leader() == &leader);
    CHECK(settled.appends_through(between, seconds(1)) > 20);
    CHECK(settled.appends_through(leader, seconds(1)) > 20);
    CHECK(!settled.cluster.checker().violation());
  }
}

TEST_CASE("a leader that can send but not receive is replaced", "[sim][scenario]") {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    INFO("seed " << seed);
    SettledLog settled(3, seed);
    LogMember& deaf = settled.leader();
    std::vector<LogMember*> others = settled.followers();

    for (LogMember* other : others) settled.cluster.cut_one_way(*other, deaf);
    settled.run(seconds(10));

    REQUIRE(settled.cluster.leader() != nullptr);
    CHECK(settled.cluster.leader() != &deaf);
    CHECK(settled.appends_through(*others[0], seconds(1)) > 20);
    CHECK(!settled.cluster.checker().violation());
  }
}

TEST_CASE("a leader that can receive but not send is replaced", "[sim][scenario]") {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    INFO("seed " << seed);
    SettledLog settled(3, seed);
    LogMember& mute = settled.leader();
    std::vector<LogMember*> others = settled.followers();

    for (LogMember* other : others) settled.cluster.cut_one_way(mute, *other);
    settled.run(seconds(10));

    REQUIRE(settled.cluster.leader() != nullptr);
    CHECK(settled.cluster.leader() != &mute);
    CHECK(settled.appends_through(*others[1], seconds(1)) > 20);
    CHECK(!settled.cluster.checker().violation());
  }
}

TEST_CASE("the only member that reaches a majority becomes the leader", "[sim][scenario]") {
  // Ng, Haridi, Carbone, "Omni-Paxos", 2023: quorum loss. One of five members still reaches all
  // others, which reach only that one.
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    INFO("seed " << seed);
    SettledLog settled(5, seed);
    LogMember& hub = *settled.followers()[0];

    for (LogMember& a : settled.cluster.members()) {
      for (LogMember& b : settled.cluster.members()) {
        if (&a != &b && &a != &hub && &b != &hub) settled.cluster.cut(a, b);
      }
    }
    settled.run(seconds(15));

    CHECK(settled.cluster.leader() == &hub);
    CHECK(settled.appends_through(hub, seconds(1)) > 20);
    CHECK(!settled.cluster.checker().violation());
  }
}

TEST_CASE("a leader that was stopped while another took over does not answer reads from the past",
          "[sim][scenario]") {
  for (bool stops_clock : {false, true}) {
    SettledLog settled(3, 1);
    LogMember& stopped = settled.leader();
    LogMember& next = *settled.followers()[0];

    settled.cluster.pause(stopped, seconds(4), stops_clock);
    settled.run(seconds(3));
    REQUIRE(settled.cluster.leader() != nullptr);
    // The paused member still believes that it leads, and does not know what others have appended.
    CHECK(settled.appends_through(next, milliseconds(500)) > 10);
    std::size_t answers = 0;
    settled.cluster.catch_up(stopped,
                             [&](const Result<LogRange>& range) { answers += range ? 1 : 0; });
    settled.run(seconds(6));

    // The checker knows which entries this answer must include.
    CHECK(settled.cluster.checker().violation().value_or("") == "");
    CHECK(answers == 1);
  }
}

namespace {

double metric(const LogMember& member, std::string_view name) {
  for (const Metric& metric : member.driver->metrics()) {
    if (metric.name == name) return metric.value;
  }
  FAIL("there is no metric " << name);
  return 0;
}

}  // namespace

TEST_CASE(
    "a member that was paused does not take its disk for stalled, and one whose disk stood still "
    "does",
    "[sim][scenario]") {
  const bool is_paused = GENERATE(true, false);
  double stalls = 0;
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    SettledLog settled(3, seed);
    LogMember& leader = settled.leader();
    REQUIRE(settled.appends_through(leader, milliseconds(100)) > 0);
    settled.cluster.append(leader, "written meanwhile", 0, [](const Result<Position>&) {});
    const Time until = settled.cluster.world().now() + seconds(5);
    // Waits until the append is on its way to the disk.
    settled.cluster.step_until(until,
                               [&] { return metric(leader, "cluster_log_open_appends") > 0; });

    if (is_paused) {
      settled.cluster.pause(leader, seconds(5), false);
    } else {
      leader.host->stall_disk(until);
    }
    settled.run(seconds(10));

    CHECK(!settled.cluster.checker().violation());
    stalls += metric(leader, "cluster_log_disk_stalls_total");
  }
  CHECK(stalls == (is_paused ? 0 : 10));
}

TEST_CASE(
    "a follower whose disk stands still takes no more than it may, delays nobody, and catches up",
    "[sim][scenario]") {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    INFO("seed " << seed);
    LogClusterOptions options{.seed = seed, .size = 3};
    options.limits.window_bytes = 20'000;
    options.limits.unsynced_bytes_max = 50'000;
    options.limits.group_bytes_max = 10'000;
    options.limits.pipeline.accept_bytes_max = 5'000;
    SettledLog settled(options);
    LogMember& slow = *settled.followers()[0];
    LogCluster& cluster = settled.cluster;
    const Time end = cluster.world().now() + seconds(10);

    slow.host->stall_disk(end);
    std::uint64_t acknowledged = 0;
    double most = 0;
    for (int i = 0; cluster.world().now() < end - seconds(1); ++i) {
      cluster.append(settled.leader(), std::to_string(i) + std::string(1000, 'x'), 0,
                     [&](const Result<Position>& at) { acknowledged += at ? 1 : 0; });
      settled.run(milliseconds(10));
      most = std::max(most, metric(slow, "cluster_log_unsynced_bytes"));
    }

    CHECK(acknowledged > 800);
    CHECK(most > 40'000);
    CHECK(most < 60'000);
    CHECK(metric(slow, "cluster_log_dropped_total") > 0);
    CHECK(cluster.step_until(end + seconds(10), [&] {
      return slow.driver->core().chosen_end() == cluster.checker().chosen_end();
    }));
    CHECK(slow.driver->core().chosen_end() == cluster.checker().chosen_end());
    CHECK(cluster.checker().violation().value_or("") == "");
  }
}

TEST_CASE(
    "whoever joins a log that forgets fast needs one snapshot, votes once it has it, and delays "
    "nobody",
    "[sim][scenario]") {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    INFO("seed " << seed);
    LogClusterOptions options{.seed = seed, .size = 1, .spares = 1};
    options.has_state_machine = true;
    options.snapshots = {.after_bytes = 100'000, .after_entries = 40, .keep_bytes = 0};
    // Small chunks, so that other snapshots are made during the transfer.
    options.limits.snapshot_chunk_bytes = 10;
    SettledLog settled(options);
    LogCluster& cluster = settled.cluster;
    LogMember& leader = settled.leader();
    REQUIRE(settled.appends_through(leader, seconds(1)) > 100);
    LogMember& newcomer = *cluster.spare();

    cluster.add_member(leader, newcomer);
    const double made_before = metric(leader, "cluster_log_snapshots_total");
    double made_meanwhile = 0;
    int idle = 0;
    int most_idle = 0;
    auto votes = [&] { return cluster.checker().configuration().has_voter(newcomer.peer.id); };
    for (int i = 0; i < 200; ++i) {
      idle = settled.appends_through(leader, milliseconds(50)) > 0 ? 0 : idle + 1;
      most_idle = std::max(most_idle, idle);
      if (!newcomer.peer.id || votes()) continue;
      made_meanwhile = metric(leader, "cluster_log_snapshots_total") - made_before;
      cluster.change_members(leader, {SetMemberRole{newcomer.peer.id, MemberRole::voter}});
    }

    CHECK(votes());
    CHECK(most_idle <= 2);
    CHECK(made_meanwhile > 1);
    CHECK(metric(newcomer, "cluster_log_restores_total") == 1);
    CHECK(cluster.checker().violation().value_or("") == "");
  }
}

namespace {

LogClusterOptions with_scrubber(std::uint64_t seed, std::size_t size, std::size_t window_bytes) {
  LogClusterOptions options{.seed = seed, .size = size};
  options.limits.window_bytes = window_bytes;
  options.limits.scrubber = {.slice_bytes = 700,
                             .first_after = milliseconds(100),
                             .rest = seconds(1),
                             .patience = milliseconds(500)};
  return options;
}

Position any_data_of(LogCluster& cluster, const LogMember& member) {
  const auto& entries = member.disk.entries;
  while (true) {
    auto at = entries.begin();
    std::advance(at, cluster.random().below(entries.size()));
    if (at->second.value.kind == replog::Kind::data) return at->first;
  }
}

}  // namespace

TEST_CASE(
    "what a disk gives back wrong under a right checksum is found by comparison, and replaced",
    "[sim][scenario][scrub]") {
  for (std::uint64_t seed = 1; seed <= 20; ++seed) {
    // The entry is still in memory, or it must be read again.
    for (std::size_t window : {500u, 100'000u}) {
      INFO("seed " << seed << ", window " << window);
      SettledLog settled(with_scrubber(seed, 3, window));
      LogCluster& cluster = settled.cluster;
      REQUIRE(settled.appends_through(settled.leader(), seconds(1)) > 50);
      settled.run(seconds(1));
      LogMember& liar = cluster.member(cluster.random().below(3));
      LogMember& honest = cluster.member(liar.peer.id == NodeId(1) ? 1 : 0);
      Position at = any_data_of(cluster, liar);
      const replog::Value right = liar.disk.entries.at(at).value;
      REQUIRE(lie(liar, at));

      settled.run(seconds(8));

      CHECK(liar.disk.entries.at(at).value == right);
      CHECK(honest.disk.entries.at(at).value == right);
      CHECK(metric(liar, "cluster_log_scrub_found_total") == 1);
      CHECK(metric(liar, "cluster_log_repaired_total") == 1);
      CHECK(metric(honest, "cluster_log_scrub_found_total") == 0);
      CHECK(liar.driver->core().damage().empty());
      CHECK(cluster.checker().violation().value_or("") == "");
      CHECK(settled.appends_through(liar, seconds(1)) > 20);
    }
  }
}

TEST_CASE(
    "if two copies differ and no third one can decide, both stay and the difference is reported",
    "[sim][scenario][scrub]") {
  SettledLog settled(with_scrubber(4, 3, 500));
  LogCluster& cluster = settled.cluster;
  REQUIRE(settled.appends_through(settled.leader(), seconds(1)) > 50);
  settled.run(seconds(1));
  LogMember& liar = *settled.followers()[0];
  cluster.crash(*settled.followers()[1]);
  Position at = any_data_of(cluster, liar);
  REQUIRE(lie(liar, at));
  const replog::Value wrong = liar.disk.entries.at(at).value;

  settled.run(seconds(8));

  CHECK(liar.disk.entries.at(at).value == wrong);
  for (LogMember* member : {&liar, &settled.leader()}) {
    CHECK(metric(*member, "cluster_log_scrub_differences_total") > 0);
    CHECK(metric(*member, "cluster_log_scrub_found_total") == 0);
  }
}

TEST_CASE("the scrubber finds and repairs flipped bits in entries that nobody reads",
          "[sim][scenario][scrub]") {
  for (std::uint64_t seed = 1; seed <= 10; ++seed) {
    INFO("seed " << seed);
    SettledLog settled(with_scrubber(seed, 3, 500));
    REQUIRE(settled.appends_through(settled.leader(), seconds(1)) > 50);
    settled.run(seconds(1));
    LogMember& victim = *settled.followers()[0];
    victim.disk.damaged.insert(any_data_of(settled.cluster, victim));

    settled.run(seconds(5));

    CHECK(victim.disk.damaged.empty());
    CHECK(metric(victim, "cluster_log_repaired_total") == 1);
    CHECK(metric(victim, "cluster_log_scrub_passes_total") > 1);
    CHECK(metric(victim, "cluster_log_scrubbed_bytes_total") > 1000);
  }
}

namespace {

// A leader with a lease that is cut off. It gets a request to read after another leader has taken
// over and appended.
struct Deposed {
  explicit Deposed(std::int64_t drift_permille)
      : settled(LogClusterOptions{.seed = 3, .has_leases = true, .drift_permille_max = 62}) {
    LogMember& old = settled.leader();
    LogMember& next = *settled.followers()[0];
    settled.run(seconds(1));
    CHECK(settled.appends_through(next, milliseconds(200)) > 0);
    old.host->set_drift(drift_permille);
    settled.run(milliseconds(300));
    for (LogMember& other : settled.cluster.members()) {
      if (&other != &old) settled.cluster.cut(old, other);
    }
    settled.cluster.step_until(settled.cluster.world().now() + seconds(3), [&] {
      return settled.cluster.leader() != nullptr && settled.cluster.leader() != &old;
    });
    CHECK(settled.appends_through(next, milliseconds(200)) > 0);
    settled.cluster.catch_up(
        old, [this](const Result<LogRange>& range) { answers += range.has_value() ? 1 : 0; });
    settled.run(milliseconds(200));
  }

  SettledLog settled;
  std::size_t answers = 0;
};

}  // namespace

TEST_CASE("a leader's lease ends before another member leads if clocks keep to their bound",
          "[sim][scenario]") {
  for (std::int64_t drift : {-30, 0, 30}) {
    Deposed deposed(drift);
    CHECK(deposed.answers == 0);
    CHECK(deposed.settled.cluster.checker().violation().value_or("") == "");
  }
}

TEST_CASE("a clock that is slower than the bound lets a deposed leader answer, and that is noticed",
          "[sim][scenario]") {
  Deposed deposed(-900);
  REQUIRE(deposed.settled.cluster.checker().violation());
  WARN(*deposed.settled.cluster.checker().violation());
}
