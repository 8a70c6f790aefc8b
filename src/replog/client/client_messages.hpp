// The messages between a log's clients and its members, on a lane of their own. The client connects
// and sends Hello. The member answers with Welcome, and sends another one whenever the leader
// changes. Tags match responses to calls; responses come in any order.
#pragma once

#include <cstdint>
#include <variant>
#include <vector>

#include "cluster/log.hpp"
#include "cluster/log_host.hpp"
#include "cluster/result.hpp"
#include "replog/protocol/session_entry.hpp"
#include "replog/sessions/query_answer.hpp"

namespace cluster::replog {

// A Welcome states it. A client leaves a member with a lower one.
inline constexpr std::uint32_t log_client_version = 2;
inline constexpr std::uint32_t log_client_version_min = 1;
inline constexpr std::uint32_t log_client_version_of_runs = 2;

struct ClientHello {
  ClusterUid cluster;
  LogId log{};  // None for a log that has its own listener.
  friend bool operator==(const ClientHello&, const ClientHello&) = default;
};
struct ClientWelcome {
  Endpoint leader;     // Empty if the leader is unknown or is this member.
  bool leads = false;  // This member is the leader.
  LogId log{};
  std::uint64_t command_bytes_max = 0;  // 0: this member takes no proposals.
  std::uint32_t version = log_client_version;
  std::vector<std::string> members{};  // The endpoints of all but witnesses.
  std::uint64_t generation = 0;        // Grows with each restore or recovery.
  friend bool operator==(const ClientWelcome&, const ClientWelcome&) = default;
};
struct ClientAppend {  // The response is a Position.
  Bytes data;
  friend bool operator==(const ClientAppend&, const ClientAppend&) = default;
};
struct ClientRead {  // The response is a vector of entries.
  Position from;
  Position to;
  std::uint64_t bytes_max = 0;
  friend bool operator==(const ClientRead&, const ClientRead&) = default;
};
struct ClientCatchUp {  // The response is a LogRange.
  friend bool operator==(const ClientCatchUp&, const ClientCatchUp&) = default;
};
// Entries of one session. The member then reports every outcome of that session in log order, or
// ends the connection. The tag is the proposer's round; it is only answered with an error.
struct ClientPropose {
  std::vector<Bytes> entries;
  friend bool operator==(const ClientPropose&, const ClientPropose&) = default;
};
// The response is a QueryAnswer. An error means that another member should be asked.
struct ClientQuery {
  Bytes request;
  friend bool operator==(const ClientQuery&, const ClientQuery&) = default;
};

// An `Error` answers any call; with tag 0 it refuses the client.
using ClientBody = std::variant<ClientHello, ClientWelcome, ClientAppend, ClientRead, ClientCatchUp,
                                Position, std::vector<Entry>, LogRange, Error, ClientPropose,
                                std::vector<ProposalOutcome>, ClientQuery, QueryAnswer>;

struct ClientMessage {
  std::uint64_t tag = 0;
  ClientBody body;
  // Only in calls: how long the client still waits. A member that cannot answer by then need not
  // hold the call any longer, nor propose its entry. 0: not given.
  std::uint32_t timeout_ms = 0;
  friend bool operator==(const ClientMessage&, const ClientMessage&) = default;
};

std::uint32_t timeout_ms_until(Time deadline, Time now);

Bytes encode(const ClientMessage&);
Result<ClientMessage> decode_client_message(const Bytes&);

}  // namespace cluster::replog
