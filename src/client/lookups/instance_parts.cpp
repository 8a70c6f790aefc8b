#include "client/lookups/instance_parts.hpp"

#include "api/wire/member_messages.hpp"
#include "api/wire/search_messages.hpp"

namespace cluster::calls {

Op<std::uint32_t> count_instance_parts(Call call, std::uint32_t tasks_per_part) {
  const auto status = co_await call.ask<wire::MasterStatus>(wire::GetStatus());
  if (!status) co_return status.error();
  co_return status->tasks / tasks_per_part;
}

}  // namespace cluster::calls
