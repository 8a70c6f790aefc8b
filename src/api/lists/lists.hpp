// Shows the rows of queries: as tables for people, and as the JSON that `--json` prints. Scripts
// parse this JSON, so a field keeps its name and type.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "api/lists/listing.hpp"
#include "api/model/records.hpp"
#include "api/model/task_counts.hpp"
#include "api/wire/access_messages.hpp"
#include "api/wire/admin_body.hpp"
#include "api/wire/resource_messages.hpp"
#include "api/wire/schedule_messages.hpp"
#include "api/wire/service_messages.hpp"
#include "api/wire/task_messages.hpp"
#include "cluster/client/job_counts.hpp"
#include "cluster/fields.hpp"

namespace cluster::operators {

// `now` is used for the ages in tables.
Listing list_of(const wire::AgentRows&, WallTime now);
Listing list_of(const wire::FrameworkRows&, WallTime now);
Listing list_of(const wire::TaskRows&, WallTime now);
Listing list_of(const wire::JobRows&, WallTime now);  // The newest first.
Listing list_of(const wire::ServiceRows&, WallTime now);
Listing versions_of(const ServiceRecord&, WallTime now);
Listing list_of(const wire::ScheduleRows&, WallTime now);
Listing list_of(const wire::RoleRows&);
Listing list_of(const wire::BookingRows&);
Listing list_of(const wire::SecretRows&, WallTime now);
Listing list_of(const wire::AuditRows&);
Listing grants_of(const wire::AccessRows&, WallTime now);
Listing tokens_of(const wire::AccessRows&, WallTime now);

using cluster::count_tasks;
using cluster::JobCount;
// Says how a stage proceeds. Without a record of it, this follows from its tasks, and its beginning
// is unknown.
StageRecord progress_of(const JobRecord&, std::size_t stage);
// The same list for jobs whose tasks were counted before; `counts` has one element for each.
Listing list_of(const wire::JobRows&, const std::vector<JobCount>& counts, WallTime now);

}  // namespace cluster::operators

template <>
struct cluster::Words<cluster::StageRecord::Outcome> {
  static constexpr std::array<std::string_view, 4> all{"open", "succeeded", "failed", "skipped"};
};
