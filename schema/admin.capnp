@0xa7d3095c8e1b64f2;
# The messages between operators' tools and masters or agents; src/api/wire/admin_body.hpp describes
# them.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("cluster::schema::admin");

using Spec = import "spec.capnp";
using Registry = import "registry.capnp";

struct GetTasks {
  job @0 :Text;
  ended @1 :Bool;
  limit @2 :UInt32;
}

struct FoundJobs {
  jobs @0 :List(Registry.JobRecord);
  omitted @1 :UInt64;
  next @2 :Text;
}

struct SearchTasks {
  job @0 :Text;
  ended @1 :Bool;
  limit @2 :UInt32;
  project @3 :Text;
  running @4 :Bool;
  after @5 :Registry.TaskKey;
}

struct TaskPage {
  rows @0 :List(TaskRow);
  last @1 :Registry.TaskKey;
  omitted @2 :UInt64;
}

struct ResolveTask {
  name @0 :Text;
  mayHaveEnded @1 :Bool;
}

struct GetSummary {
  project @0 :Text;
}

struct StateCount {
  state @0 :Text;
  count @1 :UInt64;
}

struct SummaryAnswer {
  agents @0 :List(StateCount);
  total @1 :List(Spec.Resource);
  used @2 :List(Spec.Resource);
  tasks @3 :List(StateCount);
  jobs @4 :List(StateCount);
  utilization @5 :ResourceUtilization;
  diskProblems @6 :List(Text);
}

struct GetJob {
  job @0 :Text;
  after @1 :UInt64;
  wait @2 :Int64;                 # Microseconds, like every duration here.
  untilEnd @3 :Bool;
}

struct ReadTaskLog {
  framework @0 :Text;
  task @1 :Text;
  standardError @2 :Bool;
  offset @3 :UInt64;
  sizeMax @4 :UInt32;
  wait @5 :Int64;
  lines @6 :UInt32;               # 0: all.
  since @7 :Int64;                # Milliseconds since 1970.
  withTimes @8 :Bool;
  onlyNew @9 :Bool;
  container @10 :Text;            # Empty: the task's own command.
  reader @11 :UInt64;             # Not 0: the task waits for this reader.
}

struct ListFiles {
  framework @0 :Text;
  task @1 :Text;
  path @2 :Text;                  # Relative to the sandbox.
}

struct FileRow {
  name @0 :Text;
  mode @1 :UInt32;                # Of stat(2).
  size @2 :UInt64;
  modified @3 :Int64;             # Milliseconds since 1970.
}

struct ReadFile {
  framework @0 :Text;
  task @1 :Text;
  path @2 :Text;
  offset @3 :UInt64;
  sizeMax @4 :UInt32;
}

struct StopAgent {
  killTasks @0 :Bool;
}

struct AdminRedirect {
  leader @0 :Spec.Endpoint;       # Absent: no leader is known.
}

struct MasterRow {
  id @0 :UInt64;
  endpoint @1 :Spec.Endpoint;
  reachable @2 :Bool;
  certificate @3 :Spec.CertificateExpiry;
  clockOffsetSeconds @4 :Int64;
  seenAt @5 :Text;
}

struct MasterStatus {
  self @0 :UInt64;
  cluster @1 :UInt64;
  term @2 :UInt64;
  leader @3 :UInt64;
  logEnd @4 :UInt64;
  applied @5 :UInt64;
  digest @6 :UInt64;
  agents @7 :UInt32;
  frameworks @8 :UInt32;
  tasks @9 :UInt32;
  jobs @10 :UInt32;
  members @11 :List(MasterRow);
  version @12 :Text;
  process @13 :Int64;
  http @14 :Text;                 # Empty: it serves no HTTP.
  missingKeys @15 :List(Text);
  format @16 :UInt32;
  isHttps @17 :Bool;
  apis @18 :List(ApiListener);
  knowsAwaitReader @19 :Bool;
  hasReceipts @20 :Bool;
  missingFeatures @21 :List(Text);
  neededFeatures @22 :List(Text);
  now @23 :Int64;
  failure @24 :Text;
  isDiskFull @25 :Bool;
  secretsKeys @26 :List(Text);
  forwarder @27 :Text;            # Set by a client, or its node: the follower that forwards it.
  diskProblem @28 :Text;
}

struct ApiListener {
  name @0 :Text;
  port @1 :UInt32;
  url @2 :Text;
  problem @3 :Text;
  isPortTaken @4 :Bool;
}

struct SetApi {
  name @0 :Text;
  port @1 :UInt32;
  setsPackages @2 :Bool;
  packages @3 :Text;
}

