// Calls between copies. The host knows an incoming or an opened call by its id, so a late or
// repeated response cannot reach freed memory. Bytes from the host are copied once; events point
// into the library's own buffers.
#include <functional>
#include <stop_token>
#include <utility>

#include "bindings/c/handles.hpp"
#include "bindings/c/open_calls.hpp"
#include "bindings/c/work.hpp"

using namespace cluster;
using namespace cluster::c;

namespace {

Pending incoming_call_event(std::uint64_t tag, std::uint64_t id, const IncomingCall& call) {
  struct Kept {
    IncomingCall call;  // Owns the bytes to which `row` points.
    cluster_incoming_call row;
  };
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(call.nested().timeout);
  auto kept = std::make_shared<Kept>(call, cluster_incoming_call{.id = id,
                                                                 .body = slice(call.body().view()),
                                                                 .caller = call.caller().c_str(),
                                                                 .key = slice(call.key()),
                                                                 .token = call.token().value(),
                                                                 .piece = call.piece(),
                                                                 .reserved = 0,
                                                                 .timeout_ms = left.count()});
  Pending pending = event_of(tag, CLUSTER_EVENT_CALL, id);
  set_item(pending, kept, kept->row);
  return pending;
}

// None marks the end of a stream.
Pending call_bytes_event(std::uint64_t tag, std::optional<Bytes> bytes) {
  Pending pending = event_of(tag, CLUSTER_EVENT_DONE);
  if (!bytes) pending.event.flags = CLUSTER_FLAG_ENDED;
  set_bytes(pending, std::move(bytes).value_or(Bytes()));
  return pending;
}

Error unknown_call(std::uint64_t id) {
  return {Errc::closed, "call " + std::to_string(id) + " has ended, or is of another kind or work"};
}

Error work_is_closing() { return {Errc::closed, "the called copy is closing"}; }

}  // namespace

class cluster::c::WorkCalls {
 public:
  explicit WorkCalls(std::shared_ptr<Queue> queue) : queue_(std::move(queue)) {}

  const std::shared_ptr<OpenCalls>& by_tag() const { return by_tag_; }

  Op<Bytes> hand_to_host(std::uint64_t tag, const IncomingCall& call) {
    const auto incoming = std::make_shared<Incoming>(call);
    auto response = incoming->response.op();
    std::unique_lock lock(mutex_);
    if (is_closed_) return Op<Bytes>::ready(work_is_closing());
    const std::uint64_t id = next_++;
    incoming_.emplace(id, incoming);
    lock.unlock();
    queue_->push(incoming_call_event(tag, id, call));
    incoming->on_cancel.emplace(call.cancel(), [queue = queue_, tag, id] {
      queue->push(event_of(tag, CLUSTER_EVENT_CALL_CANCELLED, id));
    });
    return response;
  }

  void respond(std::uint64_t id, Result<Bytes> result) {
    std::unique_lock lock(mutex_);
    const auto held = incoming_.extract(id);
    lock.unlock();
    if (held) held.mapped()->response.complete(std::move(result));
  }

  void end_incoming() {
    std::unique_lock lock(mutex_);
    is_closed_ = true;
    const auto all = std::exchange(incoming_, {});
    lock.unlock();
    for (const auto& [id, incoming] : all) incoming->response.complete(work_is_closing());
  }

  std::uint64_t add_opened(OutgoingCall call, std::stop_source stop) {
    const std::lock_guard lock(mutex_);
    opened_.emplace(next_, std::make_shared<Opened>(std::move(call), std::move(stop)));
    return next_++;
  }

  void close_opened(std::uint64_t id) {
    std::unique_lock lock(mutex_);
    const auto held = opened_.extract(id);
    lock.unlock();
    if (held) held.mapped()->stop.request_stop();
  }

  // Returns what `use(OutgoingCall&)` returns. It runs under the lock, because `response` changes
  // the object.
  template <class Use>
  std::int32_t use_opened(std::uint64_t id, Use use) {
    const std::lock_guard lock(mutex_);
    const auto found = opened_.find(id);
    return found == opened_.end() ? refuse(unknown_call(id)) : use(found->second->call);
  }

  // Returns what `use` returns for the `IncomingCall` or the `OutgoingCall`.
  template <class Use>
  std::int32_t use_streams(std::uint64_t id, Use use) {
    std::unique_lock lock(mutex_);
    const auto incoming = incoming_.contains(id) ? incoming_[id] : nullptr;
    const auto opened = opened_.contains(id) ? opened_[id] : nullptr;
    lock.unlock();
    if (incoming) return use(incoming->call);
    return opened ? use(opened->call) : refuse(unknown_call(id));
  }

 private:
  struct Incoming {
    explicit Incoming(IncomingCall its_call) : call(std::move(its_call)) {}
    const IncomingCall call;
    Promise<Bytes> response;
    std::optional<std::stop_callback<std::function<void()>>> on_cancel;
  };
  struct Opened {
    OutgoingCall call;
    std::stop_source stop;  // The destructor of `call` does not cancel it after `response`.
  };

  const std::shared_ptr<Queue> queue_;
  const std::shared_ptr<OpenCalls> by_tag_ = std::make_shared<OpenCalls>(queue_);
  std::mutex mutex_;  // Guards the members below.
  std::map<std::uint64_t, std::shared_ptr<Incoming>> incoming_;
  std::map<std::uint64_t, std::shared_ptr<Opened>> opened_;
  std::uint64_t next_ = 1;
  bool is_closed_ = false;
};

