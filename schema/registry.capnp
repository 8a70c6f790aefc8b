@0xb1f6e7c2d3a94855;
# The cluster's records, and the commands that change them: one command is one entry of the log.
# Entries are kept forever: fields and commands may be added, but never renumbered or reused.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("cluster::schema::registry");

using Spec = import "spec.capnp";

struct Holder {
  role @0 :Text;
  isStatic @1 :Bool;
  principal @2 :Text;             # This and the next one exist since format 9.
  labels @3 :List(Spec.Label);
}

struct Reservation {
  holders @0 :List(Holder);
  resources @1 :List(Spec.Resource);
}

struct Volume {
  id @0 :Text;
  holders @1 :List(Holder);
  disk @2 :Int64;                 # Thousandths of a MiB.
  isShared @3 :Bool;
  state @4 :State;
  since @5 :Int64;                # Milliseconds since 1970, like every time of day here.
  target @6 :Text;                # Since format 9.

  enum State {
    creating @0;
    ready @1;
    destroying @2;
  }
}

struct MaintenanceWindow {
  begins @0 :Int64;
  ends @1 :Int64;
}

struct AgentHolder {
  boot @0 :Text;
  directory @1 :Text;
  origin @2 :Text;
  log @3 :UInt64;
}

struct AgentNetwork {
  subnet @0 :UInt32;
  subnetBits @1 :UInt32;
  rangeBits @2 :UInt32;
  vxlanPort @3 :UInt16;
  usesRoutes @4 :Bool;
  wireguardPort @5 :UInt16;
  wireguardKey @6 :Text;
  site @7 :Text;
}

struct AgentRecord {
  id @0 :Text;
  hostname @1 :Text;
  endpoint @2 :Spec.Endpoint;
  total @3 :List(Spec.Resource);
  isolation @4 :Text;
  state @5 :State;
  since @6 :Int64;
  service @7 :Service;
  reservations @8 :List(Reservation);
  volumes @9 :List(Volume);
  maintenance @10 :MaintenanceWindow; # Absent: there is none.
  attributes @11 :List(Spec.Label);   # Since format 8.
  holder @12 :AgentHolder;            # Since format 10.
  network @13 :AgentNetwork;          # Since format 10.
  labels @14 :List(Spec.Label);       # Since format 10.
  drainDeadline @15 :Int64;           # Since format 11.
  drainSetAt @17 :Int64;              # Since format 12.

  enum State {
    registered @0;
    unreachable @1;
    gone @2;
  }

  enum Service {
    active @0;
    deactivated @1;
    draining @2;
    drained @3;
  }
  fenceAfter @16 :Int64;              # Microseconds. Since format 12.
}

struct FrameworkRecord {
  id @0 :Text;
  name @1 :Text;
  role @2 :Text;
  failoverTimeout @3 :Int64;      # Microseconds, like every duration outside specs.
  state @4 :State;
  since @5 :Int64;
  info @6 :Data;                  # Since format 8.

  enum State {
    active @0;
    removed @1;
    disconnected @2;
  }
}

struct Amount {
  name @0 :Text;
  thousandths @1 :Int64;
}

struct RoleRecord {
  name @0 :Text;
  weight @1 :Int64;               # Thousandths.
  guarantee @2 :List(Amount);
  limit @3 :List(Amount);
  importance @4 :ImportanceLimit; # Since format 9.
}

struct ImportanceLimit {
  taskClass @0 :TaskClass;        # `standard`: any.
  hasPriority @1 :Bool;
  priority @2 :UInt32;

  enum TaskClass {
    standard @0;
    bestEffort @1;
    batch @2;
    production @3;
  }
}

struct TaskStep {
  state @0 :Spec.TaskState;
  at @1 :Int64;
}

struct TaskDetails {
  steps @0 :List(TaskStep);
  reserved @1 :List(Reservation);
  volumes @2 :List(Text);
  unreachableMax @3 :Int64;       # Since format 8.
  address @4 :UInt32;             # Since format 10.
  stop @5 :StopCause;             # Since format 10.
}

struct TaskKey {
  framework @0 :Text;
  task @1 :Text;
}

