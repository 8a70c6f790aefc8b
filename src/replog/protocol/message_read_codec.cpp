// Decodes the log's messages. Checks everything that needs no state.
#include <functional>
#include <utility>
#include <vector>

#include "replog/protocol/configuration_codec.hpp"
#include "replog/protocol/copy_codec.hpp"
#include "replog/protocol/messages.hpp"
#include "replog/protocol/run.hpp"
#include "replog/protocol/snapshot_magic.hpp"

namespace cluster::replog {
namespace {

using EnvelopeWire = schema::LogEnvelope;

// Reads one envelope from `source`, which `body` follows. Large values share their bytes.
class EnvelopeReader {
 public:
  EnvelopeReader(const Bytes& source, const Bytes& body, wire::Decoding& decoding)
      : source_(source), body_(body), decoding_(decoding) {}

  Envelope read(EnvelopeWire::Reader from) {
    Envelope envelope{.cluster = ClusterUid(from.getCluster()),
                      .from = NodeId(from.getFrom()),
                      .incarnation = from.getIncarnation(),
                      .message = message(from),
                      .log = LogId(from.getLog())};
    if (!envelope.from || envelope.from.value() > member_id_max) {
      fail("a member's id is out of range");
    }
    if (body_.empty() == from.isAcceptSplit()) fail("it is too long or too short");
    envelope.version = from.getVersion();
    envelope.members_since = Position(from.getMembersSince());
    envelope.lineage = {{from.getFounding()}, from.getAddressee(), from.getIsSecondLog()};
    envelope.incarnations.reserve(from.getIncarnations().size());
    for (std::uint64_t one : from.getIncarnations()) envelope.incarnations.push_back(one);
    envelope.wall_ms = from.getWallMs();
    return envelope;
  }

 private:
  void fail(const char* problem) { decoding_.fail(problem); }

  Configuration configuration(schema::LogConfiguration::Reader from, std::uint64_t since) {
    return read_configuration(decoding_, from, position(since, false));
  }

  Bytes bytes(capnp::Data::Reader data) {
    const char* at = reinterpret_cast<const char*>(data.begin());
    // A message that is not aligned in memory was copied, and the copy does not last.
    const bool is_in_source = std::less_equal<>()(source_.data(), at) &&
                              std::less<>()(at, source_.data() + source_.size());
    // A small value is copied, so that it does not keep the whole message in memory.
    const bool is_worth_it = data.size() * 2 >= source_.size();
    if (!is_in_source || !is_worth_it) return wire::from_data(data);
    return source_.slice(static_cast<std::size_t>(at - source_.data()), data.size());
  }

  Ballot ballot(schema::Ballot::Reader from) {
    if (from.getRound() > round_max || from.getMember() > member_id_max) {
      fail("a ballot is out of range");
    }
    return Ballot{.round = from.getRound(), .member = NodeId(from.getMember())};
  }

  Position position(std::uint64_t value, bool must = true) {
    if (value > (std::uint64_t{1} << 62)) fail("a position is out of range");
    if (must && value == 0) fail("positions start at 1");
    return Position(value);
  }

  template <class From>
  void read_value(const From& from, ValueView& to) {
    const auto data = from.getData().asChars();
    to.kind = static_cast<Kind>(from.getKind());
    to.is_payload_omitted = from.getBare();
    to.term = from.getTerm();
    to.data = ByteView(data.begin(), data.size());
    if (from.getKind() > kind_max) fail("an entry's kind is unknown");
    if (to.is_payload_omitted && !is_data(to.kind)) fail("only an application's data is withheld");
    if (to.kind == Kind::config) {
      auto decoded = decode_configuration(to.data, Position{});
      if (!decoded) decoding_.fail(std::move(decoded).error().context);
    }
  }

  Value value(schema::LogEntry::Reader from) {
    ValueView view;
    read_value(from, view);
    return Value{view.kind, bytes(from.getData()), view.term, view.is_payload_omitted};
  }

  NodeId member(std::uint64_t value) {
    if (value == 0 || value > member_id_max) fail("a member's id is out of range");
    return NodeId(value);
  }

  MemberRole role(std::uint8_t value) {
    if (value > static_cast<std::uint8_t>(MemberRole::learner)) fail("a member's role is unknown");
    return static_cast<MemberRole>(value);
  }

  Errc errc(std::uint16_t value) { return wire::read_enum(decoding_, value, errc_last, "error"); }

