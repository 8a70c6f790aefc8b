#include "node/gateway/agent_access.hpp"

#include <map>
#include <utility>

#include "agentlib/agent_parts.hpp"
#include "agentlib/history/job_owner.hpp"
#include "api/model/caller.hpp"
#include "api/model/job_task_ids.hpp"
#include "base/reasons/sentences.hpp"

namespace cluster::gateway {
namespace {

using AccessVerdict = agentlib::AccessGate::Verdict;

HttpResponse denial_response(const Caller& sender, const AccessVerdict& verdict) {
  const std::string& why = verdict.refusal;
  if (verdict.is_undecided) return refusal(503, why);
  const bool is_identified = sender.token.empty()
                                 ? !sender.name.empty()
                                 : reasons::denial_error(why).reason == reasons::missing_right;
  return is_identified ? refusal(403, why) : authentication_needed(why);
}

wire::AccessQuery visibility_query(const Caller& sender, const TaskKey& task) {
  wire::AccessQuery query = access_to(sender, Right::view, task);
  query.is_filter = true;
  return query;
}

}  // namespace

HttpResponse authentication_needed(std::string why) {
  HttpResponse response = refusal(401, std::move(why));
  response.headers.emplace_back("WWW-Authenticate", "Basic realm=\"cluster\"");
  return response;
}

wire::AccessQuery access_to(const Caller& sender, Right right, const TaskKey& task) {
  return {.right = right, .caller = sender, .framework = task.framework, .task = task.task};
}

AgentAccess::AgentAccess(Agent& agent)
    : host_(AgentParts::host(agent)),
      gate_(AgentParts::gate(agent)),
      directory_(AgentParts::directory(agent)),
      streams_(host_) {}

void AgentAccess::require(const wire::AccessQuery& query, const Reply& reply,
                          OnAdmitted on_admitted) {
  if (query.caller.name == anonymous_peer && query.caller.token.empty()) {
    return reply->respond(
        authentication_needed("Show a certificate, or send a token from `cluster tokens make` as "
                              "'Authorization: Bearer TOKEN'"));
  }
  gate_.check(query, lifeline_.guard([this, query, reply,
                                      then = std::move(on_admitted)](const AccessVerdict& verdict) {
    if (!verdict.is_allowed()) return reply->respond(denial_response(query.caller, verdict));
    then(guard_output(query, reply));
  }));
}

void AgentAccess::require_task(const wire::AccessQuery& query, std::string missing,
                               const Reply& reply, OnAdmitted on_admitted) {
  const HttpResponse not_found = refusal(404, std::move(missing));
  if (query.framework.empty() || query.task.empty()) return reply->respond(not_found);
  auto on_verdict = [this, query, not_found, reply,
                     then = std::move(on_admitted)](const AccessVerdict& verdict) {
    if (verdict.is_allowed()) return then(guard_output(query, reply));
    const HttpResponse denial = denial_response(query.caller, verdict);
    if (denial.status != 403) return reply->respond(denial);
    gate_.check(visibility_query(query.caller, {query.framework, query.task}),
                [denial, not_found, reply](const AccessVerdict& visible) {
                  reply->respond(visible.is_allowed() ? denial : not_found);
                });
  };
  gate_.check(query, lifeline_.guard(std::move(on_verdict)));
}

// While no master answers, the stream stays open, so that a failover kills no shell.
void AgentAccess::end_on_refusal(const wire::AccessQuery& query, std::weak_ptr<void> stream,
                                 std::function<void()> end) {
  auto on_verdict = lifeline_.guard([close = std::move(end)](const AccessVerdict& verdict) {
    if (!verdict.is_allowed() && !verdict.is_undecided) close();
  });
  streams_.add(std::move(stream), [this, query, on_verdict] { gate_.check(query, on_verdict); });
}

void AgentAccess::select_visible(const Caller& sender, std::set<TaskKey> tasks, const Reply& reply,
                                 OnVisible on_visible) {
  auto select = lifeline_.guard([this, reply, on_visible](const std::vector<TaskGroup>& groups) {
    select_groups(groups, reply, on_visible);
  });
  // One query is enough for a caller who has the permission for the whole cluster.
  auto on_verdict = [this, sender, select, all = std::move(tasks),
                     then = std::move(on_visible)](const AccessVerdict& verdict) {
    if (verdict.is_allowed()) return then(all);
    host_.post_disk([&host = host_, directory = directory_, sender, select, all] {
      host.post([next = select, groups = group_tasks(directory, sender, all)]() mutable {
        next(groups);
      });
    });
  };
  gate_.check(visibility_query(sender, {}), lifeline_.guard(std::move(on_verdict)));
}

// It reads the roles that are stored with the sandboxes, because the masters may have forgotten a
// job.
std::vector<AgentAccess::TaskGroup> AgentAccess::group_tasks(const std::string& directory,
                                                             const Caller& sender,
                                                             const std::set<TaskKey>& tasks) {
  std::vector<TaskGroup> groups;
  std::map<agentlib::JobOwner, std::size_t> group_of_job;
  for (const TaskKey& task : tasks) {
    wire::AccessQuery query = visibility_query(sender, task);
    if (task.framework == jobs_framework()) query.role = agentlib::stored_job_role(directory, task);
    std::size_t index = groups.size();
    if (!query.role.empty()) {
      query.job = job_of_task_id(task.task.value()).value();
      index = group_of_job.try_emplace({query.job, query.role}, index).first->second;
    }
    if (index == groups.size()) groups.push_back({.query = std::move(query)});
    groups[index].tasks.push_back(task);
  }
  return groups;
}

void AgentAccess::select_groups(const std::vector<TaskGroup>& groups, const Reply& reply,
                                const OnVisible& on_visible) {
  std::vector<wire::AccessQuery> queries;
  queries.reserve(groups.size());
  for (const TaskGroup& group : groups) queries.push_back(group.query);
  auto on_checked = [groups, reply,
                     on_visible](const Result<agentlib::AccessGate::Refusals>& refusals) {
    if (!refusals) return reply->respond(refusal(503, refusals.error().context));
    std::set<TaskKey> visible;
    for (std::size_t i = 0; i < groups.size(); ++i) {
      if ((*refusals)[i].empty()) visible.insert(groups[i].tasks.begin(), groups[i].tasks.end());
    }
    on_visible(visible);
  };
  gate_.check_all(std::move(queries), lifeline_.guard(std::move(on_checked)));
}

AgentAccess::Reply AgentAccess::guard_output(const wire::AccessQuery& query, const Reply& reply) {
  auto add = lifeline_.guard([this, query](const std::weak_ptr<HttpStream>& stream) {
    end_on_refusal(query, stream, [stream] {
      if (const auto open = stream.lock()) open->abort();
    });
  });
  return observe_stream(reply, [&host = host_, add](const auto& stream) {
    host.post([next = add, stream]() mutable { next(stream); });
  });
}

}  // namespace cluster::gateway
