#include "cluster/foreign_functions.hpp"

#include <mutex>
#include <utility>

#include "functions/foreign/process_pool.hpp"
#include "functions/submission.hpp"

namespace cluster {

void ForeignFuture::on_end(std::move_only_function<void(const Result<End>&)> listener) const {
  state()->listen([raw = state().get(), listener = std::move(listener)]() mutable {
    const Result<functions::Answer>& answer = raw->answer();
    listener(answer ? Result<End>(End{answer->data, answer->ref ? answer->ref->size : 0})
                    : answer.error());
  });
}

std::optional<Result<ForeignValue>> ForeignFuture::wait(std::optional<Duration> time) const {
  return functions::wait_at_most(state(), time, functions::CallScope::current());
}

bool ForeignFuture::withdraw() const { return state() && state()->withdraw(); }

bool ForeignFuture::is_sent() const { return state() && state()->is_sent(); }

std::optional<Error> ForeignFuture::deadlock_of(const Call& waiting) const {
  return state() ? waiting.scope()->deadlock_of(*state()) : std::nullopt;
}

struct ForeignFunctions::Impl {
  std::shared_ptr<functions::ProcessPool> find_pool() {
    const std::lock_guard lock(mutex);
    return pool;
  }

  const Functions functions;
  functions::Engine& engine = *functions.scope()->engine;
  const std::shared_ptr<functions::ForeignNames> names =
      std::make_shared<functions::ForeignNames>();
  std::once_flag stopping{};
  std::mutex mutex{};
  std::shared_ptr<functions::ProcessPool> pool{};
};

Result<ForeignFunctions> ForeignFunctions::open(std::optional<Work>& work,
                                                FunctionOptions options) {
  auto opened = Functions::open_on(functions::host_of(*work), work, std::move(options));
  if (!opened) return std::move(opened).error();
  work.reset();
  return ForeignFunctions(*std::move(opened));
}

Result<ForeignFunctions> ForeignFunctions::open_alone(Runtime& runtime, FunctionOptions options) {
  std::optional<Work> none;
  auto opened = Functions::open_on(runtime.host(), none, std::move(options));
  if (!opened) return std::move(opened).error();
  return ForeignFunctions(*std::move(opened));
}

ForeignFunctions::ForeignFunctions(Functions opened)
    : impl_(std::make_unique<Impl>(std::move(opened))) {}

ForeignFunctions::ForeignFunctions(ForeignFunctions&&) noexcept = default;

ForeignFunctions::~ForeignFunctions() {
  if (impl_ && !impl_->engine.host.is_forked()) stop();
}

const Functions& ForeignFunctions::functions() const { return impl_->functions; }

void ForeignFunctions::stop() const {
  std::call_once(impl_->stopping, [this] {
    const auto pool = impl_->find_pool();
    impl_->engine.stop([&pool] {
      if (pool) pool->host->close();
    });
    if (pool) pool->close();
    impl_->names->clear();
  });
}

std::optional<Error> ForeignFunctions::refusal() const { return impl_->engine.refusal(); }

Result<void> ForeignFunctions::define(std::string_view name, std::string_view types,
                                      ForeignBody body) const {
  return impl_->engine.define(impl_->names->signature(name, types, {}), nullptr, std::move(body));
}

Result<void> ForeignFunctions::open_actors(ForeignActorType type) const {
  if (const auto pool = impl_->find_pool(); pool && !type.body) type.body = pool->method_body();
  if (!type.body) return Error{Errc::invalid_argument, "these actors have no function"};
  return impl_->names->open_actors(functions().scope(), std::move(type));
}

Result<void> ForeignFunctions::use_processes(ProcessOptions options) const {
  const std::lock_guard lock(impl_->mutex);
  if (impl_->pool) return Error{Errc::already_exists, "these functions already use processes"};
  const auto pool = std::make_shared<functions::ProcessPool>(impl_->engine.shared_from_this(),
                                                             impl_->names, std::move(options));
  auto opened = pool->open();
  opened ? void(impl_->pool = pool) : pool->close();
  return opened;
}

Result<void> ForeignFunctions::add_process(std::uint64_t process, int socket,
                                           std::uint64_t cache_size) const {
  agentlib::OwnedFile owned(socket);
  const auto pool = impl_->find_pool();
  if (!pool) return Error{Errc::invalid_argument, "these functions use no processes"};
  return pool->add(process, std::move(owned), cache_size);
}

bool ForeignFunctions::has_room(const FunctionCaller& from) {
  return from.scope()->for_this_thread().has_room();
}

ForeignFuture ForeignFunctions::submit(const FunctionCaller& from, const ForeignCall& call,
                                       ForeignArguments arguments) const {
  return ForeignFuture(impl_->names->submit(from.scope(), call, std::move(arguments)));
}

Result<ForeignValue> ForeignFunctions::join(std::span<const ByteView> parts) const {
  return functions::payload_of(impl_->engine, parts);
}

ForeignFuture ForeignFunctions::put(ForeignValue value) const {
  return ForeignFuture(functions::put(impl_->engine, std::move(value)));
}

}  // namespace cluster
