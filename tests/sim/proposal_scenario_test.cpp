// Proposals beside wrong clocks, and a log beside a member whose release is too old.
#include <chrono>

#include "sim/proposals/proposal_hosts.hpp"
#include "tests/catch.hpp"

using namespace cluster;
using namespace cluster::sim;
using namespace std::chrono_literals;

namespace {

// The first member leads.
struct TimedMembers {
  explicit TimedMembers(Duration leader_error = {}) {
    hosts.attach(cluster);
    for (LogMember& member : cluster.members()) member.process.wall_offset = today;
    cluster.member(0).process.wall_offset += leader_error;
    cluster.start_all();
    run(3s);
    cluster.transfer_leadership(cluster.member(0), NodeId(1));
    run(1s);
    REQUIRE(cluster.leader() == &cluster.member(0));
  }

  void run(Duration time) { REQUIRE(cluster.step_until(cluster.world().now() + time)); }
  replog::Proposals& at(std::size_t i) { return cluster.member(i).driver->proposals(); }
  Errc propose(replog::Proposals& route) {
    std::vector<replog::ProposeCall> calls;
    calls.push_back({.command = Bytes(std::to_string(++commands)), .promise = Promise<Bytes>()});
    Op<Bytes> op = calls[0].promise.op();
    route.propose(std::move(calls));
    cluster.step_until(cluster.world().now() + 30s, [&] { return op.is_done(); });
    REQUIRE(op.is_done());
    const Result<Bytes> result = op.get();
    return result ? Errc::ok : result.error().code;
  }
  WallTime last_time() { return hosts.history().last().time; }

  static constexpr Duration today = 24h * 365 * 50;
  int commands = 0;
  ProposalHosts hosts{{.is_durable = true, .has_session_store = true}};
  LogCluster cluster{{.has_state_machine = true, .has_entry_times = true, .tenant = &hosts}};
};

}  // namespace

TEST_CASE("a leader with a wrong clock gives entries the majority's time", "[sim][entry-times]") {
  TimedMembers all(24h * GENERATE(0, 365, -365));

  for (std::size_t i = 0; i < 2; ++i) {
    REQUIRE(all.propose(all.at(i)) == Errc::ok);
    CHECK(std::chrono::abs(all.last_time() - all.cluster.member(1).host->wall_now()) < 1100ms);
    all.run(3s);
  }
}

TEST_CASE("entry times stand still when all clocks are set back", "[sim][entry-times]") {
  TimedMembers all;
  all.propose(all.at(0));
  const WallTime before = all.last_time();

  for (LogMember& member : all.cluster.members()) member.host->set_wall_offset(1h);
  all.run(1s);

  CHECK(all.propose(all.at(0)) == Errc::ok);
  CHECK(all.last_time() == before);
}

TEST_CASE("a member older than 1.1.0 is named, and counts only after its upgrade", "[sim][log]") {
  bool is_old = false;
  LogCluster cluster{{.has_hosts = GENERATE(false, true)}};
  cluster.network().rewrite_log_message = [&](ProcessId from, Bytes& bytes) {
    if (!is_old || from != ProcessId(3)) return;
    replog::Envelope envelope = replog::decode_envelope(bytes).value();
    envelope.version = 0;
    bytes = encode(envelope);
  };
  LogMember& first = cluster.member(0);
  const auto run = [&](Duration time) {
    REQUIRE(cluster.step_until(cluster.world().now() + time));
  };
  const auto restart_third = [&](bool as_old) {
    cluster.crash(cluster.member(2));
    is_old = as_old;
    cluster.start(cluster.member(2));
    run(10s);
  };
  std::vector<std::string> chosen;
  const auto append = [&](const std::string& text) {
    cluster.append(first, text, 0,
                   [&chosen, text](const Result<Position>& at) {
                     if (at) chosen.push_back(text);
                   },
                   {.timeout = 5s});
    run(10s);
  };
  cluster.start_all();
  run(3s);

  restart_third(true);
  append("with two");
  CHECK(first.driver->is_connected(NodeId(2)));
  CHECK_FALSE(first.driver->is_connected(NodeId(3)));

  cluster.crash(cluster.member(1));
  append("with the old one");
  CHECK(cluster.leader() == nullptr);
  CHECK(first.driver->status().health->reason ==
        "it knows no leader; member 3 runs a release older than 1.1.0 and is refused: upgrade all "
        "members to 1.1.0 first, or stop all members and upgrade them together");

  restart_third(false);
  append("after the upgrade");
  CHECK(first.driver->is_connected(NodeId(3)));
  CHECK(chosen == std::vector<std::string>{"with two", "after the upgrade"});
}
