// Lets the host start and end the worker processes of `Functions`, and answer their questions.
#include <map>
#include <utility>

#include "bindings/c/functions.hpp"
#include "bindings/c/handles.hpp"

using namespace cluster;
using namespace cluster::c;

class cluster::c::ProcessEvents final : public ProcessHost {
 public:
  ProcessEvents(std::shared_ptr<Queue> queue, std::uint64_t tag)
      : queue_(std::move(queue)), tag_(tag) {}

  void start_one() override { queue_->push(event_of(tag_, CLUSTER_EVENT_PROCESS_WANTED)); }
  Op<Bytes> ask(std::uint64_t process, ByteView question) override {
    return begin(CLUSTER_EVENT_PROCESS_ASKS, process, question);
  }
  Op<Bytes> end(std::uint64_t process) override {
    return begin(CLUSTER_EVENT_PROCESS_ENDS, process, {});
  }

  void answer(std::uint64_t question, ByteView bytes) {
    std::unique_lock lock(mutex_);
    const auto held = open_.extract(question);
    lock.unlock();
    if (held) held.mapped().complete(Bytes(bytes));
  }

  void close() override {
    std::unique_lock lock(mutex_);
    is_closed_ = true;
    const auto dropped = std::exchange(open_, {});
    lock.unlock();
  }

 private:
  Op<Bytes> begin(std::int32_t kind, std::uint64_t process, ByteView bytes) {
    const std::lock_guard lock(mutex_);
    Pending pending = event_of(tag_, kind, ++questions_, process);
    set_bytes(pending, Bytes(bytes));
    queue_->push(std::move(pending));
    return is_closed_ ? Op<Bytes>::ready(Bytes()) : open_[questions_].op();
  }

  const std::shared_ptr<Queue> queue_;
  const std::uint64_t tag_;
  std::mutex mutex_;  // Guards the rest.
  std::map<std::uint64_t, Promise<Bytes>> open_;
  std::uint64_t questions_ = 0;
  bool is_closed_ = false;
};

int32_t cluster_functions_use_processes(cluster_functions* of,
                                        const cluster_processes_options* given) {
  if (auto code = refusal_of(of)) return code;
  const auto known = taken(given, cluster_processes_options CLUSTER_PROCESSES_OPTIONS_INIT,
                           "cluster_processes_options");
  if (!known) return refuse(known.error());
  const std::lock_guard lock(of->mutex);
  const auto events = std::make_shared<ProcessEvents>(
      known->queue != nullptr ? known->queue->queue : of->queue, known->tag);
  const auto used = of->foreign.use_processes(
      {text(known->function), text(known->types), events, known->are_remote != 0});
  if (!used) return refuse(used.error());
  of->process_events = events;
  return CLUSTER_OK;
}

int32_t cluster_functions_add_process(cluster_functions* of, uint64_t process, int socket,
                                      uint64_t cache_size) {
  if (auto code = refusal_of(of)) return code;
  const auto added = of->foreign.add_process(process, socket, cache_size);
  return added ? CLUSTER_OK : refuse(added.error());
}

void cluster_functions_answer(cluster_functions* of, uint64_t question, cluster_slice answer) {
  if (!is_usable(of)) return;
  std::unique_lock lock(of->mutex);
  const auto events = of->process_events;
  lock.unlock();
  if (events) events->answer(question, view(answer));
}
