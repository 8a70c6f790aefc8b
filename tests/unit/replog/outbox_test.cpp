// Accepts for a member that the quorum does not need are sent together, and never late or
// reordered.
#include "replog/driver/outbox.hpp"

#include "tests/unit/replog/replica.hpp"

using namespace cluster;
using namespace cluster::replog;
using namespace cluster::replog::test;

namespace {

// Notes the first byte of each message.
struct NotingPorts final : Ports {
  void set_members(const std::vector<Peer>&) override {}
  void answer_on(runtime::SessionId, NodeId) override {}
  std::uint64_t send(NodeId, SplitBytes message) override {
    return (sent += message.head.view().front()).size();
  }
  std::uint64_t departed_bytes(NodeId) const override { return 0; }
  bool is_connected(NodeId) const override { return true; }
  std::size_t queued_bytes(NodeId) const override { return 0; }
  void submit(std::vector<Change>, std::vector<Action>) override {}
  std::size_t open_bytes() const override { return 0; }
  Time writing_since() const override { return time_never; }
  Metrics metrics() const override { return {}; }
  std::uint64_t garbage() const override { return 0; }
  const std::set<NodeId>& outdated() const override { return nobody; }

  std::string sent;
  std::set<NodeId> nobody;
};

struct BusyOutbox {
  BusyOutbox() { send(two, "a", true); }
  void send(NodeId to, std::string text, bool may_wait) {
    outbox.send(now, to, {Bytes(std::move(text))}, std::nullopt, may_wait);
  }

  Time now{std::chrono::seconds(1)};
  NotingPorts ports;
  Outbox outbox{ports, std::chrono::seconds(1)};
};

}  // namespace

TEST_CASE("frequent Accepts for a spare member wait a moment for each other", "[replog][outbox]") {
  BusyOutbox busy;
  const Time due = busy.now + Outbox::hold_max;

  busy.send(two, "b", true);
  busy.now += Outbox::hold_max / 2;
  busy.send(two, "c", true);
  busy.send(three, "x", false);
  busy.outbox.on_time(busy.now);

  CHECK(busy.ports.sent == "ax");
  CHECK(busy.outbox.deadline() == due);
  busy.outbox.on_time(due);
  CHECK(busy.ports.sent == "axbc");
  CHECK(busy.outbox.deadline() == time_never);
}

TEST_CASE("a rare Accept does not wait", "[replog][outbox]") {
  BusyOutbox busy;

  busy.now += Outbox::hold_max;
  busy.send(two, "b", true);

  CHECK(busy.ports.sent == "ab");
}

TEST_CASE("another message or a large Accept takes the waiting ones along", "[replog][outbox]") {
  const bool is_large = GENERATE(false, true);
  BusyOutbox busy;

  busy.send(two, "b", true);
  busy.send(two, std::string(is_large ? Outbox::held_bytes_max : 1, 'c'), is_large);

  CHECK(busy.ports.sent == "abc");
}

TEST_CASE("an entry is not taught while its Accept is in transit", "[replog][outbox]") {
  BusyOutbox busy;
  const Accept accept{ballot(1), Position(5), {Value{Kind::data, bytes("a"), 1}}, Position(1)};
  busy.outbox.send(busy.now, two, {Bytes(std::string(5000, 'b'))}, Transit::load_of(accept), false);
  Message same = LearnResponse{{entry(5, ballot(1), "a")}, Position(7)};
  Message next = LearnResponse{{entry(6, ballot(1), "a")}, Position(7)};

  CHECK_FALSE(busy.outbox.admit(busy.now, two, same));
  CHECK(busy.outbox.admit(busy.now, two, next));
}

TEST_CASE("an Accept that was overtaken is chosen as soon as it arrives", "[replog][outbox]") {
  const bool is_same_leader = GENERATE(false, true);
  Replica member;
  const ValueGroup values{Value{Kind::data, bytes("a"), 1}};
  member.hear(two, Replica::beat(ballot(is_same_leader ? 3 : 2, 2), 2));

  member.hear(two, Accept{ballot(3, 2), Position(1), values, Position(1)});

  CHECK(member.core.chosen_end() == Position(is_same_leader ? 2 : 1));
}

TEST_CASE("a member is spare until the quorum needs it", "[replog][outbox]") {
  Replica member;
  member.lead();
  member.append({5, bytes("a"), 0});
  member.hear(two, Replica::accepted(ballot(1), 2, 3));
  member.hear(three, Replica::accepted(ballot(1), 2, 3));
  CHECK_FALSE(member.core.is_spare(two));
  CHECK(member.core.is_spare(three));

  member.append({6, bytes("b"), 0});
  member.hear(three, Replica::accepted(ballot(1), 3, 4));

  CHECK(member.core.is_spare(two));
  CHECK_FALSE(member.core.is_spare(three));
}
