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
// For `TaskScope::has_direct_names`, a line has the addresses of the instances behind a name:
//
//   ~~shop~db 10.112.7.2 10.112.7.3
//
// A line has the projects that may connect to a project, or to a name with `allow_from`:
//
//   ~~~shop blog default
//   ~~~~shop~vault blog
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

inline constexpr const char* instances_key_prefix = "~~";
inline constexpr const char* project_clients_key_prefix = "~~~";
inline constexpr const char* name_clients_key_prefix = "~~~~";

struct TaskScope {
  std::string project{};  // Empty: the default project.
  // These names within the project resolve to `own_address`, even before the table has them.
  std::vector<std::string> own_names{};
  std::string own_address{};
  // For a task in the segment "_back", "db" and "db.back" first mean the alias "db._back".
  std::vector<std::string> segments{};
  std::map<std::string, std::string> links{};
  std::string task{};
  // Each name that leads to this task resolves to `own_address`, and then to its other instances.
  bool has_direct_names = false;
  std::vector<std::string> direct_names{};  // These lead to it even before the table says so.
};

// Applies the table's line for the task, if there is one. `forwards` is false for an internal task.
void update_scope(std::string_view table, TaskScope&, bool& forwards);

// Returns nothing if the query is for an upstream server.
std::optional<DnsResponse> answer_task(const Query&, const TaskScope&, std::string_view table);

// Returns "kafka-0" for "kafka-0.kafka", and an empty text for the names of services.
std::string_view short_name_of_instance(std::string_view name);

}  // namespace cluster::dns
