#include "client/tasks/notifier.hpp"

namespace cluster::calls {

Op<void> Notifier::wait(Call call, Duration limit) const {
  const Call until_notified = call.until(stop_.get_token());
  static_cast<void>(co_await until_notified.sleep(limit));
  if (auto ended = call.ended()) co_return *std::move(ended);
  co_return Result<void>();
}

}  // namespace cluster::calls
