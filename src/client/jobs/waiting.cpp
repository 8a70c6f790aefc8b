#include "client/jobs/waiting.hpp"

#include <chrono>

#include "api/wire/member_messages.hpp"

namespace cluster::calls {

Op<void> pause_after(const Call& call, const Error& error) {
  if (error.code != Errc::no_leader && error.code != Errc::overloaded)
    return Op<void>::ready(error);
  return call.sleep(std::chrono::milliseconds(100));
}

Op<void> await_format(Call call, std::uint32_t format) {
  const Time deadline = call.host().now() + call.timeout() / 2;
  for (;;) {
    const auto status = co_await call.ask<wire::MasterStatus>(wire::GetStatus());
    if (!status) co_return status.error();
    if (status->format >= format) co_return Result<void>();
    if (status->format == 0 || call.host().now() >= deadline)
      co_return Error{Errc::unsupported, wire::format_is_too_old};
    const auto slept = co_await call.sleep(std::chrono::milliseconds(200));
    if (!slept) co_return slept;
  }
}

}  // namespace cluster::calls
