// The formats up to 12 with which a rule of `apply` begins. An old entry must have the effect that
// it had when it was written, so only the replay of entries includes this file. Live code may
// assume `format_oldest_served`. README.md lists what each format added.
#pragma once

#include <cstdint>

namespace cluster::registry {

inline constexpr std::uint32_t format_of_attributes = 8;  // Agents have attributes.
inline constexpr std::uint32_t format_of_conditions = 9;  // Batches have all that 9 adds.
inline constexpr std::uint32_t format_of_agent_holders = 10;
inline constexpr std::uint32_t format_of_resumption = 10;
inline constexpr std::uint32_t format_of_gangs = 10;
inline constexpr std::uint32_t format_of_task_inputs = 10;
inline constexpr std::uint32_t format_of_job_history = 10;
inline constexpr std::uint32_t format_of_guards = 10;
inline constexpr std::uint32_t format_of_projects = 10;
inline constexpr std::uint32_t format_of_task_network = 10;
inline constexpr std::uint32_t format_of_task_totals = 10;
inline constexpr std::uint32_t format_of_teams = 11;
inline constexpr std::uint32_t format_of_gang_ends = 11;
inline constexpr std::uint32_t format_of_size_limits = 11;
inline constexpr std::uint32_t format_of_task_batches = 11;
inline constexpr std::uint32_t format_of_drain_deadlines = 11;
inline constexpr std::uint32_t format_of_cancelled_tasks = 11;
inline constexpr std::uint32_t format_of_event_times = 11;
inline constexpr std::uint32_t format_of_receipts = 11;
inline constexpr std::uint32_t format_of_settings_revisions = 11;
inline constexpr std::uint32_t format_of_project_identities = 12;
inline constexpr std::uint32_t format_of_batch_changes = 12;
inline constexpr std::uint32_t format_of_audit_gaps = 12;
inline constexpr std::uint32_t format_of_shares = 12;
inline constexpr std::uint32_t format_of_job_file_moves = 12;
inline constexpr std::uint32_t format_of_skipped_work = 12;
inline constexpr std::uint32_t format_of_fencing = 12;
inline constexpr std::uint32_t format_of_job_lifetimes = 12;
inline constexpr std::uint32_t format_of_drain_times = 12;
inline constexpr std::uint32_t format_of_team_records = 12;
inline constexpr std::uint32_t format_of_backup_states = 12;
inline constexpr std::uint32_t format_of_staged_restores = 12;
inline constexpr std::uint32_t format_of_framework_projects = 12;

}  // namespace cluster::registry
