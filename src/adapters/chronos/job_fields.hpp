// Says what becomes of the fields of Chronos' jobs.
#pragma once

#include "adapters/json/field_reader.hpp"

namespace cluster::chronos {

using namespace json;
using enum Support;

inline constexpr std::string_view by_chronos = "Chronos writes it";

inline constexpr FieldTable job_fields{
    "job",
    {{{converted,
       "name command arguments shell schedule scheduleTimeZone parents retries cpus mem disk "
       "disabled concurrent uris fetch environmentVariables constraints container runAsUser "
       "owner epsilon maxCompletionTime"},
      {without_effect, "successCount errorCount lastSuccess lastError errorsSinceLastSuccess",
       by_chronos},
      {without_effect, "description ownerName", "only people read them"},
      {without_effect, "highPriority", "jobs take turns"},
      {without_effect, "dataJob dataProcessingJobType", "`cluster logs` shows what a run does"},
      {unsupported, "async", "a run ends when its command does", true},
      {unsupported, "softError", "a run fails when its command does"},
      {unsupported, "executor", "runs have no executor", true},
      {unsupported, "executorFlags taskInfoData", "runs have no executor"}}}};
inline constexpr FieldTable container_fields{
    "container of a job",
    {{{converted, "type image network networkName volumes parameters"},
      {without_effect, "forcePullImage", "agents look up each tag again"},
      {unsupported, "networkInfos", "write network and networkName", true},
      {unsupported, "portMappings", "a run serves no clients"}}}};
inline constexpr FieldTable variable_fields{"environmentVariables", {{{converted, "name value"}}}};

inline constexpr const FieldTable* all_fields[] = {&job_fields, &container_fields,
                                                   &variable_fields};

}  // namespace cluster::chronos
