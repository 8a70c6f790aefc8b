// The messages of the relay lane, on which a master joins a client to an agent.
//
//   client                 master                          agent
//   Connect  ----------->  wire::OpenRelay (agent lane) ->  dials the master
//                                         <--------------  Attach
//                          Joined  --------------------->
//            <-------------------------------------------  Ack: the connection is open
//   Segment, Ack <-------------------------------------->  Segment, Ack
//
// A master that does not lead answers Connect with Redirect. `Closed` is final; if a session ends
// without it, the master is lost, and the client resumes the channel through the next leader.
//
// A client that cannot reach the leader sends Forward to a follower, which dials the leader and
// sends Forwarded. The leader confirms with Ping, and the follower passes on all that follows.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <variant>

#include "api/model/access.hpp"
#include "cluster/result.hpp"
#include "cluster/types.hpp"
#include "runtime/transport.hpp"

namespace cluster::relay {

inline constexpr std::size_t part_size_max = 128U << 10;
// Each end sends at most this many bytes that the other end has not acknowledged.
inline constexpr std::size_t window_size = 2U << 20;

using ChannelId = Id<struct ChannelTag>;  // Chosen at random by the client.
using Ticket = Id<struct TicketTag>;      // Chosen at random by the master, and valid once.

struct Connect {
  AgentId agent;
  ChannelId channel;
  bool resumes = false;
};
struct Redirect {
  std::optional<Endpoint> leader;
};
struct Attach {
  Ticket ticket;
};
struct Joined {
  Caller caller;  // As its certificate shows it. Tokens travel with each request.
  ChannelId channel;
  bool resumes = false;
};
// A part of a message of the admin lane.
struct Segment {
  std::uint64_t offset = 0;    // In all bytes that the sender has sent on this channel.
  std::uint64_t received = 0;  // As in Ack.
  bool is_last = false;
  Bytes part;
};
struct Ack {
  std::uint64_t received = 0;  // The number of bytes.
};
// The master returns a client's Ping, and also passes it to the agent, to keep NAT mappings alive.
struct Ping {};
struct Closed {
  Error why;
};
struct Forward {
  Endpoint leader;        // The follower refuses unless it follows this master.
  bool is_admin = false;  // The session continues as one of the admin lane, not of the relay lane.
};
// The leader believes this only from a master, as the first message of a session.
struct Forwarded {
  runtime::PeerIdentity client;
  Endpoint from;
  bool is_admin = false;
};

// The index of an alternative is its tag on the wire.
using Message =
    std::variant<Connect, Redirect, Attach, Joined, Segment, Ack, Ping, Closed, Forward, Forwarded>;

Bytes encode(const Message&);
Result<Message> decode(const Bytes&);  // `Segment::part` shares the argument's memory.

}  // namespace cluster::relay