struct AgentRow {
  record @0 :Registry.AgentRecord;
  connected @1 :Bool;
  used @2 :List(Spec.Resource);
  tasks @3 :UInt32;
  problems @4 :List(Spec.AgentProblem);
  features @5 :List(Spec.AgentFeature);
  version @6 :Text;
  certificate @7 :Spec.CertificateExpiry;
  utilization @8 :ResourceUtilization;
  fenceWait @9 :Int64;
  clockOffsetSeconds @10 :Int64;
}

struct ResourceUtilization {
  measured @0 :List(Spec.Resource);
  reclaimable @1 :List(Spec.Resource);
  reclaimed @2 :List(Spec.Resource);
}

struct FrameworkRow {
  record @0 :Registry.FrameworkRecord;
  connected @1 :Bool;
  tasks @2 :UInt32;
  used @3 :List(Spec.Resource);
}

struct TaskRow {
  key @0 :Registry.TaskKey;
  name @1 :Text;
  agent @2 :Text;
  hostname @3 :Text;
  agentEndpoint @4 :Spec.Endpoint;
  resources @5 :List(Spec.Resource);
  status @6 :Spec.TaskStatus;
  job @7 :Spec.JobRef;
  why @8 :Text;
  launchedAt @9 :Int64;
  role @10 :Text;
  taskClass @11 :Text;
  priority @12 :UInt32;
  address @13 :UInt32;
  whyTyped @14 :Spec.TypedReason;
  input @15 :Text;
  holder @16 :Text;
  holderAddress @17 :Text;
  isAgentGone @18 :Bool;
}

struct LogTime {
  offset @0 :UInt64;
  at @1 :Int64;                   # Milliseconds since 1970.
}

struct LogChunk {
  data @0 :Data;
  offset @1 :UInt64;
  ended @2 :Bool;
  times @3 :List(LogTime);
  lacksStart @4 :Bool;
}

# A command inside a running task: see src/api/wire/exec_messages.hpp.
struct StartExec {
  session @0 :UInt64;
  framework @1 :Text;
  task @2 :Text;
  kind @3 :UInt8;                 # wire::ExecKind
  arguments @4 :List(Text);
  variables @5 :List(Text);
  rows @6 :UInt16;
  columns @7 :UInt16;
  container @8 :Text;             # Empty: where the task's own command runs.
  retiredWantsStamps @9 :Bool;
}

struct WriteExec {
  session @0 :UInt64;
  offset @1 :UInt64;
  data @2 :Data;
  ended @3 :Bool;
}

struct ReadExec {
  session @0 :UInt64;
  output @1 :UInt64;
  error @2 :UInt64;
  wait @3 :Int64;
}

struct ControlExec {
  session @0 :UInt64;
  signal @1 :UInt8;
  rows @2 :UInt16;
  columns @3 :UInt16;
  close @4 :Bool;
  probe @5 :Bool;
}

struct ExecOutput {
  output @0 :Data;
  error @1 :Data;
  ended @2 :Bool;
  exit @3 :Spec.TaskExit;         # Absent: the command has not ended, or nobody knows how.
  problem @4 :Text;
}

struct NetworkUsage {
  receivedBytes @0 :UInt64;
  receivedPackets @1 :UInt64;
  receivedErrors @2 :UInt64;
  receivedDropped @3 :UInt64;
  sentBytes @4 :UInt64;
  sentPackets @5 :UInt64;
  sentErrors @6 :UInt64;
  sentDropped @7 :UInt64;
}

struct TaskPressure {             # Percent of the last 10 seconds.
  cpu @0 :Float64;
  memory @1 :Float64;
  io @2 :Float64;
}

struct TaskUsage {                # cluster::TaskUsage
  framework @0 :Text;
  task @1 :Text;
  name @2 :Text;
  job @3 :Text;                   # Empty: it belongs to no job.
  resources @4 :List(Spec.Resource);
  at @5 :Int64;                   # Milliseconds since 1970.
  cpuUser @6 :Int64;
  cpuSystem @7 :Int64;
  cpuPeriods @8 :UInt64;
  cpuPeriodsThrottled @9 :UInt64;
  cpuThrottled @10 :Int64;
  memoryBytes @11 :UInt64;
  memoryLimitBytes @12 :UInt64;
  memoryAnonymousBytes @13 :UInt64;
  memoryFileBytes @14 :UInt64;
  processes @15 :UInt32;
  threads @16 :UInt32;
  readBytes @17 :UInt64;
  writtenBytes @18 :UInt64;
  network @19 :NetworkUsage;      # Absent: the task uses the machine's network.
  pressure @20 :TaskPressure;     # Absent: the kernel does not tell it.
}

struct NameRow {
  service @0 :Text;
  address @1 :Text;
  problem @2 :Text;
  client @3 :Text;
  requests @4 :UInt64;
  errors @5 :UInt64;
}

