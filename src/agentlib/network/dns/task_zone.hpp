// The names that one task resolves, from the record table that its agent writes. Pure.
//
// The table is text with sorted lines, so a query is a binary search in a mapped file. A line has a
// qualified name, its addresses, and its SRV records as PORT:NAME.
//
//   7.112.10.in-addr.arpa
//   shop~_sql._tcp.db 5432:shop~db
//   shop~db 198.18.0.1 5432:shop~db
//
// If the network of a running task has changed, a line has its new segments and links:
//
//   ~shop~job.main.0.1 external _back database=db
//
// The supervisor uses this too, so it depends on no library.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "agentlib/network/dns/message.hpp"

namespace cluster::dns {

struct TaskScope {
  std::string project{};  // Empty: the default project.
  // These names within the project resolve to `own_address`, even before the table has them.
  std::vector<std::string> own_names{};
  std::string own_address{};
  // For a task in the segment "_back", "db" and "db.back" first mean the alias "db._back".
  std::vector<std::string> segments{};
  std::map<std::string, std::string> links{};
  std::string task{};
};

// Applies the table's line for the task, if there is one. `forwards` is false for an internal task.
void update_scope(std::string_view table, TaskScope&, bool& forwards);

// Returns nothing if the query is for an upstream server.
std::optional<DnsResponse> answer_task(const Query&, const TaskScope&, std::string_view table);

// Returns "kafka-0" for "kafka-0.kafka", and an empty text for the names of services.
std::string_view short_name_of_instance(std::string_view name);

}  // namespace cluster::dns
