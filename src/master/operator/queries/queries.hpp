// Answers the queries about the cluster's state: which agents, frameworks, tasks, jobs and roles
// there are. Pure: it reads an immutable view, so it can run on any thread.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "api/wire/admin_body.hpp"
#include "api/wire/service_messages.hpp"
#include "api/wire/task_messages.hpp"
#include "master/live_view.hpp"
#include "master/operator/request.hpp"
#include "master/parts/offer_book.hpp"
#include "master/state/access_control.hpp"
#include "master/state/cluster_state.hpp"

namespace cluster::operators {

// Selects the optional parts of a view, which cost the node thread time. Each includes those
// before.
enum class ViewDetail : std::uint8_t { basic, service_counts, waiting_tasks };

struct View {
  ClusterView state;
  master::LiveView live;
  // Tasks of jobs that are not launched, with the reasons. Only for queries about tasks.
  std::vector<wire::TaskRow> waiting;
  // How many instances each version of a service has. Only for queries about services, and for
  // `Service::read` on request.
  std::map<std::string, std::vector<wire::VersionCount>> services;
  // Oldest first. Only for `Service::read`, and for queries about tasks.
  std::vector<master::OutstandingOffer> offers;
  bool has_only_named_waiting = false;  // `waiting` has only the jobs that queries have named.
};

// Returns the response, which is a `Failure` if the requested object does not exist. Lists have
// only the rows that the caller may see.
wire::AdminBody answer(const wire::AdminBody& query, const View&,
                       const registry::CallerRights& rights = registry::CallerRights::everything(),
                       const RequestTable& = complete_requests());

struct Query;
// Replies with the answer, or without any work with `cancelled` if the sender has left.
void respond_to_query(const Query&, const View&, const RequestTable&);

}  // namespace cluster::operators
