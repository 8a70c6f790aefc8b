// Implements `LogClient`: keeps a session to one member, if possible to the leader.
//
// If an open session turns out not to lead to the leader, no further calls are sent until the open
// ones are answered. Then the client moves to the leader.
#include "cluster/log_client.hpp"

#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "base/metrics/metrics.hpp"
#include "replog/client/client_proposals.hpp"
#include "replog/client/client_queries.hpp"
#include "runtime/inbox.hpp"
#include "runtime/open_calls.hpp"

namespace cluster {
namespace {

using replog::ClientAppend;
using replog::ClientBody;

struct ClientCall {
  ClientBody request;
  std::size_t response;  // Index in `ClientBody` of the response's type.
  Promise<ClientBody> promise;
  CallOptions options;
};

// Node thread only.
class Connection final : private replog::MemberLinkUser {
 public:
  Connection(runtime::Host& host, LogClientOptions options)
      : host_(host),
        known_{std::move(options)},
        calls_(host),
        alarm_(host.make_alarm([this] { on_wake(); })),
        link_(host, known_, *this) {}
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  void call(std::vector<ClientCall> calls) {
    for (ClientCall& call : calls) admit(std::move(call));
    send_waiting();
    set_alarm();
  }

  void call(std::vector<replog::ProposeCall> calls) {
    if (!proposals_) proposals_ = std::make_unique<replog::ClientProposals>(host_, known_);
    proposals_->propose(std::move(calls));
  }

  void call(std::vector<replog::StateQueryCall> calls) {
    if (!queries_) queries_ = std::make_unique<replog::ClientQueries>(host_, known_);
    queries_->query(std::move(calls));
  }

  Metrics metrics() const {
    return {
        counter("cluster_log_client_appends_total", "Appends asked of this client.", appends_),
        counter("cluster_log_client_dials_total", "Members dialed.",
                link_.dials() + (proposals_ ? proposals_->link().dials() : 0) +
                    (queries_ ? queries_->link().dials() : 0)),
        counter("cluster_log_client_moves_total", "Moves after the leader.",
                link_.moves() + (proposals_ ? proposals_->link().moves() : 0) +
                    (queries_ ? queries_->link().moves() : 0)),
        gauge("cluster_log_client_open_calls", "Calls without an answer.",
              open_.size() + (proposals_ ? proposals_->open_calls() : 0) +
                  (queries_ ? queries_->open_calls() : 0)),
    };
  }

 private:
  struct Open {
    ClientCall call;
    runtime::OpenCall registration;
    Time deadline;
    std::size_t bytes;
    bool is_sent = false;

    bool is_append() const { return std::holds_alternative<ClientAppend>(call.request); }
  };

  void admit(ClientCall&& call) {
    const auto* append = std::get_if<ClientAppend>(&call.request);
    const std::size_t bytes = 128 + (append != nullptr ? append->data.size() : 0);
    if (call.options.cancel.stop_requested()) {
      return call.promise.complete(runtime::cancelled_error(Outcome::not_applied));
    }
    if (bytes_ + bytes > known_.options.queue_bytes_max && bytes_ != 0) {
      return call.promise.complete(
          Error{Errc::overloaded, "too many calls are under way; try again"});
    }
    appends_ += append != nullptr ? 1 : 0;
    bytes_ += bytes;
    const std::uint64_t tag = ++last_tag_;
    const auto terms = runtime::terms_of(call.options, host_.now(), known_.options.request_timeout);
    auto registration =
        calls_.open(terms, [this, tag](std::uint64_t, Errc why) { give_up(tag, why); });
    open_.emplace_hint(open_.end(), tag,
                       Open{std::move(call), std::move(registration), terms.deadline, bytes});
    waiting_.push_back(tag);
  }

  void on_welcome(const replog::ClientWelcome&) override {
    follow_leader();
    send_waiting();
  }

  void on_response(std::uint64_t tag, ClientBody response) override {
    auto at = open_.find(tag);
    if (at == open_.end() || !at->second.is_sent) return;  // The call has already timed out.
    if (auto* error = std::get_if<Error>(&response)) {
      finish(at, std::move(*error));
    } else if (response.index() != at->second.call.response) {
      finish(at, Error{Errc::protocol, "the response does not fit the request", Outcome::maybe});
    } else {
      finish(at, std::move(response));
    }
    follow_leader();
  }