struct VolumeRow {
  name @0 :Text;
  bytes @1 :UInt64;
  usedAt @2 :Int64;               # Milliseconds since 1970.
  tasks @3 :UInt32;
  bytesMax @4 :UInt64;
  driver @5 :Text;
  id @6 :Text;
  problem @7 :Text;
  role @8 :Text;
  generation @9 :UInt64;
  isStale @10 :Bool;
  creator @11 :Text;
  createdAt @12 :Int64;           # Milliseconds since 1970.
}

struct ChangeVolume {
  name @0 :Text;
  action @1 :UInt8;               # wire::VolumeAction
  move @2 :UInt64;
  other @3 :Text;
  wait @4 :Int64;
  otherAgent @5 :Text;
}

# Snapshots, backups and restores: see src/api/wire/volume_messages.hpp.
struct VolumePart {
  volume @0 :Text;
  target @1 :Text;
  size @2 :UInt64;
  sha256 @3 :Text;
  diskBytes @4 :UInt64;
  role @5 :Text;
  identity @6 :Text;
  backup @7 :UInt64;
  peer @8 :Text;
  peerAgent @9 :Text;
  retiredKept @10 :List(UInt64);
  targetIdentity @11 :Text;
}

struct StartVolumeOperation {
  operation @0 :UInt64;
  kind @1 :UInt8;                 # wire::VolumeOperationKind
  parts @2 :List(VolumePart);
  replaces @3 :Bool;
  stopsTasks @4 :Bool;
  framework @5 :Text;
  task @6 :Text;
  command @7 :List(Text);
  move @8 :UInt64;
}

struct StepVolumeOperation {
  operation @0 :UInt64;
  step @1 :UInt8;                 # wire::VolumeStep
  phase @2 :UInt8;                # wire::VolumePhase
  data @3 :Data;
  number @4 :UInt64;
}

struct VolumeOperationStatus {
  isDone @0 :Bool;
  data @1 :Data;
  diskBytes @2 :UInt64;
  output @3 :Data;
  error @4 :Data;
  window @5 :UInt32;
}

struct VolumeProgress {
  isDone @0 :Bool;
  id @1 :Text;
}

struct MemberSeat {
  endpoint @0 :Spec.Endpoint;
  role @1 :UInt8;                 # cluster::MemberRole
}

struct MemberEdit {
  id @0 :UInt64;                  # For every kind except `add`.
  union {
    none @1 :Void;
    add @2 :MemberSeat;
    setRole @3 :UInt8;
    setEndpoint @4 :Spec.Endpoint;
    remove @5 :Void;
  }
}

struct MemberRow {
  id @0 :UInt64;
  endpoint @1 :Spec.Endpoint;
  role @2 :UInt8;
  hasJoined @3 :Bool;
  isHeard @4 :Bool;
  chosenEnd @5 :UInt64;
  label @6 :Text;
  priority @7 :UInt32 = 1;
}

struct Members {
  since @0 :UInt64;
  members @1 :List(MemberRow);
  leader @2 :UInt64;
}

struct Leader {
  leader @0 :UInt64;
  term @1 :UInt64;
}

struct Metric {
  name @0 :Text;
  help @1 :Text;
  kind @2 :UInt8;                 # cluster::Metric::Kind
  value @3 :Float64;
}

struct BackupBegun {
  cluster @0 :UInt64;
  member @1 :UInt64;
  first @2 :UInt64;
  end @3 :UInt64;
  term @4 :UInt64;
  hasSnapshot @5 :Bool;
  snapshotId @6 :UInt64;
  snapshotSize @7 :UInt64;
  snapshotChecksum @8 :UInt32;
  secretsKeys @9 :List(Text);  # Null: the master cannot tell.
}

struct ReadSnapshot {
  id @0 :UInt64;
  offset @1 :UInt64;
  sizeMax @2 :UInt32;
}

struct ReadEntries {
  from @0 :UInt64;
  to @1 :UInt64;
  sizeMax @2 :UInt32;
}

struct LogEntry {
  position @0 :UInt64;
  data @1 :Data;
}

struct WatchKeys {
  what @0 :Data;
  wait @1 :Int64;                 # Microseconds.
}

struct NodeMember {
  id @0 :UInt64;
  endpoint @1 :Spec.Endpoint;
  role @2 :UInt8;                 # cluster::MemberRole
  isUp @3 :Bool;
  problem @4 :Text;
}

struct NodeAgent {
  id @0 :Text;
  endpoint @1 :Spec.Endpoint;
  isRegistered @2 :Bool;
  problem @3 :Text;
  isolation @4 :Text;
  isProbing @5 :Bool;
  probedPeers @6 :UInt32;
  networkWarnings @7 :List(Text);
}

