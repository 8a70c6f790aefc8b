// Tests both ends of an uplink together: master 2 is the home, and master 1 leads.
#include "master/home/home_core.hpp"
#include "master/home/uplinks_core.hpp"
#include "tests/catch.hpp"

namespace cluster::master::home_test {
namespace {

using namespace std::chrono_literals;
using runtime::SessionId;
using Notice = wire::HomeNotice::Kind;
using Request = wire::HomeRequest::Kind;
using Texts = std::vector<std::string>;

const SessionId uplink(1000);
const SessionId one(1);
const SessionId two(2);

struct Pair {
  Pair() {
    home.on_view(now, view, down);
    lead(7);
  }
  void lead(std::uint64_t term) {
    MastersView own = view;
    own.own_term = term;
    leader.on_view(now, own, up);
  }
  // Passes batches until both ends have nothing to say.
  void exchange() {
    if (std::exchange(down.closes_uplink, false)) leader.drop(now, uplink, up);
    if (std::exchange(down.dials_uplink, false)) {
      leader.on_open(now, uplink, identity, identity.is_authenticated, up);
      home.on_uplink_open(now);
    }
    const auto sent = [](const wire::UplinkBatch& batch) {
      const Bytes bytes = wire::encode(batch);
      REQUIRE(bytes.size() < 2 * Multiplexer::batch_size);
      return wire::decode_uplink_batch(bytes.view()).value();
    };
    while (home.has_output() || !leader.with_output().empty()) {
      if (home.has_output()) leader.on_batch(now, uplink, sent(home.take_batch(now)), up);
      leader.invite(now, up);
      for (const SessionId id : leader.with_output()) {
        const wire::UplinkBatch batch = sent(leader.take_batch(now, id, 0));
        if (id == uplink) home.on_uplink_batch(now, batch, down);
      }
    }
  }
  void pass(Duration time, bool is_connected = true) {
    for (const Time end = now + time; now < end;) {
      now += 100ms;
      home.on_tick(now, Time::min(), down);
      leader.on_tick(now, Time::min(), up);
      if (is_connected) exchange();
    }
  }
  std::vector<wire::HomeNotice> notices(SessionId agent, Notice kind) const {
    std::vector<wire::HomeNotice> found;
    for (const auto& [to, bytes] : down.sends) {
      const auto notice = wire::decode_home_notice(bytes.view());
      if (to == agent && notice && notice->kind == kind) found.push_back(*notice);
    }
    return found;
  }
  void ask(SessionId agent, const wire::HomeRequest& request) {
    home.on_message(now, agent, wire::encode(request), down);
  }
  void accept(SessionId agent) {
    const auto invitations = notices(agent, Notice::invite);
    REQUIRE_FALSE(invitations.empty());
    ask(agent, {Request::accept, invitations.back().channel});
  }
  // Returns the event that opens the agent's session at the leader.
  UplinkEffects::Event join(SessionId agent) {
    REQUIRE(home.adopt(now, agent, origin, down));
    exchange();
    accept(agent);
    return std::exchange(up.events, {}).at(0);
  }
  Texts at_leader() {
    exchange();
    Texts texts;
    for (const auto& event : std::exchange(up.events, {})) {
      using Kind = UplinkEffects::Event::Kind;
      const ByteView other = event.kind == Kind::open ? "open" : "close";
      texts.emplace_back(event.kind == Kind::message ? event.message.view() : other);
    }
    return texts;
  }

