#include "master/operator/requests/call.hpp"

#include <algorithm>
#include <utility>

#include "api/model/hidden_values.hpp"
#include "api/model/importance.hpp"
#include "master/operator/features/feature_use.hpp"
#include "master/operator/requests/request_table.hpp"
#include "master/saturating.hpp"
#include "master/state/quota_rules.hpp"
#include "master/state/revisions.hpp"

namespace cluster::operators {

wire::AdminBody refusal_is_invalid(const std::string& why) {
  return failure(Errc::invalid_argument, why);
}
wire::AdminBody refusal_is_failure(const std::string& why) { return failure(Errc::failed, why); }
wire::AdminBody refusal_is_done(const std::string&) { return wire::Done{}; }

void Call::fail(Errc code, std::string why) const { reply(failure(code, std::move(why))); }

void Call::propose(std::string what, ClusterCommand command, OnRefused on_refused,
                   wire::AdminBody done) const {
  if (!has_room()) return;
  if (request.is_dry_run) return reply(std::move(done));
  Audited origin =
      audited(request.who, std::move(what), at.wall, std::move(command), request.caller.from);
  command = guard.attach(origin, done);
  origin.command = nullptr;
  ++*backlog.changes;
  effects.propose(std::move(command),
                  [changes = backlog.changes, reply = reply, on_refused = std::move(on_refused),
                   held = holds, guard = guard, origin = std::move(origin), done = std::move(done)](
                      master::Timestamp, const Result<void>& result, master::Effects& more) {
                    --*changes;
                    for (const registry::ShareHold& one : held) one->release();
                    if (result) return reply(done);
                    if (result.error().outcome == Outcome::maybe)
                      return reply(wire::Failure{result.error()});
                    const std::string& why = result.error().context;
                    if (registry::is_conflict(why)) return reply(failure(Errc::conflict, why));
                    guard.respond_unchanged(origin, on_refused(why), reply, more);
                  });
}

void Call::change_document(std::string document, std::string what,
                           DocumentChange::Make make) const {
  try_change(std::make_shared<DocumentChange>(DocumentChange{.state = state,
                                                             .document = std::move(document),
                                                             .who = request.who,
                                                             .from = request.caller.from,
                                                             .what = std::move(what),
                                                             .make = std::move(make),
                                                             .reply = reply,
                                                             .pending = backlog.changes,
                                                             .shares = backlog.shares,
                                                             .is_dry_run = request.is_dry_run,
                                                             .guard = guard}),
             at, effects);
}

void Call::query() const {
  backlog.queries.push_back({request.body, reply,
                             registry::AccessControl(state).rights_of(request.caller),
                             request.cancel});
}

void Call::query_when(Duration wait, std::function<bool(const ClusterEvent&)> is_news) const {
  wait = std::min(wait, backlog.limits.job_wait_max);
  if (wait <= Duration::zero()) return query();
  if (!has_room()) return;
  backlog.waiting.push_back({.request = request,
                             .reply = reply,
                             .until = master::saturating_add(at.now, wait),
                             .is_news = std::move(is_news)});
}

bool Call::is_valid(std::string problem) const {
  if (problem.empty()) return true;
  fail(Errc::invalid_argument, std::move(problem));
  return false;
}

bool Call::has_room() const {
  if (backlog.pending() >= backlog.limits.pending_max) {
    std::erase_if(backlog.waiting,
                  [](const WaitingQuery& one) { return one.request.cancel.stop_requested(); });
  }
  if (backlog.pending() < backlog.limits.pending_max) return true;
  ++backlog.refused;
  fail(Errc::overloaded, "too many requests wait for an answer; try again later");
  return false;
}

bool Call::has_feature(FeatureId feature) const {
  if (!table.missing.contains(feature)) return true;
  Error error = missing_feature_error("the leading master", feature);
  error.reason.values["in_use"] = features_in_use(state).contains(feature) ? "true" : "false";
  fail(std::move(error));
  return false;
}

bool Call::may_grow(const registry::ClusterSize& growth) const {
  const auto held = registry::hold_growth(state, growth, *backlog.shares);
  if (held) holds.insert(holds.end(), held->begin(), held->end());
  if (!held) fail(held.error());
  return held.has_value();
}

bool Call::has_share(const registry::ShareClaim& claim) const {
  const auto held = backlog.shares->take(state, claim);
  held ? holds.push_back(*held) : fail(held.error());
  return held.has_value();
}

bool Call::is_allowed(const JobSpec& job) const {
  if (has_hidden_values(job)) {
    fail(Errc::invalid_argument,
         "the job has (hidden) in place of values, because it was read without the right \"exec\"; "
         "write the values, or read it with that right");
    return false;
  }
  std::string problem = problem_of_importance(job, state.roles());
  if (problem.empty()) problem = registry::problem_of_quota(state, job);
  if (problem.empty()) return true;
  fail(registry::role_limit_error(job, std::move(problem)));
  return false;
}

}  // namespace cluster::operators
