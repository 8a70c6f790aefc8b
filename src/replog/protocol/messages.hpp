// The messages between members. Any message may be lost, duplicated, delayed or reordered.
//
//   candidate                 members                  leader                  members
//   PreVote      ----------->                          Accept     ----------->
//                <-----------  PreVoteResponse                           <-----------  Accepted
//                (durable)
//   Prepare      ----------->                          Heartbeat  ----------->
//                <-----------  Promised   (durable)               <-----------  HeartbeatResponse
//
//   Learn/LearnResponse                  transfer chosen entries to a member that lacks them
//   SnapshotOffered, -Fetch/-Chunk       transfer a snapshot if the entries are not kept any more
//   CopyMessage                          copies a state on disk instead, without a snapshot file
//   Forward/ForwardResponse              send appends to the leader
//   ReadIndex/ReadIndexResponse          ask the leader which entries a reader must have
//   Command/CommandResponse              send operators' commands to the leader
//   CampaignNow                          transfers the leadership
//   RangeChecksum/RangeChecksumResponse  compare stores
//   Introduce, Form                      connect the founders of a log
//   Join, Form                           let a newcomer join
//   Resting                              asks the leader of a resting log whether it still leads
//   HostBeat, NoSuchLog                  are sent between hosts of several logs
#pragma once

#include <string_view>
#include <variant>
#include <vector>

#include "base/bytes/split_bytes.hpp"
#include "cluster/log_host.hpp"
#include "cluster/result.hpp"
#include "replog/protocol/configuration.hpp"
#include "replog/protocol/copy_messages.hpp"
#include "replog/protocol/types.hpp"
#include "replog/protocol/value_group.hpp"

