// Tests the rules of hosted logs that whole clusters rarely exercise.
#include "replog/hosting/leader_balancer.hpp"
#include "tests/unit/replog/replica.hpp"

using namespace cluster;
using namespace cluster::replog;
using namespace cluster::replog::test;

namespace {

Effects hear_sender(Replica& replica, const Sender& from, const Message& message) {
  return replica.step(
      [&](Effects& effects) { replica.core.on(replica.now, from, message, effects); });
}

class IdleFollower final : public HostedReplica {
 public:
  explicit IdleFollower(bool is_ready) : is_ready_(is_ready) {}

  void on_envelope(runtime::SessionId, Envelope) override {}
  void on_lost(NodeId) override {}
  void on_reached(NodeId) override {}
  void perform(Action) override {}
  void on_disk_failed(const Error&) override {}
  bool leads() const override { return false; }
  bool is_ready_to_lead() const override { return is_ready_; }
  bool can_yield_to(NodeId) const override { return false; }
  void yield_to(NodeId) override {}
  bool ask_for_members(NodeId) override { return false; }
  bool compacts() const override { return false; }
  bool release_space(bool) override { return false; }
  void on_space_freed() override {}

 private:
  bool is_ready_;
};

}  // namespace

TEST_CASE("an acceptance counts only between the recorded incarnations", "[replog][host]") {
  Replica leader;
  leader.lead();
  leader.append({.tag = 1, .data = bytes("x")});
  const Accepted accepted = Replica::accepted(ballot(1), 2, 3);

  hear_sender(leader, {two, 2, Sender::Recognition::no}, accepted);
  hear_sender(leader, {two, 99, Sender::Recognition::yes, Position(9)}, accepted);
  CHECK(leader.core.chosen_end() == Position(2));

  hear_sender(leader, {two, 2, Sender::Recognition::yes}, accepted);
  CHECK(leader.core.chosen_end() == Position(3));
}

TEST_CASE("a successor follows a leader that states no incarnations only if it knows it",
          "[replog][host]") {
  CoreOptions options = Replica::options();
  options.is_successor = true;
  Replica successor({.entries = {}}, options);

  successor.hear(NodeId(9), Replica::beat(ballot(5, 9), 1));
  CHECK_FALSE(successor.core.leadership().leader);

  successor.hear(two, Replica::beat(ballot(1, 2), 1));
  CHECK(successor.core.leadership().leader == two);
}

TEST_CASE("a host accepts ready logs, up to half of the difference, once a round",
          "[replog][host]") {
  IdleFollower ready(true), behind(false);
  LeaderBalancer balancer(1s);
  balancer.add(LogId(1), behind);
  for (std::uint64_t log : {3u, 4u, 5u}) balancer.add(LogId(log), ready);
  const HostBeat offer{.balances = true,
                       .leaders = 5,
                       .offered = {LogId(1), LogId(2), LogId(3), LogId(4), LogId(5)}};

  balancer.on_beat(Time(1s), two, offer);
  balancer.on_beat(Time(1s), three, offer);

  CHECK(balancer.take_beat(two).accepted == std::vector{LogId(3), LogId(4)});
  CHECK(balancer.take_beat(three).accepted.empty());
}