struct NodeStatus {               # cluster::NodeStatus
  state @0 :UInt8;                # cluster::NodeState
  reason @1 :Text;
  advice @2 :Text;
  cluster @3 :UInt64;
  self @4 :UInt64;
  endpoint @5 :Spec.Endpoint;
  leader @6 :UInt64;
  term @7 :UInt64;
  isLeader @8 :Bool;
  termSince @9 :UInt64;
  leadsTasks @10 :Bool;
  logFirst @11 :UInt64;
  logEnd @12 :UInt64;
  voters @13 :UInt32;
  votersUp @14 :UInt32;
  others @15 :List(NodeMember);
  agent @16 :NodeAgent;           # Absent: the node has no agent.
  neededFeatures @17 :List(Text);
  movedTo @18 :Text;
}

struct ChangeAgent {
  agent @0 :Text;
  union {
    none @1 :Void;
    service @2 :Registry.AgentRecord.Service;
    gone @3 :Void;
    maintenance @4 :Registry.MaintenanceWindow;
    noMaintenance @5 :Void;
    labels @6 :Registry.AgentLabelChange;
    goneWithVolumes @8 :Void;
  }
  drainSeconds @7 :UInt32;  # It fills the padding, so receipts keep their hashes.
}

struct RoleRow {
  record @0 :Registry.RoleRecord;
  frameworks @1 :UInt32;
  tasks @2 :UInt32;
  used @3 :List(Spec.Resource);
  share @4 :Float64;
  stored @5 :StoredData;          # Absent: the role has no limit for disk.
}
struct StoredData {
  volumeBytes @0 :UInt64;
  imageBytes @1 :UInt64;
  sandboxBytes @2 :UInt64;
  isEnforced @3 :Bool;
  backupBytes @4 :UInt64;
  setAsideBytes @5 :UInt64;
}

struct SetQuota {
  role @0 :Text;
  guarantee @1 :List(Registry.Amount);
  limit @2 :List(Registry.Amount);
  keepsGuarantee @3 :Bool;
  keepsLimit @4 :Bool;
  isForced @5 :Bool;
  importance @6 :Registry.ImportanceLimit;
  setsClass @7 :Bool;
  setsPriority @8 :Bool;
  keepsOthers @9 :Bool;           # Since format 12.
}

struct SetSecret {
  name @0 :Text;
  value @1 :Data;
  keepsEqual @2 :Bool;
}

struct MakeToken {
  principal @0 :Text;
  groups @1 :List(Text);
  lifetime @2 :Int64;
  description @3 :Text;
}

struct CheckAccess {
  right @0 :UInt8;                # cluster::Right
  role @1 :Text;
  job @2 :Text;
  user @3 :Text;
}

struct GetChanges {
  cursor @0 :Text;
  wait @1 :Int64;
  sizeMax @2 :UInt32;
}

struct AccessRows {
  grants @0 :List(Registry.GrantRecord);
  tokens @1 :List(Registry.TokenRecord); # Without the hashes.
}

struct Token {
  id @0 :Text;
  token @1 :Text;
  awsAccessKeyId @2 :Text;
}

struct AccessAnswer {
  principal @0 :Text;
  groups @1 :List(Text);
  isEnforced @2 :Bool;
  refusal @3 :Text;
  project @4 :Text;
}

struct TaskAnswer {
  row @0 :TaskRow;
  role @1 :Text;
  spec @2 :Data;                  # An encoded Spec.TaskInfo.
  steps @3 :List(Registry.TaskStep);
  spans @4 :List(Spec.TaskSpan);
}

struct ChangedRow {
  table @0 :Text;
  key @1 :Text;
  row @2 :Text;                   # JSON; empty: the row was removed.
}

struct Changes {
  cursor @0 :Text;
  position @1 :UInt64;
  isReset @2 :Bool;
  isPartial @3 :Bool;
  rows @4 :List(ChangedRow);
}

struct Deploy {
  job @0 :Spec.JobInfo;
  settings @1 :Text;              # JSON: src/api/model/service.hpp
  schedule @2 :Text;              # JSON: src/api/model/schedule.hpp
  images @3 :List(ImagePin);
  imageProblem @4 :Text;
  startGrace @5 :Int64;
  wantsVersion @6 :Bool;
  isForced @7 :Bool;
  imageVolumes @8 :Text;
  isImageMissing @9 :Bool;
}

struct ImagePin {
  image @0 :Text;
  digest @1 :Text;
}

struct ResolveImage {
  image @0 :Text;
  task @1 :Text;
  credentials @2 :Data;
  pulls @3 :Bool;
  listsVolumes @4 :Bool;
  namesUser @5 :Bool;
}

