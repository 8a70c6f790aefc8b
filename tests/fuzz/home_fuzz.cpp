// link: cluster::master
// runs: 20000
// Passes arbitrary messages to the decoders of home masters, and to both ends of an uplink.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string>

#include "base/bytes/byte_codec.hpp"
#include "master/home/home_core.hpp"
#include "master/home/uplinks_core.hpp"

namespace {

using namespace cluster;
using runtime::SessionId;

template <class Message>
void check_round_trip(Result<Message> (*decode)(ByteView), ByteView bytes) {
  const auto message = decode(bytes);
  if (message && decode(wire::encode(*message).view()).value() != *message) std::abort();
}

void check_uplink(ByteReader in) {
  constexpr std::uint64_t agents = 3;
  const SessionId uplink(9);
  master::MastersView view{.members = {NodeId(1), NodeId(2)}, .leader = NodeId(1)};
  master::HomeCore home({.self = NodeId(2), .cluster = {}});
  master::UplinksCore leader({.self = NodeId(1), .cluster = {}});
  master::HomeEffects down;
  master::UplinkEffects up;
  home.on_view({}, view, down);
  view.own_term = 1;
  leader.on_view({}, view, up);
  leader.on_open({}, uplink, {.names = {}, .members = {NodeId(2)}}, true, up);
  for (std::uint64_t id = 1; id <= agents; ++id) home.adopt({}, SessionId(id), {}, down);
  home.on_uplink_open({});

  while (!in.at_end()) {
    const std::uint8_t choice = in.byte();
    const SessionId agent(1 + choice % agents);
    const wire::HomeChannel channel(1U + in.byte() % 8U);
    const wire::UplinkRecord record{static_cast<wire::UplinkRecord::Kind>(choice / 4 % 6), channel,
                                    wire::encode(wire::AgentOrigin())};
    const wire::UplinkBatch batch{.sender = NodeId(2), .term = 1, .records = {record}};
    const wire::HomeRequest request{static_cast<wire::HomeRequest::Kind>(choice / 16 % 3), channel};
    if (choice % 4 == 0) home.on_uplink_batch({}, batch, down);
    if (choice % 4 == 1) leader.on_batch({}, uplink, batch, up);
    home.on_message({}, agent, choice % 4 == 2 ? wire::encode(request) : record.data, down);
    leader.on_batch({}, uplink, home.take_batch({}), up);
    leader.invite({}, up);
    home.on_uplink_batch({}, leader.take_batch({}, uplink, 0), down);
  }

  for (std::uint64_t id = 1; id <= agents; ++id) home.on_close(SessionId(id));
  leader.on_view({}, {}, up);
  using Event = master::UplinkEffects::Event;
  const auto count = [&](Event::Kind of) {
    return std::ranges::count(up.events, of, &Event::kind);
  };
  if (home.standbys() != 0 || count(Event::Kind::open) != count(Event::Kind::close)) std::abort();
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const ByteView input(reinterpret_cast<const char*>(data), size);
  const std::string marked =
      std::string(wire::encode(wire::HomeRequest()).view().substr(0, 8)).append(input);
  check_round_trip(wire::decode_home_notice, marked);
  check_round_trip(wire::decode_home_request, marked);
  check_round_trip(wire::decode_agent_origin, input);
  check_round_trip(wire::decode_uplink_batch, input);
  check_uplink(ByteReader(input.substr(0, 256)));
  return 0;
}
