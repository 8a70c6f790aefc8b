#include "agentlib/history/history_service.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "agentlib/history/output_search.hpp"
#include "agentlib/model.hpp"
#include "api/model/job_task_ids.hpp"
#include "base/reasons/sentences.hpp"
#include "base/task/setting_checks.hpp"

namespace cluster::agentlib {
namespace {

constexpr std::size_t history_threads_max = 2;
constexpr std::size_t history_queue_max = 256;
// It counts from the arrival of a request, so that queued ones are answered in time, too.
constexpr std::chrono::milliseconds search_time_max{1500};

wire::AccessQuery access_to(const wire::LoggedTask& task, bool is_filter) {
  wire::AccessQuery object;
  object.framework = task.framework;
  object.task = task.task;
  object.is_filter = is_filter;
  if (task.framework == jobs_framework()) {
    object.job = job_of_task_id(task.task.value()).value();
    object.role = task.role;
  }
  return object;
}

std::string problem_of_search(const wire::SearchLogs& request) {
  if (request.cursors.size() > wire::log_cursors_max) return "a search has too many cursors";
  if (request.tail > wire::log_tail_max) return "a search has too long a tail";
  if (!request.container.empty() && !rules::is_container_name(request.container))
    return "a container's name is of a-z, 0-9 and -";
  for (const wire::LogCursor& cursor : request.cursors) {
    const wire::LoggedTask& task = cursor.source;
    if (!is_safe({task.framework, task.task})) return "a search names an invalid task";
    if (!task.role.empty() && task.role != "*" && !rules::problem_of_role(task.role).empty())
      return "a search names an invalid role";
  }
  return {};
}

}  // namespace

HistoryService::HistoryService(runtime::Host& host, AccessGate& gate, TaskMonitor& monitor,
                               std::string agent_directory,
                               std::function<bool(const TaskKey&)> is_open)
    : host_(host),
      gate_(gate),
      directory_(std::move(agent_directory)),
      is_open_(std::move(is_open)),
      recorder_(host, monitor, directory_) {}

bool HistoryService::serves(const wire::AdminBody& request) {
  return request.is<wire::GetUsageHistory, wire::ListLoggedTasks, wire::SearchLogs>();
}

void HistoryService::serve(const Caller& caller, const wire::AdminBody& request, Answer answer) {
  const Right right = request.is<wire::GetUsageHistory>() ? Right::view : Right::output;
  const auto query =
      std::make_shared<const Query>(Query{caller, right, request, std::move(answer)});
  // A caller who has this permission for nothing causes no work.
  wire::AccessQuery anything;
  anything.job = wire::any_job;
  check(query, {anything}, [this, query](const Refusals& refusals) {
    if (!refusals.front().empty()) return query->answer(reasons::denial_error(refusals.front()));
    if (query->request.is<wire::SearchLogs>()) return search(query);
    if (query->request.is<wire::ListLoggedTasks>()) return list_tasks(query);
    recorder_.refresh([this, query] { read_usage(query); });
  });
}

void HistoryService::read_usage(const SharedQuery& query) {
  run(query, [this, query]() -> Continuation {
    std::set<JobOwner> seen;
    auto rows = recorder_.file().query(query->request.get<wire::GetUsageHistory>(),
                                       [&](const JobOwner& owner) {
                                         seen.insert(owner);
                                         return true;
                                       });
    return [this, query, owners = std::vector(seen.begin(), seen.end()), all = std::move(rows)] {
      filter_usage(query, owners, all);
    };
  });
}

// Reading the file again takes less memory than keeping the steps of each job.
void HistoryService::filter_usage(const SharedQuery& query, const std::vector<JobOwner>& owners,
                                  const wire::UsageHistoryRows& unfiltered) {
  std::vector<wire::AccessQuery> objects;
  for (const JobOwner& owner : owners) {
    wire::AccessQuery& object = objects.emplace_back();
    object.job = owner.job;
    object.role = owner.role;
    object.is_filter = true;
  }
  check(query, std::move(objects), [this, query, owners, unfiltered](const Refusals& refusals) {
    std::set<JobOwner> visible;
    for (std::size_t i = 0; i < owners.size(); ++i) {
      if (refusals[i].empty()) visible.insert(owners[i]);
    }
    if (visible.size() == owners.size()) return query->answer(wire::AdminBody(unfiltered));
    run(query, [this, query, visible]() -> Continuation {
      const auto is_visible = [&](const JobOwner& owner) { return visible.contains(owner); };
      return [query, rows = recorder_.file().query(query->request.get<wire::GetUsageHistory>(),
                                                   is_visible)] {
        query->answer(wire::AdminBody(rows));
      };
    });
  });
}

void HistoryService::list_tasks(const SharedQuery& query) {
  run(query, [this, query]() -> Continuation {
    return [this, query,
            tasks = list_logged_tasks(directory_, query->request.get<wire::ListLoggedTasks>())] {
      filter_tasks(query, tasks);
    };
  });
}

void HistoryService::filter_tasks(const SharedQuery& query,
                                  const std::vector<wire::LoggedTask>& tasks) {
  std::vector<wire::AccessQuery> objects;
  for (const wire::LoggedTask& task : tasks) objects.push_back(access_to(task, true));
  check(query, std::move(objects), [query, tasks](const Refusals& refusals) {
    wire::LoggedTasks visible;
    for (std::size_t i = 0; i < tasks.size(); ++i) {
      if (refusals[i].empty()) visible.rows.push_back(tasks[i]);
    }
    query->answer(wire::AdminBody(std::move(visible)));
  });
}

void HistoryService::search(const SharedQuery& query) {
  const auto& request = query->request.get<wire::SearchLogs>();
  if (std::string problem = problem_of_search(request); !problem.empty()) {
    return query->answer(Error{Errc::invalid_argument, std::move(problem)});
  }
  std::vector<wire::AccessQuery> objects;
  for (const wire::LogCursor& cursor : request.cursors)
    objects.push_back(access_to(cursor.source, false));
  const auto deadline = std::chrono::steady_clock::now() + search_time_max;
  check(query, std::move(objects), [this, query, &request, deadline](const Refusals& refusals) {
    std::vector<wire::LogMatches> rows;
    for (std::size_t i = 0; i < refusals.size(); ++i) {
      // This is checked before the file is read: a task that had ended by then wrote nothing more.
      const wire::LoggedTask& task = request.cursors[i].source;
      rows.push_back({.is_open = is_open_({task.framework, task.task}),
                      .is_refused = !refusals[i].empty(),
                      .problem = refusals[i]});
    }
    run(query, [this, query, &request, deadline, rows]() -> Continuation {
      return [query, found = search_outputs(directory_, request, rows, deadline)] {
        query->answer(found ? Result<wire::AdminBody>(*found) : found.error());
      };
    });
  });
}

void HistoryService::check(const SharedQuery& query, std::vector<wire::AccessQuery> objects,
                           std::function<void(const Refusals&)> on_checked) {
  // A job and its role decide the verdict, so the leader is asked once for all tasks of an array.
  std::vector<wire::AccessQuery> distinct;
  std::map<JobOwner, std::size_t> asked;
  std::vector<std::size_t> indexes;
  for (wire::AccessQuery& object : objects) {
    std::size_t index = distinct.size();
    if (!object.job.empty() && !object.role.empty())
      index = asked.try_emplace({object.job, object.role}, index).first->second;
    indexes.push_back(index);
    if (index < distinct.size()) continue;
    object.caller = query->caller;
    object.right = query->right;
    distinct.push_back(std::move(object));
  }
  gate_.check_all(std::move(distinct),
                  lifeline_.guard([query, on_checked, indexes](const Result<Refusals>& verdicts) {
                    if (!verdicts) return query->answer(verdicts.error());
                    Refusals refusals;
                    for (const std::size_t index : indexes) refusals.push_back((*verdicts)[index]);
                    on_checked(refusals);
                  }));
}

void HistoryService::run(const SharedQuery& query, std::function<Continuation()> work) {
  if (queue_.size() >= history_queue_max)
    return query->answer(Error{Errc::overloaded, "this agent has too many queries; try again"});
  queue_.push_back(std::move(work));
  run_next();
}

void HistoryService::run_next() {
  if (queue_.empty() || running_ == history_threads_max) return;
  ++running_;
  auto done = lifeline_.guard([this](const Continuation& next) {
    --running_;
    run_next();
    next();
  });
  workers_.start([&host = host_, work = std::move(queue_.front()), done] {
    host.post([report = done, next = work()]() mutable { report(next); });
  });
  queue_.pop_front();
}

}  // namespace cluster::agentlib
