#include "functions/engine.hpp"

#include <algorithm>
#include <chrono>
#include <ranges>
#include <thread>
#include <utility>

#include "functions/borrower.hpp"
#include "functions/parts.hpp"
#include "registry/registry_access.hpp"
#include "registry/work/calls/exchange.hpp"
#include "registry/work/keeper.hpp"

namespace cluster::functions {
namespace {

constexpr std::size_t function_name_max = 256;
constexpr Duration simulated_turn = std::chrono::milliseconds(1);

WorkKeeper& keeper_of(const Work& work) { return *WorkAccess::keeper(work); }

bool is_simulated(runtime::Host& host) { return host.disks() != nullptr; }

std::string directory_of(const std::optional<Work>& work, runtime::Host& host) {
  const work::CallPort* port = work ? keeper_of(*work).exchange().port() : nullptr;
  return port == nullptr || is_simulated(host) ? "" : port->directory();
}

const work::OwnAgent* agent_of(const std::optional<Work>& work) {
  const work::CallPort* port = work ? keeper_of(*work).exchange().port() : nullptr;
  return port != nullptr && port->agent() ? &*port->agent() : nullptr;
}

std::uint32_t default_slots(const work::OwnAgent* agent, runtime::Host& host) {
  if (agent != nullptr && agent->refusal.empty()) return agent->cpus;
  return is_simulated(host) ? 2 : std::max(std::thread::hardware_concurrency(), 1U);
}

}  // namespace

Error closed_error(Outcome outcome) {
  return {Errc::closed, "the `Functions` object was destroyed", outcome};
}

runtime::Host& host_of(const Work& work) {
  return RegistryAccess::host(*keeper_of(work).registry());
}

Result<void> Catalog::add(SignatureRef signature, FunctionAddress address, Body body) {
  if (signature->name.empty() || signature->name.size() > function_name_max)
    return Error{Errc::invalid_argument, "a function's name must have 1 to 256 bytes"};
  const std::lock_guard lock(mutex_);
  if (!names_.emplace(signature->name, signature).second)
    return Error{Errc::already_exists, "this copy already defines \"" + signature->name + "\""};
  bodies_.emplace(signature->id, std::make_shared<const Body>(std::move(body)));
  if (address != nullptr) addresses_.emplace(address, std::move(signature));
  return {};
}

SignatureRef Catalog::signature_at(FunctionAddress address) const {
  const std::lock_guard lock(mutex_);
  const auto found = addresses_.find(address);
  return found == addresses_.end() ? nullptr : found->second;
}

std::shared_ptr<const Body> Catalog::body_of(std::uint64_t function) const {
  const std::lock_guard lock(mutex_);
  const auto found = bodies_.find(function);
  return found == bodies_.end() ? nullptr : found->second;
}

std::vector<std::uint64_t> Catalog::functions() const {
  const std::lock_guard lock(mutex_);
  return {std::from_range, std::views::keys(bodies_)};
}

// The functions may hold futures, and so this object.
void Catalog::clear() {
  std::unique_lock lock(mutex_);
  const auto bodies = std::exchange(bodies_, {});
  lock.unlock();
}

Engine::Engine(runtime::Host& on, std::optional<Work> joined, FunctionOptions options)
    : work(std::move(joined)),
      registry(work ? keeper_of(*work).registry() : nullptr),
      host(on),
      host_memory(host.hold().memory),
      delivery(host.delivery()),
      work_options(work ? keeper_of(*work).options() : WorkOptions{.member = "this program"}),
      copy(host.random_seed() | 1),
      slots(options.slots.value_or(default_slots(agent_of(work), host))),
      resources(std::move(options.resources)),
      space(std::make_shared<ValueSpace>(
          directory_of(work, host), options.memory_max,
          is_simulated(host) ? 0 : ValueSpace::share_of_descriptors(), copy)),
      loop(std::make_shared<Loop>(host)),
      runner(std::make_shared<Runner>(
          Slots(slots, resources), [own = loop] { own->soon([] {}); }, simulator())),
      window_time(std::chrono::milliseconds(work ? 10 : 200)) {
  if (const auto* agent = agent_of(work); agent != nullptr && !options.slots)
    borrower = Borrower::open(*this, *agent);
}

Engine::~Engine() = default;

// A turn takes some time, so that calls queue as they do on real threads.
std::function<void()> Engine::simulator() {
  if (!is_simulated(host)) return nullptr;
  return [this] {
    loop->soon([this] {
      loop->after(simulated_turn,
                  [this] { delivery->execute([own = runner] { own->run_one(); }); });
    });
  };
}

Result<void> Engine::open() {
  parts_ = std::make_unique<Parts>(*this);
  loop->open([this] { parts_->settle(); });
  soon([](Parts& parts) { parts.mesh.announce(); });
  return work ? join() : Result<void>();
}

Result<void> Engine::join() {
  auto opened = serve(link_handler, [](Parts& parts, IncomingCall call, Promise<Bytes> end) {
    parts.mesh.accept(std::move(call), std::move(end));
  });
  if (!opened) return opened;
  opened = serve(value_handler, [](Parts& parts, IncomingCall call, Promise<Bytes> end) {
    parts.held.serve(std::move(call), std::move(end));
  });
  if (!opened) return opened;
  opened = serve(place_handler, [](Parts& parts, IncomingCall call, Promise<Bytes> end) {
    end.complete(parts.held.place_of(call));
  });
  if (!opened) return opened;
  opened = serve(history_handler, [](Parts& parts, IncomingCall, Promise<Bytes> end) {
    end.complete(parts.history.encoded());
  });
  if (!opened) return opened;
  opened = serve(actor_handler, [](Parts& parts, IncomingCall call, Promise<Bytes> end) {
    parts.actor_host.serve(std::move(call), std::move(end));
  });
  if (opened) opened = parts_->keyed_owner.provide();
  if (!opened) return opened;
  const auto leave = [self = shared_from_this()](Duration timeout) {
    Promise<void> left(self->delivery);
    Op<void> op = left.op();
    self->after_submissions([timeout, left = std::move(left)](Parts& parts) mutable {
      parts.leave(timeout, std::move(left));
    });
    return op;
  };
  const auto on_rows = [self = shared_from_this()] {
    self->soon([](Parts& parts) { parts.on_rows(); });
  };
  const auto on_closed = [self = shared_from_this()](const Error& why) {
    self->soon([why](Parts& parts) { parts.on_closed(why); });
  };
  keeper_of(*work).extend({on_rows, on_closed, leave});
  return {};
}

Result<void> Engine::serve(const std::string& name,
                           void (*take)(Parts&, IncomingCall, Promise<Bytes>)) {
  return work->serve(name, [self = shared_from_this(), take](IncomingCall call) {
    Promise<Bytes> end;
    Op<Bytes> op = end.op();
    self->soon([take, call = std::move(call), end = std::move(end)](Parts& parts) mutable {
      take(parts, std::move(call), std::move(end));
    });
    return op;
  });
}

void Engine::stop(const std::function<void()>& unblock) {
  if (is_closed_.exchange(true)) return;
  loop->close([this] { parts_.reset(); });
  if (borrower) borrower->stop();
  if (unblock) unblock();
  runner->stop();
  catalog.clear();
}

void Engine::close() {
  stop();
  work.reset();
}

Result<void> Engine::define(SignatureRef signature, FunctionAddress address, Body body) {
  if (auto why = refusal()) return *std::move(why);
  auto added = catalog.add(std::move(signature), address, std::move(body));
  if (added) soon([](Parts& parts) { parts.mesh.announce(); });
  return added;
}

std::optional<Error> Engine::refusal() const {
  if (is_closed_) return closed_error(Outcome::not_applied);
  if (host.is_forked()) return runtime::forked_error();
  return std::nullopt;
}

bool Engine::may_block() const {
  return !cluster_detail::is_simulated_thread() && !delivery->is_current();
}

}  // namespace cluster::functions
