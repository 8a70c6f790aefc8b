#include "client/access/host_privileges.hpp"

#include <utility>

#include "api/wire/access_messages.hpp"
#include "api/wire/member_messages.hpp"
#include "client/jobs/waiting.hpp"
#include "client/start.hpp"

namespace cluster::calls {
namespace {

Op<HostPrivilegeReport> get_host_privileges(Call call) {
  auto rows = co_await call.ask<wire::HostPrivilegeRows>(wire::GetHostPrivileges());
  if (!rows) co_return rows.error();
  co_return std::move(rows->report);
}

}  // namespace

Op<PermissionCheck> check_host_right(Call call, AccessObject object) {
  const wire::CheckAccess query{.right = Right::host, .object = object};
  const auto answer = co_await call.ask<wire::AccessAnswer>(query);
  if (!answer) co_return answer.error();
  co_return PermissionCheck{.is_allowed = answer->refusal.empty(),
                            .is_enforced = answer->is_enforced,
                            .reason = answer->refusal};
}

}  // namespace cluster::calls

namespace cluster {

Op<HostPrivilegeReport> Client::AccessApi::host_privileges() const {
  return calls::start(client_, calls::get_host_privileges);
}

}  // namespace cluster
