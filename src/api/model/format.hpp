// The formats of the cluster's state. A format determines the commands in its log entries and the
// parts of its snapshots.
//
//   4  every state begins with it
//   8  jobs have settings (cluster/task_settings.hpp), and fail if one of their tasks is lost too
//      often; evicted tasks use up no attempts of their job; attributes of agents, `info` of
//      frameworks, `data` of the status with which a task ended, `unreachable_max` of tasks;
//      secrets, permissions and refused requests; documents of controllers (services), and
//      instances of services that are not wanted; a draining agent keeps instances of services
//      until others have replaced them. The effect of an entry of format 4 must stay the same, so
//      the state ignores these fields until then
//   9  batches have settings of their own (api/model/job_settings.hpp), conditions between their
//      stages, retries by the kind of failure, arrays and results; an ended batch can be retried.
//      Reservations have labels and a principal. Volumes have a target, are ready at once, give
//      their disk back at once when they are destroyed, and can get another size. Roles limit how
//      important their jobs are. Log entries may be compressed
//  10  adds the following:
//      - ids of jobs and tasks, and names of secrets, may have the prefix of a project
//      - jobs have uploads, tasks get results as files, and lost outputs are computed again
//      - versions of services pin image digests; schedules have more forms of times
//      - gangs of batches restart as a whole, and stages have the condition `none_failed`
//      - ended runs of schedules have a limit of their own, and a document can change both limits
//      - volumes of services have ids, generations, roles and CSI handles; `parallel_start`
//      - agents have a holder; lost tasks can be resumed; attempts are skipped after a restore; a
//        clean shutdown is no lost run; the message of a failed job names the exit status once
//      - services have several ingress routes, and claims to their hosts and ports
//      - ended tasks keep their peak memory and CPU time
//      - audited commands can expect a revision, and rows of the audit trail have receipts
//      - agents have labels; services can run on every agent
//      - agents have subnets, and tasks addresses in them
//      - the event history; kills have a cause, and lost tasks get one from a late report
//  11  grants may name the right `host`, and every leader obeys the restrictions of shared
//  clusters;
//      one entry launches or ends many tasks;
//      drains have deadlines and can be cancelled; a kill cancels one task of an array;
//      a gang can end with its rank 0; the event of a task's end is never dated before its launch;
//      receipts have a table; documents tell progress from changes of their settings
//  12  a full audit trail evicts the rows of its most active authors, and marks the gaps
//      batches can be corrected, retried in part, held and throttled; failures name their input
//      schedules store their last success, and count skipped times
//      agents have `fence_after`; deployments have `accept_unhealthy`; scalings have a cause
//      ended jobs expire by age, share their room fairly, and keep the records of their failures
//      stages and jobs that never began are skipped; a stopped batch runs its clean-up
//      the document of a removed team ends its grants, tokens, quota and history
//  13  docs/PROTOCOL.md, "Several versions at once", lists what it adds
//
// Masters of different versions write the newest format that all of them read. Only a log entry
// raises the format: docs/concepts/key-value-store.md, "Formats".
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "cluster/result.hpp"

namespace cluster::registry {

inline constexpr std::uint32_t format_first = 4;  // Also `state_format_first`.

// The newest format that this program reads. It is alone in format.cpp, because tests build a
// program of an earlier version by recompiling only that file.
std::uint32_t format_newest();

// Returns the newest format that a program knows which reads all formats up to `reads`.
constexpr std::uint32_t format_up_to(std::uint32_t reads) {
  return reads < 8 ? format_first : reads;
}

// Each feature begins with one of these formats.
inline constexpr std::uint32_t format_of_attributes = 8;   // Agents have attributes.
inline constexpr std::uint32_t format_of_documents = 8;    // Controllers keep documents.
inline constexpr std::uint32_t format_of_info = 8;         // Frameworks have `info`.
inline constexpr std::uint32_t format_of_refusals = 8;     // The audit trail has refusals.
inline constexpr std::uint32_t format_of_status_data = 8;  // A task's end keeps its data.
inline constexpr std::uint32_t format_of_compressed_entries = 9;
inline constexpr std::uint32_t format_of_conditions = 9;    // Batches have all that 9 adds.
inline constexpr std::uint32_t format_of_reservations = 9;  // These and volumes can be changed.
inline constexpr std::uint32_t format_of_volume_identities = 10;
inline constexpr std::uint32_t format_of_image_pins = 10;
inline constexpr std::uint32_t format_of_iso_schedules = 10;
inline constexpr std::uint32_t format_of_agent_holders = 10;
inline constexpr std::uint32_t format_of_resumption = 10;
inline constexpr std::uint32_t format_of_gangs = 10;
inline constexpr std::uint32_t format_of_task_inputs = 10;
inline constexpr std::uint32_t format_of_job_history = 10;
inline constexpr std::uint32_t format_of_events = 10;
inline constexpr std::uint32_t format_of_guards = 10;
inline constexpr std::uint32_t format_of_projects = 10;
inline constexpr std::uint32_t format_of_task_network = 10;
inline constexpr std::uint32_t format_of_task_totals = 10;
inline constexpr std::uint32_t format_of_routes = 10;
inline constexpr std::uint32_t format_of_teams = 11;
inline constexpr std::uint32_t format_of_colocation_pages = 11;
inline constexpr std::uint32_t format_of_gang_ends = 11;
inline constexpr std::uint32_t format_of_size_limits = 11;
inline constexpr std::uint32_t format_of_task_batches = 11;
inline constexpr std::uint32_t format_of_drain_deadlines = 11;
inline constexpr std::uint32_t format_of_project_identities = 12;
inline constexpr std::uint32_t format_of_cancelled_tasks = 11;
inline constexpr std::uint32_t format_of_event_times = 11;
inline constexpr std::uint32_t format_of_receipts = 11;
inline constexpr std::uint32_t format_of_settings_revisions = 11;
inline constexpr std::uint32_t format_of_host_ports = 12;  // Frameworks' tasks have addresses.
inline constexpr std::uint32_t format_of_batch_changes = 12;
inline constexpr std::uint32_t format_of_schedule_health = 12;
inline constexpr std::uint32_t format_of_audit_gaps = 12;
inline constexpr std::uint32_t format_of_shares = 12;
inline constexpr std::uint32_t format_of_job_file_moves = 12;
inline constexpr std::uint32_t format_of_skipped_work = 12;
inline constexpr std::uint32_t format_of_mirrors = 12;  // Every leader feeds mirrors of discovery.
inline constexpr std::uint32_t format_of_scaling_causes = 12;
inline constexpr std::uint32_t format_of_fencing = 12;
inline constexpr std::uint32_t format_of_job_lifetimes = 12;
inline constexpr std::uint32_t format_of_drain_times = 12;
inline constexpr std::uint32_t format_of_safe_defaults = 13;

// Fails with `unsupported` if this program cannot read the format. `by` is the version that raised
// the format.
inline Result<void> check_format(std::uint32_t format, std::string_view by) {
  const bool is_newer = format > format_newest();
  if (!is_newer && format == format_up_to(format)) return {};
  const std::string wrote = by.empty() ? "" : "version " + std::string(by);
  std::string text = "the cluster's state is of format " + std::to_string(format);
  if (is_newer) {
    text += ", and this program reads up to format " + std::to_string(format_newest()) +
            ": start " + (by.empty() ? "a newer version" : wrote + " or a later one") + " here";
  } else {
    text += ", which no release has: start " + (by.empty() ? "the version that wrote it" : wrote) +
            " here";
  }
  return Error{Errc::unsupported, std::move(text)};
}

}  // namespace cluster::registry
