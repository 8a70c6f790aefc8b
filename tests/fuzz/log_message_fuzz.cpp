// link: cluster::replog
// No bytes crash the log's codec, and whatever it understands can be encoded again.
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/check.hpp"
#include "replog/protocol/messages.hpp"

namespace {

using namespace cluster;
using namespace cluster::replog;

std::string said(Message message) {
  return std::string(encode({ClusterUid(1), NodeId(2), 5, std::move(message)}).view());
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  Bytes input(ByteView(reinterpret_cast<const char*>(data), size));
  auto envelope = decode_envelope(input);
  if (!envelope) {
    CLUSTER_CHECK(!envelope.error().context.empty(), "a refusal says why");
    return 0;
  }
  auto again = decode_envelope(encode(*envelope));
  CLUSTER_CHECK(again.has_value() && *again == *envelope, "what was understood can be said again");
  return 0;
}

std::vector<std::string> fuzz_corpus() {
  Ballot ballot{3, NodeId(2)};
  Configuration members = Configuration::of_voters({NodeId(1), NodeId(2)});
  LogEntry entry{Position(1), ballot, Value{Kind::data, Bytes(ByteView("x")), 9}};
  ValueGroup appends = ValueGroup::combine({ValueView(entry.value), ValueView(entry.value)});
  ByteWriter run;
  write_session_entry({.verb = SessionVerb::run, .command = appends.run()->data.view()}, run);
  const Value commands{Kind::proposal, Bytes(run.take()), 9};
  ValueGroup proposals = ValueGroup::of_run(commands).value();
  for (ValueGroup* group : {&appends, &proposals}) group->set_checksum();
  return {said(PreVote{ballot}),
          said(PreVoteResponse{ballot, true, ballot}),
          said(Prepare{ballot, Position(1)}),
          said(Promised{
              ballot, true, ballot, Position(1), Position(1), Position(2), Position(2), {entry}}),
          said(Accept{ballot, Position(1), {entry.value}, Position(1)}),
          said(Accept{ballot, Position(1), appends, Position(1)}),
          said(Accept{ballot, Position(1), proposals, Position(1)}),
          said(Forward{ballot, {{7, commands.data, Kind::proposal}}}),
          said(Accepted{ballot, true, ballot, Position(1), Position(2)}),
          said(Heartbeat{ballot, Position(1), Position(1), 4}),
          said(Heartbeat{ballot,
                         Position(1),
                         Position(1),
                         4,
                         false,
                         false,
                         7,
                         {MemberProfile{NodeId(1), 1, 1, 2, "label", {"host", 1}, true}}}),
          said(HeartbeatResponse{ballot, true, ballot, 4, Position(1)}),
          said(Learn{Position(1)}),
          said(LearnResponse{{entry}, Position(2)}),
          said(Forward{ballot, {{7, entry.value.data}}}),
          said(Forward{ballot, {{7, entry.value.data, Kind::proposal}}}),
          said(ForwardResponse{ballot, {{7, Position(1), Errc::ok, Outcome::not_applied}}}),
          said(ReadIndex{7}),
          said(ReadIndexResponse{7, true, Position(2)}),
          said(SnapshotOffered{Position(9), 77, members, 5, 100, 0xabc}),
          said(SnapshotFetch{5, 10}),
          said(CopyMessage{5, CopyOffered{Position(9), Configuration::of_voters({NodeId(1)})}}),
          said(CopyMessage{5, CopyRequest{Position(9), true, Bytes("held")}}),
          said(CopyMessage{5, CopyFetch{1, 9, true, true}}),
          said(CopyMessage{5, CopyChunk{1, Bytes("data"), 7}}),
          said(CopyMessage{5, CopyStatus{1, 2, true}}),
          said(CopyMessage{5, CopyAborted{"why"}}),
          said(SnapshotChunk{5, 10, entry.value.data}),
          said(Command{ballot, 6, ChangeMembers{{AddMember{{"h", 1}}, RemoveMember{NodeId(1)}}}}),
          said(Command{ballot, 7, TransferLeadership{NodeId(2)}}),
          said(Command{ballot, 8, TruncateLog{Position(3)}}),
          said(CommandResponse{8, Errc::fenced, Outcome::maybe, "why", Position(), Ballot{}}),
          said(CampaignNow{ballot}),
          said(RangeChecksum{Position(1), Position(2), 3}),
          said(RangeChecksumResponse{Position(1), Position(2), true, 3}),
          said(HostBeat{9, true, 4, {LogId(1)}, {LogId(2)}}),
          std::string(encode({ClusterUid(1),
                              NodeId(2),
                              5,
                              CampaignNow{ballot, true},
                              LogId(3),
                              Position(4),
                              {5, 6}})
                          .view()),
          said(Introduce{9}),
          said(Join{9, {"h", 1}}),
          said(Form{members})};
}
