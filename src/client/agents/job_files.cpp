#include "client/agents/job_files.hpp"

#include <utility>

namespace cluster::calls {

Op<wire::JobFileHolders> get_job_files(Call call, std::string agent) {
  const wire::GetJobFiles query{std::move(agent)};
  co_return co_await call.ask<wire::JobFileHolders>(query);
}

}  // namespace cluster::calls
