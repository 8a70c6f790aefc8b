// Tests a client, two masters and an agent on a simulated network.
#include <set>

#include "api/admin/client.hpp"
#include "api/admin/relay/acceptor.hpp"
#include "api/admin/relay/hub.hpp"
#include "api/wire/monitor_messages.hpp"
#include "sim/process.hpp"
#include "tests/catch.hpp"

namespace cluster::relay {
namespace {

using namespace std::chrono_literals;

struct CountingAgent final : ClientHandler {
  CountingAgent(runtime::Host& host, const std::string& name) : connections(host, *this) {
    connections.serve(*host.transport().listen({name, 1}), AgentId(name));
  }
  void on_open(SessionId, Caller) override { ++opened; }
  void on_message(SessionId session, Bytes bytes) override {
    ++requests;
    const wire::AdminMessage response{wire::decode_admin_message(bytes.view())->id, wire::Done{}};
    connections.send(session, wire::encode(response));
  }
  void on_close(SessionId, const Error&) override { ++closed; }

  Acceptor connections;
  int opened = 0;
  int requests = 0;
  int closed = 0;
};

struct BlackHole final : runtime::SessionHandler {
  void on_open(SessionId, const Endpoint&) override {}
  void on_message(SessionId, Bytes) override {}
  void on_close(SessionId, const Error&) override {}
};

// Answers each request with `Done`, or with a redirect while `leader` returns another master.
struct CountingAdminLane final : AdminLane {
  CountingAdminLane(runtime::Host& its_host, Hub::FindLeader find)
      : host(its_host), leader(std::move(find)) {}
  void on_open(SessionId, const Endpoint&) override {}
  void adopt(SessionId session, const runtime::PeerIdentity&, const Endpoint&) override {
    adopted.insert(session);
  }
  bool has(SessionId session) const override { return adopted.contains(session); }
  void on_message(SessionId session, Bytes bytes) override {
    wire::AdminMessage response{wire::decode_admin_message(bytes.view())->id, wire::Done{}};
    if (leader()) {
      response.body = wire::AdminRedirect{leader()};
    } else if (response.id != 0) {
      ++(has(session) ? forwarded : direct);
    }
    host.transport().send(session, wire::encode(response));
  }
  void on_close(SessionId session, const Error&) override { adopted.erase(session); }

  runtime::Host& host;
  Hub::FindLeader leader;
  std::set<SessionId> adopted;
  int forwarded = 0;
  int direct = 0;
};

struct RelayWorld {
  RelayWorld() {
    machine.transport().serve(*machine.transport().listen({"firewall", 1}),
                              runtime::Lane::agent_admin, &hole);
    laptop.transport().serve(*laptop.transport().listen({"silent", 1}), runtime::Lane::relay,
                             &hole);
    for (sim::Process* master : {&first, &second}) {
      const std::size_t i = hubs.size();
      const auto find_leader = [this, i] {
        return i == leader ? std::nullopt : std::optional(masters[leader]);
      };
      const runtime::ListenerId listener = *master->transport().listen(masters[i]);
      lanes.push_back(std::make_unique<CountingAdminLane>(*master, find_leader));
      master->transport().serve(listener, runtime::Lane::admin, lanes[i].get());
      const ClientForwarding forwarding{
          .admin = lanes[i].get(),
          .is_present_master = [](const Caller&) { return true; },
          .take_share =
              [](const Caller&) { return Result<std::shared_ptr<void>>(std::make_shared<int>()); }};
      hubs.push_back(std::make_unique<Hub>(
          *master, listener,
          [this, i](const AgentId&, Ticket ticket) {
            ++invitations;
            if (i != leader) return hubs[i]->refuse(ticket, Redirect{masters[leader]});
            if (!machine.is_alive())
              return hubs[i]->refuse(ticket, Closed{{Errc::unreachable, "away"}});
            agent.connections.attach(leader_address.value_or(masters[i]), ticket, masters[1 - i]);
          },
          HubLimits(), find_leader, forwarding));
    }
  }
  ~RelayWorld() {
    client.reset();
    world.end();
  }

  // Asks the agent, which has advertised this host. Returns how long that took.
  Result<Duration> ask(const std::string& host) {
    return time_of(client->ask_agent({AgentId("agent"), {host, 1}}, wire::StopAgent{}, 60s));
  }
  Result<Duration> ask_leader() { return time_of(client->ask(wire::StopAgent{}, 20s)); }
  Result<Duration> time_of(Op<wire::AdminBody> request) {
    const Time begun = world.now();
    std::optional<Result<wire::AdminBody>> response;
    std::move(request).then([&](Result<wire::AdminBody> body) { response = std::move(body); });
    while (!response) REQUIRE(world.step(time_never));
    if (!*response) return response->error();
    return world.now() - begun;
  }
  void run_for(Duration time) {
    for (const Time end = world.now() + time; world.step(end);) {
    }
  }

