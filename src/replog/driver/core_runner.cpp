#include "replog/driver/core_runner.hpp"

#include <utility>

namespace cluster::replog {

CoreRunner::CoreRunner(runtime::Host& host, const LogOptions& options, const Identity& identity,
                       LogId log, CoreOptions core, Recovered recovered, ActionHandler& handler,
                       std::function<void(const LogStatus&)> publish)
    : host_(host),
      options_(options),
      identity_(identity),
      log_id_(log),
      log_(host.logger().with_part(log ? "log " + to_field(log) : "log")),
      handler_(handler),
      publish_(std::move(publish)),
      core_(std::move(core), std::move(recovered),
            options.seed != 0 ? options.seed : host.random_seed(), log_, host.now()),
      calls_(host) {
  update_status([&](LogStatus& status) {
    status.range = LogRange{core_.kept_from(), core_.chosen_end()};
  });
}

void CoreRunner::perform(Effects&& effects) {
  for (Action& action : effects.now) handler_.act(std::move(action));
  ports_->submit(std::move(effects.changes), std::move(effects.then));
}

// Messages to ourselves are inputs like any other. They are handled after the effects that sent
// them.
void CoreRunner::deliver_to_self() {
  if (is_delivering_) return;
  is_delivering_ = true;
  while (!messages_to_self_.empty() && !has_failed()) {
    const Message message = std::move(messages_to_self_.front());
    messages_to_self_.pop_front();
    step_in_action([&](Core& core, Effects& effects) {
      core.on(host_.now(), {identity_.member, identity_.incarnation}, message, effects);
    });
  }
  is_delivering_ = false;
  handler_.on_step_end();
}

void CoreRunner::send(NodeId to, Message&& message) {
  if (to == identity_.member) return messages_to_self_.push_back(std::move(message));
  const Time now = host_.now();
  if (!outbox_->admit(now, to, message)) {
    if (std::holds_alternative<Promised>(message)) core_.on_slow_promise(now);
    return;
  }
  const auto load = Transit::load_of(message);
  const bool may_wait = std::holds_alternative<Accept>(message) && core_.is_spare(to);
  outbox_->send(now, to, encoded(to, std::move(message)), load, may_wait);
}

// The same Accept goes to one peer after another, so it is encoded only once.
SplitBytes CoreRunner::encoded(NodeId to, Message&& message) {
  auto encode_it = [&] {
    Envelope envelope{.cluster = identity_.cluster,
                      .from = identity_.member,
                      .incarnation = identity_.incarnation,
                      .message = std::move(message),
                      .log = log_id_};
    const bool is_for_all = std::holds_alternative<Accept>(envelope.message);
    envelope.lineage = core_.lineage_for(is_for_all ? NodeId{} : to);
    if (log_id_) {
      const Configuration& members = core_.configuration();
      envelope.members_since = members.since();
      envelope.incarnations.reserve(members.all().size());
      for (const Member& one : members.all()) envelope.incarnations.push_back(one.incarnation);
    }
    if (options_.entry_times) {
      envelope.wall_ms = static_cast<std::uint64_t>(host_.wall_now().time_since_epoch().count());
    }
    return encode_split(envelope);
  };
  auto* accept = std::get_if<Accept>(&message);
  if (accept == nullptr) return encode_it();
  const EncodedAccept wanted{.ballot = accept->ballot,
                             .first = accept->first,
                             .count = accept->values.size(),
                             .cost = accept->values.cost(),
                             .chosen_end = accept->chosen_end,
                             .is_for_witness = core_.configuration().is_witness(to),
                             .is_split = accept->values.checksum() && core_.knows_runs(to)};
  if (last_accept_ != wanted) {
    if (!wanted.is_split) accept->values = accept->values.plain();
    last_accept_ = wanted;
    last_accept_bytes_ = encode_it();
  }
  return last_accept_bytes_;
}

void CoreRunner::report_damage(Position at) {
  host_.post(lifeline_.guard([this, at] {
    step([&](Core& core, Effects& effects) { core.on_damage(host_.now(), at, effects); });
  }));
}

std::optional<Error> CoreRunner::refusal() const {
  if (has_failed()) return status_.failure;
  if (core_.is_removed() || core_.is_too_late()) return core_.removal();
  return std::nullopt;
}

runtime::CallTerms CoreRunner::terms_of(const CallOptions& options) const {
  return runtime::terms_of(options, host_.now(), options_.request_timeout);
}

Error CoreRunner::with_cause(Error error) const {
  if (error.code == Errc::timed_out && !status_.health->is_ready) {
    error.context += "; this member is not ready: " + status_.health->reason;
  }
  return error;
}

Error CoreRunner::given_up(Errc why, Outcome outcome) const {
  if (why == Errc::cancelled) return runtime::cancelled_error(outcome);
  if (core_.is_too_late()) return core_.removal();
  if (core_.is_forming()) return Error{Errc::no_leader, core_.why_forming(), outcome};
  if (status_.leadership.leader && (core_.is_fetching_snapshot() || !copy_note_.empty()))
    return with_cause({why, "the call had to wait for a copy of the state", outcome});
  if (status_.leadership.leader)
    return with_cause({why,
                       core_.is_disk_behind()
                           ? "new entries had to wait for this member's disk or state"
                           : "no majority answered in time",
                       outcome});
  if (core_.priority() == 0) {
    return Error{Errc::no_leader,
                 "no leader was found in time; this member's priority is 0, so a voter with a "
                 "higher one must be up, as part of a majority",
                 outcome};
  }
  return Error{Errc::no_leader, "no leader was found in time; a majority of the members must be up",
               outcome};
}

}  // namespace cluster::replog
