// Implements the public class `Scheduler`: a driver on the node thread, handlers where the runtime
// delivers, and the calls between them.
#include "cluster/scheduler.hpp"

#include <atomic>
#include <mutex>

#include "api/model/project.hpp"
#include "api/scheduler/client_driver.hpp"
#include "base/reasons/sentences.hpp"
#include "base/task/spec_rules.hpp"

namespace cluster {

namespace {

std::string problem_of_scheduler(const SchedulerOptions& options) {
  if (options.masters.empty()) return "no master is given; name at least one as host:port";
  for (const Endpoint& master : options.masters) {
    if (master.host.empty() || master.port == 0) {
      return "\"" + to_string(master) + "\" is no master's address; it needs a host and a port";
    }
  }
  if (!options.project.empty()) {
    if (auto problem = problem_of_project_name(options.project); !problem.empty()) return problem;
  }
  const auto& [least, most] = options.offer_size;
  if (std::string problem = rules::problem_of_offer_size(least, most); !problem.empty()) {
    return problem;
  }
  return rules::problem_of_framework(options.framework.value(), options.name, options.role,
                                     options.failover_timeout);
}

}  // namespace

struct Scheduler::Impl : std::enable_shared_from_this<Impl> {
  Impl(runtime::Host& h, SchedulerHandlers given, bool acknowledge)
      : host(h), handlers(std::move(given)), acknowledges(acknowledge) {}

  // Node thread only.
  void hear(const scheduler::ClientTell& news) {
    if (const auto* explained = std::get_if<scheduler::TellExplained>(&news)) {
      return explain(with_largest_offer(explained->why));
    }
    if (const auto* offers = std::get_if<scheduler::TellOffers>(&news)) note_largest(*offers);
    if (const auto* ended = std::get_if<scheduler::TellEnded>(&news)) {
      is_ended = true;
      explain(closed());
      return deliver([this, error = ended->error, promises = std::move(leaving)]() mutable {
        is_closed = true;
        for (Promise<void>& promise : promises) {
          promise.complete(error ? Result<void>(*error) : Result<void>());
        }
      });
    }
    deliver([this, news] {
      const std::lock_guard running(handling);
      if (!is_closed) show(news);
    });
  }

  void note_largest(const scheduler::TellOffers& news) {
    for (const SchedulerOffer& offer : news.offers) {
      const bool is_larger = std::pair(offer.resources.cpus(), offer.resources.mem()) >
                             std::pair(largest_offer.cpus(), largest_offer.mem());
      if (is_larger) largest_offer = offer.resources;
    }
  }
  // A framework that refuses every offer may wait for more than any agent has.
  std::string with_largest_offer(std::string why) const {
    if (!reasons::is_about_filtered_offers(why) || largest_offer.empty()) return why;
    return why + "; the largest offer so far had " + largest_offer.to_string();
  }

  void explain(const Result<std::string>& why) {
    for (Promise<std::string>& promise : std::exchange(asking_why, {})) promise.complete(why);
  }
  static Error closed() { return {Errc::closed, "this scheduler has ended"}; }

  template <class F>
  void deliver(F f) {
    host.delivery()->execute([self = shared_from_this(), f = std::move(f)]() mutable { f(); });
  }

  // Runs where the runtime delivers.
  void show(const scheduler::ClientTell& news) {
    if (const auto* offers = std::get_if<scheduler::TellOffers>(&news)) {
      if (handlers.on_offers) handlers.on_offers(*face, offers->offers);
    } else if (const auto* update = std::get_if<scheduler::TellUpdate>(&news)) {
      const TaskStatus& status = update->status;
      if (handlers.on_update) handlers.on_update(*face, status);
      if (acknowledges) call(scheduler::AcknowledgeCall{status.task, status.sequence});
    } else if (const auto* subscribed = std::get_if<scheduler::TellSubscribed>(&news)) {
      if (handlers.on_subscribed) {
        handlers.on_subscribed(*face, subscribed->framework, subscribed->resumed);
      }
    } else if (const auto* lost = std::get_if<scheduler::TellDisconnected>(&news)) {
      if (handlers.on_disconnected) handlers.on_disconnected(*face, lost->why);
    } else if (const auto* rescind = std::get_if<scheduler::TellRescind>(&news)) {
      if (handlers.on_rescind) handlers.on_rescind(*face, rescind->offer);
    } else if (const auto* message = std::get_if<scheduler::TellMessage>(&news)) {
      if (handlers.on_message) handlers.on_message(*face, message->executor, message->data);
    } else if (const auto* refusal = std::get_if<scheduler::TellError>(&news)) {
      if (handlers.on_error) handlers.on_error(*face, refusal->error, refusal->fatal);
    }
  }

  // Any thread may call these.
  void call(scheduler::ClientCall what) {
    host.post([self = shared_from_this(), what = std::move(what)]() mutable {
      if (self->driver) self->driver->call(std::move(what));
    });
  }

