@0xb5a1f0c27d3e9846;
# The messages between an executor and its agent; src/api/wire/executor_messages.hpp describes them.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("cluster::schema::executor");

using Spec = import "spec.capnp";

struct ExecutorUpdate {
  id @0 :Text;
  status @1 :Spec.TaskStatus;
}

struct SubscribeExecutor {
  framework @0 :Text;
  executor @1 :Text;
  tasks @2 :List(Text);
  updates @3 :List(ExecutorUpdate);
}

struct ExecutorSubscribed {
  agent @0 :Text;
  hostname @1 :Text;
  spec @2 :Data;                  # An encoded Spec.TaskInfo.
}

struct LaunchInExecutor {
  task @0 :Text;
  spec @1 :Data;                  # An encoded Spec.TaskInfo.
}

struct KillInExecutor {
  task @0 :Text;
  grace @1 :Int64;                # Microseconds.
}

struct ExecutorUpdateStored {
  task @0 :Text;
  id @1 :Text;
}

struct ExecutorSocketMessage {
  union {
    none @0 :Void;                # An empty message; never valid.
    subscribe @1 :SubscribeExecutor;
    subscribed @2 :ExecutorSubscribed;
    refused @3 :Spec.Error;
    launch @4 :LaunchInExecutor;
    kill @5 :KillInExecutor;
    update @6 :ExecutorUpdate;
    updateStored @7 :ExecutorUpdateStored;
    data @8 :Data;                # ExecutorData
    shutDown @9 :Int64;           # ShutDownExecutor: the grace period in microseconds.
  }
}
