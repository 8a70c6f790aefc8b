// The JSON of everything that the cluster manages: `cluster ... --json`, the web API, the stream of
// changes and `cluster log replay` print what is made here. Scripts parse it, so a key keeps its
// name and its meaning.
//
// Rows of lists have the columns of lists.hpp. The functions below return these and all details.
// Only a service has a key that differs: `deployment` is an object here, and its state in lists.
#pragma once

#include <cstddef>
#include <nlohmann/json_fwd.hpp>
#include <string>

#include "api/lists/listing.hpp"
#include "api/model/receipt_record.hpp"
#include "api/model/records.hpp"
#include "api/wire/admin_body.hpp"
#include "api/wire/resource_messages.hpp"
#include "api/wire/service_messages.hpp"
#include "api/wire/task_messages.hpp"
#include "cluster/client/listings.hpp"

namespace cluster::operators {

using Json = nlohmann::ordered_json;

// On one line. Bytes that are not UTF-8 are replaced.
std::string text_of(const Json&);

Json json_of(const Listing&, std::size_t row);  // One row, with the columns as keys.

// Answers of the leading master.
Json json_of(const wire::AgentRow&);
Json json_of(const wire::FrameworkRow&);
Json json_of(const wire::TaskAnswer&);
Json json_of(const wire::ServiceRow&);
using cluster::to_json;

// The rows of the state. What only the leader knows is missing: connections, reports of agents, and
// how much is used.
Json json_of(const AgentRecord&);
Json json_of(const FrameworkRecord&);
Json json_of(const TaskRecord&);
Json json_of(const RoleRecord&);
Json json_of(const OperationRecord&);
Json json_of(const ServiceRecord&);
Json json_of(const DocumentRecord&);
Json json_of(const SecretRecord&);  // Without its value.
Json json_of(const AuditRecord&);
Json json_of(const EventRecord&);
Json json_of(const ReceiptRecord&);
Json json_of(const GrantRecord&);
Json json_of(const TokenRecord&);  // Without its hash.

struct JobDetails {
  bool tasks = true;  // How each of them proceeds.
  // These two may contain passwords, in the environments of commands and containers.
  bool settings = false;
  bool commands = false;
};
Json json_of(const JobRecord&, JobDetails details = {});

}  // namespace cluster::operators