struct Plan {
  deploy @0 :Deploy;              # Absent: none.
  drain @1 :List(Text);
  showValues @2 :Bool;
}

struct ChangeGuard {
  key @0 :Text;
  isUsersKey @1 :Bool;
  hasRevision @2 :Bool;
  revision @3 :UInt64;
  wish @4 :ReceiptWish;
}

struct ReceiptWish {
  call @0 :UInt64;
  note @1 :Data;
  wantsRow @2 :Bool;
}

struct GetReceipt {
  key @0 :Text;
  call @1 :UInt64;
}

struct Receipt {
  isRepeated @0 :Bool;
  isSameCall @1 :Bool;
  position @2 :UInt64;
  response @3 :Data;
  note @4 :Data;
  row @5 :Registry.ChangedRow;
}

struct AdminMessage {
  id @0 :UInt64;
  guard @114 :ChangeGuard;
  token @66 :Text;                # Proves who the sender is, instead of its certificate.
  at @41 :Spec.Endpoint;          # For a node's own socket: the process to ask. Absent: the node.
  atAgent @115 :Text;              # Not empty: `at` is the endpoint of the agent with this id.
  knowsProjects @152 :Bool;       # Only for 1.1.0: clients always set it. Retire it.
  isForHome @206 :Bool;           # The receiver should respond in place of the leader.
  union {
    none @1 :Void;                # An empty message; never valid.
    getStatus @2 :Void;
    getAgents @3 :Void;
    getFrameworks @4 :Void;
    getTasks @5 :GetTasks;
    getJobs @6 :Void;
    getJob @7 :GetJob;
    submitJob @8 :Spec.JobInfo;
    stopJob @9 :Text;
    killTask @10 :Registry.TaskKey;
    readTaskLog @11 :ReadTaskLog;
    stopAgent @12 :StopAgent;
    done @13 :Void;
    failure @14 :Spec.Error;
    redirect @15 :AdminRedirect;
    masterStatus @16 :MasterStatus;
    agents @17 :List(AgentRow);
    frameworks @18 :List(FrameworkRow);
    tasks @19 :List(TaskRow);
    job @20 :Registry.JobRecord;
    jobs @21 :List(Registry.JobRecord);
    searchJobs @184 :Text;
    foundJobs @185 :FoundJobs;
    rerunJob @186 :RerunJob;
    paceJob @187 :Registry.PaceJob;
    logChunk @22 :LogChunk;
    getMembers @23 :Void;
    changeMembers @24 :List(MemberEdit);
    addMember @25 :MemberSeat;
    transferLeadership @26 :UInt64; # The new leader.
    getMetrics @27 :Void;
    members @28 :Members;
    joinToken @29 :Text;
    leader @30 :Leader;
    metrics @31 :List(Metric);
    beginBackup @32 :Void;
    readSnapshot @33 :ReadSnapshot;
    readEntries @34 :ReadEntries;
    backupBegun @35 :BackupBegun;
    logEntries @36 :List(LogEntry);
    askKeys @37 :Data;            # For these four see src/registry/client/remote_keys.hpp.
    watchKeys @38 :WatchKeys;
    keysAnswer @39 :Data;
    keyEvents @40 :Data;
    getNode @42 :Void;
    node @43 :NodeStatus;
    changeAgent @44 :ChangeAgent;
    getRoles @45 :Void;
    setWeight @46 :Registry.SetWeight;
    getAudit @47 :UInt32;         # How many of the latest rows to return.
    roles @48 :List(RoleRow);
    audit @49 :List(Registry.AuditRecord);
    startExec @50 :StartExec;
    writeExec @51 :WriteExec;
    readExec @52 :ReadExec;
    controlExec @53 :ControlExec;
    execOutput @54 :ExecOutput;
    getUsage @55 :Void;
    usage @56 :List(TaskUsage);
    getVolumes @57 :Void;
    volumes @58 :List(VolumeRow);
    removeVolume @59 :Text;
    setSecret @60 :SetSecret;
    resealSecret @61 :Text;
    removeSecret @62 :Text;
    getSecrets @63 :Void;
    secrets @64 :List(Registry.SecretRecord); # Without the values.
    removeFramework @65 :Text;
    getAccess @67 :Void;
    setGrant @68 :Registry.GrantRecord;
    removeGrant @69 :Text;
    makeToken @70 :MakeToken;
    removeToken @71 :Text;
    checkAccess @72 :CheckAccess;
    getTask @73 :Registry.TaskKey;
    getChanges @74 :GetChanges;
    access @75 :AccessRows;
    newToken @76 :Token;
    accessAnswer @77 :AccessAnswer;
    task @78 :TaskAnswer;
    changes @79 :Changes;
    listFiles @80 :ListFiles;
    files @81 :List(FileRow);
    readFile @82 :ReadFile;       # The response is a logChunk.
    getServices @83 :Text;        # All texts from here on are JSON: src/api/wire/service_messages.hpp
    deploy @84 :Deploy;
    changeService @85 :Text;
    services @86 :Text;
    getInstances @87 :Text;
    instances @88 :Text;
    explain @89 :Text;
    explanation @90 :Text;
    plan @91 :Plan;
    planAnswer @92 :Text;
    getSchedules @93 :Text;       # JSON: src/api/wire/schedule_messages.hpp, like the following
    changeSchedule @94 :Text;
    schedules @95 :Text;
    setQuota @96 :SetQuota;
    retryJob @97 :RetryJob;
    changeReservation @98 :ChangeReservation;
    getBookings @99 :Text;        # JSON: src/api/wire/resource_messages.hpp, like the following
    changeBooking @100 :Text;
    bookings @101 :Text;
    getNames @102 :Text;
    names @103 :List(NameRow);
    changeVolume @104 :ChangeVolume;
    volumeProgress @105 :VolumeProgress;
    resolveImage @106 :ResolveImage;
    imageDigest @107 :Text;
    startVolumeOperation @108 :StartVolumeOperation;
    stepVolumeOperation @109 :StepVolumeOperation;
    volumeOperationStatus @110 :VolumeOperationStatus;
    deployed @111 :Text;          # JSON: src/api/wire/service_messages.hpp
    putUploadChunk @112 :PutUploadChunk;
    readTaskInput @113 :ReadTaskInput;  # The response is a logChunk.
    getAuthority @116 :GetAuthority;
    addJoinToken @117 :AddJoinToken;
    removeJoinToken @118 :Text;
    revokeIdentity @119 :Text;
    changeAuthority @120 :ChangeAuthority;
    importAuthority @121 :ImportAuthority;
    authority @122 :AuthorityAnswer;
    getBackupSchedule @123 :Void;
    setBackupSchedule @124 :SetBackupSchedule;
    removeBackupSchedule @125 :Void;
    backupSchedule @126 :BackupSchedule;
    getEventHistory @127 :Text;
    eventHistory @128 :Text;
    getVersionDiff @129 :Text;
    versionDiff @130 :Text;
    getVolumeBackups @131 :Void;
    recordVolumeBackups @132 :RecordVolumeBackups;
    volumeBackups @133 :VolumeBackupRows;
    getVolumeProtection @172 :Text;
    volumeProtection @173 :Text;
    recoverVolume @174 :Text;
    getVolumeRecovery @175 :Text;
    recoveryStatus @176 :Text;
    removeRecoveryPoints @177 :Text;
    planVolumeRecovery @179 :Text;
    getVolumeRestores @180 :Text;
    volumeRestores @181 :Text;
    cancelVolumeRestore @182 :Text;
    removeLostAgent @183 :Text;
    getAcmeSecret @134 :GetAcmeSecret;
    acmeSecret @135 :AcmeSecret;
    locateImages @136 :List(Text);
    imageLocations @137 :List(ImageLocation);
    putImageBlob @138 :PutImageBlob;
    readImageBlob @139 :ReadImageBlob;
    keepImage @140 :Text;
    getHostPaths @141 :Void;
    hostPaths @142 :HostPaths;
    getUsageHistory @143 :GetUsageHistory;
    usageHistory @144 :List(UsageHistoryRow);
    listLoggedTasks @145 :ListLoggedTasks;
    loggedTasks @146 :List(LoggedTask);
    searchLogs @147 :SearchLogs;
    logMatches @148 :List(LogMatches);
    getProjects @149 :Text;       # JSON: src/api/wire/project_messages.hpp, like the next two
    changeProject @150 :Text;
    projects @151 :Text;
    getMigrations @153 :Text;
    describeProject @154 :Text;
    planMigration @155 :Text;
    changeMigration @156 :Text;
    migrations @157 :Text;
    projectReport @158 :Text;
    getPools @159 :Text;          # JSON: src/api/wire/pool_messages.hpp, like the next two
    changePool @160 :Text;
    pools @161 :Text;
    setApi @162 :SetApi;
    setJobNetwork @163 :SetJobNetwork;
    holdImage @164 :HoldImage;
    getHostPrivileges @165 :Void;
    setHostPolicy @166 :SetHostPolicy;
    hostPrivileges @167 :HostPrivilegeRows;
    getLapsedWorkloads @196 :Void;
    lapsedWorkloads @197 :Text;
    getReceipt @168 :GetReceipt;
    keepNote @169 :Void;
    receipt @170 :Receipt;
    discoveryUpdate @171 :DiscoveryUpdate;
    changeMaintenance @178 :Text;
    fetchJobFiles @188 :Text;
    fetchedJobFiles @189 :Text;
    getJobFiles @190 :Text;
    jobFileHolders @191 :Text;
    abortJob @192 :Text;
    getTeams @193 :Text;
    changeTeam @194 :Text;
    teams @195 :Text;
    getLimits @198 :Text;
    setShares @199 :Text;
    limitList @200 :Text;
    searchTasks @201 :SearchTasks;
    resolveTask @202 :ResolveTask;
    getSummary @203 :GetSummary;
    taskPage @204 :TaskPage;
    summary @205 :SummaryAnswer;
    noteDownload @207 :Registry.NoteDownload;
  }
}

