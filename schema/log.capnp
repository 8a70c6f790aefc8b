@0xb0c1a6a3f8e4d201;
# The messages between the members of a log. docs/PROTOCOL.md explains positions and ballots.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("cluster::schema");

struct Ballot {
  round @0 :UInt64;
  member @1 :UInt64;
}

struct LogValue {
  kind @0 :UInt8;
  data @1 :Data;
  term @2 :UInt64;
  bare @3 :Bool;
}

struct LogEntry {
  position @0 :UInt64;
  ballot @1 :Ballot;
  kind @2 :UInt8;
  data @3 :Data;
  term @4 :UInt64;
  bare @5 :Bool;
}

struct LogMember {
  id @0 :UInt64;
  incarnation @1 :UInt64;
  role @2 :UInt8;
  joinSecret @3 :UInt64;
  host @4 :Text;
  port @5 :UInt16;
  # The crc32c of each "HOST:PORT" that it has left, the oldest first.
  formerEndpoints @6 :List(UInt32);
  movedItself @7 :Bool;
}

# The members of a log. This is also the data of an entry that changes them.
# A new field must not take the place of one in StoredLogConfiguration.
struct LogConfiguration {
  members @0 :List(LogMember);
  idsEnd @1 :UInt64;
}

# Extends LogConfiguration in a replica's store: src/replog/protocol/replica_record.hpp.
struct StoredLogConfiguration {
  members @0 :List(LogMember);
  idsEnd @1 :UInt64;
  founding @2 :UInt64;
  joinSecret @3 :UInt64;
  state @4 :UInt8;
  admission @5 :UInt8;
  wasWitness @6 :Bool;
  isSecondLog @7 :Bool;
}

# Every message names the cluster, its sender, and the incarnation of the sender's disk, so that a
# misdirected message is detected.
struct LogEnvelope {
  cluster @0 :UInt64;
  from @1 :UInt64;
  incarnation @2 :UInt64;

  union {
    preVote @3 :PreVote;
    preVoted @4 :PreVoteResponse;
    prepare @5 :Prepare;
    promised @6 :Promised;
    accept @7 :Accept;
    accepted @8 :Accepted;
    heartbeat @9 :Heartbeat;
    heard @10 :HeartbeatResponse;
    learn @11 :Learn;
    learned @12 :LearnResponse;
    forward @13 :Forward;
    forwarded @14 :ForwardResponse;
    readIndex @15 :ReadIndex;
    readIndexed @16 :ReadIndexResponse;
    snapshotOffered @17 :SnapshotOffered;
    snapshotFetch @18 :SnapshotFetch;
    snapshotChunk @19 :SnapshotChunk;
    command @20 :LogCommand;
    commanded @21 :LogCommanded;
    campaignNow @22 :CampaignNow;
    rangeSum @23 :RangeChecksum;
    rangeSummed @24 :RangeChecksumResponse;
    introduce @25 :Introduce;
    join @26 :Join;
    form @27 :Form;
    resting @29 :Resting;
    hostBeat @30 :HostBeat;
    noSuchLog @31 :NoSuchLog;
    # Has proposals among its items.
    forwardProposals @32 :Forward;
    copy @37 :LogCopy;
    # Since version 2.
    acceptSplit @41 :AcceptSplit;
    # Since version 2. Has runs among its items.
    forwardRuns @42 :Forward;
  }

  # The log of a host with several logs; 0: the only log of its directory.
  log @28 :UInt64;
  # Only for such logs: the position and the incarnations of the sender's configuration.
  membersSince @33 :UInt64;
  incarnations @34 :List(UInt64);
  # The sender's protocol version. A member whose version is too low is refused.
  version @35 :UInt16;
  # The sender's wall clock, if it gives times to proposals.
  wallMs @36 :UInt64;
  # The founding of the sender's log, and the incarnation that it has for the receiver; 0: none.
  founding @38 :UInt64;
  addressee @39 :UInt64;
  isSecondLog @40 :Bool;
}