  void follow_leader() {
    if (!link_.leader().host.empty() && sent_calls_ == 0) link_.move_to_leader();
  }

  void send_waiting() {
    if (!link_.is_open() || !link_.leader().host.empty()) return;
    for (; !waiting_.empty(); waiting_.pop_front()) {
      auto at = open_.find(waiting_.front());
      if (at == open_.end()) continue;
      Open& open = at->second;
      open.is_sent = true;
      sent_calls_ += 1;
      // An append is never sent twice, so its data can be moved out.
      link_.send(
          {at->first,
           open.is_append() ? std::exchange(open.call.request, ClientAppend{}) : open.call.request,
           replog::timeout_ms_until(open.deadline, host_.now())});
    }
  }

  // Reads are sent again to the next member. Nobody can tell whether an append was carried out, so
  // it fails.
  void on_lost(const Error& why) override {
    std::deque<std::uint64_t> again;
    for (auto at = open_.begin(); at != open_.end();) {
      auto lost = at++;
      if (!lost->second.is_sent) continue;
      if (lost->second.is_append()) {
        finish(lost, Error{why.code, "the member was lost: " + why.context, Outcome::maybe});
        continue;
      }
      lost->second.is_sent = false;
      sent_calls_ -= 1;
      again.push_back(lost->first);
    }
    waiting_.insert(waiting_.begin(), again.begin(), again.end());
  }

  void give_up(std::uint64_t tag, Errc why) {
    auto at = open_.find(tag);
    const Open& open = at->second;
    const Outcome outcome =
        open.is_sent && open.is_append() ? Outcome::maybe : Outcome::not_applied;
    if (why == Errc::cancelled) {
      finish(at, runtime::cancelled_error(outcome));
    } else if (open.is_sent) {
      finish(at, Error{why, "no answer came in time", outcome});
    } else {
      finish(at,
             Error{why, "no member took it in time: " + link_.last_failure().message(), outcome});
    }
    follow_leader();
    set_alarm();
  }

  void finish(std::map<std::uint64_t, Open>::iterator at, Result<ClientBody> result) {
    Open open = std::move(at->second);
    open_.erase(at);
    while (!waiting_.empty() && !open_.contains(waiting_.front())) waiting_.pop_front();
    bytes_ -= open.bytes;
    if (open.is_sent) sent_calls_ -= 1;
    open.call.promise.complete(std::move(result));
  }

  void on_wake() {
    calls_.expire(host_.now());
    set_alarm();
  }
  void set_alarm() { alarm_->set(calls_.deadline()); }

  runtime::Host& host_;
  replog::ClientKnowledge known_;
  runtime::OpenCalls calls_;
  std::uint64_t last_tag_ = 0;
  std::map<std::uint64_t, Open> open_;  // By tag.
  std::deque<std::uint64_t> waiting_;   // Calls to send; may contain calls that have ended.
  std::size_t bytes_ = 0;
  std::size_t sent_calls_ = 0;
  std::uint64_t appends_ = 0;
  std::unique_ptr<runtime::Alarm> alarm_;
  replog::MemberLink link_;
  std::unique_ptr<replog::ClientProposals> proposals_;  // Null until the first proposal.
  std::unique_ptr<replog::ClientQueries> queries_;      // Null until the first query.
};

}  // namespace

struct LogClient::Impl : std::enable_shared_from_this<LogClient::Impl> {
  explicit Impl(runtime::Host& h) : host(h) {}

  runtime::Host& host;
  runtime::HostHold hold = host.hold();
  std::unique_ptr<Connection> connection;  // Node thread.
  runtime::Inbox<ClientCall> inbox;
  runtime::Inbox<replog::ProposeCall> proposals;
  runtime::Inbox<replog::StateQueryCall> queries;

