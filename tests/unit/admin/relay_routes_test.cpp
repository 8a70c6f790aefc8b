// Tests a client, two masters and an agent on a simulated network.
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

struct RelayWorld {
  RelayWorld() {
    machine.transport().serve(*machine.transport().listen({"firewall", 1}),
                              runtime::Lane::agent_admin, &hole);
    laptop.transport().serve(*laptop.transport().listen({"silent", 1}), runtime::Lane::relay,
                             &hole);
    for (sim::Process* master : {&first, &second}) {
      const std::size_t i = hubs.size();
      hubs.push_back(std::make_unique<Hub>(
          *master, *master->transport().listen(masters[i]),
          [this, i](const AgentId&, Ticket ticket) {
            ++invitations;
            if (i != leader) return hubs[i]->refuse(ticket, Redirect{masters[leader]});
            if (!machine.is_alive())
              return hubs[i]->refuse(ticket, Closed{{Errc::unreachable, "away"}});
            agent.connections.attach(leader_address.value_or(masters[i]), ticket, masters[1 - i]);
          },
          HubLimits(),
          [this, i] { return i == leader ? std::nullopt : std::optional(masters[leader]); }));
    }
  }
  ~RelayWorld() {
    client.reset();
    world.end();
  }

  // Asks the agent, which has advertised this host. Returns how long that took.
  Result<Duration> ask(const std::string& host) {
    const Time begun = world.now();
    std::optional<Result<wire::AdminBody>> response;
    client->ask_agent({AgentId("agent"), {host, 1}}, wire::StopAgent{}, 60s)
        .then([&](Result<wire::AdminBody> body) { response = std::move(body); });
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
