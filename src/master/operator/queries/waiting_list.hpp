// The rows of waiting tasks, which may be older than the view that shows them: a long list is made
// in several steps, and serves all pages of a search. Pure.
#pragma once

#include <vector>

#include "master/operator/queries/queries.hpp"
#include "master/operator/queries/waiting_scope.hpp"

namespace cluster::operators {

struct WaitingList {
  bool has_expired(Time now) const;
  bool covers(const WaitingScope&) const;

  WaitingScope scope{};
  Time begun_at{};
  std::vector<wire::TaskRow> rows{};
};

// True if the query asks for a page after the first, of a list that has the whole queue.
bool continues_task_list(const wire::AdminBody& query);

// Removes the waiting rows of tasks that the view's state has launched, or whose jobs have ended.
void drop_outdated_waiting(View&);

}  // namespace cluster::operators
