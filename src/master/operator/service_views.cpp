// The part of `Service` that takes views for queries and readers, and passes them to the query
// thread. A view has only those costly parts that its batch needs.
#include <algorithm>
#include <utility>

#include "api/wire/access_messages.hpp"
#include "api/wire/event_messages.hpp"
#include "api/wire/project_messages.hpp"
#include "api/wire/schedule_messages.hpp"
#include "api/wire/search_messages.hpp"
#include "api/wire/team_messages.hpp"
#include "master/operator/queries/tasks_of_view.hpp"
#include "master/operator/queries/waiting_list.hpp"
#include "master/operator/requests/requests.hpp"
#include "master/operator/service.hpp"

namespace cluster::operators {
namespace {

// Returns the services whose instances must be counted.
std::vector<std::string> services_in(const std::vector<Query>& queries, ViewDetail detail,
                                     const ClusterState& state) {
  if (detail != ViewDetail::basic) return documents::services.keys(state);
  std::vector<std::string> names;
  for (const Query& query : queries) {
    const auto* get = query.body.get_if<wire::GetServices>();
    if (get == nullptr) continue;
    if (!get->name.empty()) {
      names.push_back(get->name);
      continue;
    }
    const std::string prefix = id_prefix_of_project(get->project);
    if (prefix.empty()) return documents::services.keys(state);
    for (const auto& service : documents::services.all(state, prefix))
      names.emplace_back(service.key());
  }
  return names;
}

// True if the answer does without `View::live`, which visits every agent.
bool reads_only_state(const Query& query) {
  if (const auto* get = query.body.get_if<wire::GetServices>()) return !get->volumes;
  return query.body.is<wire::SearchJobs, wire::GetJobs, wire::GetJob, wire::GetProjects,
                       wire::GetTeams, wire::GetSchedules, wire::GetSecrets, wire::GetAccess,
                       wire::GetAudit, wire::GetBookings, wire::GetEventHistory>();
}

}  // namespace

// The queries and readers that share one view.
struct Service::Batch {
  // Runs on the query thread.
  void respond(View view, const RequestTable& table) {
    if (waiting) {
      view.waiting = std::move(waiting->rows);
      if (waiting->submissions.empty()) waiting->submissions = submissions_of_waiting(view);
      if (is_waiting_older) drop_outdated_waiting(view, waiting->submissions);
    }
    for (const Query& query : queries) respond_to_query(query, view, table);
    for (const auto& reader : readers) reader(&view);
    if (waiting) waiting->rows = std::move(view.waiting);
  }

  std::vector<Query> queries;
  std::vector<std::function<void(const View*)>> readers;
  ViewDetail detail = ViewDetail::basic;
  std::shared_ptr<WaitingList> waiting;   // Null: nobody asks about tasks.
  std::shared_ptr<WaitingList> replaced;  // The query thread frees it.
  WaitingStep step;                       // None: `waiting` needs no work.
  bool is_waiting_older = false;          // The state may have changed since its first row.
};

void Service::answer_queries() {
  set_alarm();
  if (is_answering_ || !requests_ || !has_readers()) return;
  parts_.master.act(
      lifeline_.guard([this](master::Timestamp at, master::Core* core, master::Effects&) {
        if (is_answering_ || !core || !requests_ || !has_readers()) return;
        is_answering_ = true;
        continue_batch(take_batch(at.now, *core), at, core);
      }));
}

bool Service::has_readers() const {
  return !readers_.empty() || (requests_ && requests_->has_queries());
}

std::shared_ptr<Service::Batch> Service::take_batch(Time now, const master::Core& core) {
  auto batch = std::make_shared<Batch>();
  batch->queries = requests_->take_queries();
  batch->readers = std::exchange(readers_, {});
  batch->detail = std::exchange(detail_, ViewDetail::basic);
  if (paged_waiting_ && paged_waiting_->has_expired(now)) batch->replaced.swap(paged_waiting_);

  WaitingScope scope = std::exchange(readers_scope_, {});
  scope.has_others = batch->detail == ViewDetail::waiting_tasks;
  WaitingScope continued;
  bool has_pages = false;
  for (const Query& query : batch->queries) {
    if (query.cancel.stop_requested()) continue;
    has_pages = has_pages || query.body.is<wire::SearchTasks>();
    (continues_task_list(query.body) ? continued : scope)
        .add(query.body, query.rights, parts_.registry.state());
  }
  if (scope.empty() && continued.empty()) return batch;
  // Every first page replaces that list, so it is not older than the search.
  if (scope.empty() && paged_waiting_ && paged_waiting_->covers(continued)) {
    batch->waiting = paged_waiting_;
    batch->is_waiting_older = true;
    return batch;
  }
  scope.names.merge(continued.names);
  scope.has_others = scope.has_others || continued.has_others;
  batch->waiting = std::make_shared<WaitingList>(WaitingList{.scope = scope, .begun_at = now});
  if (parts_.waiting_tasks) batch->step = parts_.waiting_tasks(core, scope);
  if (has_pages && scope.has_others) {
    if (paged_waiting_) batch->replaced.swap(paged_waiting_);
    paged_waiting_ = batch->waiting;
  }
  return batch;
}

void Service::continue_batch(std::shared_ptr<Batch> batch, master::Timestamp at,
                             master::Core* core) {
  if (core == nullptr || !requests_) {
    is_answering_ = false;
    paged_waiting_.reset();
    for (const Query& query : batch->queries)
      query.reply(wire::AdminRedirect{parts_.master.leader()});
    for (const auto& reader : batch->readers) reader(nullptr);
    return;
  }
  if (batch->step && !batch->step(batch->waiting->rows)) {
    batch->is_waiting_older = true;
    return host_.post(lifeline_.guard([this, batch] {
      parts_.master.act(lifeline_.guard(
          [this, batch](master::Timestamp later, master::Core* present, master::Effects&) {
            continue_batch(batch, later, present);
          }));
    }));
  }
  View view = view_for(*batch, at, *core);
  auto done = lifeline_.guard([this] {
    is_answering_ = false;
    answer_queries();
  });
  thread_.run([&host = host_, &table = table_, batch = std::move(batch), view = std::move(view),
               done = std::move(done)]() mutable {
    // These free much memory, for which the node thread need not wait.
    batch->respond(std::exchange(view, View()), table);
    *batch = Batch();
    host.post(std::move(done));
  });
}

View Service::view_for(const Batch& batch, master::Timestamp at, master::Core& core) const {
  View view{.state = parts_.registry.view(), .live = {.at = at.wall}};
  if (!batch.readers.empty() || !std::ranges::all_of(batch.queries, reads_only_state))
    view.live = core.view(at);
  view.has_only_named_waiting = !batch.waiting || !batch.waiting->scope.has_others;
  if (parts_.count_service) {
    for (const auto& service : services_in(batch.queries, batch.detail, parts_.registry.state()))
      view.services.emplace_hint(view.services.end(), service, parts_.count_service(service));
  }
  if (!batch.readers.empty() || batch.waiting) {
    for (const auto& [id, offer] : core.outstanding_offers().all()) view.offers.push_back(offer);
  }
  return view;
}

}  // namespace cluster::operators
