// Lets a worker thread wait for the response to a request.
#pragma once

#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <utility>

#include "api/admin/client.hpp"
#include "api/wire/admin_body.hpp"
#include "cluster/result.hpp"

namespace cluster::agentlib {

class AwaitedResponse {
 public:
  // The function may be called on any thread, also after this object is gone.
  std::function<void(Result<wire::AdminBody>)> receiver() const {
    return [state = state_](Result<wire::AdminBody> body) {
      std::lock_guard lock(state->mutex);
      state->body.emplace(std::move(body));
      state->changed.notify_all();
    };
  }

  // Call it once. A `Failure` is returned as its error.
  template <class Answer>
  Result<Answer> wait(const std::stop_token& cancel) {
    return admin::expect<Answer>(wait_for_any(cancel));
  }
  Result<wire::AdminBody> wait_for_any(const std::stop_token& cancel) {
    std::unique_lock lock(state_->mutex);
    state_->changed.wait(lock, cancel, [this] { return state_->body.has_value(); });
    if (!state_->body) return Error{Errc::cancelled, "it was cancelled"};
    Result<wire::AdminBody> body = *std::move(state_->body);
    if (const auto* failure = body ? body->get_if<wire::Failure>() : nullptr) return failure->error;
    return body;
  }

 private:
  struct State {
    std::mutex mutex;
    std::condition_variable_any changed;
    std::optional<Result<wire::AdminBody>> body;
  };
  std::shared_ptr<State> state_ = std::make_shared<State>();
};

}  // namespace cluster::agentlib