std::shared_ptr<WorkCalls> cluster::c::make_work_calls(std::shared_ptr<Queue> queue) {
  return std::make_shared<WorkCalls>(std::move(queue));
}

void cluster::c::end_incoming_calls(WorkCalls& calls) { calls.end_incoming(); }

namespace {

struct CallRequest {
  std::optional<WorkKind> kind;  // None: the call goes to the copy named `to`.
  std::string to;                // A copy's name, or a key.
  std::string handler;
  Bytes body;
  Duration timeout;
};

Result<CallRequest> taken_request(const Work& work, const cluster_request* given) {
  auto known = taken(given, cluster_request CLUSTER_REQUEST_INIT, "cluster_request");
  if (!known) return std::move(known).error();
  const bool is_to_owner = known->kind != nullptr;
  if (is_to_owner == (known->member != nullptr) || (!is_to_owner && known->key.size != 0)) {
    return Error{Errc::invalid_argument,
                 "cluster_request needs either `member`, or `kind` and `key`"};
  }
  auto timeout = taken_duration(known->timeout_ms, "cluster_request.timeout_ms");
  if (!timeout) return std::move(timeout).error();
  return CallRequest{.kind = is_to_owner ? std::optional(work.kind(known->kind)) : std::nullopt,
                     .to = is_to_owner ? std::string(view(known->key)) : known->member,
                     .handler = text(known->handler),
                     .body = Bytes(view(known->body)),
                     .timeout = *timeout};
}

template <class T>
std::int32_t answer_call_bytes(const cluster_work& work, std::uint64_t tag, Op<T> op) {
  return answer(work.queue, tag, CLUSTER_EVENT_DONE, std::move(op),
                [tag](T bytes) { return call_bytes_event(tag, std::move(bytes)); });
}

}  // namespace

int32_t cluster_work_serve(cluster_work* work, const char* handler, uint64_t tag) {
  if (auto code = refusal_of(work)) return code;
  const auto served =
      work->work->serve(text(handler), [calls = work->calls, tag](const IncomingCall& call) {
        return calls->hand_to_host(tag, call);
      });
  return served ? CLUSTER_OK : refuse(served.error());
}

int32_t cluster_work_respond(cluster_work* work, uint64_t call, cluster_slice response) {
  if (auto code = refusal_of(work)) return code;
  work->calls->respond(call, Bytes(view(response)));
  return CLUSTER_OK;
}

int32_t cluster_work_fail(cluster_work* work, uint64_t call, int32_t error, const char* why) {
  if (auto code = refusal_of(work)) return code;
  work->calls->respond(call, Error{taken_error(error), text(why)});
  return CLUSTER_OK;
}

int32_t cluster_work_call(cluster_work* work, const cluster_request* given, uint64_t tag) {
  if (auto code = refusal_of(work)) return code;
  auto request = taken_request(*work->work, given);
  if (!request) return refuse(request.error());
  const auto& [kind, to, handler, body, timeout] = *request;
  const CallOptions how{.timeout = timeout, .cancel = work->calls->by_tag()->begin(tag)};
  auto response =
      kind ? kind->call(to, handler, body, how) : work->work->call(to, handler, body, how);
  response.then([calls = work->calls->by_tag(), tag, call = how.cancel](Result<Bytes> result) {
    calls->end(call,
               result ? call_bytes_event(tag, *std::move(result)) : failure(tag, result.error()));
  });
  return CLUSTER_OK;
}

void cluster_work_cancel(cluster_work* work, uint64_t tag) {
  if (is_usable(work)) work->calls->by_tag()->cancel(tag);
}

int32_t cluster_work_open_call(cluster_work* work, const cluster_request* given, uint64_t* call) {
  if (auto code = refusal_of(work)) return code;
  if (call == nullptr) return refuse(Errc::invalid_argument, "`call` is NULL");
  auto request = taken_request(*work->work, given);
  if (!request) return refuse(request.error());
  const auto& [kind, to, handler, body, timeout] = *request;
  std::stop_source stop;
  const CallOptions how{.timeout = timeout, .cancel = stop.get_token()};
  *call = work->calls->add_opened(kind ? kind->open_call(to, handler, body, how)
                                       : work->work->open_call(to, handler, body, how),
                                  std::move(stop));
  return CLUSTER_OK;
}

void cluster_work_close_call(cluster_work* work, uint64_t call) {
  if (is_usable(work)) work->calls->close_opened(call);
}

int32_t cluster_work_write(cluster_work* work, uint64_t call, cluster_slice data, uint64_t tag) {
  if (auto code = refusal_of(work)) return code;
  return work->calls->use_streams(call, [&](auto& streams) {
    return answer_done(work->queue, tag, streams.write(Bytes(view(data))));
  });
}

int32_t cluster_work_read(cluster_work* work, uint64_t call, uint64_t tag) {
  if (auto code = refusal_of(work)) return code;
  return work->calls->use_streams(
      call, [&](auto& streams) { return answer_call_bytes(*work, tag, streams.read()); });
}

int32_t cluster_work_finish(cluster_work* work, uint64_t call) {
  if (auto code = refusal_of(work)) return code;
  return work->calls->use_opened(call, [](OutgoingCall& opened) -> std::int32_t {
    opened.finish();
    return CLUSTER_OK;
  });
}

int32_t cluster_work_response(cluster_work* work, uint64_t call, uint64_t tag) {
  if (auto code = refusal_of(work)) return code;
  return work->calls->use_opened(
      call, [&](OutgoingCall& opened) { return answer_call_bytes(*work, tag, opened.response()); });
}
