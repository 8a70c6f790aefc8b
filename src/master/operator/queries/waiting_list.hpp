// The rows of waiting tasks, which may be older than the view that shows them: a long list is made
// in several steps, and serves all pages of a search. Pure.
#pragma once

#include <unordered_map>
#include <vector>

#include "master/operator/queries/queries.hpp"
#include "master/operator/queries/waiting_scope.hpp"

namespace cluster::operators {

// When each job was submitted. This tells it from a later job with its id, and maybe another owner.
using JobSubmissions = std::unordered_map<JobId, WallTime>;

struct WaitingList {
  bool has_expired(Time now) const;
  bool covers(const WaitingScope&) const;

  WaitingScope scope{};
  Time begun_at{};
  std::vector<wire::TaskRow> rows{};
  JobSubmissions submissions{};  // As of the first view that showed the rows.
};

// True if the query asks for a page after the first, of a list that has the whole queue.
bool continues_task_list(const wire::AdminBody& query);

JobSubmissions submissions_of_waiting(const View&);
// Removes the waiting rows of tasks that the view's state has launched, or whose jobs have ended.
void drop_outdated_waiting(View&, const JobSubmissions&);

}  // namespace cluster::operators