  template <class From>
  Endpoint endpoint(const From& from) {
    return Endpoint{wire::from_text(from.getHost()), from.getPort()};
  }

  template <class List>
  std::vector<LogEntry> entries(List list) {
    std::vector<LogEntry> entries;
    entries.reserve(list.size());
    for (auto from : list) {
      LogEntry entry{.position = position(from.getPosition()),
                     .ballot = ballot(from.getBallot()),
                     .value = value(from)};
      if (!entries.empty() && entry.position <= entries.back().position) {
        fail("entries are out of order");
      }
      entries.push_back(std::move(entry));
    }
    return entries;
  }

  std::vector<MemberProfile> profiles(capnp::List<schema::LogProfile>::Reader list) {
    std::vector<MemberProfile> all;
    all.reserve(list.size());
    for (auto from : list) {
      if (from.getLabel().size() > member_label_size_max) fail("a member's label is too long");
      all.push_back({member(from.getId()), from.getIncarnation(), from.getVersion(),
                     from.getPriority(), wire::from_text(from.getLabel()), endpoint(from),
                     from.getListensThere()});
    }
    return all;
  }

  Message message(EnvelopeWire::Reader from) {
    switch (from.which()) {
      case EnvelopeWire::PRE_VOTE: return PreVote{ballot(from.getPreVote().getBallot())};
      case EnvelopeWire::PRE_VOTED: {
        auto m = from.getPreVoted();
        return PreVoteResponse{ballot(m.getBallot()), m.getGranted(), ballot(m.getPromised())};
      }
      case EnvelopeWire::PREPARE: {
        auto m = from.getPrepare();
        return Prepare{ballot(m.getBallot()), position(m.getFrom())};
      }
      case EnvelopeWire::PROMISED: return promised(from.getPromised());
      case EnvelopeWire::ACCEPT: return accept(from.getAccept());
      case EnvelopeWire::ACCEPT_SPLIT: return accept_split(from.getAcceptSplit());
      case EnvelopeWire::ACCEPTED: {
        auto m = from.getAccepted();
        return Accepted{ballot(m.getBallot()), m.getGranted(), ballot(m.getPromised()),
                        position(m.getFirst()), position(m.getEnd())};
      }
      case EnvelopeWire::HEARTBEAT: {
        auto m = from.getHeartbeat();
        return Heartbeat{
            ballot(m.getBallot()), position(m.getChosenEnd()), position(m.getLeadAt(), false),
            m.getSequence(),       m.getWantsLease(),          m.getMayRest(),
            m.getProfilesDigest(), profiles(m.getProfiles()),  position(m.getNeededFrom(), false)};
      }
      case EnvelopeWire::HEARD: {
        auto m = from.getHeard();
        return HeartbeatResponse{ballot(m.getBallot()),
                                 m.getGranted(),
                                 ballot(m.getPromised()),
                                 m.getSequence(),
                                 position(m.getChosenEnd()),
                                 m.getGrantsLease(),
                                 m.getRests(),
                                 m.getProfilesDigest(),
                                 profiles(m.getProfiles()),
                                 m.getCanLead()};
      }
      case EnvelopeWire::LEARN: {
        auto m = from.getLearn();
        return Learn{position(m.getFrom()), position(m.getEnd(), false)};
      }
      case EnvelopeWire::LEARNED: {
        auto m = from.getLearned();
        return LearnResponse{entries(m.getEntries()), position(m.getChosenEnd())};
      }
      case EnvelopeWire::FORWARD: return forward(from.getForward());
      case EnvelopeWire::FORWARD_PROPOSALS: return forward(from.getForwardProposals());
      case EnvelopeWire::FORWARD_RUNS: return forward(from.getForwardRuns());
      case EnvelopeWire::FORWARDED: {
        ForwardResponse forwarded{.ballot = ballot(from.getForwarded().getBallot()), .items = {}};
        for (auto item : from.getForwarded().getItems()) {
          forwarded.items.push_back({item.getTag(), position(item.getPosition(), false),
                                     errc(item.getErrc()),
                                     item.getMaybe() ? Outcome::maybe : Outcome::not_applied});
        }
        return forwarded;
      }
      case EnvelopeWire::READ_INDEX: return ReadIndex{from.getReadIndex().getTag()};
      case EnvelopeWire::READ_INDEXED: {
        auto m = from.getReadIndexed();
        return ReadIndexResponse{m.getTag(), m.getGranted(), position(m.getEnd(), false)};
      }
      case EnvelopeWire::SNAPSHOT_OFFERED: return offered(from.getSnapshotOffered());
      case EnvelopeWire::SNAPSHOT_FETCH: {
        auto m = from.getSnapshotFetch();
        return SnapshotFetch{m.getId(), m.getOffset()};
      }
      case EnvelopeWire::SNAPSHOT_CHUNK: {
        auto m = from.getSnapshotChunk();
        const std::uint64_t offset = m.getOffset() == snapshot_head_offset ? 0 : m.getOffset();
        return SnapshotChunk{m.getId(), offset, bytes(m.getData())};
      }
      case EnvelopeWire::COPY:
        return read_copy_message(decoding_, from.getCopy(),
                                 [this](auto data) { return bytes(data); });
      case EnvelopeWire::COMMAND: return command(from.getCommand());
      case EnvelopeWire::COMMANDED: return commanded(from.getCommanded());
      case EnvelopeWire::CAMPAIGN_NOW:
        return CampaignNow{ballot(from.getCampaignNow().getBallot()),
                           from.getCampaignNow().getMovable(),
                           from.getCampaignNow().getStalledMs()};
      case EnvelopeWire::RANGE_SUM: {
        auto m = from.getRangeSum();
        auto positions = range(m.getFirst(), m.getEnd());
        return RangeChecksum{positions.first, positions.end, m.getChecksum()};
      }
      case EnvelopeWire::RANGE_SUMMED: {
        auto m = from.getRangeSummed();
        auto positions = range(m.getFirst(), m.getEnd());
        return RangeChecksumResponse{positions.first, positions.end, m.getKnown(), m.getChecksum()};
      }
      case EnvelopeWire::INTRODUCE:
        return Introduce{from.getIntroduce().getFounders(), from.getIntroduce().getTo()};
      case EnvelopeWire::JOIN: {
        auto m = from.getJoin();
        return Join{m.getSecret(), endpoint(m)};
      }
      case EnvelopeWire::FORM: {
        auto m = from.getForm();
        return Form{configuration(m.getConfiguration(), m.getSince())};
      }
      case EnvelopeWire::RESTING: return Resting{ballot(from.getResting().getBallot())};
      case EnvelopeWire::HOST_BEAT: return host_beat(from.getHostBeat());
      case EnvelopeWire::NO_SUCH_LOG: return NoSuchLog{};
    }
    fail("a message of a kind that this version does not know");
    return Learn{};
  }

