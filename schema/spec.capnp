@0xd5f8c0a1b7e34c21;
# The specs that users submit, and values that all messages share. Structs and fields have the names
# of Mesos' v1 API if they exist there (camel case here, snake case there); a comment gives the v1
# name and its protobuf tag. The numbers are our own: fields may be added, but never renumbered.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("cluster::schema::spec");

struct DurationInfo {             # v1 DurationInfo
  nanoseconds @0 :Int64;          # nanoseconds = 1
}

struct Label {                    # v1 Label
  key @0 :Text;                   # key = 1
  value @1 :Text;                 # value = 2
}

struct Labels {                   # v1 Labels
  labels @0 :List(Label);         # labels = 1
}

struct Environment {              # v1 Environment
  variables @0 :List(Variable);   # variables = 1

  struct Variable {
    name @0 :Text;                # name = 1
    value @1 :Text;               # value = 2
  }
}

struct CommandInfo {              # v1 CommandInfo
  environment @0 :Environment;    # environment = 2
  shell @1 :Bool = true;          # shell = 6: `value` is run by /bin/sh -c
  value @2 :Text;                 # value = 3
  arguments @3 :List(Text);       # arguments = 7: run as they are when `shell` is false
}

struct KillPolicy {               # v1 KillPolicy
  gracePeriod @0 :DurationInfo;   # grace_period = 1
}

struct Value {                    # v1 Value
  struct Range {                  # v1 Value.Range, but half-open: [begin, end)
    begin @0 :UInt64;             # begin = 1
    end @1 :UInt64;               # end = 2, there inclusive
  }
}

struct Resource {                 # v1 Resource
  name @0 :Text;                  # name = 2
  union {                         # type = 3
    scalar @1 :Int64;             # scalar = 4, there a double: thousandths here
    ranges @2 :List(Value.Range); # ranges = 5
    set @3 :List(Text);           # set = 6
  }
  isAssumed @4 :Bool;             # ours: see StageSpec::assumed_resources
}

struct JobRef {                   # The job and the piece that a task runs. No v1 counterpart.
  job @0 :Text;
  stage @1 :UInt32;
  index @2 :UInt32;
  attempt @3 :UInt32;
}

struct TaskInfo {                 # v1 TaskInfo
  name @0 :Text;                  # name = 1
  taskId @1 :Text;                # task_id = 2, there { value }
  resources @2 :List(Resource);   # resources = 4
  command @3 :CommandInfo;        # command = 7
  killPolicy @4 :KillPolicy;      # kill_policy = 12
  labels @5 :Labels;              # labels = 10
  job @6 :JobRef;                 # ours; absent for tasks of other frameworks
  settings @7 :Text;              # ours; see StageInfo
  data @8 :Data;                  # data = 6
  jobRole @9 :Text;               # ours
}

struct StageInfo {                # ours
  name @0 :Text;
  after @1 :List(Text);
  command @2 :CommandInfo;
  commands @3 :List(CommandInfo);
  instances @4 :UInt32;
  resources @5 :List(Resource);
  attemptsMax @6 :UInt32;
  killPolicy @7 :KillPolicy;
  # TaskSettings as JSON; absent if all have their defaults. They are text because Cap'n Proto drops
  # fields that it does not know: a program that meets an unknown key can refuse the task, and say
  # why. `resources` then has a name that versions without settings refuse.
  settings @8 :Text;
}

struct JobInfo {                  # ours
  jobId @0 :Text;
  name @1 :Text;
  kind @2 :Kind;
  stages @3 :List(StageInfo);
  service @4 :Text;               # The job is a version of this service.
  version @5 :UInt32;
  settings @6 :Text;              # JSON: src/api/model/job_settings.hpp
  namesHostNetwork @7 :Bool;      # Only in requests: the mode `host` of its stages is explicit.

  enum Kind {
    batch @0;
    service @1;
  }
}

enum TaskState {                  # v1 TaskState: the same numbers
  starting @0;                    # TASK_STARTING
  running @1;
  finished @2;
  failed @3;
  killed @4;
  lost @5;
  staging @6;
  error @7;
  killing @8;
  dropped @9;
}

struct TaskExit {                 # ours
  code @0 :Int32;
  signal @1 :Int32;
}

struct TaskTotals {               # ours
  memoryPeakBytes @0 :UInt64;
  cpuTime @1 :Int64;
}

struct TaskStatus {               # v1 TaskStatus
  taskId @0 :Text;                # task_id = 1
  state @1 :TaskState = staging;  # state = 2
  sequence @2 :UInt64;            # ours: what v1 does with uuid = 11
  exit @3 :TaskExit;              # ours; absent while the task has not exited
  reason @4 :Text;                # reason = 10, there an enum
  message @5 :Text;               # message = 4
  agentId @6 :Text;               # agent_id = 5
  timestamp @7 :Int64;            # timestamp = 6, there a double of seconds: milliseconds here
  healthy @8 :UInt8;              # healthy = 8, there a bool: 0 not known, 1 no, 2 yes
  ready @9 :UInt8;                # ours; like `healthy`
  data @10 :Data;                 # data = 3
  totals @11 :TaskTotals;         # ours
  oomKills @12 :UInt32;           # ours
  digests @13 :Data;              # ours: src/api/model/task_digests.hpp
}

struct AgentProblem {             # ours
  kind @0 :Text;
  message @1 :Text;
  blocksLaunches @2 :Bool;
  peer @3 :Text;
}

struct CertificateExpiry {        # ours
  expiresAt @0 :Int64;
  isCa @1 :Bool;
  isManaged @2 :Bool;
  isDue @3 :Bool;
}

struct AgentFeature {             # ours
  name @0 :Text;
  missing @1 :Text;               # Why the agent lacks it; absent: it has it.
}

struct Endpoint {
  host @0 :Text;
  port @1 :UInt16;
}

struct TypedReason {
  name @0 :Text;
  values @1 :List(Label);
}

struct Error {
  code @0 :UInt16;                # Errc's number
  context @1 :Text;
  maybe @2 :Bool;                 # True if the action may have been applied.
  reason @3 :TypedReason;
}

struct TaskSpan {                 # One stage of a task's launch.
  name @0 :Text;
  begins @1 :Int64;
  ends @2 :Int64;
}
