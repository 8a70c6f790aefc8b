// Tests a transport with hundreds of sessions.
#include <algorithm>
#include <string>
#include <vector>

#include "tests/unit/net/support.hpp"

using namespace net_test;

namespace {

constexpr std::size_t crowd_size = 300;

// Returns the dialer's ids of the sessions, which are open at both ends.
std::vector<SessionId> dial_crowd(World& world, const Endpoint& server, Recorder& client) {
  for (std::size_t i = 0; i < crowd_size; ++i) world.dial(server, Lane::agent, client);
  REQUIRE(client.wait([&] { return client.opened.size() == crowd_size; }));
  return client.opened;
}

}  // namespace

TEST_CASE("a member's heartbeat overtakes what hundreds of agents have sent", "[net]") {
  const Lane lane = GENERATE(Lane::log, Lane::uplink);
  Recorder server;
  Recorder agents;
  Recorder member;
  World master;
  World others;
  const Endpoint endpoint = master.serve(Lane::agent, server);
  master.on_node([&] { master.host.transport().serve(master.listener, lane, &server); });
  const std::vector<SessionId> crowd = dial_crowd(others, endpoint, agents);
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
