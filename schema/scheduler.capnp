@0xe4a8d16f03b97c52;
# The messages between a scheduler and the leading master; src/api/wire/scheduler_messages.hpp describes
# them.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("cluster::schema::scheduler");

using Registry = import "registry.capnp";
using Spec = import "spec.capnp";

struct Subscribe {
  framework @0 :Text;             # Empty: registers a new framework.
  name @1 :Text;
  role @2 :Text;
  failoverTimeout @3 :Int64;      # Microseconds, like every duration here.
  info @4 :Data;                  # For the API of the framework; opaque to others.
  token @5 :Text;                 # Proves who the scheduler is, instead of its certificate.
  takesReserved @6 :Bool;         # It knows the reserved resources of offers.
  leavesRevocable @7 :Bool;       # Its offers have no revocable resources.
  offerLeast @8 :List(Spec.Resource);  # The least that is of use in an offer.
  offerMost @9 :List(Spec.Resource);   # Empty: all that an agent has free.
}

struct Subscribed {
  framework @0 :Text;
  term @1 :UInt64;
  pingInterval @2 :Int64;
}

struct SchedulerRedirect {
  leader @0 :Spec.Endpoint;       # Absent: no leader is known.
}

struct SchedulerError {
  error @0 :Spec.Error;
  fatal @1 :Bool;
}

struct Offer {
  id @0 :UInt64;
  agent @1 :Text;
  hostname @2 :Text;
  resources @3 :List(Spec.Resource);
  problem @4 :Text;               # Why other agents are a better choice; mostly empty.
  features @5 :Text;              # What the agent supports, sorted and separated by spaces.
  attributes @6 :List(Spec.Label);
  reserved @7 :List(Registry.Reservation);
  volumes @8 :List(Registry.Volume);
}

struct OfferOperation {
  before @0 :UInt32;              # The number of the next task, from 0 on.
  isTold @1 :Bool;                # The framework hears of the result.
  operation @2 :Registry.OperationRecord;
}

struct Accept {
  offers @0 :List(UInt64);
  tasks @1 :List(Data);           # Encoded Spec.TaskInfos.
  refuse @2 :Int64;
  details @3 :List(Registry.TaskDetails); # One for each task, or none at all.
  operations @4 :List(OfferOperation);
}

struct OperationUpdate {
  operation @0 :Registry.OperationRecord;
  isKept @1 :Bool;                # Until the framework acknowledges it.
}

struct Decline {
  offers @0 :List(UInt64);
  refuse @1 :Int64;
}

struct Acknowledge {
  task @0 :Text;
  sequence @1 :UInt64;
}

struct ExecutorMessage {          # In both directions.
  agent @0 :Text;
  executor @1 :Text;              # The id of the task that is the executor.
  data @2 :Data;
}

struct SchedulerMessage {
  union {
    none @0 :Void;                # An empty message; never valid.
    subscribe @1 :Subscribe;
    subscribed @2 :Subscribed;
    redirect @3 :SchedulerRedirect;
    error @4 :SchedulerError;
    offers @5 :List(Offer);
    rescind @6 :UInt64;
    accept @7 :Accept;
    decline @8 :Decline;
    suppress @9 :Void;
    revive @10 :Void;
    kill @11 :Text;
    update @12 :Spec.TaskStatus;
    acknowledge @13 :Acknowledge;
    reconcile @14 :List(Text);
    teardown @15 :Void;
    ping @16 :Void;
    pong @17 :Void;
    explain @18 :Void;
    explained @19 :Text;          # Why there are no offers, as a text for users.
    executorMessage @20 :ExecutorMessage;
    operationUpdate @21 :OperationUpdate;
    operationAcknowledgement @22 :Text; # The operation's id.
  }
}
