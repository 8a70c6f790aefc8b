// Encodes the log's messages as Cap'n Proto.
#include <utility>
#include <vector>

#include "replog/protocol/configuration_codec.hpp"
#include "replog/protocol/copy_codec.hpp"
#include "replog/protocol/messages.hpp"
#include "replog/protocol/run.hpp"
#include "replog/protocol/snapshot_magic.hpp"
#include "runtime/framing/flat_builder.hpp"

namespace cluster::replog {
namespace {

using EnvelopeWire = schema::LogEnvelope;

void put(schema::Ballot::Builder to, const Ballot& ballot) {
  to.setRound(ballot.round);
  to.setMember(ballot.member.value());
}

template <class Builder>
void put_value(Builder to, const ValueView& value) {
  to.setKind(static_cast<std::uint8_t>(value.kind));
  to.setTerm(value.term);
  to.setBare(value.is_payload_omitted);
  to.setData(wire::to_data(value.data));
}

template <class List>
void put_entries(List list, const std::vector<LogEntry>& entries) {
  for (unsigned i = 0; i < entries.size(); ++i) {
    list[i].setPosition(entries[i].position.value());
    put(list[i].initBallot(), entries[i].ballot);
    put_value(list[i], ValueView(entries[i].value));
  }
}

template <class Builder, class Beat>
void put_profiles(Builder to, const Beat& beat) {
  to.setProfilesDigest(beat.profiles_digest);
  if (beat.profiles.empty()) return;
  auto list = to.initProfiles(wire::list_size(beat.profiles));
  for (unsigned i = 0; i < list.size(); ++i) {
    const MemberProfile& profile = beat.profiles[i];
    list[i].setId(profile.id.value());
    list[i].setIncarnation(profile.incarnation);
    list[i].setVersion(profile.version);
    list[i].setPriority(profile.priority);
    list[i].setLabel(wire::to_text(profile.label));
    list[i].setHost(wire::to_text(profile.address.host));
    list[i].setPort(profile.address.port);
    list[i].setListensThere(profile.listens_there);
  }
}

// Writes the fields that all responses to a ballot have.
template <class Builder, class Response>
Builder put_response(Builder to, const Response& response) {
  put(to.initBallot(), response.ballot);
  to.setGranted(response.granted);
  put(to.initPromised(), response.promised);
  return to;
}

void put(EnvelopeWire::Builder to, const PreVote& m) {
  put(to.initPreVote().initBallot(), m.ballot);
}
void put(EnvelopeWire::Builder to, const PreVoteResponse& m) { put_response(to.initPreVoted(), m); }
void put(EnvelopeWire::Builder to, const Prepare& m) {
  auto b = to.initPrepare();
  put(b.initBallot(), m.ballot);
  b.setFrom(m.from.value());
}
void put(EnvelopeWire::Builder to, const Promised& m) {
  auto b = put_response(to.initPromised(), m);
  b.setChosenEnd(m.chosen_end.value());
  b.setFirst(m.first.value());
  b.setNext(m.next.value());
  b.setEnd(m.end.value());
  put_entries(b.initEntries(wire::list_size(m.entries)), m.entries);
}
template <class Builder>
Builder put_accept(Builder to, const Accept& m) {
  put(to.initBallot(), m.ballot);
  to.setFirst(m.first.value());
  to.setChosenEnd(m.chosen_end.value());
  return to;
}
void put(EnvelopeWire::Builder to, const Accept& m) {
  if (const auto checksum = m.values.checksum()) {
    auto b = put_accept(to.initAcceptSplit(), m);
    b.setKind(static_cast<std::uint8_t>(m.values.sole().kind));
    b.setTerm(m.values.sole().term);
    b.setIsRun(m.values.run() != nullptr);
    return b.setChecksum(*checksum);
  }
  auto b = put_accept(to.initAccept(), m);
  const ValueGroup plain = m.values.plain();
  auto values = b.initValues(wire::list_size(plain));
  for (unsigned i = 0; i < plain.size(); ++i) put_value(values[i], plain.views()[i]);
}
void put(EnvelopeWire::Builder to, const Accepted& m) {
  auto b = put_response(to.initAccepted(), m);
  b.setFirst(m.first.value());
  b.setEnd(m.end.value());
}
void put(EnvelopeWire::Builder to, const Heartbeat& m) {
  auto b = to.initHeartbeat();
  put(b.initBallot(), m.ballot);
  b.setChosenEnd(m.chosen_end.value());
  b.setLeadAt(m.lead_at.value());
  b.setSequence(m.sequence);
  b.setWantsLease(m.wants_lease);
  b.setMayRest(m.may_rest);
  put_profiles(b, m);
  b.setNeededFrom(m.needed_from.value());
}
void put(EnvelopeWire::Builder to, const HeartbeatResponse& m) {
  auto b = put_response(to.initHeard(), m);
  b.setSequence(m.sequence);
  b.setChosenEnd(m.chosen_end.value());
  b.setGrantsLease(m.grants_lease);
  b.setRests(m.rests);
  put_profiles(b, m);
  b.setCanLead(m.can_lead);
}
void put(EnvelopeWire::Builder to, const Learn& m) {
  auto b = to.initLearn();
  b.setFrom(m.from.value());
  b.setEnd(m.end.value());
}
void put(EnvelopeWire::Builder to, const LearnResponse& m) {
  auto b = to.initLearned();
  b.setChosenEnd(m.chosen_end.value());
  put_entries(b.initEntries(wire::list_size(m.entries)), m.entries);
}
void put(EnvelopeWire::Builder to, const Forward& m) {
  bool has_proposal = false;
  bool has_run = false;
  for (const Forward::Item& item : m.items) {
    has_proposal |= item.kind == Kind::proposal;
    has_run |= is_run(item.kind, item.data);
  }
  auto b = has_run        ? to.initForwardRuns()
           : has_proposal ? to.initForwardProposals()
                          : to.initForward();
  put(b.initBallot(), m.ballot);
  auto items = b.initItems(wire::list_size(m.items));
  for (unsigned i = 0; i < m.items.size(); ++i) {
    items[i].setTag(m.items[i].tag);
    items[i].setData(wire::to_data(m.items[i].data.view()));
    items[i].setPacked(m.items[i].kind == Kind::packed);
    items[i].setProposal(m.items[i].kind == Kind::proposal);
  }
}
void put(EnvelopeWire::Builder to, const ForwardResponse& m) {
  auto b = to.initForwarded();
  put(b.initBallot(), m.ballot);
  auto items = b.initItems(wire::list_size(m.items));
  for (unsigned i = 0; i < m.items.size(); ++i) {
    items[i].setTag(m.items[i].tag);
    items[i].setPosition(m.items[i].position.value());
    items[i].setErrc(static_cast<std::uint16_t>(m.items[i].errc));
    items[i].setMaybe(m.items[i].outcome == Outcome::maybe);
  }
}
void put(EnvelopeWire::Builder to, const ReadIndex& m) { to.initReadIndex().setTag(m.tag); }
void put(EnvelopeWire::Builder to, const ReadIndexResponse& m) {
  auto b = to.initReadIndexed();
  b.setTag(m.tag);
  b.setGranted(m.granted);
  b.setEnd(m.end.value());
}

void put(EnvelopeWire::Builder to, const SnapshotOffered& m) {
  auto b = to.initSnapshotOffered();
  b.setEnd(m.end.value());
  b.setTerm(m.term);
  write_configuration(b.initConfiguration(), m.configuration);
  b.setSince(m.configuration.since().value());
  b.setId(m.id);
  b.setSize(m.size);
  b.setChecksum(m.checksum);
}
void put(EnvelopeWire::Builder to, const SnapshotFetch& m) {
  auto b = to.initSnapshotFetch();
  b.setId(m.id);
  b.setOffset(m.offset);
}
void put(EnvelopeWire::Builder to, const SnapshotChunk& m) {
  auto b = to.initSnapshotChunk();
  b.setId(m.id);
  const bool is_head = m.offset == 0 && m.data.view().starts_with(snapshot_head_magic);
  b.setOffset(is_head ? snapshot_head_offset : m.offset);
  b.setData(wire::to_data(m.data.view()));
}
void put(EnvelopeWire::Builder to, const CopyMessage& m) { write_copy_message(to.initCopy(), m); }

using Edit = schema::LogCommand::MemberEdit;
void put_endpoint(Edit::Builder to, const Endpoint& endpoint) {
  to.setHost(wire::to_text(endpoint.host));
  to.setPort(endpoint.port);
}
void put(Edit::Builder to, const AddMember& edit) {
  to.setKind(Edit::Kind::ADD);
  to.setId(edit.host.value());
  put_endpoint(to, edit.endpoint);
  to.setRole(static_cast<std::uint8_t>(edit.role));
}
void put(Edit::Builder to, const SetMemberRole& edit) {
  to.setKind(Edit::Kind::SET_ROLE);
  to.setId(edit.id.value());
  to.setRole(static_cast<std::uint8_t>(edit.role));
}
void put(Edit::Builder to, const SetMemberEndpoint& edit) {
  to.setKind(Edit::Kind::SET_ENDPOINT);
  to.setId(edit.id.value());
  put_endpoint(to, edit.endpoint);
}
void put(Edit::Builder to, const RemoveMember& edit) {
  to.setKind(Edit::Kind::REMOVE);
  to.setId(edit.id.value());
}
void put(schema::LogCommand::Builder to, const ChangeMembers& body) {
  auto edits = to.initChangeMembers(wire::list_size(body.edits));
  for (unsigned i = 0; i < edits.size(); ++i) {
    std::visit([&](const auto& edit) { put(edits[i], edit); }, body.edits[i]);
  }
}
void put(schema::LogCommand::Builder to, const TransferLeadership& body) {
  to.setTransferLeadership(body.to.value());
}
void put(schema::LogCommand::Builder to, const TruncateLog& body) {
  to.setTruncate(body.to.value());
}
void put(EnvelopeWire::Builder to, const Command& m) {
  auto b = to.initCommand();
  put(b.initBallot(), m.ballot);
  b.setTag(m.tag);
  std::visit([&](const auto& body) { put(b, body); }, m.body);
}
void put(EnvelopeWire::Builder to, const CommandResponse& m) {
  auto b = to.initCommanded();
  b.setTag(m.tag);
  b.setErrc(static_cast<std::uint16_t>(m.errc));
  b.setMaybe(m.outcome == Outcome::maybe);
  b.setContext(wire::to_text(m.context));
  b.setPosition(m.position.value());
  put(b.initBallot(), m.ballot);
}
void put(EnvelopeWire::Builder to, const CampaignNow& m) {
  auto b = to.initCampaignNow();
  put(b.initBallot(), m.ballot);
  b.setMovable(m.is_movable);
  b.setStalledMs(m.stalled_ms);
}
void put(EnvelopeWire::Builder to, const RangeChecksum& m) {
  auto b = to.initRangeSum();
  b.setFirst(m.first.value());
  b.setEnd(m.end.value());
  b.setChecksum(m.checksum);
}
void put(EnvelopeWire::Builder to, const RangeChecksumResponse& m) {
  auto b = to.initRangeSummed();
  b.setFirst(m.first.value());
  b.setEnd(m.end.value());
  b.setKnown(m.is_known);
  b.setChecksum(m.checksum);
}
void put(EnvelopeWire::Builder to, const Introduce& m) {
  auto b = to.initIntroduce();
  b.setFounders(m.founders);
  b.setTo(m.to);
}
void put(EnvelopeWire::Builder to, const Join& m) {
  auto b = to.initJoin();
  b.setSecret(m.secret);
  b.setHost(wire::to_text(m.endpoint.host));
  b.setPort(m.endpoint.port);
}
void put(EnvelopeWire::Builder to, const Form& m) {
  auto b = to.initForm();
  write_configuration(b.initConfiguration(), m.configuration);
  b.setSince(m.configuration.since().value());
}
void put(EnvelopeWire::Builder to, const Resting& m) {
  put(to.initResting().initBallot(), m.ballot);
}
void put_log_ids(capnp::List<std::uint64_t>::Builder to, const std::vector<LogId>& logs) {
  for (unsigned i = 0; i < to.size(); ++i) to.set(i, logs[i].value());
}
void put(EnvelopeWire::Builder to, const HostBeat& m) {
  auto b = to.initHostBeat();
  b.setLife(m.life);
  b.setBalances(m.balances);
  b.setLeaders(m.leaders);
  put_log_ids(b.initOffered(wire::list_size(m.offered)), m.offered);
  put_log_ids(b.initAccepted(wire::list_size(m.accepted)), m.accepted);
}
void put(EnvelopeWire::Builder to, const NoSuchLog&) { to.initNoSuchLog(); }

// Returns an upper estimate of a message's size in words.
std::size_t words_of(const Message& message) {
  auto of_data = [](const auto& data) { return data.size() / sizeof(capnp::word) + 1; };
  std::size_t words = 64;
  auto add_entries = [&](const std::vector<LogEntry>& entries) {
    for (const LogEntry& entry : entries) words += 9 + of_data(entry.value.data);
  };
  if (const auto* accept = std::get_if<Accept>(&message)) {
    if (accept->values.checksum()) return words;
    for (const ValueView& value : accept->values.views()) words += 4 + of_data(value);
  } else if (const auto* forward = std::get_if<Forward>(&message)) {
    for (const Forward::Item& item : forward->items) words += 4 + of_data(item.data);
  } else if (const auto* learned = std::get_if<LearnResponse>(&message)) {
    add_entries(learned->entries);
  } else if (const auto* promised = std::get_if<Promised>(&message)) {
    add_entries(promised->entries);
  } else if (const auto* chunk = std::get_if<SnapshotChunk>(&message)) {
    words += of_data(chunk->data);
  } else if (const auto* copy = std::get_if<CopyMessage>(&message)) {
    if (const auto* part = std::get_if<CopyChunk>(&copy->body)) words += of_data(part->data);
  } else if (const auto* forwarded = std::get_if<ForwardResponse>(&message)) {
    words += 4 * forwarded->items.size();
  }
  return words;
}

}  // namespace

SplitBytes encode_split(const Envelope& envelope) {
  wire::FlatBuilder builder(words_of(envelope.message) + envelope.incarnations.size());
  auto root = builder.initRoot<EnvelopeWire>();
  root.setCluster(envelope.cluster.value());
  root.setFrom(envelope.from.value());
  root.setIncarnation(envelope.incarnation);
  root.setFounding(envelope.lineage.founding.value);
  root.setAddressee(envelope.lineage.addressee);
  root.setIsSecondLog(envelope.lineage.is_second_log);
  root.setLog(envelope.log.value());
  root.setWallMs(envelope.wall_ms);
  root.setVersion(envelope.version);
  root.setMembersSince(envelope.members_since.value());
  if (const auto& all = envelope.incarnations; !all.empty()) {
    root.setIncarnations(kj::arrayPtr(all.data(), all.size()));
  }
  std::visit([&](const auto& m) { put(root, m); }, envelope.message);
  const auto* accept = std::get_if<Accept>(&envelope.message);
  if (accept == nullptr || !accept->values.checksum()) return {builder.take()};
  const ValueGroup& values = accept->values;
  return {builder.take(), values.share(values.sole().data), values.checksum().value_or(0)};
}

}  // namespace cluster::replog