struct TaskRecord {
  key @0 :TaskKey;
  agent @1 :Text;
  name @2 :Text;
  resources @3 :List(Spec.Resource);
  job @4 :Spec.JobRef;
  spec @5 :Data;                  # An encoded Spec.TaskInfo, as it was submitted.
  status @6 :Spec.TaskStatus;
  acknowledged @7 :Bool;
  killRequested @8 :Bool;
  launchedAt @9 :Int64;
  details @10 :TaskDetails;       # Absent: none.
}

struct JobTask {
  state @0 :State;
  attempt @1 :UInt32;
  failures @2 :UInt32;
  losses @3 :UInt32;
  task @4 :Text;
  exit @5 :Spec.TaskExit;
  endedAt @6 :Int64;
  lostRuns @7 :UInt32;         # Since format 8.
  retiredAt @8 :Int64;         # Since format 8; 0: it is wanted.
  agent @9 :Text;              # This and the next since format 9.
  result @10 :Data;
  earlier @11 :List(Text);     # Since format 12: agents that still have copies.
  digest @12 :UInt64;          # This and the next since format 13.
  isOutdated @13 :Bool;

  enum State {
    waiting @0;
    launched @1;
    succeeded @2;
    failed @3;
  }
}

struct StageRecord {
  outcome @0 :Outcome;
  beganAt @1 :Int64;
  endedAt @2 :Int64;
  abort @3 :Abort;  # This and the following since format 10.
  abortRank @4 :UInt32;
  abortReason @5 :Text;
  cause @6 :Cause;  # Since format 12.
  isDownloaded @7 :Bool;  # Since format 13.

  enum Cause {
    none @0;
    failure @1;
    timeLimit @2;
    stop @3;
    dependency @4;
  }

  enum Abort {
    none @0;
    failed @1;
    fatal @2;
    lost @3;
    interrupted @4;
  }

  enum Outcome {
    open @0;
    succeeded @1;
    failed @2;
    skipped @3;
  }
}

struct JobRecord {
  spec @0 :Spec.JobInfo;
  state @1 :State;
  message @2 :Text;
  tasks @3 :List(Stage);
  submittedAt @4 :Int64;
  endedAt @5 :Int64;
  revision @6 :UInt64;
  stages @7 :List(StageRecord);   # This and the following since format 9.
  waitsFor @8 :List(Text);
  retriedAt @9 :Int64;
  attemptBase @10 :UInt32;        # Since format 10.
  failures @11 :List(Failure);    # This and the next since format 12.
  endedRevision @12 :UInt64;
  isHeld @13 :Bool;               # Since format 12.
  isStopped @14 :Bool;            # Since format 12.
  isSkipped @15 :Bool;            # Since format 12.
  hasSafeDefaults @16 :Bool;      # Since format 13.
  images @17 :List(Spec.Label);   # Since format 13.

  struct Failure {
    task @0 :Text;
    agent @1 :Text;
    earlier @2 :List(Text);
  }

  struct Stage {
    tasks @0 :List(JobTask);
    runs @1 :List(Run);           # Replaces many tasks, since format 9: equal ones in a row.
  }

  struct Run {
    count @0 :UInt32;
    task @1 :JobTask;
  }

  enum State {
    active @0;
    stopping @1;
    succeeded @2;
    failed @3;
    stopped @4;
  }
}

struct OperationRecord {
  id @0 :Text;
  framework @1 :Text;             # Empty: an operator started it.
  agent @2 :Text;
  kind @3 :Kind;
  reservation @4 :Reservation;
  volume @5 :Volume;
  state @6 :State;
  message @7 :Text;
  since @8 :Int64;

  enum Kind {
    reserve @0;
    unreserve @1;
    createVolume @2;
    destroyVolume @3;
    growVolume @4;                # This and the next: since format 9.
    shrinkVolume @5;
  }

  enum State {
    pending @0;
    finished @1;
    failed @2;
  }
}

struct ChangeReceipt {            # Since format 10.
  key @0 :UInt64;
  request @1 :UInt64;
  response @2 :Data;
}

struct ChangedRow {               # Since format 11, like the next two.
  secrets @0 :List(SecretRecord);
  roles @1 :List(RoleRecord);
  agents @2 :List(AgentRecord);
  grants @3 :List(GrantRecord);
  documents @4 :List(DocumentRecord);
}

