#include "client/connection.hpp"

#include <utility>

#include "runtime/net/threads/thread.hpp"

namespace cluster::calls {

Connection::Connection(runtime::Host& outer, ClientOptions options, const MakeBackend& make,
                       bool is_literal)
    : outer_(outer),
      inner_(outer),
      options_(std::move(options)),
      is_literal_(is_literal),
      backend_(make(inner_)) {}

void Connection::close() {
  if (closing_.stop_requested()) return;
  const auto self = shared_from_this();
  if (outer_.is_forked()) return runtime::leave_to_parent(self);
  if (!closing_.request_stop()) return;
  const auto threads = std::move(hold_.threads);
  runtime::run_on_node(outer_, [&] {
    backend_.reset();
    outer_.post([self] {});  // Callbacks that are queued still use `inner_`.
    if (threads_ == 0) return;
    // The threads need the node thread to finish, and a runtime ends its background work first.
    outer_.post_background([self] {
      while (const std::size_t count = self->threads_) self->threads_.wait(count);
    });
  });
}

void Connection::run_on_thread(std::function<Result<void>()> work, Promise<void> promise) {
  const auto done = std::make_shared<Promise<void>>(std::move(promise));
  ++threads_;
  // The captures of `work` are released before its caller continues.
  const auto started = net::start_detached_thread(
      "cluster-client", [self = shared_from_this(), done, body = std::move(work)]() mutable {
        const Result<void> result = std::exchange(body, nullptr)();
        self->outer_.post([done, result] { done->complete(result); });
        --self->threads_;
        self->threads_.notify_all();
      });
  if (started) return;
  --threads_;
  done->complete(started);
}

}  // namespace cluster::calls
