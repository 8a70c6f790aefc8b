#include "functions/foreign/conversation.hpp"

#include <algorithm>
#include <chrono>
#include <future>
#include <utility>

#include "functions/submission.hpp"

namespace cluster::functions {
namespace {

constexpr Duration stop_time_max = std::chrono::seconds(1);

std::int64_t code_of(const Error& error) { return std::to_underlying(error.code); }

std::uint32_t count_of(std::int64_t number) {
  return static_cast<std::uint32_t>(std::clamp<std::int64_t>(number, 0, UINT32_MAX));
}

}  // namespace

std::string text_of(Op<Bytes> answer) {
  const Result<Bytes> got = std::move(answer).get();
  return got ? std::string(got->view()) : "";
}

void Conversation::Mailbox::wake() {
  const std::lock_guard lock(mutex);
  if (channel != nullptr) channel->wake();
}

Conversation::Conversation(ProcessPool& pool, WorkerProcess& process)
    : pool_(pool), process_(process), channel_(process.channel), first_(process.calls) {
  mailbox_->channel = &channel_;
}

Conversation::~Conversation() {
  const std::lock_guard lock(mailbox_->mutex);
  mailbox_->channel = nullptr;
}

void Conversation::add(ScopeRef scope, const Arguments& arguments) {
  ++process_.calls;
  sizes_.push_back(std::ssize(arguments));
  for (const Argument& argument : arguments) {
    const Payload& value = argument.value;
    sizes_.push_back(value.large ? channel_.share(value.large) : std::ssize(value.small.view()));
    inputs_ += value.small.view();
  }
  Member& member = open_.emplace_back(std::move(scope));
  member.on_cancel.emplace(member.scope->token(), [this] {
    has_cancelled_ = true;
    channel_.wake();
  });
}

bool Conversation::await_ready() {
  for (;;) {
    auto frame = channel_.next(std::nullopt);
    if (!frame) return false;
    if (!*frame) continue;
    if ((*frame)->kind() != FrameKind::question) return (*frame)->kind() == FrameKind::ready;
    on_request(**frame);
  }
}

bool Conversation::run(const OnResults& on_done) {
  channel_.trim(process_.cache_size, true);
  if (on_began) channel_.send(FrameKind::timed);
  channel_.send(FrameKind::run, sizes_, inputs_);
  bool is_sound = true;
  while (is_sound && !open_.empty()) {
    tell_ended();
    const std::optional<Duration> patience = stop_cancelled();
    auto frame = patience && *patience <= Duration() ? broken_frame() : channel_.next(patience);
    if (frame && !*frame) continue;
    is_sound = frame && ((*frame)->kind() == FrameKind::results ? on_results(**frame, on_done)
                                                                : on_request(**frame));
  }
  open_.clear();
  set_paused(false);
  // A local process maps the values again for its next calls.
  if (!pool_.are_remote) channel_.trim(0, false), channel_.flush();
  return is_sound;
}

// Returns the time until the process is killed.
std::optional<Duration> Conversation::stop_cancelled() {
  if (!has_cancelled_) return std::nullopt;
  const Time now = pool_.engine->host.now();
  std::optional<Duration> patience;
  std::int64_t number = first_;
  for (Member& member : open_) {
    if (!member.stopped_at && member.scope->token().stop_requested()) {
      member.stopped_at = now;
      channel_.send(FrameKind::stop, {number});
    }
    if (member.stopped_at && !patience) patience = *member.stopped_at + stop_time_max - now;
    ++number;
  }
  return patience;
}

bool Conversation::on_results(ProcessFrame& frame, const OnResults& on_done) {
  const std::int64_t returned = frame.number();
  std::vector<Finished> results;
  while (frame.has_numbers()) {
    const Duration after(frame.number()), took(frame.number());
    results.push_back({channel_.take_value(frame), after, took});
  }
  // The first call of a batch is never returned.
  const bool keeps_first = has_results_ || returned < std::ssize(open_);
  if (!frame.is_sound() || returned < 0 || returned + std::ssize(results) > std::ssize(open_) ||
      !keeps_first)
    return false;
  first_ += std::ssize(results);
  has_results_ = has_results_ || !results.empty();
  for (std::size_t i = 0; i < results.size(); ++i) open_.pop_front();
  for (std::int64_t i = 0; i < returned; ++i) open_.pop_back();
  if (!results.empty()) futures_.clear();
  on_done(std::move(results), static_cast<std::size_t>(returned));
  return true;
}

bool Conversation::on_request(ProcessFrame& frame) {
  switch (frame.kind()) {
    case FrameKind::question:
      channel_.send(FrameKind::answer, {}, text_of(pool_.host->ask(process_.id, frame.rest())));
      break;
    case FrameKind::began:
      if (on_began) on_began();
      break;
    case FrameKind::state: state = Bytes(frame.rest()); break;
    case FrameKind::progress:
      open_.front().scope->progress(static_cast<double>(frame.number()) / 1e6);
      break;
    case FrameKind::submit: submit(frame); break;
    case FrameKind::put: {
      const std::int64_t number = frame.number();
      keep(number, put(*pool_.engine, channel_.take_value(frame)), false);
      break;
    }
    case FrameKind::load: load(future_of(frame.number())); break;
    case FrameKind::cancel: cluster_detail::cancel(future_of(frame.number())); break;
    case FrameKind::withdraw: {
      const FutureRef future = future_of(frame.number());
      channel_.send(FrameKind::answer, {future && future->withdraw() ? 1 : 0});
      break;
    }
    case FrameKind::release:
      while (frame.has_numbers()) futures_.erase(frame.number());
      break;
    case FrameKind::await: await(frame.number()); break;
    default: return false;
  }
  return frame.is_sound();
}

void Conversation::submit(ProcessFrame& frame) {
  const std::int64_t number = frame.number();
  ForeignCall call{pool_.function, pool_.types, frame.text(), {}, {}};
  SubmitOptions& options = call.options;
  options.key = frame.text();
  const auto needs = Resources::parse(frame.text());
  const ByteView type = frame.text(), actor = frame.text();
  if (!type.empty()) call.function = type, call.actor = actor;
  options.timeout = Duration(frame.number());
  options.time_limit = Duration(frame.number());
  options.attempts_max = count_of(frame.number());
  options.slots = count_of(frame.number());
  std::optional<Error> problem = needs ? std::nullopt : std::optional(needs.error());
  Arguments arguments;
  while (frame.has_numbers()) {
    if (const std::int64_t future = frame.number(); future != 0) {
      arguments.push_back({.future = future_of(future), .is_future = true});
    } else if (auto value = channel_.take_value(frame)) {
      arguments.push_back({.value = *std::move(value)});
    } else {
      problem = value.error();
    }
  }
  if (problem) return keep(number, FutureState::ready(pool_.engine, *problem), true);
  options.needs = *needs;
  keep(number, pool_.names->submit(open_.front().scope, call, std::move(arguments)), true);
}

void Conversation::keep(std::int64_t number, FutureRef future, bool tells_end) {
  if (tells_end) {
    untold_.insert(number);
    future->listen([mailbox = mailbox_, number] {
      if (mailbox->ended.push(auto(number))) mailbox->wake();
    });
  }
  futures_[number] = std::move(future);
}

// The call has no slots while it awaits any future.
void Conversation::await(std::int64_t number) {
  const FutureRef future = future_of(number);
  if (!future || !untold_.contains(number)) return;
  if (const auto why = open_.front().scope->deadlock_of(*future)) return tell(number, *why);
  awaited_.insert(number);
  if (!future->is_done()) set_paused(true);
}

void Conversation::tell_ended() {
  for (const std::int64_t number : mailbox_->ended.take()) {
    if (const FutureRef future = future_of(number)) tell(number, future->answer());
  }
}

void Conversation::tell(std::int64_t number, const Result<Answer>& answer) {
  if (untold_.erase(number) == 0) return;
  if (awaited_.erase(number) > 0 && awaited_.empty()) set_paused(false);
  const bool is_large = answer && answer->ref;
  channel_.send(FrameKind::ended, {number, answer ? 0 : code_of(answer.error()), is_large ? 1 : 0},
                answer ? answer->data.view() : answer.error().context);
}

void Conversation::load(const FutureRef& future) {
  const Result<Payload> got = *wait_at_most(future, std::nullopt, open_.front().scope.get());
  if (!got) return channel_.send(FrameKind::answer, {code_of(got.error())}, got.error().context);
  channel_.send(FrameKind::answer, {got->large ? channel_.share(got->large) : 0},
                got->small.view());
  channel_.trim(0, true);
  channel_.trim(0, false);  // It has mapped the value when it reads this.
}

FutureRef Conversation::future_of(std::int64_t number) const {
  const auto found = futures_.find(number);
  return found == futures_.end() ? nullptr : found->second;
}

void Conversation::set_paused(bool is_paused) {
  if (std::exchange(is_paused_, is_paused) == is_paused) return;
  Runner& runner = *pool_.engine->runner;
  is_paused ? runner.pause(*Runner::current()) : runner.unpause(*Runner::current());
}

}  // namespace cluster::functions
