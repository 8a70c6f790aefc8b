// A program for version 0.1.0 as it was first used: it includes each header that existed then, and
// names what they declared. Applies a command to the masters' state and prints the number of
// agents.
#include <cluster/agent.hpp>
#include <cluster/allocator.hpp>
#include <cluster/call.hpp>
#include <cluster/coroutine.hpp>
#include <cluster/endpoint.hpp>
#include <cluster/formation.hpp>
#include <cluster/history.hpp>
#include <cluster/holdings.hpp>
#include <cluster/job.hpp>
#include <cluster/key_registry.hpp>
#include <cluster/keys.hpp>
#include <cluster/log.hpp>
#include <cluster/log_client.hpp>
#include <cluster/log_host.hpp>
#include <cluster/logger.hpp>
#include <cluster/member_keeper.hpp>
#include <cluster/members.hpp>
#include <cluster/metrics.hpp>
#include <cluster/node.hpp>
#include <cluster/node_status.hpp>
#include <cluster/op.hpp>
#include <cluster/rare.hpp>
#include <cluster/recipes.hpp>
#include <cluster/registry.hpp>
#include <cluster/registry_commands.hpp>
#include <cluster/registry_records.hpp>
#include <cluster/resources.hpp>
#include <cluster/result.hpp>
#include <cluster/runtime.hpp>
#include <cluster/scheduler.hpp>
#include <cluster/shared.hpp>
#include <cluster/state_machine.hpp>
#include <cluster/table.hpp>
#include <cluster/task.hpp>
#include <cluster/tasks_of_agents.hpp>
#include <cluster/testing.hpp>
#include <cluster/tls.hpp>
#include <cluster/types.hpp>
#include <cluster/work.hpp>
#include <iostream>
#include <tuple>

using namespace cluster;

// Programs have their own types with names that only newer headers declare.
struct Client {};
struct Stream {};
static_assert(sizeof(Client) == sizeof(Stream));

// A program needs the complete types, not only their names.
template <class... Types>
constexpr std::size_t sizes = (sizeof(Types) + ...);

static_assert(
    sizes<AgentOptions, LaunchOptions, Agent, Grant, AllocatorOptions, Allocator, Discovery,
          Formation, FormingStatus, FormingOptions, Forming, RegistryOptions, RegistryClientOptions,
          KeyCallOptions, LeaseLoss, Registry, Registry::Session, Registry::Watch> > 0);
static_assert(
    sizes<Revision, LeaseId, KeyValue, KeyRange, RangeOptions, RangeResult, Compare, PutKey,
          DeleteKeys, ReadKeys, KeyOperation, Transaction, PutResult, DeleteResult, OperationResult,
          TransactionResult, LeaseInfo, KeyQuota, NamespaceInfo, HistoryPolicy, KeyLimits, KeyEvent,
          WatchOptions, WatchBatch, WatchEnd> > 0);
static_assert(sizes<Entry, LogRange, Peer, SnapshotPolicy, LogOptions, Leadership, Health, Log,
                    Log::Writer, LogClientOptions, LogClient, LogId, LogHostOptions, LogHost,
                    LogField, LogLine, LogSink, Logger, MemberPolicy, MemberKeeperOptions,
                    MembershipStatus, MemberKeeper, MemberInfo, Members, AddMember, SetMemberRole,
                    SetMemberEndpoint, RemoveMember, MemberEdit, JoinToken> > 0);
static_assert(sizes<Metric, Metrics, NodeOptions, LeaveOptions, Node, NodeStatus, Callback,
                    Executor, Op<int>, Promise<int>, CallOptions, RecipeOptions, Lock, Election,
                    Barrier, Counter, Fence, ServiceEntry, KeyMap, Services, ConfigMap> > 0);
static_assert(
    sizes<RegistryLimits, TaskHistory, AuditTrail, RegistryState, RegisterAgent, LoseAgent,
          RegisterFramework, RemoveFramework, LaunchTask, KillTask, EndTask, AcknowledgeTask,
          SubmitJob, StopJob, BeginTerm, RaiseFormat, SetService, DeclareGone, ScheduleMaintenance,
          DisconnectFramework, SetWeight, SetQuota, StartOperation, EndOperation,
          AcknowledgeOperation, Audited, RegistryCommand, AnyCommand, RegistryEvent> > 0);
static_assert(
    sizes<MaintenanceWindow, AgentRecord, FrameworkRecord, RoleRecord, TaskKey, TaskDetails,
          TaskRecord, JobTask, JobRecord, OperationId, OperationRecord, AuditRecord, VolumeId,
          Holder, Holders, Reservation, Volume, StageSpec, JobSpec, Rare<int>, Shared<int>,
          Table<AgentRecord, KeyOfRecord>, HeldResources, TasksOfAgent, TasksOfAgents> > 0);
static_assert(sizes<Scalar, Interval, Ranges, Items, ResourceValue, Resources, Error, Exception,
                    Result<int>, RuntimeOptions, Runtime, SchedulerOffer, SchedulerOptions,
                    SchedulerHandlers, Scheduler, SnapshotWriter, SnapshotReader, SnapshotJob,
                    StateMachine, Command, JobRef, TaskSpec, TaskExit, TaskStatus> > 0);
static_assert(sizes<Insecure, Certificates, CertificateSource, CertificateFiles, Tls, Security,
                    NodeId, ClusterUid, AgentId, FrameworkId, TaskId, JobId, OfferId, Position,
                    ByteView, Bytes, NodeClock, Time, Duration, WallTime, Endpoint, WorkSpec, Piece,
                    WorkHandlers, PieceOwner, WorkStatus, WorkMember, WorkOptions, Work> > 0);
static_assert(sizes<testing::Options, testing::Faults, testing::Cluster, testing::LocalCluster> >
              0);

int main() {
  RegistryState state;
  RegisterAgent command;
  command.agent.id = AgentId("a");
  Result<RegistryCommand> decoded =
      decode_registry_command(encode(RegistryCommand(command)).view());
  std::vector<RegistryEvent> events = state.apply(Position(1), decoded.value());
  Result<Endpoint> endpoint = parse_endpoint("127.0.0.1:5050");
  std::cout << events.size() << " event, " << state.agents().size() << " agent, port "
            << endpoint.value().port << "\n";
}
