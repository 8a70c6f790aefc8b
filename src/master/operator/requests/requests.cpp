#include "master/operator/requests/requests.hpp"

#include <algorithm>

#include "api/wire/receipt_messages.hpp"
#include "master/operator/access.hpp"
#include "master/operator/features/feature_use.hpp"
#include "master/operator/project_admission.hpp"
#include "master/operator/requests/request_kinds.hpp"
#include "master/operator/requests/request_table.hpp"

namespace cluster::operators {
namespace {

// If this returns false, it has failed the request.
bool has_features_for(const Call& call, const RequestKind& kind) {
  if (call.table.missing.empty()) return true;
  if (kind.missing) return call.has_feature(*kind.missing);
  FeatureSet used;
  for_each_started_job(call.request.body, call.state, call.table, [&](const StartedJob& started) {
    used.merge(features_used_by(started.job, started.settings));
  });
  return std::ranges::all_of(used, [&](FeatureId one) { return call.has_feature(one); });
}

void perform_request(const Call& call) {
  const Request& request = call.request;
  const RequestKind kind = request_kind_of(request.body, call.table);
  if (!has_features_for(call, kind)) return;
  if (auto fits = check_project(request.body, call.state, call.table); !fits)
    return call.reply(wire::Failure{fits.error()});
  const wire::RequestDescriptor descriptor = wire::describe_request(request.body);
  if (!descriptor.effect.is_read_only && call.state.format() < descriptor.format)
    return call.fail(wire::old_format_error());
  if (kind.perform != nullptr) return kind.perform(call);
  if (kind.answer != nullptr) return call.query();
  if (kind.answered_by == AnsweredBy::agent) {
    return call.fail(Errc::invalid_argument, "this is a request for an agent; here is a master");
  }
  call.fail(Errc::protocol, "this is no request that a master answers");
}

}  // namespace

void Requests::on(master::Timestamp at, master::Core& core, const Request& request,
                  const Reply& reply, master::Effects& effects) {
  if (replay(request, request.caller, reply)) return;
  if (const auto* get = request.body.get_if<wire::GetReceipt>())
    return reply(receipts_.look_up(*get, request.caller));
  const auto guard = guard_of(request, state_, table_);
  if (!guard) return reply(wire::Failure{guard.error()});
  const auto call_with = [&](const Reply& respond) {
    return Call{request,  respond,        at,      state_, core,  effects,
                backlog_, secrets_.get(), random_, *guard, table_};
  };
  if (!guard->receipt) return perform_request(call_with(reply));
  const Reply reply_to_all = receipts_.begin(request, *guard->receipt, guard->terms, reply);
  if (!request.guard.is_users_key) return perform_request(call_with(reply_to_all));

  // A change that succeeds at once had nothing to do. It needs a receipt too, or a late repetition
  // would undo what others have changed since.
  const auto immediate = std::make_shared<std::optional<wire::AdminBody>>();
  perform_request(
      call_with([reply_to_all, weak = std::weak_ptr(immediate)](wire::AdminBody response) {
        const auto kept = weak.lock();
        if (!kept || response.is<wire::Failure>()) return reply_to_all(std::move(response));
        *kept = std::move(response);
      }));
  if (*immediate) {
    call_with(reply_to_all)
        .propose(needs_of(request, state_, table_).what + " (no change)", NoChange(),
                 refusal_is_failure, **immediate);
  }
}

bool Requests::replay(const Request& request, const Caller& caller, const Reply& reply) {
  return receipts_.replay(request, caller, reply);
}

void Requests::on_applied(const std::vector<ClusterEvent>& events) {
  backlog_.abandoned.on_applied(events);
  if (backlog_.waiting.empty()) return;
  end_waits(
      [&](const WaitingQuery& one) { return std::ranges::any_of(events, std::cref(one.is_news)); });
}

void Requests::on_time(Time now) {
  end_waits([now](const WaitingQuery& one) { return one.until <= now; });
}

void Requests::end_waits(const std::function<bool(const WaitingQuery&)>& is_due) {
  std::erase_if(backlog_.waiting, [&](WaitingQuery& one) {
    if (!is_due(one)) return false;
    backlog_.queries.push_back({std::move(one.request.body), std::move(one.reply),
                                registry::AccessControl(state_).rights_of(one.request.caller),
                                one.request.cancel});
    return true;
  });
}

Time Requests::deadline() const {
  Time next = backlog_.abandoned.deadline();
  for (const WaitingQuery& one : backlog_.waiting) next = std::min(next, one.until);
  return next;
}

void Requests::stop(const std::optional<Endpoint>& leader) {
  for (const WaitingQuery& one : std::exchange(backlog_.waiting, {})) {
    one.reply(wire::AdminRedirect{leader});
  }
  for (const Query& query : take_queries()) query.reply(wire::AdminRedirect{leader});
}

}  // namespace cluster::operators
