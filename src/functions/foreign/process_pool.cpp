#include "functions/foreign/process_pool.hpp"

#include <algorithm>
#include <chrono>
#include <span>
#include <utility>

#include "functions/foreign/conversation.hpp"
#include "runtime/net/threads/thread.hpp"

namespace cluster::functions {
namespace {

constexpr std::size_t batch_size_max = 1 << 20;
constexpr std::size_t dedicated_max = 256;
constexpr Duration restart_pause = std::chrono::seconds(5);
constexpr Duration spare_time_max = std::chrono::seconds(30);

std::size_t size_of(const Invocation& call) {
  std::size_t size = 0;
  for (const Input& input : call.order.recipe->inputs) size += input.data.size();
  return size;
}

// These may run again if their process dies for another call.
bool may_share_process(const Invocation& call) {
  const Recipe& recipe = *call.order.recipe;
  return !call.runs_alone && recipe.attempts_max > 1 && recipe.time_limit == Duration() &&
         recipe.slots == 1 && recipe.needs.empty() && call.subject == 0;
}

Error died(const std::string& how) {
  return {Errc::failed, "its worker process has died: " + how, Outcome::maybe};
}

}  // namespace

ProcessPool::ProcessPool(std::shared_ptr<Engine> of, std::shared_ptr<ForeignNames> known,
                         ProcessOptions options)
    : engine(std::move(of)),
      names(std::move(known)),
      host(std::move(options.host)),
      function(std::move(options.function)),
      types(std::move(options.types)),
      are_remote(options.are_remote) {}

Result<void> ProcessPool::open() {
  engine->runner->change([this](Slots& slots) {
    slots.set_waiting_max(std::max(engine->slots, 2U));
    if (are_remote) slots.set_limit(0);
  });
  if (auto started = start_thread([this] { look_after_idle(); }); !started) return started;
  return engine->define(names->signature(function, types, {}), nullptr,
                        [self = shared_from_this()](Call& call, Arguments arguments, void*) {
                          auto& leader = static_cast<Invocation&>(*call.scope());
                          leader.arguments = std::move(arguments);
                          self->run(leader);
                          self->engine->runner->end(leader);
                          return std::nullopt;
                        });
}

void ProcessPool::close() {
  closing_.request_stop();
  std::unique_lock lock(mutex_);
  changed_.wait(lock, [this] { return threads_ == 0; });
  idle_.clear();
}

// The leader runs again in this turn if it is not to blame for its process' end.
void ProcessPool::run(Invocation& leader) {
  for (bool is_open = true; is_open;) {
    leader.set_limit(false);
    const auto process = borrow(leader.token());
    if (!process) return leader.conclude(process.error(), Blame::copy, engine->host.now(), {});
    std::vector<std::shared_ptr<Invocation>> calls{
        std::static_pointer_cast<Invocation>(leader.self())};
    for (auto& job : followers_of(leader))
      calls.push_back(std::static_pointer_cast<Invocation>(job));
    Conversation talk(*this, **process);
    if (leader.order.recipe->time_limit > Duration())
      talk.on_began = [&leader] { leader.set_limit(true); };
    for (const auto& call : calls) talk.add(call, call->arguments);
    std::size_t done = 0, kept = calls.size();
    const Time began = engine->host.now();
    const auto on_results = [&](std::vector<Conversation::Finished> results, std::size_t returned) {
      const bool is_busy = engine->runner->is_busy() || done + results.size() + returned < kept;
      if (const std::lock_guard lock(mutex_); true) {
        for (const auto& one : results)
          mean_times_.add(leader.order.recipe->name, std::min(one.took, engine->window_time));
      }
      for (auto& [result, after, took] : results) {
        if (done > 0) ++engine->counts.ran;
        Invocation& call = *calls[done++];
        call.conclude(std::move(result), Blame::copy, began + after, took);
        if (calls.size() > 1) call.report(is_busy);
      }
      if (returned == 0) return;
      kept -= returned;
      engine->runner->put_back({std::from_range, std::span(calls).subspan(kept, returned)});
    };
    if (talk.run(on_results)) return give_back(*process);
    const auto open = std::span(calls).subspan(done, kept - done);
    const bool is_alone = open.size() == 1 && !open.front()->token().stop_requested();
    const std::string how = end(**process, is_alone);
    is_open = false;
    Jobs suspects;
    for (const auto& call : open) {
      call->runs_alone = true;
      if (!call->token().stop_requested() && how.empty() && call->order.recipe->attempts_max > 1) {
        call->cancel_children();
        call.get() == &leader ? void(is_open = true) : suspects.push_back(call);
        continue;
      }
      call->conclude(died(how.empty() ? "its connection was lost" : how), Blame::process, began,
                     engine->host.now() - began);
      call->report(false);
    }
    engine->runner->put_back(std::move(suspects));
  }
}

Jobs ProcessPool::followers_of(const Invocation& leader) {
  if (!may_share_process(leader)) return {};
  const Recipe& recipe = *leader.order.recipe;
  std::unique_lock lock(mutex_);
  const std::size_t count = mean_times_.calls_in(engine->window_time / 2, recipe.name) / 2;
  lock.unlock();
  std::size_t size = size_of(leader);
  const auto fits = [&](const Job& job) {
    const auto* call = dynamic_cast<const Invocation*>(&job);
    if (call == nullptr || !may_share_process(*call)) return false;
    const Recipe& other = *call->order.recipe;
    // A process maps or caches the large values of all its calls at once.
    const auto has_same_value = [](const Argument& a, const Argument& b) {
      return a.value.large == b.value.large;
    };
    return other.function == recipe.function && other.name == recipe.name &&
           std::ranges::equal(call->arguments, leader.arguments, has_same_value) &&
           (size += size_of(*call)) <= batch_size_max;
  };
  Jobs followers;
  engine->runner->change(
      [&](Slots& slots) { followers = slots.take_followers(leader, count, fits); });
  return followers;
}

Body ProcessPool::method_body() {
  return [self = shared_from_this()](Call& call, Arguments arguments, void* actor) {
    return self->run_method(*call.scope(), std::move(arguments),
                            *static_cast<ForeignActor*>(actor));
  };
}

// A saved actor's state travels with each call. An unsaved one has a process while it has a state.
Result<std::string> ProcessPool::run_method(CallScope& scope, Arguments arguments,
                                            ForeignActor& actor) {
  auto process = actor.attached ? std::static_pointer_cast<WorkerProcess>(actor.attached)
                                : borrow(scope.token());
  if (!process) return process.error();
  WorkerProcess& worker = **process;
  if (!actor.is_saved && !actor.attached) {
    const std::lock_guard lock(mutex_);
    if (dedicated_ == dedicated_max) {
      idle_.push_back(*std::move(process));
      return Error{Errc::overloaded, "a copy has at most 256 unsaved actors in processes"};
    }
    ++dedicated_;
    actor.attached = ProcessRef(&worker, [self = shared_from_this(), kept = *process](auto*) {
      self->end(*kept, false);
      const std::lock_guard later(self->mutex_);
      --self->dedicated_;
    });
  }
  arguments.push_back({.value = {.small = actor.state}});
  Conversation talk(*this, worker);
  talk.add(scope.self(), arguments);
  Result<Payload> result = Payload();
  if (!talk.run([&](auto results, std::size_t) { result = std::move(results.at(0).result); })) {
    const Error why = died(end(worker, true));
    if (!actor.is_saved) scope.lose_state();
    return why;
  }
  if (talk.state) actor.state = *talk.state;
  if (actor.is_saved) give_back(*process);
  if (actor.state.empty()) actor.attached.reset();
  return result ? Result<std::string>(std::string(result->view())) : result.error();
}

Result<ProcessRef> ProcessPool::borrow(const std::stop_token& stop) {
  std::unique_lock lock(mutex_);
  for (;;) {
    if (stop.stop_requested()) return Error{Errc::cancelled, "it was cancelled"};
    if (!idle_.empty()) {
      ProcessRef process = std::move(idle_.back());
      idle_.pop_back();
      lock.unlock();
      if (!process->channel.has_ended()) return process;
      end(*process, false);
      lock.lock();
      continue;
    }
    if (!are_remote && engine->host.now() < failed_until_)
      return Error{Errc::failed, "no worker process starts: " + failure_};
    if (++borrowers_ > coming_ && !are_remote) {
      ++coming_;
      host->start_one();
    }
    const Time before = failed_until_;
    changed_.wait(lock, stop, [&] {
      return !idle_.empty() || failed_until_ != before || (!are_remote && borrowers_ > coming_);
    });
    --borrowers_;
  }
}

void ProcessPool::give_back(ProcessRef process) {
  process->idle_since = engine->host.now();
  const std::lock_guard lock(mutex_);
  idle_.push_back(std::move(process));
  if (borrowers_ > 0) changed_.notify_all();
}

std::string ProcessPool::end(const WorkerProcess& process, bool awaits_cause) {
  process.channel.shut();
  if (are_remote) {
    const std::lock_guard lock(mutex_);
    --ready_;
    engine->runner->change([this](Slots& slots) { slots.set_limit(ready_); });
  }
  Op<Bytes> cause = host->end(process.id);
  return awaits_cause ? text_of(std::move(cause)) : "";
}

Result<void> ProcessPool::add(std::uint64_t id, agentlib::OwnedFile socket,
                              std::uint64_t cache_size) {
  auto process = std::make_shared<WorkerProcess>(
      id, cache_size, ProcessChannel(std::move(socket), engine->space, are_remote));
  return start_thread([this, process] { greet(process); });
}

void ProcessPool::greet(const ProcessRef& process) {
  const std::stop_callback on_close(closing_.get_token(), [&] { process->channel.shut(); });
  const bool is_ready = Conversation(*this, *process).await_ready();
  const std::string how = is_ready ? "" : text_of(host->end(process->id));
  process->idle_since = engine->host.now();
  const std::lock_guard lock(mutex_);
  if (coming_ > 0) --coming_;
  if (is_ready) {
    idle_.push_back(process);
    if (are_remote) engine->runner->change([this](Slots& slots) { slots.set_limit(++ready_); });
  } else {
    failure_ = how;
    failed_until_ = engine->host.now() + restart_pause;
  }
  changed_.notify_all();
}

// Ends the processes that have died or are no longer needed, and lets the others free values.
void ProcessPool::look_after_idle() {
  const std::stop_token stop = closing_.get_token();
  std::unique_lock lock(mutex_);
  while (!changed_.wait_for(lock, stop, std::chrono::seconds(1),
                            [&] { return stop.stop_requested(); })) {
    std::vector<ProcessRef> ended;
    std::size_t spare =
        are_remote ? 0 : idle_.size() - std::min<std::size_t>(idle_.size(), engine->slots);
    std::erase_if(idle_, [&](const ProcessRef& process) {
      process->channel.trim(process->cache_size, false);
      process->channel.flush();
      const bool is_spare = spare > 0 && engine->host.now() > process->idle_since + spare_time_max;
      if (!is_spare && !process->channel.has_ended()) return false;
      spare -= is_spare ? 1 : 0;
      return ended.push_back(process), true;
    });
    lock.unlock();
    for (const ProcessRef& process : ended) end(*process, false);
    lock.lock();
  }
}

Result<void> ProcessPool::start_thread(std::function<void()> body) {
  const std::lock_guard lock(mutex_);
  if (closing_.stop_requested()) return closed_error(Outcome::not_applied);
  auto started = net::start_detached_thread("cluster-workers", [self = shared_from_this(), body] {
    body();
    const std::lock_guard later(self->mutex_);
    --self->threads_;
    self->changed_.notify_all();
  });
  if (started) ++threads_;
  return started;
}

}  // namespace cluster::functions
