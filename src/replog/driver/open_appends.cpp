#include "replog/driver/open_appends.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/reasons/reasons.hpp"

namespace cluster::replog {
namespace {

// An open append costs this much memory besides its data.
constexpr std::size_t append_overhead = 128;

}  // namespace

OpenAppends::OpenAppends(CoreRunner& runner)
    : runner_(runner), first_tag_((runner.host().random_seed() << 32) + 1) {}

// Ends the open calls in their order.
OpenAppends::~OpenAppends() {
  while (!appends_.empty()) appends_.pop_front();
}

std::optional<Error> OpenAppends::refusal(const AppendCall& call) const {
  if (runner_.has_failed()) return runner_.status().failure;
  if (call.options.cancel.stop_requested()) return runtime::cancelled_error(Outcome::not_applied);
  const LogOptions& options = runner_.options();
  std::size_t bytes = 0;
  std::optional<Error> too_large;
  auto add = [&](const Bytes& data, Kind kind) {
    bytes += data.size() + append_overhead;
    if (kind == Kind::proposal) return;  // Its command was checked without the header.
    if (data.size() <= options.entry_size_max || too_large) return;
    too_large = reasons::entry_too_large(data.size(), options.entry_size_max).as(Errc::too_large);
  };
  if (call.batch) {
    for (const AppendBatch::Entry& entry : call.batch->entries) add(entry.data, entry.kind);
  } else {
    add(call.data, call.kind);
  }
  if (too_large) return too_large;
  if (bytes_ + bytes <= options.queue_bytes_max || bytes_ == 0) return std::nullopt;
  return Error{Errc::overloaded, "too many appends are under way; try again"};
}

void OpenAppends::append(std::vector<AppendCall> calls) {
  std::vector<Proposal> proposals;
  std::size_t entries = 0;
  for (const AppendCall& call : calls) entries += call.batch ? call.batch->entries.size() : 1;
  proposals.reserve(entries);
  for (AppendCall& call : calls) {
    auto refused = refusal(call);
    if (!refused) {
      admit(std::move(call), proposals);
    } else if (call.batch) {
      call.batch->promise.complete(*std::move(refused));
    } else {
      call.promise.complete(*std::move(refused));
    }
  }
  if (proposals.empty()) return;
  deadlines_.push_back(
      {runner_.host().now() + runner_.options().request_timeout, first_tag_ + appends_.size()});
  runner_.step(
      [&](Core& core, Effects& effects) { core.on_append(std::move(proposals), effects); });
}

void OpenAppends::admit(AppendCall&& call, std::vector<Proposal>& proposals) {
  std::uint64_t first = first_tag_ + appends_.size();
  bool has_terms = call.options.timeout > Duration::zero() || call.options.cancel.stop_possible();
  auto add = [&](Bytes&& data, Kind kind, Promise<Position>&& promise) {
    std::uint64_t tag = first_tag_ + appends_.size();
    std::size_t bytes = data.size() + append_overhead;
    bytes_ += bytes;
    appends_.push_back(Append{std::move(promise), bytes, has_terms});
    proposals.push_back(Proposal{tag, std::move(data), call.term, kind});
  };
  std::size_t count = 1;
  if (call.batch) {
    count = call.batch->entries.size();
    batches_.emplace(first, Batch{std::vector<Position>(count), count, std::nullopt, false,
                                  std::move(call.batch->promise)});
    for (AppendBatch::Entry& entry : call.batch->entries) {
      add(std::move(entry.data), entry.kind, Promise<Position>::none());
    }
  } else {
    add(std::move(call.data), call.kind, std::move(call.promise));
  }
  if (!has_terms) return;
  auto give_up = [this, first, count](std::uint64_t, Errc why) {
    std::vector<std::uint64_t> tags;
    for (std::uint64_t tag = first; tag < first + count; ++tag) tags.push_back(tag);
    this->give_up(tags, why);
  };
  terms_.emplace(first, runner_.calls().open(runner_.terms_of(call.options), std::move(give_up)));
}

// Gives up all of them at once, so that the core searches its queues only once.
void OpenAppends::give_up(const std::vector<std::uint64_t>& tags, Errc why) {
  std::vector<std::uint64_t> open;
  for (std::uint64_t tag : tags) {
    bool is_open = tag >= first_tag_ && appends_[tag - first_tag_].bytes != 0;
    if (is_open) open.push_back(tag);
  }
  const std::vector<std::uint64_t> never_sent = runner_.core().forget_appends(open);
  for (std::uint64_t tag : open) {
    bool was_sent = !std::binary_search(never_sent.begin(), never_sent.end(), tag);
    fail(tag, runner_.given_up(why, was_sent ? Outcome::maybe : Outcome::not_applied));
  }
}

void OpenAppends::on(const Appended& appended) {
  const std::uint64_t end = appended.tag + appended.count;
  auto position_of = [&](std::uint64_t tag) { return appended.position.plus(tag - appended.tag); };
  for (std::uint64_t tag = appended.tag; tag < end; ++tag) {
    Append* append = close(tag);
    if (append == nullptr) continue;
    if (append->promise.is_open()) {
      take_promise(tag, *append).complete(position_of(tag));
      continue;
    }
    const auto at = std::prev(batches_.upper_bound(tag));
    Batch& batch = at->second;
    const std::uint64_t last = std::min(end, at->first + batch.positions.size()) - 1;
    batch.has_appended = true;
    do {
      batch.positions[tag - at->first] = position_of(tag);
      batch.missing -= 1;
    } while (tag < last && close(++tag) != nullptr);
    if (batch.missing == 0) finish_batch(at);
  }
}

void OpenAppends::fail(std::uint64_t tag, const Error& why) {
  Append* append = close(tag);
  if (append == nullptr) return;
  if (append->promise.is_open()) return take_promise(tag, *append).complete(why);
  const auto at = std::prev(batches_.upper_bound(tag));
  Batch& batch = at->second;
  if (!batch.error) batch.error = why;
  if (why.outcome == Outcome::maybe) batch.error->outcome = Outcome::maybe;
  batch.missing -= 1;
  if (batch.missing == 0) finish_batch(at);
}

OpenAppends::Append* OpenAppends::close(std::uint64_t tag) {
  if (tag < first_tag_ || tag - first_tag_ >= appends_.size()) return nullptr;
  Append& append = appends_[tag - first_tag_];
  if (append.bytes == 0) return nullptr;
  bytes_ -= std::exchange(append.bytes, 0);
  return &append;
}

Promise<Position> OpenAppends::take_promise(std::uint64_t tag, Append& append) {
  if (append.has_terms) terms_.erase(tag);
  return std::move(append.promise);
}

void OpenAppends::finish_batch(std::map<std::uint64_t, Batch>::iterator at) {
  Batch done = std::move(at->second);
  terms_.erase(at->first);
  batches_.erase(at);
  if (!done.error) return done.promise.complete(std::move(done.positions));
  if (done.has_appended) done.error->outcome = Outcome::maybe;
  done.promise.complete(*std::move(done.error));
}

void OpenAppends::fail(const Error& why) {
  for (std::uint64_t tag = first_tag_; tag - first_tag_ < appends_.size(); ++tag) fail(tag, why);
}

Time OpenAppends::deadline() {
  while (!appends_.empty() && appends_.front().bytes == 0) {
    appends_.pop_front();
    first_tag_ += 1;
  }
  while (!deadlines_.empty() && deadlines_.front().end <= first_tag_) deadlines_.pop_front();
  return deadlines_.empty() ? time_never : deadlines_.front().at;
}

void OpenAppends::expire(Time now) {
  std::vector<std::uint64_t> late;
  std::uint64_t next = first_tag_;
  for (; !deadlines_.empty() && deadlines_.front().at <= now; deadlines_.pop_front()) {
    for (; next < deadlines_.front().end; ++next) {
      const auto& slot = appends_[next - first_tag_];
      if (slot.bytes != 0 && !slot.has_terms) late.push_back(next);
    }
  }
  if (!late.empty()) give_up(late, Errc::timed_out);
}

std::size_t OpenAppends::count() const {
  std::size_t open = 0;
  for (std::size_t i = 0; i < appends_.size(); ++i) open += appends_[i].bytes != 0 ? 1 : 0;
  return open;
}

}  // namespace cluster::replog