struct SetHostPolicy {
  isEnforced @0 :Bool;
}

struct PrivilegedWorkload {
  kind @0 :Text;
  name @1 :Text;
  privileges @2 :List(Text);
}

struct HostPrivilegeReport {
  isEnforced @0 :Bool;
  workloads @1 :List(PrivilegedWorkload);
  grants @2 :List(Text);
}

struct HostPrivilegeRows {
  report @0 :HostPrivilegeReport;
}

struct PutUploadChunk {
  role @0 :Text;
  job @1 :Text;
  data @2 :Data;
}

struct ReadTaskInput {
  enum Kind {
    upload @0;
    results @1;
    outputs @2;
  }
  task @0 :Text;
  kind @1 :Kind;
  name @2 :Text;
  first @3 :UInt64;
}

struct ChangeReservation {
  agent @0 :Text;
  kind @1 :Registry.OperationRecord.Kind;
  reservation @2 :Registry.Reservation;
  volume @3 :Registry.Volume;
  projectRevision @4 :UInt64;
}

struct RetryJob {
  job @0 :Text;
  stage @1 :Text;
}

enum IdentityKind {
  agent @0;
  master @1;
  user @2;
}

enum RotationStage {
  none @0;
  requested @1;
  trusting @2;
  reissuing @3;
}

