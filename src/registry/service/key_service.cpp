#include "registry/service/key_service.hpp"

#include <algorithm>
#include <utility>

#include "base/metrics/metrics.hpp"

namespace cluster::registry {
namespace {

// After this time without an answer the client asks another member.
constexpr Duration answer_timeout = std::chrono::seconds(5);
// A command gets another second for each of these, or it would be repeated while it is in transit.
constexpr std::size_t slow_link_bytes_per_second = 128u << 10;
constexpr Duration wait_max = std::chrono::seconds(60);
constexpr std::size_t leases_in_answer = 100'000;

// Turns errors of this member's disk or version into `unreachable`, because another member may be
// able to answer.
Error of_this_member(Error error) {
  if (!is_of_disk(error.code) && error.code != Errc::unsupported) return error;
  error.code = Errc::unreachable;
  return error;
}

// Passes on the state's response, whatever it is, or the reason why there is none; in that case the
// client may repeat the request.
class RemoteWaiter final : public Waiter {
 public:
  explicit RemoteWaiter(KeyService::Done done) : done_(std::move(done)) {}
  void answer(Result<KeyAnswer> answer) override {
    if (answer) return decide(std::move(answer));
    done_(of_this_member(std::move(answer).error()));
  }
  void decide(Result<KeyAnswer> answer) override {
    done_(wire::AdminBody(wire::KeysAnswer{encode_answer(answer)}));
  }

