#include "replog/client/client_queries.hpp"

#include <algorithm>
#include <utility>

namespace cluster::replog {
namespace {

constexpr std::size_t query_window_max = 4096;
constexpr std::size_t query_window_bytes = 8u << 20;

}  // namespace

ClientQueries::ClientQueries(runtime::Host& host, ClientKnowledge& known)
    : host_(host),
      options_(known.options),
      calls_(host),
      alarm_(host.make_alarm([this] {
        calls_.expire(host_.now());
        advance();
      })),
      link_(host, known, *this) {}

void ClientQueries::query(std::vector<StateQueryCall> calls) {
  for (StateQueryCall& call : calls) admit(std::move(call));
  advance();
  link_.on_calls_opened();
}

void ClientQueries::admit(StateQueryCall&& call) {
  if (call.options.cancel.stop_requested()) {
    return call.promise.complete(runtime::cancelled_error(Outcome::not_applied));
  }
  const std::size_t bytes = call.request.size() + open_query_overhead;
  if (bytes_ != 0 && bytes_ + bytes > options_.queue_bytes_max) {
    return call.promise.complete(too_many_queries());
  }
  bytes_ += bytes;
  const auto terms = runtime::terms_of(call.options, host_.now(), options_.request_timeout);
  auto registration = calls_.open(terms, [this](std::uint64_t id, Errc why) {
    finish(id, why == Errc::cancelled ? runtime::cancelled_error(Outcome::not_applied)
                                      : link_.timeout_error());
    alarm_->set(host_.now());
  });
  const std::uint64_t tag = registration.id();
  open_.emplace(tag, Open{std::move(call.request), std::move(call.promise), terms.deadline,
                          std::move(registration)});
}

void ClientQueries::on_welcome() { advance(); }

void ClientQueries::on_response(std::uint64_t tag, ClientBody response) {
  if (const auto* answer = std::get_if<QueryAnswer>(&response)) {
    finish(tag, answer->result());
    window_ = std::min(window_ + 1, query_window_max);
    advance();
    // The queue of a state that hangs is soon full.
    if (!answer->error || answer->error->code != Errc::overloaded) link_.on_progress();
  } else if (open_.contains(tag)) {
    const auto* why = std::get_if<Error>(&response);
    link_.lose(why != nullptr ? *why : Error{Errc::protocol, "the response does not fit a query"});
  }
}

void ClientQueries::on_left() {
  if (sent_ != 0) window_ = (sent_ + 1) / 2;
  sent_end_ = 0;
  sent_ = sent_bytes_ = 0;
}

void ClientQueries::advance() {
  while (link_.has_stateless_leader() && !open_.empty()) {
    finish(open_.begin()->first,
           Error{Errc::unsupported,
                 "the leader answers no queries: it needs a ReplicatedState in LogOptions::state"});
  }
  while (link_.is_usable() && sent_ < window_ && sent_bytes_ < query_window_bytes) {
    const auto next = open_.lower_bound(sent_end_);
    if (next == open_.end()) break;
    const auto& [tag, open] = *next;
    if (const std::size_t limit = link_.welcome().command_bytes_max; open.request.size() > limit) {
      finish(tag, query_too_large(open.request.size(), limit));
      continue;
    }
    sent_end_ = tag + 1;
    sent_ += 1;
    sent_bytes_ += open.request.size();
    link_.send({tag, ClientQuery{open.request}, timeout_ms_until(open.deadline, host_.now())});
  }
  alarm_->set(calls_.deadline());
}

void ClientQueries::finish(std::uint64_t tag, Result<Bytes> result) {
  const auto found = open_.extract(tag);
  if (!found) return;
  Open& open = found.mapped();
  bytes_ -= open.request.size() + open_query_overhead;
  if (tag < sent_end_) {
    sent_ -= 1;
    sent_bytes_ -= open.request.size();
  }
  open.promise.complete(std::move(result));
}

}  // namespace cluster::replog