struct GetAuthority {
  wantsTokens @0 :Bool;
  wantsIdentities @1 :Bool;
}

struct AddJoinToken {
  hash @0 :Text;
  kind @1 :IdentityKind;
  user @2 :Text;
  rights @3 :List(Text);
  lifetime @4 :Int64;
  uses @5 :UInt32;
  scopedRights @6 :List(Text);
  role @7 :Text;
  project @8 :Text;
}

struct AuthoritySettings {
  certificateLifetime @0 :Int64;
  renewalGrace @1 :Int64;
}

struct ChangeAuthority {
  settings @0 :AuthoritySettings;
  rotates @1 :Bool;
  disconnects @2 :Bool;
  isForced @3 :Bool;
  reseals @4 :Bool;
}

struct ImportAuthority {
  certificates @0 :Text;
  key @1 :Text;
}

struct AuthorityInfo {
  fingerprint @0 :Text;
  certificates @1 :Text;
  expiresAt @2 :Int64;
  settings @3 :AuthoritySettings;
  secretsKey @4 :Text;
  rotations @5 :UInt32;
  rotation @6 :RotationStage;
  waitingFor @7 :List(Text);
}

struct JoinTokenInfo {
  id @0 :Text;
  kind @1 :IdentityKind;
  user @2 :Text;
  rights @3 :List(Text);
  expiresAt @4 :Int64;
  uses @5 :UInt32;
  used @6 :UInt32;
  createdBy @7 :Text;
  role @8 :Text;
  project @9 :Text;
}

struct IdentityInfo {
  id @0 :Text;
  kind @1 :IdentityKind;
  name @2 :Text;
  hostname @3 :Text;
  joinedAt @4 :Int64;
  expiresAt @5 :Int64;
  isRevoked @6 :Bool;
}

struct AuthorityAnswer {
  authority @0 :AuthorityInfo;
  tokens @1 :List(JoinTokenInfo);
  identities @2 :List(IdentityInfo);
  masterAgents @3 :List(MasterAgent);
}

struct MasterAgent {
  member @0 :Text;
  agent @1 :Text;
}

struct BackupScheduleOptions {
  schedule @0 :Text;
  timeZone @1 :Text;
  keep @2 :UInt32;
  credentialsSecret @3 :Text;
}

struct SetBackupSchedule {
  place @0 :Text;
  settings @1 :BackupScheduleOptions;
}

struct BackupSchedule {
  place @0 :Text;
  settings @1 :BackupScheduleOptions;
  nextAt @2 :Int64;
  attemptedAt @3 :Int64;
  problem @4 :Text;
  writtenAt @5 :Int64;
  file @6 :Text;
  bytes @7 :UInt64;
  master @8 :UInt64;
  secretsKeys @9 :List(Text);
}