  Op<void> leave(scheduler::ClientCall how, Result<void> when_ended) {
    if (host.is_forked()) return Op<void>::ready(runtime::forked_error());
    Promise<void> promise(host.delivery());
    Op<void> op = promise.op();
    host.post([self = shared_from_this(), how = std::move(how), when_ended = std::move(when_ended),
               promise = std::move(promise)]() mutable {
      if (!self->driver || self->is_ended) return promise.complete(std::move(when_ended));
      self->leaving.push_back(std::move(promise));
      self->driver->call(std::move(how));
    });
    return op;
  }

  runtime::Host& host;
  runtime::HostHold hold = host.hold();
  const SchedulerHandlers handlers;
  const bool acknowledges;
  Scheduler* face = nullptr;

  // Held while a handler runs, so that the destructor can wait for it.
  std::mutex handling;
  std::atomic<bool> is_closed = false;  // No handler may start any more.

  // These are used only on the node thread.
  std::unique_ptr<scheduler::ClientDriver> driver;
  std::vector<Promise<void>> leaving;
  std::vector<Promise<std::string>> asking_why;
  Resources largest_offer;
  bool is_ended = false;
};

Result<std::unique_ptr<Scheduler>> Scheduler::start(Runtime& runtime, SchedulerOptions options,
                                                    SchedulerHandlers handlers) {
  if (runtime.host().is_forked()) return runtime::forked_error();
  if (std::string problem = problem_of_scheduler(options); !problem.empty()) {
    return Error{Errc::invalid_argument, std::move(problem)};
  }
  runtime::Host& host = runtime.host();
  auto impl = std::make_shared<Impl>(host, std::move(handlers), options.acknowledge_automatically);
  std::unique_ptr<Scheduler> face(new Scheduler(impl));
  impl->face = face.get();
  host.post([impl, options = std::move(options)]() mutable {
    if (impl->is_closed) return;
    impl->driver = std::make_unique<scheduler::ClientDriver>(
        impl->host, std::move(options), impl->host.logger().with_part("scheduler"),
        [raw = impl.get()](const scheduler::ClientTell& news) { raw->hear(news); });
  });
  return face;
}

Scheduler::Scheduler(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}

Scheduler::~Scheduler() {
  if (impl_->host.is_forked()) {
    runtime::leave_to_parent(std::move(impl_));
    return;
  }
  const auto threads = std::move(impl_->hold.threads);
  impl_->is_closed = true;
  runtime::run_on_node(impl_->host, [impl = impl_.get()] {
    impl->driver.reset();
    impl->leaving.clear();
    impl->explain(Impl::closed());
  });
  // Waits for a running handler, unless this call comes from that handler.
  if (!impl_->host.delivery()->is_current()) const std::lock_guard running(impl_->handling);
}

void Scheduler::accept(std::vector<OfferId> offers, std::vector<TaskSpec> tasks, Duration refuse) {
  impl_->call(scheduler::AcceptCall{std::move(offers), std::move(tasks), refuse});
}

void Scheduler::decline(std::vector<OfferId> offers, Duration refuse) {
  impl_->call(scheduler::DeclineCall{std::move(offers), refuse});
}

void Scheduler::suppress() { impl_->call(scheduler::SuppressCall{}); }

void Scheduler::revive() { impl_->call(scheduler::ReviveCall{}); }

void Scheduler::kill(TaskId task) { impl_->call(scheduler::KillCall{std::move(task)}); }

void Scheduler::reconcile(std::vector<TaskId> tasks) {
  impl_->call(scheduler::ReconcileCall{std::move(tasks)});
}

void Scheduler::acknowledge(const TaskStatus& status) {
  impl_->call(scheduler::AcknowledgeCall{status.task, status.sequence});
}

void Scheduler::send(TaskId executor, Bytes message) {
  impl_->call(scheduler::SendCall{std::move(executor), std::move(message)});
}

Op<std::string> Scheduler::explain() {
  if (impl_->host.is_forked()) return Op<std::string>::ready(runtime::forked_error());
  Promise<std::string> promise(impl_->host.delivery());
  Op<std::string> op = promise.op();
  impl_->host.post([self = impl_, promise = std::move(promise)]() mutable {
    if (!self->driver || self->is_ended) return promise.complete(Impl::closed());
    self->asking_why.push_back(std::move(promise));
    self->driver->call(scheduler::ExplainCall{});
  });
  return op;
}

Op<void> Scheduler::stop() { return impl_->leave(scheduler::StopCall{}, Result<void>()); }

Op<void> Scheduler::teardown() {
  return impl_->leave(scheduler::TeardownCall{},
                      Error{Errc::closed, "this scheduler has ended; nothing was removed"});
}

Metrics Scheduler::metrics() const {
  Metrics metrics;
  runtime::run_on_node(impl_->host, [&] {
    if (impl_->driver) metrics = impl_->driver->metrics();
  });
  return metrics;
}

}  // namespace cluster
