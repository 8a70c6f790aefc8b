// Tests a transport with hundreds of sessions.
#include <algorithm>
#include <chrono>
#include <string>
#include <vector>

#include "tests/unit/net/support.hpp"

using namespace net_test;

namespace {

constexpr std::size_t crowd_size = 300;

// Returns the dialer's ids of the sessions, which are open at both ends.
std::vector<SessionId> dial_crowd(World& world, const Endpoint& server, Recorder& client,
                                  Lane lane = Lane::agent) {
  for (std::size_t i = 0; i < crowd_size; ++i) world.dial(server, lane, client);
  REQUIRE(client.wait([&] { return client.opened.size() == crowd_size; }));
  return client.opened;
}

}  // namespace

TEST_CASE("a heartbeat overtakes what hundreds of less urgent sessions have sent", "[net]") {
  const auto [lane, crowd_lane] = GENERATE(table<Lane, Lane>({{Lane::log, Lane::agent},
                                                              {Lane::uplink, Lane::agent},
                                                              {Lane::agent, Lane::admin},
                                                              {Lane::standby, Lane::admin}}));
  Recorder server;
  Recorder agents;
  Recorder member;
  World master;
  World others;
  if (crowd_lane == Lane::admin) {
    // The heartbeat waits in a backlog too, so one turn must not suffice for the whole crowd.
    server.when_message = [](SessionId, const Bytes&) {
      const auto end = std::chrono::steady_clock::now() + std::chrono::microseconds(500);
      while (std::chrono::steady_clock::now() < end) continue;
    };
  }
  const Endpoint endpoint = master.serve(crowd_lane, server);
  master.on_node([&, own = lane] { master.host.transport().serve(master.listener, own, &server); });
  const std::vector<SessionId> crowd = dial_crowd(others, endpoint, agents, crowd_lane);
  const SessionId heartbeats = others.dial(endpoint, lane, member);
  REQUIRE(member.wait_open());
  const auto write = [&](SessionId id, ByteView text) {
    others.send(id, bytes(text));
    return eventually([&] {
      return others.on_node([&] { return others.host.transport().queued_bytes(id) == 0; });
    });
  };

  // The master's thread is occupied until everything has arrived.
  REQUIRE(master.on_node([&] {
    return std::ranges::all_of(crowd, [&](SessionId id) { return write(id, "report"); }) &&
           write(heartbeats, "heartbeat");
  }));

  REQUIRE(server.wait_messages(crowd_size + 1));
  const auto heartbeat = std::ranges::find(server.messages, bytes("heartbeat"));
  CHECK(heartbeat - server.messages.begin() < 100);
}

TEST_CASE("each of hundreds of sessions delivers its last message before it closes", "[net]") {
  Recorder server;
  Recorder agents;
  World master;
  World others;
  const auto crowd = dial_crowd(others, master.serve(Lane::agent, server), agents);

  others.on_node([&] {
    for (const SessionId id : crowd) {
      others.host.transport().send(id, bytes("last words"));
      others.host.transport().close(id);
    }
  });

  REQUIRE(server.wait([&] { return server.closed.size() == crowd_size; }));
  CHECK(server.messages == std::vector(crowd_size, bytes("last words")));
}

TEST_CASE("one of hundreds of sessions sends more than its socket holds", "[net]") {
  Recorder server;
  Recorder agents;
  World master;
  World others;
  const auto crowd = dial_crowd(others, master.serve(Lane::agent, server), agents);
  master.on_node([&] {
    server.when_message = [&](SessionId id, const Bytes& message) {
      master.host.transport().send(id, message);
      master.host.transport().close(id);
    };
  });
  const Bytes large(std::string(24U << 20, 'x'));

  // The first session was opened before there was a backlog, and the last one afterwards.
  others.send(GENERATE(true, false) ? crowd.front() : crowd.back(), large);

  REQUIRE(agents.wait_closed());
  CHECK((agents.messages == std::vector{large}));
}

TEST_CASE("one of hundreds of sessions fails alone if its peer does not read", "[net]") {
  Recorder server;
  Recorder agents;
  World master({.queue_bytes_max = 1U << 20});
  World others;
  const auto crowd = dial_crowd(others, master.serve(Lane::agent, server), agents);
  REQUIRE(server.wait([&] { return server.opened.size() == crowd_size; }));

  others.on_node([&] {
    while (master.send(server.opened.back(), Bytes(std::string(100'000, 'x')))) continue;
  });
  REQUIRE(server.wait_closed());
  for (const SessionId id : crowd) others.send(id, bytes("report"));

  CHECK(server.wait_messages(crowd_size - 1));
  const std::vector<Error> errors = master.on_node([&] { return server.errors; });
  REQUIRE(errors.size() == 1);
  CHECK(errors.front().code == Errc::overloaded);
}
