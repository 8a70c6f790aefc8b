// The calls for the cluster's limits and the shares of teams.
#include <utility>

#include "api/wire/limit_messages.hpp"
#include "client/start.hpp"

namespace cluster::calls {
namespace {

Op<LimitList> get_limit_list(Call call, LimitListOptions filter) {
  const wire::GetLimits query{std::move(filter.team)};
  co_return co_await call.ask<LimitList>(query);
}

Op<void> send_share_change(Call call, ShareChange change, ChangeOptions options) {
  const wire::SetShares request{std::move(change)};
  co_return co_await call.change<void>(request, options);
}

}  // namespace
}  // namespace cluster::calls

namespace cluster {

Op<LimitList> Client::ProjectApi::limits(LimitListOptions filter) const {
  return calls::start(client_, calls::get_limit_list, std::move(filter));
}

Op<void> Client::ProjectApi::set_shares(ShareChange change, ChangeOptions options) const {
  return calls::start(client_, calls::send_share_change, std::move(change), std::move(options));
}

}  // namespace cluster
