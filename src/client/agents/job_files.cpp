#include "client/agents/job_files.hpp"

#include <utility>

namespace cluster::calls {

Op<wire::JobFileHolders> get_job_files(Call call, std::string agent) {
  const wire::GetJobFiles query{std::move(agent)};
  const auto is_known = co_await masters_know(call, query);
  if (!is_known) co_return is_known.error();
  if (!*is_known) co_return wire::JobFileHolders();
  co_return co_await call.ask<wire::JobFileHolders>(query);
}

}  // namespace cluster::calls