  sim::World world{1};
  sim::Network network{world};
  sim::Process first{world, network, {.id = sim::ProcessId(1)}};
  sim::Process second{world, network, {.id = sim::ProcessId(2)}};
  sim::Process machine{world, network, {.id = sim::ProcessId(3)}};
  sim::Process laptop{world, network, {.id = sim::ProcessId(4)}};
  const std::vector<Endpoint> masters{{"first", 1}, {"second", 1}};
  std::size_t leader = 1;
  std::optional<Endpoint> leader_address;  // The agent dials this instead of the leader.
  int invitations = 0;
  BlackHole hole;
  CountingAgent agent{machine, "agent"};
  CountingAgent stranger{machine, "stranger"};
  std::vector<std::unique_ptr<CountingAdminLane>> lanes;
  std::vector<std::unique_ptr<Hub>> hubs;
  std::optional<admin::Client> client{std::in_place, laptop, masters};
};

}  // namespace

TEST_CASE_METHOD(RelayWorld, "a direct connection does not involve the masters", "[relay]") {
  CHECK(ask("agent").value() < 10ms);
  run_for(10s);
  CHECK(invitations == 0);
}

TEST_CASE_METHOD(RelayWorld, "a wrong address leads to the relay at once", "[relay]") {
  CHECK(ask(GENERATE(as<std::string>{}, "nobody", "stranger")).value() < 20ms);
  CHECK(agent.requests == 1);
  CHECK(stranger.requests == 0);
}

TEST_CASE_METHOD(RelayWorld, "dropped packets delay only the first connection", "[relay]") {
  CHECK(ask("firewall").value() < 300ms);
  run_for(80s);
  CHECK(agent.closed == 0);
  run_for(20s);
  CHECK(agent.closed == 1);
  CHECK(ask("firewall").value() < 20ms);
}

TEST_CASE_METHOD(RelayWorld, "a relayed connection outlives its master", "[relay]") {
  REQUIRE(ask("nobody"));

  leader = 0;
  SECTION("it steps down") {}
  SECTION("it dies") { second.kill(); }
  SECTION("it hangs") { second.pause(world.now() + 20s, false); }
  CHECK(ask("nobody").value() < 15s);
  run_for(60s);

  CHECK(ask("nobody"));
  CHECK(agent.requests == 3);
  CHECK(agent.opened == 1);
  CHECK(agent.closed == 0);
}

TEST_CASE_METHOD(RelayWorld, "an agent that reaches only its home is relayed", "[relay]") {
  const bool is_silent = GENERATE(false, true);
  leader_address = Endpoint{is_silent ? "silent" : "nobody", 1};

  CHECK(ask("nobody").value() < (is_silent ? 1100ms : 100ms));
  run_for(60s);
  CHECK(ask("nobody"));
  CHECK(agent.opened == 1);

  client.reset();
  run_for(2s);
  CHECK(agent.closed == 1);
}

TEST_CASE_METHOD(RelayWorld, "a client uses a follower only while it cannot reach the leader",
                 "[relay]") {
  network.cut(sim::ProcessId(4), sim::ProcessId(2));
  CHECK(ask_leader().value() < 1s);
  CHECK(ask_leader().value() < 20ms);
  CHECK(lanes[1]->forwarded == 2);
  run_for(1s);

  network.heal();
  REQUIRE(ask_leader());
  run_for(1s);
  REQUIRE(ask_leader());

  CHECK(lanes[1]->forwarded == 3);
  CHECK(lanes[1]->direct == 1);
}

TEST_CASE_METHOD(RelayWorld, "a client leaves a connection to the leader that has gone silent",
                 "[relay]") {
  REQUIRE(ask_leader());
  network.stall_sessions(sim::ProcessId(4), sim::ProcessId(2), world.now() + 60s);

  CHECK(ask_leader().value() < 5s);

  CHECK(lanes[1]->forwarded == 1);
}

TEST_CASE_METHOD(RelayWorld, "a follower forwards only to the master that it follows", "[relay]") {
  network.cut(sim::ProcessId(4), sim::ProcessId(2));
  REQUIRE(ask_leader());

  leader = 0;
  run_for(2s);

  CHECK(lanes[1]->adopted.empty());
  CHECK(ask_leader());
  CHECK(lanes[0]->direct == 1);
}

TEST_CASE_METHOD(RelayWorld, "a change that no follower could forward is not applied", "[relay]") {
  network.cut(sim::ProcessId(4), sim::ProcessId(2));
  network.cut(sim::ProcessId(1), sim::ProcessId(2));

  const Error error = ask_leader().error();

  CHECK(error.code == Errc::no_leader);
  CHECK(error.outcome == Outcome::not_applied);
}

TEST_CASE_METHOD(RelayWorld, "a client that reaches only a follower reaches the agent", "[relay]") {
  network.cut(sim::ProcessId(4), sim::ProcessId(2));

  CHECK(ask("nobody").value() < 1s);
  run_for(60s);

  CHECK(ask("nobody"));
  CHECK(agent.opened == 1);
}

TEST_CASE_METHOD(RelayWorld, "the agent hears when a relayed client is gone", "[relay]") {
  REQUIRE(ask("nobody"));

  const bool is_master_gone = GENERATE(false, true);
  if (is_master_gone) second.kill();
  laptop.kill();
  run_for(is_master_gone ? 45s : 2s);

  CHECK(agent.closed == 1);
}

TEST_CASE_METHOD(RelayWorld, "an error names the problems of both routes", "[relay]") {
  machine.kill();

  const Error error = ask("nobody").error();

  CHECK(error.code == Errc::unreachable);
  CHECK(error.outcome == Outcome::not_applied);
  CHECK_THAT(error.context, Catch::Contains("nobody listens there; through the masters: away"));
}

}  // namespace cluster::relay