struct ReceiptTerms {
  owner @0 :UInt64;
  expiresAt @1 :Int64;
  call @2 :UInt64;
  note @3 :Data;
  subject @4 :ExpectedRevision;
}

struct ReceiptRecord {
  change @0 :ChangeReceipt;
  terms @1 :ReceiptTerms;
  position @2 :UInt64;
  row @3 :ChangedRow;
}

struct AuditRecord {
  position @0 :UInt64;
  at @1 :Int64;
  who @2 :Text;
  what @3 :Text;
  from @4 :Text;                  # This and the next field: since format 8.
  refused @5 :Text;
  receipt @6 :ChangeReceipt;
  lastEvicted @7 :UInt64;         # Since format 12.
}

struct GrantRecord {              # Since format 8, like TokenRecord.
  id @0 :Text;
  principal @1 :Text;
  role @2 :Text;
  job @3 :Text;
  rights @4 :List(Text);
  users @5 :List(Text);
  setAt @6 :Int64;
  setBy @7 :Text;
}

struct TokenRecord {
  id @0 :Text;
  principal @1 :Text;
  groups @2 :List(Text);
  hash @3 :Data;                  # SHA-256 of the secret part; 32 bytes.
  description @4 :Text;
  madeAt @5 :Int64;
  expiresAt @6 :Int64;
  madeBy @7 :Text;
}

struct SecretRecord {             # Since format 8.
  name @0 :Text;
  key @1 :Text;                   # Identifies the key that encrypted `data`.
  data @2 :Data;                  # The encrypted value.
  size @3 :UInt32;                # The size of the plain value.
  setAt @4 :Int64;
  setBy @5 :Text;
  revision @6 :UInt64;
}

struct LoseAgent {
  agent @0 :Text;
  reason @1 :Text;
  at @2 :Int64;
}

struct MoveJobFiles {
  from @0 :Text;
  to @1 :Text;
  tasks @2 :List(Text);
}

struct ResumeTasks {
  agent @0 :Text;
  tasks @1 :List(Text);
  at @2 :Int64;
}

struct RemoveFramework {
  framework @0 :Text;
  at @1 :Int64;
}

struct EndTask {
  key @0 :TaskKey;
  status @1 :Spec.TaskStatus;
  steps @2 :List(TaskStep);
}

# Since format 11.
struct LaunchTasks {
  tasks @0 :List(Launch);

  # A task may be described by how it differs from an earlier one of the list, its base.
  struct Launch {
    base @0 :UInt32;              # The first task is 1. 0: `record` is complete.
    specPatch @1 :Data;           # Changes the spec of the base: src/base/bytes/word_patch.hpp
    record @2 :TaskRecord;        # Absent: that of the base, with the following fields.
    task @3 :Text;
    agent @4 :Text;
    index @5 :UInt32;
  }
}

# Since format 11.
struct EndTasks {
  acknowledged @0 :List(TaskKey);
  ends @1 :List(EndTask);
}

struct SubmitJob {
  job @0 :Spec.JobInfo;
  at @1 :Int64;
}

struct StopJob {
  job @0 :Text;
  reason @1 :Text;
  at @2 :Int64;
  skipsCleanup @3 :Bool;  # Since format 12.
}

struct RetryJob {
  job @0 :Text;
  stage @1 :Text;
  at @2 :Int64;
}

struct FailJob {
  job @0 :Text;
  stage @1 :Text;
  reason @2 :Text;
  at @3 :Int64;
}

struct BeginTerm {
  term @0 :UInt64;
  leader @1 :UInt64;
  cluster @2 :UInt64;
  events @3 :List(EventFacts);    # Since format 10.
}

struct RaiseFormat {
  format @0 :UInt32;              # The new format of the state: src/api/model/format.hpp
  by @1 :Text;                    # The version that proposed it.
}

struct CompareDigests {
  term @0 :UInt64;
}

struct ReportDigest {
  at @0 :UInt64;
  member @1 :UInt64;
  version @2 :UInt32;             # The version of the digest's algorithm.
  low @3 :UInt64;
  high @4 :UInt64;
  reads @5 :UInt32;               # The newest state format that the member can read.
}