  PositionRange range(std::uint64_t first, std::uint64_t end) {
    if (end < first) fail("a range is reversed");
    return PositionRange{position(first), position(end)};
  }

  SnapshotOffered offered(schema::SnapshotOffered::Reader m) {
    return SnapshotOffered{.end = position(m.getEnd()),
                           .term = m.getTerm(),
                           .configuration = configuration(m.getConfiguration(), m.getSince()),
                           .id = m.getId(),
                           .size = m.getSize(),
                           .checksum = m.getChecksum()};
  }

  Command command(schema::LogCommand::Reader m) {
    Command command{.ballot = ballot(m.getBallot()), .tag = m.getTag(), .body = {}};
    switch (m.which()) {
      case schema::LogCommand::CHANGE_MEMBERS: {
        ChangeMembers body;
        for (auto edit : m.getChangeMembers()) body.edits.push_back(member_edit(edit));
        command.body = std::move(body);
        return command;
      }
      case schema::LogCommand::TRANSFER_LEADERSHIP:
        command.body = TransferLeadership{member(m.getTransferLeadership())};
        return command;
      case schema::LogCommand::TRUNCATE:
        command.body = TruncateLog{position(m.getTruncate())};
        return command;
    }
    fail("a command of a kind that this version does not know");
    return command;
  }

  MemberEdit member_edit(schema::LogCommand::MemberEdit::Reader m) {
    using Edited = schema::LogCommand::MemberEdit::Kind;
    switch (m.getKind()) {
      case Edited::ADD: return AddMember{endpoint(m), role(m.getRole()), NodeId(m.getId())};
      case Edited::SET_ROLE: return SetMemberRole{member(m.getId()), role(m.getRole())};
      case Edited::SET_ENDPOINT: return SetMemberEndpoint{member(m.getId()), endpoint(m)};
      case Edited::REMOVE: return RemoveMember{member(m.getId())};
    }
    fail("a change of members of a kind that this version does not know");
    return RemoveMember{};
  }

