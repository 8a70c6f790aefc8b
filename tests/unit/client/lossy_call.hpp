// Loses the requests or responses of one call.
#pragma once

#include <atomic>
#include <random>
#include <stop_token>
#include <utility>

#include "api/wire/admin_messages.hpp"
#include "tests/unit/client/intercepted_client.hpp"

namespace cluster::test {

struct LossyCall {
  explicit LossyCall(std::mt19937::result_type seed) : random(seed) {}

  Op<wire::AdminBody> send(admin::Envelope request, calls::Backend& network) {
    if (random() % (wire::is_read_only(request.body) ? 30 : 4) != 0)
      return network.send(std::move(request));
    ++losses;
    const Error error{random() % 2 == 0 ? Errc::cancelled : Errc::no_leader, "lost",
                      Outcome::maybe};
    Promise<wire::AdminBody> promise;
    auto op = promise.op();
    auto sent =
        random() % 2 == 0 ? network.send(std::move(request)) : Op<wire::AdminBody>::ready(error);
    std::move(sent).then(
        [error, source = stop, done = std::move(promise)](const Result<wire::AdminBody>&) mutable {
          if (error.code == Errc::cancelled) source.request_stop();
          done.complete(error);
        });
    return op;
  }

  std::mt19937 random;
  std::stop_source stop;
  std::atomic<int> losses = 0;
};

}  // namespace cluster::test