struct SetService {
  agent @0 :Text;
  service @1 :AgentRecord.Service;
  at @2 :Int64;
  deadline @3 :Int64;  # Since format 11.
}

struct DeclareGone {
  agent @0 :Text;
  reason @1 :Text;
  at @2 :Int64;
}

struct ScheduleMaintenance {
  agent @0 :Text;
  window @1 :MaintenanceWindow;   # Absent: removes the window.
}

struct AgentLabelChange {
  labels @0 :List(Spec.Label);
  remove @1 :List(Text);
}

struct ChosenTasks {
  stage @0 :UInt32;
  first @1 :UInt32;
  count @2 :UInt32;
}

struct RerunJob {
  job @0 :Text;
  stage @1 :Text;
  chosen @2 :List(ChosenTasks);
  spec @3 :Spec.JobInfo;
  at @4 :Int64;
}

struct PaceJob {
  job @0 :Text;
  action @1 :Action;
  stage @2 :Text;
  runningMax @3 :UInt32;

  enum Action {
    hold @0;
    resume @1;
    throttle @2;
  }
}

struct ReportImages {
  task @0 :Text;
  images @1 :List(Spec.Label);
}

struct DownloadedStage {
  stage @0 :UInt32;
  endedAt @1 :Int64;
}

struct NoteDownload {
  job @0 :Text;
  stages @1 :List(DownloadedStage);
}

struct LabelAgent {
  agent @0 :Text;
  change @1 :AgentLabelChange;
}

struct DisconnectFramework {
  framework @0 :Text;
  at @1 :Int64;
}

struct SetWeight {
  role @0 :Text;
  weight @1 :Int64;
}

struct SetQuota {
  role @0 :Text;
  guarantee @1 :List(Amount);
  limit @2 :List(Amount);
  importance @3 :ImportanceLimit; # Since format 9.
}

struct EndOperation {
  operation @0 :Text;
  hasFailed @1 :Bool;
  message @2 :Text;
  at @3 :Int64;
}

struct ExpectedRevision {         # Since format 10.
  table @0 :UInt8;
  name @1 :Text;
  revision @2 :UInt64;
}

struct Audited {
  who @0 :Text;
  what @1 :Text;
  at @2 :Int64;
  command @3 :Command;            # Neither an Audited nor a command of the leader itself.
  from @4 :Text;                  # Since format 8.
  receipt @5 :ChangeReceipt;
  expected @6 :ExpectedRevision;
  terms @7 :ReceiptTerms;         # Since format 11.
}

# The following commands: since format 8.
struct SetSecret {
  secret @0 :SecretRecord;
  isResealed @1 :Bool;
}

struct RemoveSecret {
  name @0 :Text;
}

struct DocumentRecord {
  name @0 :Text;
  value @1 :Data;
  revision @2 :UInt64;
  settingsRevision @3 :UInt64;    # Since format 11.
}

struct SetDocument {
  name @0 :Text;
  value @1 :Data;
  replaces @2 :UInt64;
  jobs @3 :List(Spec.JobInfo);
  at @4 :Int64;
  events @5 :List(EventFacts);    # Since format 10.
  isProgress @6 :Bool;            # Since format 11.
}

struct RemoveDocument {
  name @0 :Text;
  replaces @1 :UInt64;
}

struct SetInstances {
  job @0 :Text;
  ranges @1 :List(Range);
  at @2 :Int64;

  struct Range {
    first @0 :UInt32;
    count @1 :UInt32;
    isWanted @2 :Bool;
  }
}

# The event history and its commands exist since format 10.
struct EventFacts {
  at @0 :Int64;
  kind @1 :Text;
  reason @2 :Text;
  message @3 :Text;
  actor @4 :Text;
  role @5 :Text;
  service @6 :Text;
  version @7 :UInt32;
  job @8 :Text;
  jobName @9 :Text;
  framework @10 :Text;
  task @11 :Text;
  agent @12 :Text;
  hostname @13 :Text;
}

struct EventRecord {
  key @0 :Text;
  first @1 :EventFacts;
  position @2 :UInt64;
  index @3 :UInt32;
  count @4 :UInt64;
  lastAt @5 :Int64;
  lastTask @6 :Text;
  revision @7 :UInt64;
}