struct VolumeBackupInfo {
  name @0 :Text;
  service @1 :Text;
  place @2 :Text;
  machine @3 :Text;
  size @4 :UInt64;
  isDump @5 :Bool;
  createdAt @6 :Int64;
  createdBy @7 :Text;
  role @8 :Text;
}

struct VolumeBackupRows {
  rows @0 :List(VolumeBackupInfo);
}

struct RecordVolumeBackups {
  added @0 :List(VolumeBackupInfo);
  removed @1 :List(VolumeBackupInfo);
}

struct GetAcmeSecret {
  name @0 :Text;
}

struct AcmeSecret {
  value @0 :Data;
}

struct ImagePeer {
  id @0 :Text;
  endpoint @1 :Spec.Endpoint;
}

struct ImageLocation {
  isUsed @0 :Bool;
  agents @1 :List(ImagePeer);
}

struct PutImageBlob {
  digest @0 :Text;
  offset @1 :UInt64;
  data @2 :Data;
  isLast @3 :Bool;
}

struct ReadImageBlob {
  digest @0 :Text;
  offset @1 :UInt64;
}

struct HostPaths {
  directory @0 :Text;
  paths @1 :List(Text);
}

struct JobSelector {
  job @0 :Text;
  project @1 :Text;
}

struct GetUsageHistory {
  jobs @0 :JobSelector;
  since @1 :Int64;
  until @2 :Int64;
  step @3 :Int64;
}

struct UsagePoint {
  at @0 :Int64;
  tasks @1 :Float64;
  cpus @2 :Float64;
  cpusReserved @3 :Float64;
  memoryBytes @4 :UInt64;
  memoryReservedBytes @5 :UInt64;
  taskCpusPeak @6 :Float64;
  taskMemoryPeakBytes @7 :UInt64;
}

struct UsageHistoryRow {
  job @0 :Text;
  observed @1 :Int64;
  point @2 :UsagePoint;
}

struct ListLoggedTasks {
  jobs @0 :JobSelector;
  since @1 :Int64;
  withGaps @2 :Bool;
}

struct LoggedTask {
  framework @0 :Text;
  task @1 :Text;
  role @2 :Text;
  removedTasks @3 :UInt64;
  removedUntil @4 :Int64;
}

struct LogCursor {
  source @0 :LoggedTask;
  standardError @1 :Bool;
  offset @2 :UInt64;
  seeksTail @3 :Bool;
}

struct SearchLogs {
  cursors @0 :List(LogCursor);
  pattern @1 :Text;
  ignoreCase @2 :Bool;
  since @3 :Int64;
  until @4 :Int64;
  tail @5 :UInt32;
  wholeLines @6 :Bool;
  container @7 :Text;
  cursorSizeMax @8 :UInt32;
  sizeMax @9 :UInt32;
}

struct LogMatches {
  lines @0 :Data;
  times @1 :List(LogTime);
  offset @2 :UInt64;
  nextAt @3 :Int64;
  size @4 :UInt64;
  atEnd @5 :Bool;
  isOpen @6 :Bool;
  isRefused @7 :Bool;
  problem @8 :Text;
  isMissing @9 :Bool;
}

struct DiscoveryTopic {
  id @0 :UInt64;
}

struct DiscoveryBucket {
  topic @0 :UInt64;
  index @1 :UInt8;
  digest @2 :UInt64;
  rows @3 :Data;                  # JSON, usually compressed: cluster::wire::DiscoveryRows
}

struct DiscoveryUpdate {
  digest @0 :UInt64;
  unknown @1 :List(DiscoveryTopic);
  dropped @2 :List(DiscoveryTopic);
  buckets @3 :List(DiscoveryBucket);
  cluster @4 :Text;
  term @5 :UInt64;
  mirror @6 :MirrorUpdate;
}

struct TopicAudience {
  topic @0 :UInt64;
  projects @1 :List(Text);
}

struct AgentProjects {
  agent @0 :Text;
  projects @1 :Text;
}

struct MirrorUpdate {
  cursor @0 :Text;
  audiences @1 :List(TopicAudience);
  agents @2 :List(AgentProjects);
  hasAllAgents @3 :Bool;
  isHeld @4 :Bool;
}

struct RerunJob {
  job @0 :Text;
  stage @1 :Text;
  chosen @2 :List(Registry.ChosenTasks);
  spec @3 :Spec.JobInfo;
}

struct SetJobNetwork {
  job @0 :Text;
  network @1 :Text;               # JSON: cluster::JobNetwork
}

struct HoldImage {
  project @0 :Text;
  image @1 :Text;
  isHeld @2 :Bool;
}
