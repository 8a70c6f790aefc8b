// Turns an `Op` into an Asio operation, for programs that already use standalone Asio 1.22 or
// later.
//
//   cluster::async_wait(log.append(bytes), [](cluster::Result<cluster::Position> at) { ... });
//   auto op = log.append(bytes);
//   auto at = co_await cluster::async_wait(std::move(op), asio::use_awaitable);
//
// The handler runs on its associated executor, which is kept busy until then; it is never called
// inside `async_wait`. This adapter is header-only: the library itself exposes no Asio types.
#pragma once

#include <asio/associated_executor.hpp>
#include <asio/async_result.hpp>
#include <asio/executor_work_guard.hpp>
#include <asio/io_context.hpp>
#include <asio/post.hpp>
#include <memory>
#include <mutex>
#include <type_traits>
#include <utility>

#include "cluster/op.hpp"
#include "cluster/result.hpp"
#include "cluster/runtime.hpp"

namespace cluster {

template <class T, class Token>
auto async_wait(Op<T> op, Token&& token) {
  auto start = [](auto handler, Op<T> waited) {
    auto work = asio::make_work_guard(handler);
    waited.then([handler = std::move(handler), work = std::move(work)](Result<T> result) mutable {
      auto executor = work.get_executor();
      asio::post(executor, [handler = std::move(handler), result = std::move(result)]() mutable {
        std::move(handler)(std::move(result));
      });
      work.reset();
    });
  };
  return asio::async_initiate<Token, void(Result<T>)>(std::move(start), token, std::move(op));
}

namespace cluster_detail {

class AsioExecutor final : public StoppableExecutor {
 public:
  // Tells the executor when its context is destroyed.
  struct Service final : asio::execution_context::service {
    explicit Service(asio::io_context& io)
        : asio::execution_context::service(io), executor(std::make_shared<AsioExecutor>(io)) {}
    void shutdown() override {
      const std::lock_guard lock(executor->mutex_);
      executor->io_ = nullptr;
    }

    inline static asio::execution_context::id id;
    const std::shared_ptr<AsioExecutor> executor;
  };

  explicit AsioExecutor(asio::io_context& io) : io_(&io) {}

  void execute(Callback callback) override {
    const std::lock_guard lock(mutex_);
    if (io_ != nullptr) asio::post(*io_, [run = std::move(callback)]() mutable { run(); });
  }
  bool is_current() const override {
    const std::lock_guard lock(mutex_);
    return io_ != nullptr && io_->get_executor().running_in_this_thread();
  }
  bool is_stopped() const override {
    const std::lock_guard lock(mutex_);
    return io_ == nullptr || io_->stopped();
  }

 private:
  mutable std::mutex mutex_;
  asio::io_context* io_;
};

}  // namespace cluster_detail

// Returns an executor for `deliver_on`, `background_on` or `apply_on`. The context may stop or be
// destroyed before the runtime. For `deliver_on`, only one thread may run it.
inline std::shared_ptr<Executor> asio_executor(asio::io_context& io) {
  return asio::use_service<cluster_detail::AsioExecutor::Service>(io).executor;
}

}  // namespace cluster
