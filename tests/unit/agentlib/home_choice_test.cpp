#include "agentlib/home_choice.hpp"

#include "agentlib/master_link.hpp"
#include "api/wire/agent_messages.hpp"
#include "tests/catch.hpp"

namespace cluster::agentlib::choice_test {
namespace {

using namespace std::chrono_literals;
using runtime::SessionId;
using Notice = wire::HomeNotice::Kind;

// The connection to master N is session N, and its port is N.
Endpoint address(std::uint16_t master) { return {"master", master}; }

// Master 1 leads, 2 is the home, and 3 the standby.
struct Settled {
  Settled() {
    choice.on_dialed(SessionId(2), address(2));
    choice.on_open(SessionId(2), address(2), effects);
    hear(2, 7, Notice::invite);
    REQUIRE_FALSE(choice.home().is_proven);
    choice.on_registered();
    REQUIRE(pass(1250ms).candidate == address(3));
    choice.on_candidate_dialed(now, SessionId(3), address(3));
    hear(3, 7);
    REQUIRE(passes_ping(2));
  }
  const ChoiceEffects& hear(std::uint64_t master, std::uint64_t term, Notice kind = {}) {
    effects = {};
    const wire::HomeStatus status{
        NodeId(master), NodeId(leader), address(leader), term, 2500ms, master == leader, uid};
    const wire::HomeNotice notice{kind, wire::HomeChannel(9), status};
    choice.on_message(now, SessionId(master), wire::encode(notice), effects);
    return effects;
  }
  bool passes_ping(std::uint64_t master) {
    effects = {};
    const Bytes ping = wire::encode(wire::AgentMessage(wire::AgentPing{}));
    choice.on_message(now, SessionId(master), ping, effects);
    return effects.message == ping;
  }
  const ChoiceEffects& pass(Duration time) {
    effects = {};
    const Time end = now + time;
    while (choice.deadline() <= end) {
      now = std::max(now, choice.deadline());
      choice.on_time(now, resumed_at, effects);
    }
    now = end;
    return effects;
  }
  std::uint16_t home() const { return choice.home().master.port; }

  Time now{1h};
  Time resumed_at = Time::min();
  std::uint16_t leader = 1;
  ClusterUid uid{5};
  HomeChoice choice{{address(1), address(2), address(3)}, 1};
  ChoiceEffects effects;
};

TEST_CASE("a master without notices is an agent's only one", "[home]") {
  HomeChoice choice({address(1), address(2)}, 1);
  ChoiceEffects effects;
  choice.on_dialed(SessionId(1), address(1));
  choice.on_open(SessionId(1), address(1), effects);
  choice.on_registered();

  CHECK(effects.is_opened);
  CHECK(effects.sends.empty());
  CHECK(choice.deadline() == time_never);
}

TEST_CASE_METHOD(Settled, "an agent stays at its home through an election", "[home]") {
  CHECK(hear(2, 0, Notice::hold).held);
  hear(3, 0);
  CHECK_FALSE(passes_ping(2));
  CHECK_FALSE(pass(1500ms).candidate);

  leader = 3;
  hear(3, 8);
  CHECK_FALSE(pass(300ms).candidate);
  CHECK(hear(2, 8, Notice::invite).is_opened);

  CHECK(effects.sends.at(0).second == wire::HomeRequest{.channel = wire::HomeChannel(9)});
  CHECK(passes_ping(2));
}

TEST_CASE_METHOD(Settled, "an agent switches to its standby without a dial", "[home]") {
  SECTION("the home dies") { choice.on_close(now, SessionId(2), {Errc::closed, ""}, effects); }
  SECTION("it hangs") { pass(2500ms); }
  SECTION("it is full") { hear(2, 7, Notice::move); }
  SECTION("it loses the leader") {
    hear(2, 0, Notice::hold);
    pass(700ms);
  }
  SECTION("it has missed an election") {
    hear(3, 8);
    pass(700ms);
  }

  REQUIRE(home() == 3);
  CHECK(effects.held);
  CHECK_FALSE(effects.candidate);
  CHECK(effects.sends.back().second.kind == wire::HomeRequest::Kind::activate);
  CHECK(choice.home().is_proven);
  CHECK(hear(3, 8, Notice::invite).is_opened);
  CHECK_FALSE(passes_ping(2));
  CHECK_FALSE(hear(2, 7, Notice::invite).is_opened);
}

TEST_CASE_METHOD(Settled, "an agent makes no needless move", "[home]") {
  SECTION("to the leader") {
    leader = 3;
    hear(3, 7);
    hear(2, 7, Notice::move);
  }
  SECTION("after its own pause") {
    resumed_at = now += 1min;
    pass(1s);
  }
  CHECK(home() == 2);
}

TEST_CASE_METHOD(Settled, "an agent dials again if home and standby are silent", "[home]") {
  CHECK(pass(5s).closed);
  CHECK_FALSE(choice.use_standby(now, effects));
}

TEST_CASE_METHOD(Settled, "an agent waits longer for a home that may be taking over", "[home]") {
  hear(2, 0, Notice::hold);
  hear(3, 0);

  CHECK_FALSE(pass(7s).closed);
  CHECK(home() == 2);
  CHECK(pass(1s).closed);
}

TEST_CASE_METHOD(Settled, "an agent does not hang up on its home for a slow leader", "[home]") {
  MasterLink link({.masters = {address(2)}}, now);
  const auto acts = [&] {
    Effects actions;
    link.keep_until(choice.trusted_until());
    link.on_time(now, actions);
    return !actions.now.empty();
  };
  REQUIRE(acts());  // It dials.
  REQUIRE(link.on_open(now, link.link()));
  SECTION("that does not invite it") { link.on_hold(now, link.link(), address(2)); }
  SECTION("that does not register it") {}
  SECTION("that does not ping it") { link.on_registered(now, 1s); }

  for (const Time end = now + 2min; now < end; now += 1s) {
    REQUIRE_FALSE(acts());
    hear(2, 7);
  }

  now += 3s;
  CHECK(acts());
}

TEST_CASE_METHOD(Settled, "an agent leaves two masters that are cut off", "[home]") {
  hear(2, 0, Notice::hold);
  hear(3, 0);
  pass(2s);
  hear(2, 0);
  REQUIRE(pass(500ms).candidate == address(1));

  choice.on_candidate_dialed(now, SessionId(1), address(1));
  CHECK(hear(1, 7).closes == std::vector{SessionId(3)});
  pass(700ms);

  CHECK(home() == 1);
}

TEST_CASE_METHOD(Settled, "a master of another cluster is no standby", "[home]") {
  choice.on_close(now, SessionId(3), {Errc::closed, ""}, effects);
  choice.on_candidate_dialed(now, SessionId(3), address(3));
  uid = ClusterUid(6);

  CHECK(hear(3, 99).closes == std::vector{SessionId(3)});
  pass(1s);
  CHECK(home() == 2);
}

TEST_CASE_METHOD(Settled, "a dismissal is a redirect to the leader", "[home]") {
  CHECK(hear(2, 0, Notice::dismiss).message ==
        wire::encode(wire::AgentMessage(wire::AgentRedirect{address(1)})));
}

}  // namespace
}  // namespace cluster::agentlib::choice_test
