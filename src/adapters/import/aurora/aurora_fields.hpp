// Says what becomes of each field of an Aurora job.
#pragma once

#include <array>

#include "adapters/json/field_table.hpp"

namespace cluster::importing::aurora {

using namespace json;
using enum Support;

inline constexpr FieldTable job_fields{
    "job",
    {{{converted,
       "name role environment instances task service max_task_failures cron_schedule "
       "cron_collision_policy constraints tier production priority update_config "
       "health_check_config lifecycle container announce partition_policy contact metadata"},
      {without_effect, "cluster task_links"},
      {unsupported, "sla_policy", "drains follow deployment.healthy_min"},
      {unsupported, "enable_hooks"},
      {unsupported, "executor_config", "only the processes of Thermos are converted"}}}};

inline constexpr FieldTable task_fields{"task",
                                        {{{converted,
                                           "name processes constraints resources max_failures "
                                           "max_concurrency finalization_wait user"}}}};

inline constexpr FieldTable process_fields{
    "process",
    {{{converted, "name cmdline max_failures daemon ephemeral final min_duration"},
      {without_effect, "logger", "`cluster logs` has the output of all processes"},
      {without_effect, "resources"}}}};

inline constexpr FieldTable update_fields{
    "update_config",
    {{{converted,
       "batch_size watch_secs max_per_shard_failures max_total_failures rollback_on_failure "
       "wait_for_batch_completion update_strategy"},
      {without_effect, "restart_threshold"},
      {unsupported, "pulse_interval_secs", "use deployment.approval_url"},
      {unsupported, "sla_aware"}}}};

inline constexpr FieldTable announce_fields{
    "announce",
    {{{converted, "primary_port portmap"},
      {unsupported, "zk_path", "clients find services by DNS"}}}};

inline constexpr std::array all_fields{&job_fields, &task_fields, &process_fields, &update_fields,
                                       &announce_fields};

}  // namespace cluster::importing::aurora
