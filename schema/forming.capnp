@0xc3a85d0e7f1b6292;
# The messages between nodes that look for a cluster, and the members that they find. Each message is
# sealed with the secret that both ends share (src/replog/forming/seal.hpp). The note that a founder stores
# uses the same structs.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("cluster::schema");

struct FormingEndpoint {
  host @0 :Text;
  port @1 :UInt16;
}

struct FormingPlan {
  round @0 :UInt64;
  cluster @1 :UInt64;
  members @2 :List(Founder);

  struct Founder {
    id @0 :UInt64;
    endpoint @1 :FormingEndpoint;
  }
}

struct FormingMessage {
  union {
    here @0 :Here;
    letIn @1 :FormingEndpoint;
    token @2 :Text;
    refused @3 :Refused;
    whoIsUp @4 :Void;
    up @5 :List(UInt64);
  }

  struct Here {
    endpoint @0 :FormingEndpoint;
    life @1 :UInt64;
    founders @2 :UInt32;
    round @3 :UInt64;
    stage @4 :UInt8;
    plan @5 :FormingPlan;
    known @6 :List(FormingEndpoint);
  }
  struct Refused {
    errc @0 :UInt16;
    context @1 :Text;
  }
}

struct FormingNote {
  round @0 :UInt64;
  plan @1 :FormingPlan;
  self @2 :UInt64;
  settled @3 :Bool;
  token @4 :Text;
  secret @5 :Data;
}