  Op<Bytes> propose(Bytes command, const std::optional<replog::CommandKey>& key,
                    const CallOptions& options) {
    if (host.is_forked()) return Op<Bytes>::ready(runtime::forked_error());
    Promise<Bytes> promise(host.delivery());
    Op<Bytes> op = promise.op();
    push(&Impl::proposals,
         {std::move(command), replog::SessionVerb::command, std::move(promise), options, key});
    return op;
  }

  // `T` is the response's type in `ClientBody`.
  template <class T>
  Op<T> call(const CallOptions& options, ClientBody request) {
    if (host.is_forked()) return Op<T>::ready(runtime::forked_error());
    Promise<T> promise(host.delivery());
    Op<T> op = promise.op();
    Promise<ClientBody> response;
    response.op().then([promise = std::move(promise)](Result<ClientBody> body) mutable {
      if (!body) return promise.complete(std::move(body).error());
      promise.complete(std::get<T>(*std::move(body)));
    });
    push(&Impl::inbox, {std::move(request), ClientBody(T{}).index(), std::move(response), options});
    return op;
  }

  template <class Call>
  void push(runtime::Inbox<Call> Impl::*into, Call one) {
    if (!(this->*into).push(std::move(one))) return;
    host.post_gathered([weak = weak_from_this(), into] {
      auto self = weak.lock();
      if (self && self->connection) self->connection->call(((*self).*into).take());
    });
  }
};

LogClient::LogClient(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
LogClient::LogClient(LogClient&&) noexcept = default;

LogClient::~LogClient() {
  if (!impl_) return;
  if (impl_->host.is_forked()) {
    runtime::leave_to_parent(std::move(impl_));
    return;
  }
  runtime::run_on_node(impl_->host, [impl = impl_.get()] { impl->connection.reset(); });
  impl_->inbox.take();
  impl_->proposals.take();
  impl_->queries.take();
}

Result<LogClient> LogClient::open(Runtime& runtime, LogClientOptions options) {
  if (runtime.host().is_forked()) return runtime::forked_error();
  if (!options.cluster) {
    return Error{Errc::invalid_argument, "LogClientOptions::cluster is 0; every cluster has an id"};
  }
  if (options.members.empty()) {
    return Error{Errc::invalid_argument, "LogClientOptions::members names no member to ask"};
  }
  if (options.log && !*options.log) {
    return Error{Errc::invalid_argument, "LogClientOptions::log is 0; the ids of logs start at 1"};
  }
  auto impl = std::make_shared<Impl>(runtime.host());
  runtime::run_on_node(impl->host, [&] {
    impl->connection = std::make_unique<Connection>(impl->host, std::move(options));
  });
  return LogClient(std::move(impl));
}

Op<Position> LogClient::append(Bytes data, const CallOptions& options) {
  return impl_->call<Position>(options, ClientAppend{std::move(data)});
}

Op<Bytes> LogClient::propose(Bytes command, const CallOptions& options) {
  return impl_->propose(std::move(command), std::nullopt, options);
}

Op<Bytes> LogClient::propose_once(std::string key, Bytes command, const CallOptions& options) {
  const auto digests = replog::make_command_key(key, command.view());
  if (!digests) return Op<Bytes>::ready(digests.error());
  return impl_->propose(std::move(command), *digests, options);
}

Op<Bytes> LogClient::query(Bytes request, const CallOptions& options) {
  if (impl_->host.is_forked()) return Op<Bytes>::ready(runtime::forked_error());
  Promise<Bytes> promise(impl_->host.delivery());
  Op<Bytes> op = promise.op();
  impl_->push(&Impl::queries, {std::move(request), std::move(promise), options});
  return op;
}

Op<std::vector<Entry>> LogClient::read(Position from, Position to, std::size_t bytes_max,
                                       const CallOptions& options) {
  return impl_->call<std::vector<Entry>>(options, replog::ClientRead{from, to, bytes_max});
}

Op<LogRange> LogClient::catch_up(const CallOptions& options) {
  return impl_->call<LogRange>(options, replog::ClientCatchUp{});
}

Metrics LogClient::metrics() const {
  Metrics metrics;
  runtime::run_on_node(impl_->host, [&] { metrics = impl_->connection->metrics(); });
  return metrics;
}

}  // namespace cluster