 private:
  KeyService::Done done_;
};

wire::AdminBody told(const KeyNews& news) { return wire::KeyEvents{encode(news)}; }

Result<Revision> revision_of(const KeysState& state) { return state.revision(); }

KeyListing listing_of(const KeysState& state, const KeyListRequest& question) {
  if (question.of == KeyListRequest::Of::namespaces) return {.namespaces = state.namespaces()};
  KeyListing listing{.leases = leases_of(state)};
  auto is_known = [&](const LeaseInfo& lease) { return lease.id <= question.after; };
  listing.leases.erase(
      listing.leases.begin(),
      std::partition_point(listing.leases.begin(), listing.leases.end(), is_known));
  listing.has_more = listing.leases.size() > leases_in_answer;
  if (listing.has_more) listing.leases.resize(leases_in_answer);
  return listing;
}

}  // namespace

bool is_about_keys(const wire::AdminBody& question) {
  return question.is<wire::AskKeys, wire::WatchKeys>();
}

KeyService::KeyService(runtime::Host& host, const Log& log, std::shared_ptr<Core> keys,
                       KeyServiceLimits limits)
    : host_(host), log_(log), keys_(std::move(keys)), limits_(limits) {
  alarm_ = host_.make_alarm([this] { end_late_polls(); });
}

KeyService::~KeyService() {
  for (const auto& [id, poll] : polls_) keys_->cancel(id);
}

void KeyService::answer(const wire::AdminBody& question, Done done) {
  ++asked_;
  if (auto led = check_has_leader(); !led) return done(std::move(led).error());
  if (!has_room(done)) return;
  if (const auto* asked = question.get_if<wire::AskKeys>()) {
    return ask(*asked, std::move(done));
  }
  if (const auto* watched = question.get_if<wire::WatchKeys>()) {
    return watch(*watched, std::move(done));
  }
  done(Error{Errc::invalid_argument, "this is no question about keys"});
}

Result<void> KeyService::check_has_leader() const {
  if (log_.leadership().leader) return {};
  const std::string reason = log_.health().reason;
  return Error{Errc::no_leader,
               "this member knows no leader; a majority of the members must be up" +
                   (reason.empty() ? "" : " (" + reason + ")"),
               Outcome::not_applied};
}

bool KeyService::has_room(const Done& done) {
  if (open_ < limits_.questions) return true;
  ++refused_;
  done(
      Error{Errc::overloaded, "too many questions about keys wait for an answer; try again later"});
  return false;
}

template <class T, class Read>
Op<T> KeyService::read_state(Read read, const CallOptions& call) {
  Promise<T> promise(host_.delivery());
  Op<T> op = promise.op();
  keys_->submit(std::make_unique<ReaderOf<T, Read>>(std::move(promise), std::move(read)), call);
  return op;
}

template <class F>
auto KeyService::on_node(F f) {
  return [&host = host_, f = lifeline_.guard(std::move(f))](auto result) mutable {
    if (host.on_node_thread()) return f(std::move(result));
    host.post([f = std::move(f), result = std::move(result)]() mutable { f(std::move(result)); });
  };
}

KeyService::Done KeyService::counted(Done done) {
  ++open_;
  return on_node([this, done = std::move(done)](Result<wire::AdminBody> answer) {
    --open_;
    done(std::move(answer));
  });
}

void KeyService::ask(const wire::AskKeys& asked, Done done) {
  if (is_key_list_request(asked.command.view())) return list(asked.command, std::move(done));
  auto command = decode_key_command(asked.command);
  if (!command) {
    const bool is_newer = command.error().code == Errc::unsupported;
    return done(Error{is_newer ? Errc::unsupported : Errc::protocol, command.error().context});
  }
  if (std::holds_alternative<ExpireLease>(command->body)) {
    return done(Error{Errc::invalid_argument, "that a lease has ended is the leader's to say"});
  }
  const auto* transaction = std::get_if<Transaction>(&command->body);
  if (transaction && KeysState::is_read_only(*transaction)) {
    return read_keys(command->space, *transaction, counted(std::move(done)));
  }
  const BulkGate::Command change{asked_, asked.command.size(), command->stamp.session.value()};
  ++open_;
  changes_.emplace(change.number, Change{*std::move(command), std::move(done)});
  carry_out(gate_.on_command(host_.now(), change));
}

void KeyService::carry_out(const BulkGate::Decisions& decisions) {
  for (const BulkGate::Pass& pass : decisions.passed) {
    Change change = std::move(changes_.extract(pass.command.number).mapped());
    const auto extra = static_cast<int>(pass.command.bytes / slow_link_bytes_per_second);
    Done done =
        on_node([this, pass, done = std::move(change.done)](Result<wire::AdminBody> answer) {
          --open_;
          if (answer) {
            carry_out(gate_.on_end(host_.now(), pass, true));
          } else {
            // A stopped registry fails each command inside `submit`, so a direct call would
            // recurse.
            host_.post(lifeline_.guard(
                [this, pass] { carry_out(gate_.on_end(host_.now(), pass, false)); }));
          }
          done(std::move(answer));
        });
    keys_->submit(std::move(change.command),
                  {.timeout = answer_timeout + std::chrono::seconds(extra)},
                  std::make_unique<RemoteWaiter>(std::move(done)));
  }
  for (const std::uint64_t number : decisions.refused) {
    --open_;
    ++refused_;
    changes_.extract(number).mapped().done(
        Error{Errc::overloaded,
              "more large values wait than the members can replicate in time; try again later"});
  }
}

void KeyService::read_keys(const std::string& space, const Transaction& transaction, Done done) {
  struct Answer {
    Bytes bytes;
    std::unique_ptr<LongRead> rest;  // Set instead of `bytes` if the read continues in parts.
  };
  auto look = [space, transaction](const KeysState& state) {
    Answer answer;
    const bool is_range = transaction.when.empty() && transaction.then.size() == 1;
    if (is_range) {
      const auto& range = std::get<ReadKeys>(transaction.then.front());
      answer.rest = LongRead::begin(state, space, range.range, range.options);
    }
    if (!answer.rest) answer.bytes = encode_answer(state.read(space, transaction));
    return Result<Answer>(std::move(answer));
  };
  read_state<Answer>(std::move(look), {.timeout = answer_timeout})
      .then(on_node([this, done = std::move(done)](Result<Answer> answer) {
        if (!answer) return done(of_this_member(std::move(answer).error()));
        if (answer->rest) return read_in_parts(std::move(answer->rest), done);
        done(wire::AdminBody(wire::KeysAnswer{std::move(answer->bytes)}));
      }));
}

void KeyService::read_in_parts(std::unique_ptr<LongRead> read, Done done) {
  Promise<RangeResult> promise(host_.delivery());
  promise.op().then([done = std::move(done), newest = read->newest()](Result<RangeResult> found) {
    if (!found) return done(of_this_member(std::move(found).error()));
    KeyAnswer answer{.revision = newest, .results = {}};
    answer.results.emplace_back(*std::move(found));
    done(wire::AdminBody(wire::KeysAnswer{encode_answer(std::move(answer))}));
  });
  keys_->long_reads->add(std::move(read), std::move(promise));
}

void KeyService::list(const Bytes& asked, Done done) {
  auto question = decode_key_list_request(asked.view());
  if (!question) return done(std::move(question).error());
  auto look = [question = *question](const auto& state) {
    return Result<Bytes>(encode(listing_of(state, question)));
  };
  read_state<Bytes>(std::move(look), {.timeout = answer_timeout})
      .then([done = counted(std::move(done))](Result<Bytes> rows) {
        if (!rows) return done(of_this_member(std::move(rows).error()));
        done(wire::AdminBody(wire::KeysAnswer{*std::move(rows)}));
      });
}

// Watches.

void KeyService::watch(const wire::WatchKeys& asked, Done done) {
  auto question = decode_key_watch_request(asked.what.view());
  if (!question) return done(std::move(question).error());
  watch(*question, std::clamp<Duration>(asked.wait, Duration{}, wait_max), std::move(done), false);
}

void KeyService::watch(const KeyWatchRequest& question, Duration wait, Done done, bool has_all) {
  if (polls_.size() >= limits_.watches) {
    ++refused_;
    return done(Error{Errc::overloaded, "this member has " + std::to_string(polls_.size()) +
                                            " watches of clients, as many as it may have"});
  }
  WatchOptions options{.from = question.from,
                       .puts = question.puts,
                       .deletes = question.deletes,
                       .wants_previous = question.wants_previous};
  options.queue_bytes_max = watch_answer_bytes;
  auto id = keys_->watch(question.space, question.range, options);
  if (!id && id.error().code == Errc::not_found && !has_all) {
    // This member may not know a new namespace yet.
    read_state<Revision>(revision_of, {.timeout = answer_timeout})
        .then(on_node([this, question, wait, done](const Result<Revision>& known) mutable {
          if (!known) return done(of_this_member(known.error()));
          watch(question, wait, std::move(done), true);
        }));
    return;
  }
  if (!id) return done(of_this_member(std::move(id).error()));
  const Time deadline = host_.now() + wait;
  Poll& poll = polls_.emplace(*id, Poll{.deadline = deadline, .done = counted(std::move(done))})
                   .first->second;
  deadlines_.emplace(deadline, *id);
  keys_->next(*id, poll.end, host_.delivery())
      .then(
          on_node([this, id = *id](Result<WatchBatch> batch) { on_batch(id, std::move(batch)); }));
  set_alarm();
}

void KeyService::on_batch(WatchId id, Result<WatchBatch> batch) {
  auto poll = take_poll(id);
  if (!poll) return;
  keys_->cancel(id);
  // A client that was too slow gets the events with its next request.
  const bool is_over = *poll->end && (*poll->end)->error.code == Errc::truncated;
  if (batch) return poll->done(told({*std::move(batch), is_over ? *poll->end : std::nullopt}));
  if (!is_over) return poll->done(of_this_member(std::move(batch).error()));
  const Revision next = (*poll->end)->resume_from;
  poll->done(told({{.upto = Revision(next.value() - 1)}, *poll->end}));
}

std::optional<KeyService::Poll> KeyService::take_poll(WatchId id) {
  auto poll = polls_.extract(id);
  if (poll.empty()) return std::nullopt;
  deadlines_.erase({poll.mapped().deadline, id});
  return std::move(poll.mapped());
}

void KeyService::end_late_polls() {
  const Time now = host_.now();
  while (!deadlines_.empty() && deadlines_.begin()->first <= now) {
    const WatchId id = deadlines_.begin()->second;
    auto poll = take_poll(id);
    WatchBatch last = keys_->finish(id);
    if (last.events.empty()) {
      confirm(std::move(last), poll->done);
    } else {
      poll->done(told({std::move(last), std::nullopt}));
    }
  }
  set_alarm();
}

// Confirms with a majority that nothing has happened before reporting it.
void KeyService::confirm(WatchBatch nothing, const Done& done) {
  if (auto led = check_has_leader(); !led) return done(std::move(led).error());
  read_state<Revision>(revision_of, {.timeout = answer_timeout})
      .then([done, nothing = std::move(nothing)](const Result<Revision>& known) {
        if (!known) return done(of_this_member(known.error()));
        done(told({nothing, std::nullopt}));
      });
}

void KeyService::set_alarm() {
  alarm_->set(deadlines_.empty() ? time_never : deadlines_.begin()->first);
}

Metrics KeyService::metrics() const {
  return {
      counter("cluster_keys_asked_total", "Questions about users' keys from outside.", asked_),
      counter("cluster_keys_refused_total", "Of these: refused, since too many were open.",
              refused_),
      gauge("cluster_keys_open", "Questions about users' keys that wait for an answer.", open_)};
}

}  // namespace cluster::registry