  Time now{1h};
  MastersView view{.members = {NodeId(1), NodeId(2), NodeId(3)},
                   .leader = NodeId(1),
                   .leader_endpoint = {"first", 1}};
  runtime::PeerIdentity identity{.names = {}, .members = {NodeId(2)}};
  wire::AgentOrigin origin{"10.0.0.9:4", true, true, false, {"cluster:agent:a"}};
  HomeCore home{{.self = NodeId(2), .cluster = ClusterUid(5)}};
  UplinksCore leader{{.self = NodeId(1), .cluster = ClusterUid(5)}};
  HomeEffects down;
  UplinkEffects up;
};

TEST_CASE_METHOD(Pair, "a home carries an agent's identity and last words", "[home]") {
  const auto opened = join(one);
  CHECK(opened.origin == origin);

  SECTION("to the leader") {
    home.on_message(now, one, Bytes("bye"), down);
    home.on_close(one);
    CHECK(at_leader() == Texts{"bye", "close"});
  }
  SECTION("and those of the leader") {
    leader.send(opened.session, Bytes("refused"), up);
    leader.close(opened.session);
    CHECK(at_leader().empty());
    CHECK(down.sends.back().second == Bytes("refused"));
    CHECK(down.closes == std::vector{one});
  }
}

TEST_CASE_METHOD(Pair, "an uplink in plain text vouches for nothing", "[home]") {
  identity = {.is_authenticated = false, .names = {}, .members = {}};
  origin.is_member = true;

  CHECK(join(one).origin == wire::AgentOrigin{.from = origin.from});
}

TEST_CASE_METHOD(Pair, "only a current member has an uplink", "[home]") {
  SECTION("no member") { identity.members = {}; }
  SECTION("another member") { identity.members = {NodeId(3)}; }
  SECTION("a removed member") {
    join(two);
    view.members = {NodeId(1), NodeId(3)};
    lead(7);
  }
  REQUIRE(home.adopt(now, one, origin, down));

  CHECK(at_leader().empty());
  CHECK(up.closes == std::vector{uplink});
}

TEST_CASE_METHOD(Pair, "no message of an earlier term reaches the next", "[home]") {
  const SessionId earlier = join(one).session;
  lead(0);
  home.on_uplink_close(now, Errc::closed, down);
  lead(8);
  pass(1s);
  CHECK(at_leader() == Texts{"close", "open"});

  leader.send(earlier, Bytes("stale"), up);
  CHECK(leader.with_output().empty());
  ask(one, {Request::accept, notices(one, Notice::invite).at(0).channel});
  home.on_message(now, one, Bytes("stale"), down);
  accept(one);
  home.on_message(now, one, Bytes("fresh"), down);

  CHECK(at_leader() == Texts{"fresh"});
  CHECK(down.closes.empty());
}

TEST_CASE_METHOD(Pair, "a master that stops leading keeps its agents", "[home]") {
  home.on_view(now, {.members = view.members, .leader = NodeId(2), .own_term = 6}, down);
  home.add_direct(now, one, origin, down);
  CHECK_FALSE(home.on_message(now, one, Bytes("direct"), down));

  home.on_view(now, view, down);

  CHECK(home.owns(one));
  CHECK(notices(one, Notice::hold).size() == 1);
  CHECK(at_leader() == Texts{"open"});
}

TEST_CASE_METHOD(Pair, "a single master sends no notices", "[home]") {
  home.on_view(now, {.members = {NodeId(2)}, .leader = NodeId(2), .own_term = 6}, down);
  home.add_direct(now, one, origin, down);
  pass(1min);
  home.on_view(now, {.members = {NodeId(2)}, .leader = NodeId(2)}, down);

  CHECK(down.sends.empty());
  CHECK_FALSE(home.adopt(now, two, origin, down));
}

TEST_CASE_METHOD(Pair, "a home that is cut off holds its agents, then sends them on", "[home]") {
  join(one);
  pass(1min);
  CHECK(at_leader().empty());
  down.sends.clear();

  pass(10s, false);
  CHECK(notices(one, Notice::hold).size() == 1);
  CHECK(notices(one, Notice::status).size() >= 7);
  CHECK(down.closes.empty());
  pass(3s, false);

  CHECK(notices(one, Notice::dismiss).size() == 1);
  CHECK(down.closes == std::vector{one});
  CHECK(at_leader() == Texts{"close"});
}

TEST_CASE_METHOD(Pair, "agents go to a leader without uplinks at once", "[home]") {
  REQUIRE(home.adopt(now, one, origin, down));

  home.on_uplink_close(now, Errc::unsupported, down);

  CHECK(notices(one, Notice::dismiss).at(0).status.leader_endpoint == view.leader_endpoint);
  CHECK_FALSE(home.adopt(now, two, origin, down));
  view.leader = NodeId(3);
  home.on_view(now, view, down);
  CHECK(home.adopt(now, two, origin, down));
}

TEST_CASE_METHOD(Pair, "the session of an agent that moves ends late", "[home]") {
  join(one);

  ask(one, {.kind = Request::park});
  pass(1s);
  CHECK(at_leader().empty());
  CHECK(home.standbys() == 1);
  pass(1s);
  ask(one, {.kind = Request::activate});

  CHECK(at_leader() == Texts{"close", "open"});
  CHECK(home.standbys() == 0);
}

TEST_CASE_METHOD(Pair, "invitations are paced, and silent agents do not block them", "[home]") {
  for (std::uint64_t id = 1; id <= UplinksCore::invitations_max + 10; ++id)
    home.adopt(now, SessionId(id), origin, down);
  CHECK(at_leader().size() == UplinksCore::invitations_max);

  accept(one);
  home.on_message(now, one, Bytes("register"), down);
  CHECK(at_leader() == Texts{"register", "open"});
  pass(1s);
  CHECK(at_leader().size() == 9);
}

TEST_CASE_METHOD(Pair, "slow answers slow the invitations", "[home]") {
  join(one);
  pass(1s);
  home.on_message(now, one, Bytes("late"), down);
  REQUIRE(at_leader() == Texts{"late"});
  for (std::uint64_t id = 2; id < 900; ++id) home.adopt(now, SessionId(id), origin, down);

  pass(1500ms);
  CHECK(at_leader().size() == UplinksCore::invitations_max);
  pass(1s);
  CHECK(at_leader().size() == UplinksCore::invitations_max);
}

TEST_CASE_METHOD(Pair, "a crowded home asks for patience, and dismisses slowly", "[home]") {
  join(one);
  for (std::uint64_t id = 2; id <= 2500; ++id) home.adopt(now, SessionId(id), origin, down);
  REQUIRE(notices(one, Notice::status).back().status.silence_max == 2500ms);

  pass(100ms);
  CHECK(notices(one, Notice::status).back().status.silence_max == 7500ms);

  home.on_uplink_close(now, Errc::closed, down);
  pass(30s, false);
  CHECK(down.closes.size() == HomeCore::moves_per_tick);
}

TEST_CASE_METHOD(Pair, "a huge agent neither delays nor disconnects another", "[home]") {
  const SessionId session = join(one).session;
  join(two);
  const Bytes huge(std::string(runtime::message_size_max, 'x'));

  SECTION("the largest message passes") {
    home.on_message(now, one, huge, down);
    home.on_message(now, two, Bytes("small"), down);
    CHECK((at_leader() == Texts{"small", std::string(huge.view())}));
  }
  SECTION("too many close its session") {
    const bool is_upwards = GENERATE(false, true);
    for (int i = 0; i < 3; ++i) {
      if (is_upwards) home.on_message(now, one, huge, down);
      if (!is_upwards) leader.send(session, huge, up);
    }
    home.on_message(now, two, Bytes("small"), down);
    CHECK((at_leader() == Texts{"close", "small"}));
    CHECK(down.closes == std::vector{one});
  }
  CHECK(up.closes.empty());
}

TEST_CASE_METHOD(Pair, "a home sheds only its surplus, and not soon after an election", "[home]") {
  const std::size_t surplus = GENERATE(0U, 5U, 100U);
  for (std::uint64_t id = 1; id <= HomeCore::surplus_max + surplus; ++id) join(SessionId(id));
  const auto moves_after = [&](Duration time) {
    now += time;
    home.on_uplink_batch(now, {.term = 7, .share = 0}, down);
    down.sends.clear();
    home.on_tick(now, Time::min(), down);
    return static_cast<std::size_t>(std::ranges::count_if(down.sends, [](const auto& sent) {
      return wire::decode_home_notice(sent.second.view())->kind == Notice::move;
    }));
  };

  CHECK(moves_after(20s) == 0);
  CHECK(moves_after(20s) == std::min(surplus, HomeCore::moves_per_tick));
  for (std::uint64_t id = 1000; id < 1020; ++id) REQUIRE(home.adopt(now, SessionId(id), {}, down));
  exchange();
  down.sends.clear();
  pass(1s);  // These agents have yet to register.
  for (std::uint64_t id = 1; id <= HomeCore::surplus_max + surplus; ++id)
    CHECK(notices(SessionId(id), Notice::move).empty());
}

TEST_CASE_METHOD(Pair, "no agent moves while those of another home wait to register", "[home]") {
  const SessionId other_uplink(1001);
  const SessionId first_agent(1);
  for (std::uint64_t id = 1; id <= 1000; ++id) {
    REQUIRE(home.adopt(now, SessionId(id), origin, down));
    exchange();
    accept(SessionId(id));
    home.on_message(now, SessionId(id), Bytes("registration"), down);
    down.sends.clear();
  }
  exchange();
  leader.on_open(now, other_uplink, {.names = {}, .members = {NodeId(3)}}, true, up);
  // So many agents come to the other home each second, and leave again before they register.
  std::uint64_t last_channel = 0;
  const auto pass_with_arrivals = [&](std::uint64_t count, int seconds) {
    for (int second = 0; second < seconds; ++second) {
      wire::UplinkBatch batch{.cluster = ClusterUid(5), .sender = NodeId(3)};
      for (std::uint64_t i = 0; i < count; ++i) {
        const wire::HomeChannel channel(++last_channel);
        batch.records.push_back({wire::UplinkRecord::Kind::open, channel, wire::encode(origin)});
      }
      leader.on_batch(now, other_uplink, batch, up);
      pass(1s);
      for (wire::UplinkRecord& record : batch.records)
        record.kind = wire::UplinkRecord::Kind::close;
      leader.on_batch(now, other_uplink, batch, up);
    }
  };

  pass_with_arrivals(400, 60);
  pass_with_arrivals(UplinksCore::arrivals_max, 20);
  CHECK(notices(first_agent, Notice::move).empty());
  pass_with_arrivals(UplinksCore::arrivals_max, 20);
  CHECK_FALSE(notices(first_agent, Notice::move).empty());
}

}  // namespace
}  // namespace cluster::master::home_test