struct PreVote {
  ballot @0 :Ballot;
}
struct PreVoteResponse {
  ballot @0 :Ballot;
  granted @1 :Bool;
  promised @2 :Ballot;
}
struct Prepare {
  ballot @0 :Ballot;
  from @1 :UInt64;
}
struct Promised {
  ballot @0 :Ballot;
  granted @1 :Bool;
  promised @2 :Ballot;
  chosenEnd @3 :UInt64;
  first @4 :UInt64;
  next @5 :UInt64;
  end @6 :UInt64;
  entries @7 :List(LogEntry);
}
struct Accept {
  ballot @0 :Ballot;
  first @1 :UInt64;
  values @2 :List(LogValue);
  chosenEnd @3 :UInt64;
}
# An Accept of one value or one run, whose data follows the envelope.
struct AcceptSplit {
  ballot @0 :Ballot;
  first @1 :UInt64;
  chosenEnd @2 :UInt64;
  kind @3 :UInt8;
  term @4 :UInt64;
  isRun @5 :Bool;
  checksum @6 :UInt32;  # CRC-32C of the data.
}
struct Accepted {
  ballot @0 :Ballot;
  granted @1 :Bool;
  promised @2 :Ballot;
  first @3 :UInt64;
  end @4 :UInt64;
}
struct LogProfile {
  id @0 :UInt64;
  incarnation @1 :UInt64;
  version @2 :UInt16;
  priority @3 :UInt32;
  label @4 :Text;
  host @5 :Text;
  port @6 :UInt16;
  listensThere @7 :Bool;
}
struct Heartbeat {
  ballot @0 :Ballot;
  chosenEnd @1 :UInt64;
  leadAt @2 :UInt64;
  sequence @3 :UInt64;
  wantsLease @4 :Bool;
  mayRest @5 :Bool;
  profilesDigest @6 :UInt32;
  profiles @7 :List(LogProfile);
  neededFrom @8 :UInt64;
}
struct HeartbeatResponse {
  ballot @0 :Ballot;
  granted @1 :Bool;
  promised @2 :Ballot;
  sequence @3 :UInt64;
  chosenEnd @4 :UInt64;
  grantsLease @5 :Bool;
  rests @6 :Bool;
  profilesDigest @7 :UInt32;
  profiles @8 :List(LogProfile);
  canLead @9 :Bool;
}
struct Learn {
  from @0 :UInt64;
  end @1 :UInt64;
}
struct LearnResponse {
  entries @0 :List(LogEntry);
  chosenEnd @1 :UInt64;
}
struct Forward {
  ballot @1 :Ballot;
  items @0 :List(Item);
  struct Item {
    tag @0 :UInt64;
    data @1 :Data;
    packed @2 :Bool;
    proposal @3 :Bool;
  }
}
struct ForwardResponse {
  ballot @1 :Ballot;
  items @0 :List(Item);
  struct Item {
    tag @0 :UInt64;
    position @1 :UInt64;
    errc @2 :UInt16;
    maybe @3 :Bool;
  }
}
struct ReadIndex {
  tag @0 :UInt64;
}
struct ReadIndexResponse {
  tag @0 :UInt64;
  granted @1 :Bool;
  end @2 :UInt64;
}
struct SnapshotOffered {
  end @0 :UInt64;
  term @1 :UInt64;
  configuration @2 :LogConfiguration;
  since @3 :UInt64;
  id @4 :UInt64;
  size @5 :UInt64;
  checksum @6 :UInt32;
}
struct SnapshotFetch {
  id @0 :UInt64;
  offset @1 :UInt64;
}
struct SnapshotChunk {
  id @0 :UInt64;
  offset @1 :UInt64;
  data @2 :Data;
}
struct LogCopy {
  id @0 :UInt64;
  union {
    offered @1 :Offered;
    request @2 :Request;
    fetch @3 :Fetch;
    chunk @4 :Chunk;
    status @5 :Status;
    aborted @6 :Text;
  }
  struct Offered {
    end @0 :UInt64;
    configuration @1 :LogConfiguration;
    since @2 :UInt64;
  }
  struct Request {
    endMin @0 :UInt64;
    acceptsFiles @1 :Bool;
    held @2 :Data;
  }
  struct Fetch {
    next @0 :UInt64;
    end @1 :UInt64;
    probe @2 :Bool;
    repeat @3 :Bool;
  }
  struct Chunk {
    index @0 :UInt64;
    data @1 :Data;
    checksum @2 :UInt32;
  }
  struct Status {
    sent @0 :UInt64;
    work @1 :UInt64;
    queued @2 :Bool;
  }
}
struct LogCommand {
  ballot @0 :Ballot;
  tag @1 :UInt64;
  union {
    changeMembers @2 :List(MemberEdit);
    transferLeadership @3 :UInt64;
    truncate @4 :UInt64;
  }
  struct MemberEdit {
    id @0 :UInt64;
    role @1 :UInt8;
    host @2 :Text;
    port @3 :UInt16;
    kind @4 :Kind;
    enum Kind {
      add @0;
      setRole @1;
      setEndpoint @2;
      remove @3;
    }
  }
}
struct LogCommanded {
  tag @0 :UInt64;
  errc @1 :UInt16;
  maybe @2 :Bool;
  context @3 :Text;
  position @4 :UInt64;
  ballot @5 :Ballot;
}
struct CampaignNow {
  ballot @0 :Ballot;
  movable @1 :Bool;
  stalledMs @2 :UInt32;
}
struct RangeChecksum {
  first @0 :UInt64;
  end @1 :UInt64;
  checksum @2 :UInt32;
}
struct RangeChecksumResponse {
  first @0 :UInt64;
  end @1 :UInt64;
  known @2 :Bool;
  checksum @3 :UInt32;
}
struct Introduce {
  founders @0 :UInt64;
  to @1 :UInt64;
}
struct Join {
  secret @0 :UInt64;
  host @1 :Text;
  port @2 :UInt16;
}
struct Form {
  configuration @0 :LogConfiguration;
  since @1 :UInt64;
}
struct Resting {
  ballot @0 :Ballot;
}
struct HostBeat {
  life @0 :UInt64;
  balances @1 :Bool;
  leaders @2 :UInt32;
  offered @3 :List(UInt64);
  accepted @4 :List(UInt64);
}
struct NoSuchLog {
}
