@0xd1f7a2c95b3e4806;
# The messages between a log's clients and its members. The client begins with Hello.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("cluster::schema");

struct LogClientMessage {
  tag @0 :UInt64;  # Identifies a call; its response has the same tag. 0: not a call.
  union {
    hello @1 :UInt64;  # The cluster that the client wants to reach.
    welcome @2 :Welcome;
    append @3 :Data;
    read @4 :Read;
    catchUp @5 :Void;
    appended @6 :UInt64;
    entries @7 :List(Entry);
    range @8 :Range;
    failed @9 :Failed;
    propose @12 :List(Data);  # Session entries. The member answers with their outcomes.
    outcomes @13 :List(Outcome);
    query @14 :Data;
    answer @15 :Data;
    queryRejected @16 :Failed;  # Is final, whereas after `failed` the client asks another member.
  }
  timeoutMs @10 :UInt32;  # For a call: how long the caller still waits. 0: unknown.
  log @11 :UInt64;  # For Hello and Welcome: the log of a host with several logs.

  struct Welcome {
    # Sent after Hello, and again whenever the leader or the members change.
    # Without a host, no leader is known, or
    # the sender itself leads (`leads`).
    leaderHost @0 :Text;
    leaderPort @1 :UInt16;
    leads @2 :Bool;
    commandBytesMax @3 :UInt64;  # 0: the member takes no proposals.
    version @4 :UInt32;  # A client leaves a member whose version is too low.
    retiredOldMember @5 :UInt64;
    members @6 :List(Text);  # HOST:PORT of each member that has entries.
    generation @7 :UInt64;  # Grows with each restore or recovery.
  }
  struct Outcome {
    status @0 :UInt8;
    session @1 :UInt64;
    number @2 :UInt64;
    result @3 :Data;
  }
  struct Read {
    from @0 :UInt64;
    to @1 :UInt64;
    bytesMax @2 :UInt64;
  }
  struct Entry {
    position @0 :UInt64;
    data @1 :Data;
  }
  struct Range {
    first @0 :UInt64;
    end @1 :UInt64;
  }
  struct Failed {
    errc @0 :UInt16;
    maybe @1 :Bool;
    context @2 :Text;
  }
}