  CommandResponse commanded(schema::LogCommanded::Reader m) {
    return CommandResponse{.tag = m.getTag(),
                           .errc = errc(m.getErrc()),
                           .outcome = m.getMaybe() ? Outcome::maybe : Outcome::not_applied,
                           .context = wire::from_text(m.getContext()),
                           .position = position(m.getPosition(), false),
                           .ballot = ballot(m.getBallot())};
  }

  Promised promised(schema::Promised::Reader m) {
    Promised response{.ballot = ballot(m.getBallot()),
                      .granted = m.getGranted(),
                      .promised = ballot(m.getPromised()),
                      .chosen_end = position(m.getChosenEnd(), m.getGranted()),
                      .first = position(m.getFirst(), m.getGranted()),
                      .next = position(m.getNext(), m.getGranted()),
                      .end = position(m.getEnd(), m.getGranted()),
                      .entries = entries(m.getEntries())};
    if (response.next < response.first || response.end < response.next)
      fail("a promise's range is reversed");
    bool is_inside =
        response.entries.empty() || (response.entries.front().position >= response.first &&
                                     response.entries.back().position < response.next);
    if (!is_inside) fail("a promise's entries lie outside its range");
    return response;
  }

  static HostBeat host_beat(schema::HostBeat::Reader m) {
    HostBeat beat{.life = m.getLife(), .balances = m.getBalances(), .leaders = m.getLeaders()};
    for (std::uint64_t log : m.getOffered()) beat.offered.emplace_back(log);
    for (std::uint64_t log : m.getAccepted()) beat.accepted.emplace_back(log);
    return beat;
  }

  template <class From>
  Accept accept_of(const From& m, ValueGroup values) {
    return {ballot(m.getBallot()), position(m.getFirst()), std::move(values),
            position(m.getChosenEnd())};
  }

  Accept accept(schema::Accept::Reader m) {
    std::vector<ValueView> views;
    views.reserve(m.getValues().size());
    for (auto from : m.getValues()) read_value(from, views.emplace_back());
    return accept_of(m, ValueGroup(std::move(views), source_));
  }

  // The frame's checksum has covered both the data and the checksum that the leader computed.
  Accept accept_split(schema::AcceptSplit::Reader m) {
    const Value value{static_cast<Kind>(m.getKind()), body_, m.getTerm()};
    if (!is_data(value.kind)) fail("only an application's data follows an envelope");
    ValueGroup values = m.getIsRun() ? run(value) : ValueGroup{value};
    values.set_checksum(m.getChecksum());
    return accept_of(m, std::move(values));
  }

  Forward forward(schema::Forward::Reader m) {
    Forward forward{.ballot = ballot(m.getBallot()), .items = {}};
    for (auto item : m.getItems()) {
      const Kind plain = item.getPacked() ? Kind::packed : Kind::data;
      const Value value{item.getProposal() ? Kind::proposal : plain, bytes(item.getData())};
      if (is_run(value.kind, value.data)) run(value);
      forward.items.push_back({item.getTag(), value.data, value.kind});
    }
    return forward;
  }

  ValueGroup run(const Value& value) {
    auto values = ValueGroup::of_run(value);
    if (!values) fail("a run is malformed");
    return std::move(values).value_or(ValueGroup());
  }

  const Bytes& source_;
  const Bytes& body_;
  wire::Decoding& decoding_;
};

}  // namespace

Sender sender_of(const Envelope& envelope, std::uint64_t receiver_incarnation) {
  Sender sender{.id = envelope.from,
                .incarnation = envelope.incarnation,
                .members_since = envelope.members_since,
                .lineage = envelope.lineage};
  if (!envelope.incarnations.empty()) sender.recognition = Sender::Recognition::no;
  for (std::uint64_t incarnation : envelope.incarnations) {
    if (incarnation == receiver_incarnation) sender.recognition = Sender::Recognition::yes;
  }
  return sender;
}

Result<Envelope> decode_envelope(const Bytes& bytes) {
  const std::size_t size = wire::size_of_flat_message(bytes.view());
  const Bytes body = bytes.slice(size, bytes.size() - size);
  return wire::decode_as<EnvelopeWire>(bytes.view().substr(0, size), Errc::protocol, "log message",
                                       [&](EnvelopeWire::Reader from, wire::Decoding& decoding) {
                                         return EnvelopeReader(bytes, body, decoding).read(from);
                                       });
}

}  // namespace cluster::replog
