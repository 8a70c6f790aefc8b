#include "api/admin/relay/channel.hpp"
#include "api/admin/relay/hub_core.hpp"
#include "api/model/caller.hpp"
#include "base/random.hpp"
#include "tests/catch.hpp"

namespace cluster::relay {
namespace {

struct HubUnderTest {
  // Opens a session of this caller, unless the name is empty, and sends a message on it.
  HubEffects say(SessionId session, const Message& message, const std::string& name = "") {
    if (!name.empty()) core.on_open({}, session, {.name = name});
    HubEffects effects;
    core.on_message({}, session, encode(message), effects);
    return effects;
  }
  HubEffects after(Duration time) {
    HubEffects effects;
    core.on_time(Time(time), effects);
    return effects;
  }

  const SessionId client{1};
  const SessionId agent{2};
  const SessionId third{3};
  const Connect request{AgentId("a"), ChannelId(9)};
  HubCore core{[last = std::uint64_t{0}]() mutable { return ++last; }, {.of_caller_max = 1}};
};

}  // namespace

TEST_CASE("a channel sends one window to a stalled reader, and limits its backlog", "[relay]") {
  Channel channel;
  const Bytes large(std::string(runtime::message_size_max, 'x'));

  REQUIRE(channel.send(large));
  CHECK(channel.take_output().size() == 1 + window_size / part_size_max);
  CHECK(channel.take_output().empty());
  REQUIRE(channel.receive(Ack{part_size_max}));
  CHECK(channel.take_output().size() == 1);

  CHECK_FALSE(channel.receive(Ack{2 * window_size}));
  CHECK_FALSE(channel.receive(Segment{.offset = 1, .is_last = true, .part = Bytes("x")}));
  CHECK(channel.send(large));
  CHECK_FALSE(channel.send(large));
}

TEST_CASE("a channel delivers each message once, wherever its sessions break", "[relay]") {
  Random random(GENERATE(1U, 2U, 3U));
  Channel sender;
  Channel receiver;
  std::vector<Bytes> sent;
  std::vector<Bytes> received;
  for (char letter = 'a'; letter <= 'z'; ++letter) {
    sent.emplace_back(std::string(1 + random.below(4 * part_size_max), letter));
    REQUIRE(sender.send(sent.back()));
  }
  const auto pass = [&](Channel& from, Channel& to) {
    for (const Bytes& bytes : from.take_output()) {
      if (random.below(8) == 0) return false;
      const auto message = to.receive(decode(bytes).value()).value();
      if (message) received.push_back(*message);
    }
    return true;
  };

  for (int round = 0; round < 100; ++round) {
    const bool has_arrived = pass(sender, receiver);
    if (pass(receiver, sender) && has_arrived) continue;
    sender.restart();
    receiver.restart();
  }

  CHECK((received == sent));
}

TEST_CASE_METHOD(HubUnderTest, "the hub joins a client to the holder of its ticket", "[relay]") {
  const auto [invited, ticket] = say(client, request, "alice").invitations.at(0);
  CHECK(invited == request.agent);
  CHECK(say(third, Attach{Ticket(77)}, "bob").closes == std::vector{third});

  const Joined joined{{.name = "alice"}, request.channel};
  CHECK(say(agent, Attach{ticket}, "agent:a").sends ==
        std::vector{std::pair(agent, encode(joined))});
  CHECK(say(agent, Ack{5}).sends == std::vector{std::pair(client, encode(Ack{5}))});

  SECTION("a ticket is valid once") {
    CHECK(say(third, Attach{ticket}, "bob").closes == std::vector{third});
  }
  SECTION("only the master names the caller") {
    CHECK(say(client, joined).closes == std::vector{agent, client});
  }
  SECTION("a silent client is dropped") {
    CHECK(after(std::chrono::minutes(1)).closes.empty());
    CHECK(after(std::chrono::minutes(2)).closes == std::vector{agent, client});
    CHECK(core.is_idle());
  }
}

TEST_CASE_METHOD(HubUnderTest, "one caller cannot take all of the hub's connections", "[relay]") {
  say(client, request, "alice");

  CHECK(say(third, request, "alice").closes == std::vector{third});
  CHECK(say(third, request, "bob").invitations.size() == 1);

  CHECK(after(std::chrono::seconds(4)).closes == std::vector{client, third});
  CHECK(core.connections() == 0);
  CHECK(say(client, request, "alice").invitations.size() == 1);
}

TEST_CASE_METHOD(HubUnderTest, "a peer without a certificate cannot act as an agent", "[relay]") {
  const Ticket ticket = say(client, request, "alice").invitations.at(0).second;

  CHECK(say(third, Attach{ticket}, anonymous_peer).closes == std::vector{third});
  CHECK(say(agent, Attach{ticket}, "agent:a").closes.empty());
}

TEST_CASE_METHOD(HubUnderTest, "a relayed connection holds a share until it ends", "[relay]") {
  const std::shared_ptr<void> share = std::make_shared<int>();
  const auto take = [&](const Caller&, const AgentId&) -> Result<std::shared_ptr<void>> {
    if (share.use_count() > 1) return Error{Errc::overloaded, "the share is used up"};
    return share;
  };
  core = HubCore([] { return std::uint64_t{1}; }, {.take_share = take});

  CHECK(say(client, request, "alice").invitations.size() == 1);
  CHECK(say(third, request, "bob").closes == std::vector{third});
  after(std::chrono::minutes(1));
  CHECK(share.use_count() == 1);
}

TEST_CASE_METHOD(HubUnderTest, "clients without a certificate leave room for others", "[relay]") {
  for (std::uint64_t id = 10; id < 10 + HubLimits().of_agent_max; ++id) {
    core.on_open({}, SessionId(id), {.name = anonymous_peer, .from = std::to_string(id)});
    say(SessionId(id), request);
  }

  CHECK(core.connections() == HubLimits().of_agent_max / 2);
  CHECK(say(client, request, "alice").invitations.size() == 1);
}

}  // namespace cluster::relay
