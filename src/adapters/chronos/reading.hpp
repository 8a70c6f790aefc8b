// The schedules of the cluster as Chronos' clients see them: jobs with the results of their runs.
// Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "adapters/json/object_reader.hpp"
#include "api/model/schedule.hpp"
#include "master/operator/queries/queries.hpp"
#include "node/gateway/http.hpp"

namespace cluster::chronos {

using namespace json;

// The note of a schedule (`ScheduleRecord::notes`) that has the job as its user defined it.
inline constexpr const char* job_note = "chronos";

struct ListedJob {
  std::string name{};  // As its user wrote it.
  // For a schedule that came otherwise into the cluster, it has the main facts.
  Json definition = Json::object();
  std::vector<std::string> parents{};  // The jobs after which it runs; none: it has times.
  bool is_disabled = false;
  // These count the runs that the masters still know.
  std::uint64_t successes = 0;
  std::uint64_t failures = 0;
  std::uint64_t failures_since = 0;  // Since the last success.
  WallTime last_success{};
  WallTime last_failure{};
  std::uint64_t running = 0;
  bool is_waiting = false;  // A run is due, and begins later.
};

// Returns the name by which a schedule's user knows it.
std::string job_of_schedule(const ScheduleRecord&);

// Returns the jobs that the caller may view, sorted by their schedules. `project` is that of a
// `TeamScope`. Jobs of other projects have their prefix.
std::vector<ListedJob> list_jobs(const operators::View&, const registry::CallerRights&,
                                 const std::string& project = {});

Json job_page(const ListedJob&);
Json summary_page(const std::vector<ListedJob>&);  // {"jobs": [{"name", "status", "state", ...}]}
// Lines such as "node,NAME,success,idle" and "link,PARENT,NAME".
std::string graph_text(const std::vector<ListedJob>&);
std::string graph_in_dot(const std::vector<ListedJob>&);  // For Graphviz.

// Selects jobs by the parameters `name`, `command`, `any`, `limit` and `offset`.
std::vector<ListedJob> search_jobs(std::vector<ListedJob>,
                                   const std::map<std::string, std::string>& parameters);

}  // namespace cluster::chronos
