// Collects the rows that a client of the stream of changes lacks, and makes its answer from them.
// Pure.
//
// `read` runs on the node thread: it copies at most some hundred rows from the state. `answer_of`
// turns them into JSON, which takes longer, on any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "api/lists/lists.hpp"
#include "api/wire/admin_body.hpp"
#include "master/core.hpp"
#include "master/operator/changes/change_cursor.hpp"
#include "master/operator/changes/change_log.hpp"
#include "master/operator/queries/role_queries.hpp"
#include "master/state/access_control.hpp"

namespace cluster::operators {

// A job without its tasks, which may be very many.
struct JobSummary {
  JobRecord job;
  JobCount count;
};

struct ChangeBatch {
  struct Row {
    RowId id;
    // None: the row was removed.
    std::variant<std::monostate, wire::AgentRow, wire::FrameworkRow, wire::RoleRow, JobSummary,
                 wire::TaskRow, wire::ServiceRow>
        row;
    // The client continues with this change if the answer ends before this row.
    std::uint64_t change = 0;
  };
  ChangeCursor from;
  ChangeCursor to;
  Position position;  // The last entry of the log; it may have changed only users' keys.
  Position applied;   // The last entry that concerned the cluster's state.
  bool is_reset = false;
  std::vector<Row> rows;
};

wire::ChangesAnswer answer_of(const ChangeBatch&, std::size_t size_max);

// Returns how many instances each version of a service has.
using CountService = std::function<std::vector<wire::VersionCount>(const std::string& service)>;

// Belongs to one term of the leading master.
class ChangeReader {
 public:
  ChangeReader(const ClusterState& state, const ChangeLog& log, ClusterUid cluster,
               std::uint64_t term, CountService count_service = {})
      : state_(state),
        log_(log),
        cluster_(cluster),
        term_(term),
        first_of_term_(log.end()),
        count_service_(std::move(count_service)) {}

  // Call it for each applied entry.
  void on_applied(const std::vector<ClusterEvent>&);

  // Returns the cursor of a client that gets all rows, or only later changes. `rights` is a
  // checksum of what it may see.
  ChangeCursor from_nothing(std::uint32_t rights) const;
  ChangeCursor from_now(std::uint32_t rights) const;
  // Returns the same place for this leader; `from_nothing` if the client must get all rows again.
  ChangeCursor continued(const ChangeCursor&, std::uint32_t rights) const;

  // True if there may be rows after this cursor, which must be one of this leader.
  bool has_more(const ChangeCursor& from) const {
    return from.is_partial || from.next < log_.end();
  }
  ChangeBatch read(master::Timestamp, const master::Core&, const registry::CallerRights&,
                   const ChangeCursor& from);
  // Returns what each role uses, without a scan of the tasks.
  RolesByName roles();

 private:
  class Rows;

  void count_holdings();
  void read_changes(Rows&, ChangeBatch&) const;
  void read_everything(Rows&, ChangeBatch&) const;

  const ClusterState& state_;
  const ChangeLog& log_;
  const ClusterUid cluster_;
  const std::uint64_t term_;
  const std::uint64_t first_of_term_;
  const CountService count_service_;
  std::optional<HeldByRole> holdings_;  // None until the first client asks.
};

}  // namespace cluster::operators
