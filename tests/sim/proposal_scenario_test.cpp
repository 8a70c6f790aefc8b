// Proposals beside wrong clocks, and beside a member that states the version of release 1.0.
#include <chrono>

#include "replog/client/client_proposals.hpp"
#include "sim/proposals/proposal_hosts.hpp"
#include "tests/catch.hpp"

using namespace cluster;
using namespace cluster::sim;
using namespace std::chrono_literals;

namespace {

// The first member leads.
struct TimedMembers {
  explicit TimedMembers(Duration leader_error = {}, bool is_last_old = false)
      : has_old(is_last_old) {
    hosts.attach(cluster);
    cluster.network().rewrite_log_message = [this](ProcessId from, Bytes& bytes) {
      if (!has_old || from != ProcessId(3)) return;
      replog::Envelope envelope = replog::decode_envelope(bytes).value();
      envelope.version = 0;
      bytes = encode(envelope);
    };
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
  template <class Route>
  Errc propose(Route& route, ByteView key = "") {
    std::vector<replog::ProposeCall> calls;
    calls.push_back({.command = Bytes(std::to_string(++commands)), .promise = Promise<Bytes>()});
    if (!key.empty()) calls[0].key = replog::make_command_key(key, "").value();
    Op<Bytes> op = calls[0].promise.op();
    route.propose(std::move(calls));
    cluster.step_until(cluster.world().now() + 30s, [&] { return op.is_done(); });
    REQUIRE(op.is_done());
    const Result<Bytes> result = op.get();
    return result ? Errc::ok : result.error().code;
  }
  WallTime last_time() { return hosts.history().last().time; }
  char table_format() {
    return replog::decode_checkpoint(hosts.checkpoint_of(cluster.member(0)))
        .value()
        .sessions.view()
        .at(0);
  }

  static constexpr Duration today = 24h * 365 * 50;
  bool has_old;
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

TEST_CASE("keys, times and stores wait for the last member's upgrade", "[sim][entry-times]") {
  TimedMembers all({}, true);
  replog::ClientKnowledge known{
      {.cluster = ClusterUid(7), .members = {all.cluster.member(0).peer.endpoint}}};
  replog::ClientProposals client(all.cluster.add_process({.id = ProcessId(101)}), known);

  all.cluster.crash(all.cluster.member(1));
  all.cluster.start(all.cluster.member(1));
  CHECK(all.propose(all.at(1), "a") == Errc::unsupported);
  CHECK(all.propose(all.at(0), "a") == Errc::unsupported);
  CHECK(all.propose(client, "a") == Errc::unsupported);
  CHECK(all.propose(client) == Errc::ok);
  CHECK(all.last_time() == WallTime{});
  CHECK(all.table_format() == 1);

  all.cluster.crash(all.cluster.member(2));
  all.has_old = false;
  all.cluster.start(all.cluster.member(2));
  all.run(2s);

  CHECK(all.propose(all.at(1), "a") == Errc::ok);
  CHECK(all.propose(client, "b") == Errc::ok);
  CHECK(all.last_time() != WallTime{});
  CHECK(all.table_format() == 3);
}