struct RecordEvents {
  events @0 :List(EventFacts);
}

struct StopCause {
  reason @0 :Text;
  message @1 :Text;
  actor @2 :Text;
  isEvent @3 :Bool;
}

struct StopTask {
  key @0 :TaskKey;
  cause @1 :StopCause;
}

struct ExplainLoss {
  key @0 :TaskKey;
  report @1 :Spec.TaskStatus;
}

struct Command {
  union {
    none @0 :Void;                # An empty message; never valid.
    registerAgent @1 :AgentRecord;
    loseAgent @2 :LoseAgent;
    registerFramework @3 :FrameworkRecord;
    removeFramework @4 :RemoveFramework;
    launchTask @5 :TaskRecord;
    killTask @6 :TaskKey;
    endTask @7 :EndTask;
    acknowledgeTask @8 :TaskKey;
    submitJob @9 :SubmitJob;
    stopJob @10 :StopJob;
    beginTerm @11 :BeginTerm;
    compareDigests @12 :CompareDigests; # These two commands change nothing: src/registry/digests/digest_note.hpp
    reportDigest @13 :ReportDigest;
    raiseFormat @14 :RaiseFormat;
    setService @15 :SetService;
    declareGone @16 :DeclareGone;
    scheduleMaintenance @17 :ScheduleMaintenance;
    disconnectFramework @18 :DisconnectFramework;
    setWeight @19 :SetWeight;
    setQuota @20 :SetQuota;
    startOperation @21 :OperationRecord;
    endOperation @22 :EndOperation;
    acknowledgeOperation @23 :Text;
    audited @24 :Audited;
    setSecret @25 :SetSecret;
    removeSecret @26 :RemoveSecret;
    setGrant @27 :GrantRecord;
    removeGrant @28 :Text;
    addToken @29 :TokenRecord;
    removeToken @30 :Text;
    recordRefusal @31 :AuditRecord;
    setDocument @32 :SetDocument;
    removeDocument @33 :RemoveDocument;
    setInstances @34 :SetInstances;
    retryJob @35 :RetryJob;
    failJob @36 :FailJob;
    resumeTasks @37 :ResumeTasks;
    noChange @38 :Void;
    recordEvents @39 :RecordEvents;
    stopTask @40 :StopTask;
    explainLoss @41 :ExplainLoss;
    labelAgent @42 :LabelAgent;
    launchTasks @43 :LaunchTasks;
    endTasks @44 :EndTasks;
    rerunJob @45 :RerunJob;
    paceJob @46 :PaceJob;
    moveJobFiles @47 :MoveJobFiles;
    reportImages @48 :ReportImages;
    noteDownload @49 :NoteDownload;
  }
}

# One part of a snapshot of the whole state: first the head, then rows sorted by key (the history from
# the oldest to the newest), then the end. Old snapshots must stay readable forever, like commands. A
# table has the same name here and in src/master/state/tables.hpp.
struct StateHead {
  version @0 :UInt32;             # The state's format; some versions write 1 until masters agree.
  applied @1 :UInt64;
  cluster @2 :UInt64;
  frameworksMade @3 :UInt64;
  digestVersion @4 :UInt32;
  digestLow @5 :UInt64;
  digestHigh @6 :UInt64;
  formatBy @7 :Text;              # The version that raised the format.
}

struct StatePart {
  union {
    none @0 :Void;                # An empty message; never valid.
    head @1 :StateHead;
    agents @2 :List(AgentRecord);
    frameworks @3 :List(FrameworkRecord);
    tasks @4 :List(TaskRecord);
    history @5 :List(TaskRecord);
    jobs @6 :List(JobRecord);
    end @7 :Void;
    roles @8 :List(RoleRecord);
    operations @9 :List(OperationRecord);
    audit @10 :List(AuditRecord);
    secrets @11 :List(SecretRecord); # This and all fields below: since format 8.
    grants @12 :List(GrantRecord);
    tokens @13 :List(TokenRecord);
    documents @14 :List(DocumentRecord);
    events @15 :List(EventRecord); # Since format 10.
    receipts @16 :List(ReceiptRecord); # Since format 11.
  }
}
