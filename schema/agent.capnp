@0x9c2f7b51ae60d4f3;
# The messages between a master and an agent; src/api/wire/agent_messages.hpp describes them.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("cluster::schema::agent");

using Registry = import "registry.capnp";
using Spec = import "spec.capnp";

struct AgentTask {
  framework @0 :Text;
  status @1 :Spec.TaskStatus;
  spans @2 :List(Spec.TaskSpan);  # Only in updates.
}

struct RegisterAgentRequest {
  agent @0 :Text;
  cluster @1 :UInt64;
  hostname @2 :Text;
  endpoint @3 :Spec.Endpoint;
  total @4 :List(Spec.Resource);
  isolation @5 :Text;
  tasks @6 :List(AgentTask);
  problems @7 :List(Spec.AgentProblem);
  features @8 :List(Spec.AgentFeature);
  attributes @9 :List(Spec.Label);
  removesVolumes @10 :Bool;       # Only for 1.1.0: it is always true. Retire it.
  reserved @11 :List(Registry.Reservation);  # Parts of `total`.
  volumes @12 :Text;              # A VolumeReport as JSON. Empty: the agent sends none.
  boot @13 :Text;                 # This and the next field are those of Registry.AgentHolder.
  directory @14 :Text;
  unreachedLeader @15 :Spec.Endpoint;  # Absent: no connection to a leader has failed.
  version @16 :Text;
  certificate @17 :Spec.CertificateExpiry;
  network @18 :Registry.AgentNetwork;
  # Replaces `network` without root. Its addresses are not cluster-wide.
  localNetwork @19 :Registry.AgentNetwork;
  fenceAfter @20 :Int64;          # Microseconds.
  acceptsHome @21 :Bool;
  isMoving @22 :Bool;
}

struct AgentRegistered {
  cluster @0 :UInt64;
  term @1 :UInt64;
  pingInterval @2 :Int64;         # Microseconds.
  # Only for 1.1.0: these are always true. Retire all but `hearsLease`.
  hearsCondition @3 :Bool;
  hearsExecutors @4 :Bool;
  hearsAccess @5 :Bool;
  hearsLoad @6 :Bool;
  hearsLease @7 :Bool;            # False: the master is too old, and the agent leaves it.
  hearsJobFiles @8 :Bool;
}

struct JobFilesQuery {
  outputs @0 :List(Text);
  logs @1 :List(Text);
}

struct JobFilesRelease {
  tasks @0 :List(Text);
}

struct AgentRedirect {
  leader @0 :Spec.Endpoint;       # Absent: no leader is known.
}

struct TaskSecret {
  name @0 :Text;
  value @1 :Data;
}

struct RunTask {
  framework @0 :Text;
  task @1 :Text;
  spec @2 :Data;                  # An encoded Spec.TaskInfo.
  secrets @3 :List(TaskSecret);
}

struct KillAgentTask {
  framework @0 :Text;
  task @1 :Text;
  evicted @2 :Text;               # Not empty: it has to make room for others, and why.
}

struct AgentUpdateAck {
  framework @0 :Text;
  task @1 :Text;
  sequence @2 :UInt64;
}

struct AgentCondition {
  problems @0 :List(Spec.AgentProblem);
  volumes @1 :Text;               # As in RegisterAgentRequest.
  certificate @2 :Spec.CertificateExpiry;
}

struct LoadReport {
  measured @0 :List(Spec.Resource);
  reserved @1 :List(Spec.Resource);
  idle @2 :List(Spec.Resource);
}

struct DiskOwner {
  name @0 :Text;
  role @1 :Text;
}
struct DiskWatchList {
  roles @0 :List(Text);
  frameworks @1 :List(DiskOwner);
  images @2 :List(DiskOwner);
  projects @3 :List(DiskOwner);
}

struct RoleDiskUse {
  role @0 :Text;
  job @1 :Text;
  volumes @2 :UInt64;
  images @3 :UInt64;
  sandboxes @4 :UInt64;
  setAside @5 :UInt64;
  arriving @6 :UInt64;
}
struct DiskReport {
  number @0 :UInt64;
  uses @1 :List(RoleDiskUse);
}

struct DiskExcess {
  role @0 :Text;
  message @1 :Text;
}
struct DiskVerdict {
  number @0 :UInt64;
  exceeded @1 :List(DiskExcess);
  cluttered @2 :List(DiskExcess);
  overbooked @3 :List(DiskExcess);
}

struct AgentExecutorMessage {     # In both directions.
  framework @0 :Text;
  executor @1 :Text;
  data @2 :Data;
}

struct AccessQuestion {
  id @0 :UInt64;
  right @1 :UInt8;                # cluster::Right
  principal @2 :Text;             # This and the following fields describe the caller.
  groups @3 :List(Text);
  token @4 :Text;
  from @5 :Text;
  framework @6 :Text;
  task @7 :Text;
  reader @8 :Text;                # Not empty: a task of a later stage gets what `task` has left.
  volume @9 :Text;                # Not empty: the agent to which this volume moves reads it.
  job @10 :Text;                  # Not empty: it concerns stored data of this job and role.
  role @11 :Text;
  isFilter @12 :Bool;
  storedVolume @13 :Text;         # Not empty: it concerns this volume, which has `role`.
  entersTask @14 :Bool;
  change @15 :Text;               # Not empty: a report for the audit trail.
  isReported @16 :Bool;
  onlyReads @17 :Bool;            # The request leaves `storedVolume` as it is.
  wantsImageAllowance @18 :Bool;
}

struct AccessVerdict {
  id @0 :UInt64;
  isEnforced @1 :Bool;
  refusal @2 :Text;
  removedMembers @3 :List(UInt64);
  masters @4 :List(Spec.Endpoint);
  isVerified @5 :Bool;
  imageTeam @6 :Text;             # Not empty: this role may store `imageBytes` of unused images.
  imageBytes @7 :UInt64;
}

struct TaskToken {
  task @0 :Text;
  token @1 :Text;
}

struct VolumeRemoval {
  volume @0 :Text;
  problem @1 :Text;               # Why it is still there; empty: it is gone.
}

struct AgentMessage {
  union {
    none @0 :Void;                # An empty message; never valid.
    registerAgent @1 :RegisterAgentRequest;
    registered @2 :AgentRegistered;
    refused @3 :Spec.Error;
    redirect @4 :AgentRedirect;
    runTask @5 :RunTask;
    killTask @6 :KillAgentTask;
    update @7 :AgentTask;
    updateAck @8 :AgentUpdateAck;
    ping @9 :Void;
    pong @10 :Void;
    condition @11 :AgentCondition;
    executorMessage @12 :AgentExecutorMessage;
    accessQuestion @13 :AccessQuestion;
    accessVerdict @14 :AccessVerdict;
    removeVolume @15 :Text;
    volumeRemoval @16 :VolumeRemoval;
    openRelay @17 :UInt64;        # The ticket.
    diskWatchList @18 :DiskWatchList;
    diskReport @19 :DiskReport;
    diskVerdict @20 :DiskVerdict;
    taskToken @21 :TaskToken;
    loadReport @22 :LoadReport;
    leaseRenewal @23 :Int64;      # In both directions: the agent's monotonic time.
    jobFilesQuery @25 :JobFilesQuery;
    jobFilesRelease @26 :JobFilesRelease;
  }
  clock @24 :Int64;               # With registerAgent and pong: the agent's wall clock. 0: unknown.
}
