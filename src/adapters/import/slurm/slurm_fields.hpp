// Says what becomes of the options in #SBATCH lines, by their long names.
#pragma once

#include "adapters/import/document.hpp"

namespace cluster::importing::slurm {

using enum Support;

inline constexpr FieldTable script_fields{"script", {{{converted, "sbatch script"}}}};
inline constexpr FieldTable option_fields{
    "#SBATCH",
    {{{converted,
       "job-name array chdir constraint cpus-per-task dependency exclude export gpus gpus-per-node "
       "gpus-per-task gres hold mem mem-per-cpu nodelist nodes ntasks ntasks-per-node signal time "
       "tmp no-requeue"},
      {without_effect, "output error open-mode", "`cluster logs` shows the output"},
      {without_effect, "partition account qos reservation clusters wckey nice priority",
       "`role`, `class` and `placement` say for whom and where tasks run"},
      {without_effect, "requeue", "a task that is lost with its machine runs again"},
      {without_effect, "mail-type mail-user", "`on_failure` can tell that the job has failed"},
      {without_effect,
       "cores-per-socket distribution extra-node-info hint mem-bind ntasks-per-core "
       "ntasks-per-socket overcommit oversubscribe sockets-per-node threads-per-core",
       "a task may use all processors of its machine"},
      {without_effect,
       "comment get-user-env ignore-pbs immediate kill-on-invalid-dep no-kill parsable propagate "
       "quiet verbose wait",
       "it concerns only Slurm"},
      {unsupported, "exclusive", "ask for all cpus and the memory of a machine"},
      {unsupported, "begin deadline", "write `schedule` or `deadline`"},
      {unsupported, "input", "write < FILE behind the command", true},
      {unsupported, "container export-file gid test-only uid wrap", "", true},
      {unsupported,
       "acctg-freq batch bb bbf cluster-constraint container-id contiguous core-spec cpu-freq "
       "cpus-per-gpu delay-boot gpu-bind gpu-freq gpus-per-socket gres-flags licenses mem-per-gpu "
       "mincpus network nodefile ntasks-per-gpu power prefer profile reboot segment spread-job "
       "stepmgr switches thread-spec time-min tres-bind tres-per-task use-min-nodes wait-all-nodes "
       "x11"}}}};

inline constexpr const FieldTable* all_fields[] = {&option_fields};

}  // namespace cluster::importing::slurm
