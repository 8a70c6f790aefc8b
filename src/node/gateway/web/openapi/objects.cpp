// Describes the JSON objects that are no records of `Client`, in the notation of schemas.hpp.
// tests/system/test_http_api.py fails if a response has a field that is missing here.
#include "node/gateway/web/openapi/schemas.hpp"

namespace cluster::gateway {
namespace {

constexpr ObjectType all_object_types[] = {
    {"Empty", "The change has been made.", ""},
    {"Failure",
     "An error. `code` is a word such as not_found, and `right` names a missing permission.",
     "error code may_have_applied?:boolean right?"},
    {"Created", "Names what a change has created.", "id"},
    {"Submitted", "The id of the job, or the name of the schedule.", "id? schedule?"},
    {"DeployedVersion", "The version that a service has, or that is being deployed.",
     "name version:integer warnings?:[string]"},
    {"Uploaded", "A stored file.", "digest"},
    {"CreatedToken", "The token is not shown again.", "id token"},
    {"Login", "An access token.", "token"},
    {"JobFile",
     "A job file. It accepts all keys of the job file reference; these are the most common ones.",
     "name? kind?:=batch,service command?:[string] shell? image? instances?:integer cpus?:number "
     "mem?:number|string role? schedule?"},
    {"Standing", "The scheduling settings of a row.", "role class:string|null priority:integer"},
    {"ShownCommand", "The command of a task.",
     "command shell? argv?:[string] environment:{string}"},
    {"ServiceRow", "A service. `next` is the version that is being deployed.",
     "name ...Standing version:integer instances:integer running:integer ready:integer "
     "deployment:string|null since:string|null message next:integer|null counts:[VersionCount] "
     "restarts:integer exposed:[string] depends_on:[string]"},
    {"ServiceDetails", "A service with its history.",
     "name deployment:DeploymentDetails|null ...ServiceRow revision:integer is_stopping:boolean "
     "is_newer:boolean versions:[VersionDetails] decisions:[ScalingEvent]"},
    {"DeploymentDetails", "The latest deployment of a service.",
     "from:integer to:integer state has_ended:boolean waits_for batch:integer batches:integer "
     "started:string|null since:string|null ended:string|null message"},
    {"VersionDetails", "A version of a service. `settings` has the keys of job files.",
     "version:integer state job deployed:string|null by images:string|{string} outcome "
     "settings:object"},
    {"ScalingEvent", "A decision of the autoscaler.", "at:string|null from:integer to:integer why"},
    {"InstanceList", "The running instances of a service.", "cursor instances:[InstanceAddress]"},
    {"InstanceAddress", "An instance. Clients should use only those that are ready.",
     "service version:integer job task agent hostname address ports:[InstancePortInfo] "
     "ready:boolean index?:integer allow_from?:[string]"},
    {"Traffic", "The connections that the agents have counted, of which `answered` have responded.",
     "agents:integer answered:integer services:[ServiceTraffic]"},
    {"ServiceTraffic", "The connections to one service.",
     "name connections:integer errors:integer allow_from:[string]"},
    {"JobRow", "A job, with the numbers of its tasks.",
     "id name kind:=batch,service ...Standing state tasks:integer waiting:integer launched:integer "
     "succeeded:integer failed:integer launches:integer failures:integer losses:integer submitted "
     "ended:string|null message"},
    {"JobDetails", "A job. `settings` has the keys of job files.",
     "...JobRow submitted_at ended_at revision:integer service? version?:integer retried_at? "
     "waits_for?:[string] settings?:object stages:[StageDetails]"},
    {"StageDetails", "A stage of a job. `tasks` counts its tasks by state.",
     "name after:[string] instances:integer resources attempts:integer kill_grace waiting:integer "
     "launched:integer succeeded:integer failed:integer when outcome began_at ended_at "
     "tasks:{integer} result? settings:object ...ShownCommand commands?:[string]"},
    {"ScheduleRow",
     "A schedule. `coming` has its next 50 times, or fewer if there are over 200 schedules.",
     "name schedule time_zone last_run:string|null last_state:string|null next:string|null message "
     "missed overlap paused:boolean waiting:integer waits_for:[string] coming:[string]"},
    {"TaskRow", "A task, or an instance that waits for its launch.",
     "id framework name state ...Standing exit:integer|null job:string|null stage:integer|null "
     "index:integer|null attempt:integer|null agent hostname agent_endpoint resources "
     "launched:string|null updated:string|null reason why healthy:boolean|null ready:boolean|null"},
    {"TaskDetails", "A task with its history.",
     "...TaskRow signal?:integer message? data_bytes?:integer result? steps:[TaskStep] "
     "memory_peak_bytes?:integer cpu_seconds?:number "
     "spans:[TaskSpan] containers:[string] spec:ShownTaskSpec|null"},
    {"TaskStep", "When a task entered a state.", "state at"},
    {"TaskSpan", "A phase of a task's launch.", "name begins ends"},
    {"ShownTaskSpec", "What a task runs. `settings` has the keys of job files.",
     "...ShownCommand labels:{string} kill_grace settings:object"},
    {"OutputPart", "Output as text. The next part has the offset `end`.",
     "data offset:integer end:integer ended:boolean"},
    {"UsageSample", "What a task has used so far.",
     "task framework name job hostname at cpus:number cpu_seconds:number throttled_seconds:number "
     "memory_bytes:integer memory_limit_bytes:integer processes:integer threads:integer "
     "read_bytes:integer written_bytes:integer received_bytes?:integer sent_bytes?:integer "
     "cpu_pressure?:number memory_pressure?:number io_pressure?:number"},
    {"Directory", "A directory of a sandbox.", "path entries:[DirectoryEntry]"},
    {"DirectoryEntry", "A file of a sandbox.",
     "name type:=file,directory,link,other size:integer modified"},
    {"Plan", "What a change would do.", "summary steps:[PlannedStep] changes:[SpecChange]"},
    {"Reasons", "Why something waits. Each of the `changes` would help.",
     "summary reasons:[string] changes:[string] reach?:[string]"},
    {"DemandReport", "What a program needs to know to add or remove machines.",
     "waiting:[WaitingRow] agents:[AgentLoadRow]"},
    {"WaitingRow", "Tasks that each wait for these resources.",
     "tasks:integer cpus:number mem:number resources why"},
    {"AgentLoadRow", "How long an agent has been idle.",
     "id hostname service tasks:integer idle_seconds:number|null cpus:number mem:number"},
    {"AgentRow", "An agent. `service` says whether it is active or drained; `mem` is in MiB.",
     "id hostname endpoint version state service maintenance_begins maintenance_ends tasks:integer "
     "cpus_used:number cpus:number mem_used:number mem:number resources since isolation "
     "attributes:{string} labels:{string} reserved:{string} problem subnet"},
    {"AgentDetails", "An agent with its problems and features.",
     "...AgentRow revision:integer total used problems:[AgentProblem] features:[FeatureSupport] "
     "reservations?:[ReservedPart] volumes?:[ReservedVolume] maintenance?:Period"},
    {"FeatureSupport", "Whether an agent has a feature, and why not.",
     "feature supported:boolean why"},
    {"Period", "A maintenance window.", "begins ends"},
    {"ReservedPart", "Reserved resources of an agent.", "for:[ReservedFor] resources"},
    {"ReservedFor", "The holder of a reservation.",
     "role static:boolean principal? labels?:{string}"},
    {"ReservedVolume", "A volume of a framework.",
     "id state for:[ReservedFor] disk:number shared:boolean since target?"},
    {"FrameworkRow", "A framework.", "id name role state tasks:integer resources since"},
    {"FrameworkDetails", "A framework with its settings.",
     "...FrameworkRow failover_timeout info_bytes?:integer"},
    {"RoleRow", "A role. `share` is its dominant share, from 0 to 1.",
     "name weight:number frameworks:integer tasks:integer guarantee limit used share:number|null"},
    {"ReservationRow", "A reservation of whole agents.",
     "name role state from:string|null until:string|null agents:[string] count:integer "
     "wanted:integer|null resources attributes:{string} message made_at made_by"},
    {"GrantRow", "A grant. Commas separate its `rights` and `users`.",
     "principal rights role job users set set_by id"},
    {"TokenRow", "An access token, without its secret.",
     "id principal groups expires made made_by description"},
    {"AuditRow", "A change, or a request that was refused.",
     "at position:integer who from what refused:string|null"},
    {"AccessDecision", "Whether a principal has a right, and why not.",
     "principal is_allowed:boolean is_enforced:boolean why"},
    {"Session", "The caller, and the rights that it has in any scope.",
     "principal groups:[string] is_enforced:boolean logins:[string] rights:[string] cluster "
     "version master:integer sees_all:boolean other_masters:[string]"},
    {"Key", "A key. `revision` is that of its last change, and `version` counts its changes.",
     "key value:base64 revision:integer version:integer"},
    {"KeyList", "Keys in order, up to 1 MiB.", "revision:integer has_more:boolean keys:[Key]"},
    {"KeyRevision", "The revision of the store after a change.", "revision:integer"},
    {"KeyChanges", "All changes up to `revision`, in order.",
     "revision:integer changes:[KeyChange]"},
    {"KeyChange", "A key that was set or deleted.", "...Key is_deleted:boolean"},
    {"Overview", "Counts by state, and what needs attention first.",
     "position:integer services:{integer} worst_services:[ServiceRow] agents:{integer} "
     "frameworks:{integer} jobs:{integer} tasks:{integer} resources:[ResourceTotal] "
     "masters:[MasterSummary] problems_total:integer problems:[OverviewProblem]"},
    {"ResourceTotal", "One resource of the connected agents.", "name total:number used:number"},
    {"MasterSummary", "A master, as the leader sees it.",
     "id:integer endpoint reachable:boolean leads:boolean"},
    {"OverviewProblem", "A problem of a service, master, agent or job.",
     "kind id message blocks:boolean"},
    {"Changes",
     "With `is_reset`, forget all rows first. With `is_partial`, more rows follow at once.",
     "cursor position:integer is_reset:boolean is_partial:boolean rows:[ChangedRow]"},
    {"ChangedRow", "The new row of a list; null if it was removed.",
     "table key row:AgentRow|FrameworkRow|RoleRow|JobRow|TaskRow|ServiceRow|null"},
    {"MetricsHistory", "Samples from `begins` on, every `interval` seconds.",
     "begins interval:integer series:[MetricSeries]"},
    {"MetricSeries", "The samples of one metric.",
     "name help kind:=gauge,counter values:[number|null]"},
};

}  // namespace

std::span<const ObjectType> object_types() { return all_object_types; }

}  // namespace cluster::gateway