namespace cluster::replog {

// Asks whether a member would promise `ballot`. Changes no state.
struct PreVote {
  Ballot ballot;
  friend bool operator==(const PreVote&, const PreVote&) = default;
};
struct PreVoteResponse {
  Ballot ballot;
  bool granted = false;
  Ballot promised;  // Tells the candidate how high its ballot must be.
  friend bool operator==(const PreVoteResponse&, const PreVoteResponse&) = default;
};

// Phase 1 for every position from `from` on. It is sent again with a later `from` to fetch the rest
// of a long answer.
struct Prepare {
  Ballot ballot;
  Position from;
  friend bool operator==(const Prepare&, const Prepare&) = default;
};
struct Promised {
  Ballot ballot;
  bool granted = false;
  Ballot promised;  // The higher ballot if this is a refusal.
  // Positions before it are chosen, and their entries in this message are the chosen ones.
  Position chosen_end;
  Position first;  // `entries` is everything accepted in [first, next).
  Position next;
  Position end;  // No entry is accepted from here on. The answer is complete when next == end.
  std::vector<LogEntry> entries;
  friend bool operator==(const Promised&, const Promised&) = default;
};

// Phase 2 for the positions [first, first + values.size()).
struct Accept {
  Ballot ballot;
  Position first;
  ValueGroup values;
  Position chosen_end;
  friend bool operator==(const Accept&, const Accept&) = default;
};
struct Accepted {
  Ballot ballot;
  bool granted = false;
  Ballot promised;
  Position first;
  Position end;
  friend bool operator==(const Accepted&, const Accepted&) = default;
};

// Every envelope states its sender's version. A member with one below the minimum is refused.
inline constexpr std::uint16_t log_protocol_version = 2;
inline constexpr std::uint16_t log_protocol_version_of_runs = 2;  // And of journal format 2.
inline constexpr std::uint16_t log_protocol_version_min = 1;

inline constexpr std::size_t member_label_size_max = 256;

// A member announces this about itself: docs/PROTOCOL.md, "Profiles".
struct MemberProfile {
  NodeId id{};
  std::uint64_t incarnation = 0;
  std::uint16_t version = log_protocol_version;
  std::uint32_t priority = 1;
  std::string label{};
  Endpoint address{};          // Its own entry of `LogOptions::addresses`, if it has one.
  bool listens_there = false;  // `LogOptions::listen` names that address too.
  friend bool operator==(const MemberProfile&, const MemberProfile&) = default;
};

// Sent by the leader. Postpones elections and tells what is chosen.
struct Heartbeat {
  Ballot ballot;
  Position chosen_end;
  Position lead_at;  // Position of the leader's first entry; none until that is chosen.
  std::uint64_t sequence = 0;
  bool wants_lease = false;
  // No heartbeats may follow until there is news: docs/PROTOCOL.md, "Resting".
  bool may_rest = false;
  std::uint32_t profiles_digest = 0;      // Covers all profiles that it knows.
  std::vector<MemberProfile> profiles{};  // All of them, if the receiver stated another digest.
  Position needed_from{};  // The first entry that some member still needs; none: not known.
  friend bool operator==(const Heartbeat&, const Heartbeat&) = default;
};
struct HeartbeatResponse {
  Ballot ballot;
  bool granted = false;
  Ballot promised;
  std::uint64_t sequence = 0;
  Position chosen_end;  // The responder's own, which shows how far it lags.
  // The responder helps to elect nobody else for an election timeout after it received this
  // heartbeat.
  bool grants_lease = false;
  bool rests = false;                     // The responder does not expect more heartbeats.
  std::uint32_t profiles_digest = 0;      // As in `Heartbeat`.
  std::vector<MemberProfile> profiles{};  // Its own, if the heartbeat had another digest.
  bool can_lead = false;                  // It is ready, and would accept the leadership.
  friend bool operator==(const HeartbeatResponse&, const HeartbeatResponse&) = default;
};

struct Learn {
  Position from;
  Position end;  // None: as far as the receiver knows.
  friend bool operator==(const Learn&, const Learn&) = default;
};
struct LearnResponse {
  std::vector<LogEntry> entries;  // Chosen entries, in order and without gaps.
  Position chosen_end;            // The sender's own: entries up to here can be requested.
  friend bool operator==(const LearnResponse&, const LearnResponse&) = default;
};

// Offered if the requested entries are not kept any more; covers everything before `end`. If `size`
// is 0 (no state machine), there is nothing to fetch: the log just begins at `end`.
struct SnapshotOffered {
  Position end;
  std::uint64_t term = 0;  // Term of the last entry before `end` that has one.
  Configuration configuration;
  std::uint64_t id = 0;  // Identifies the sender's file. Chunks with the same id fit together.
  std::uint64_t size = 0;
  std::uint32_t checksum = 0;  // crc32c of the whole file.
  friend bool operator==(const SnapshotOffered&, const SnapshotOffered&) = default;
};
// With `id` 0, asks for the offer of a snapshot that reaches at least to the position `offset`.
// If that is 0 too, an offer of only a position is enough.
struct SnapshotFetch {
  std::uint64_t id = 0;
  std::uint64_t offset = 0;
  friend bool operator==(const SnapshotFetch&, const SnapshotFetch&) = default;
};
struct SnapshotChunk {
  std::uint64_t id = 0;
  std::uint64_t offset = 0;
  Bytes data;  // Empty: the snapshot does not exist any more; request entries again.
  friend bool operator==(const SnapshotChunk&, const SnapshotChunk&) = default;
};

// Appends for the leader of `ballot` and no other: a late copy must not be carried out by a leader
// that was not asked. A member never uses a tag twice.
struct Forward {
  Ballot ballot;
  struct Item {
    std::uint64_t tag = 0;
    Bytes data;
    Kind kind = Kind::data;
    friend bool operator==(const Item&, const Item&) = default;
  };
  std::vector<Item> items;
  friend bool operator==(const Forward&, const Forward&) = default;
};
struct ForwardResponse {
  Ballot ballot;  // Ballot of the Forward that this answers.
  struct Item {
    std::uint64_t tag = 0;
    Position position;  // None if the append failed.
    Errc errc = Errc::ok;
    Outcome outcome = Outcome::not_applied;
    friend bool operator==(const Item&, const Item&) = default;
  };
  std::vector<Item> items;
  friend bool operator==(const ForwardResponse&, const ForwardResponse&) = default;
};

struct ReadIndex {
  std::uint64_t tag = 0;
  friend bool operator==(const ReadIndex&, const ReadIndex&) = default;
};
struct ReadIndexResponse {
  std::uint64_t tag = 0;
  bool granted = false;  // False: the receiver does not lead.
  Position end;
  friend bool operator==(const ReadIndexResponse&, const ReadIndexResponse&) = default;
};

// Operators' commands, which any member passes to the leader.
struct TransferLeadership {
  NodeId to;
  friend bool operator==(const TransferLeadership&, const TransferLeadership&) = default;
};
struct TruncateLog {
  Position to;
  friend bool operator==(const TruncateLog&, const TruncateLog&) = default;
};
struct ChangeMembers {
  std::vector<MemberEdit> edits;
  friend bool operator==(const ChangeMembers&, const ChangeMembers&) = default;
};
using CommandBody = std::variant<ChangeMembers, TransferLeadership, TruncateLog>;

struct Command {
  Ballot ballot;  // Ballot of the intended leader, as in `Forward`.
  std::uint64_t tag = 0;
  CommandBody body;
  friend bool operator==(const Command&, const Command&) = default;
};
struct CommandResponse {
  std::uint64_t tag = 0;
  Errc errc = Errc::ok;
  Outcome outcome = Outcome::not_applied;
  std::string context;
  Position position;   // Position of the command's entry, if it has one.
  Ballot ballot = {};  // Ballot of the Command that this answers.
  friend bool operator==(const CommandResponse&, const CommandResponse&) = default;
};

// Sent by the leader of `ballot` to the member that leads next: start an election at once.
struct CampaignNow {
  Ballot ballot;
  bool is_movable = false;  // No caller named the receiver, so its leadership may be moved again.
  std::uint32_t stalled_ms = 0;  // For how long the sender's state has been stalled, if it is.
  friend bool operator==(const CampaignNow&, const CampaignNow&) = default;
};

// Asks another member for its checksum of the entries in [first, end), which are all chosen.
// `checksum` is the sender's.
struct RangeChecksum {
  Position first;
  Position end;
  std::uint32_t checksum = 0;
  friend bool operator==(const RangeChecksum&, const RangeChecksum&) = default;
};
struct RangeChecksumResponse {
  Position first;
  Position end;
  bool is_known = false;  // False: not all entries of the range are here and chosen.
  std::uint32_t checksum = 0;
  friend bool operator==(const RangeChecksumResponse&, const RangeChecksumResponse&) = default;
};

// Sent by a founder with an empty directory to the others. Its incarnation is in the envelope.
struct Introduce {
  // Checksum of the list that it was started with. All founders must have the same.
  std::uint64_t founders = 0;
  // The receiver's incarnation, as far as known. A message to a directory that is gone must not
  // count for the next one.
  std::uint64_t to = 0;
  friend bool operator==(const Introduce&, const Introduce&) = default;
};
// Sent by a newcomer to show its join token. Its incarnation is in the envelope.
struct Join {
  std::uint64_t secret = 0;
  Endpoint endpoint;
  friend bool operator==(const Join&, const Join&) = default;
};
// Tells a founder, or a newcomer whose joining is chosen, that it is a member.
struct Form {
  Configuration configuration;
  friend bool operator==(const Form&, const Form&) = default;
};

// Sent now and then by a resting follower to ask whether its leader still leads.
struct Resting {
  Ballot ballot;
  friend bool operator==(const Resting&, const Resting&) = default;
};

// Sent between hosts of several logs to show that the process runs; belongs to no log. Each process
// has another `life`.
struct HostBeat {
  std::uint64_t life = 0;
  bool balances = false;          // The sender balances leaders, with the fields below.
  std::uint32_t leaders = 0;      // Number of logs that it leads.
  std::vector<LogId> offered{};   // The receiver may take the leadership of these logs.
  std::vector<LogId> accepted{};  // The sender is ready to lead these logs of the receiver's offer.
  friend bool operator==(const HostBeat&, const HostBeat&) = default;
};
// Answers a message to a log that is not open on this host.
struct NoSuchLog {
  friend bool operator==(const NoSuchLog&, const NoSuchLog&) = default;
};

using Message =
    std::variant<PreVote, PreVoteResponse, Prepare, Promised, Accept, Accepted, Heartbeat,
                 HeartbeatResponse, Learn, LearnResponse, Forward, ForwardResponse, ReadIndex,
                 ReadIndexResponse, SnapshotOffered, SnapshotFetch, SnapshotChunk, CopyMessage,
                 Command, CommandResponse, CampaignNow, RangeChecksum, RangeChecksumResponse,
                 Introduce, Join, Form, Resting, HostBeat, NoSuchLog>;

std::string_view name_of(const Message&);

// Says which log of its name a message belongs to: docs/PROTOCOL.md, "A second log".
struct Lineage {
  FoundingId founding{};
  // The incarnation that the sender's members have for the receiver. An `Accept` has none.
  std::uint64_t addressee = 0;
  bool is_second_log = false;
  friend auto operator<=>(const Lineage&, const Lineage&) = default;
};

// The sender of a message. A member is identified by its id and incarnation.
struct Sender {
  NodeId id;
  std::uint64_t incarnation = 0;
  // Whether the sender's configuration has the receiver's incarnation. Only hosted logs say so.
  enum class Recognition : std::uint8_t { unstated, no, yes };
  Recognition recognition = Recognition::unstated;
  Position members_since{};  // Position of that configuration.
  Lineage lineage{};
  friend auto operator<=>(const Sender&, const Sender&) = default;
};

// An envelope need not name its receiver, so a message to all members is encoded once. A message to
// the wrong member does no harm, because answers name what they answer.
struct Envelope {
  ClusterUid cluster;
  NodeId from;
  std::uint64_t incarnation = 0;  // Incarnation of the sender's directory.
  Message message;
  LogId log = {};  // The log that it belongs to; none: the only one of its directory.
  // Only with `log`: the position and the incarnations of the sender's configuration.
  Position members_since{};
  std::vector<std::uint64_t> incarnations{};
  std::uint16_t version = log_protocol_version;
  std::uint64_t wall_ms = 0;  // The sender's wall clock, with `LogOptions::entry_times`.
  Lineage lineage{};
  friend bool operator==(const Envelope&, const Envelope&) = default;
};

Sender sender_of(const Envelope&, std::uint64_t receiver_incarnation);

SplitBytes encode_split(const Envelope&);  // Only an Accept may have a body.
inline Bytes encode(const Envelope& envelope) { return encode_split(envelope).joined(); }
// Checks everything that needs no state: kinds, ids, order and range of positions.
Result<Envelope> decode_envelope(const Bytes&);

// Adds one entry to the checksum of a range of entries.
std::uint32_t checksum_value(std::uint32_t before, const LogEntry&);

}  // namespace cluster::replog
