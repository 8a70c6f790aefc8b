#include "agentlib/network/dns/instance_follower.hpp"

#include <utility>

namespace cluster::dns {
namespace {

constexpr Duration wait_max = std::chrono::seconds(30);
constexpr Duration retry_pause = std::chrono::milliseconds(500);
// Masters note each request that they refuse, and rights change rarely.
constexpr Duration refused_pause = std::chrono::seconds(10);
constexpr Duration catch_up_timeout = std::chrono::seconds(5);

bool has_news(const wire::InstanceRows& rows) {
  return !rows.is_change || !rows.changed.empty() || !rows.network.empty();
}

}  // namespace

InstanceFollower::InstanceFollower(runtime::Host& host, AskLeader ask_leader, Observer observer,
                                   wire::GetInstances which)
    : host_(host),
      ask_leader_(std::move(ask_leader)),
      observer_(std::move(observer)),
      logger_(host.logger().with_part("dns")),
      request_(std::move(which)),
      alarm_(host.make_alarm([this] { ask(); })) {
  request_.wait = wait_max;
  ask();
}

// The probe only compares cursors. Its rows are not used, because a new leader waits longer for the
// agents' reports before it responds to a poll.
void InstanceFollower::catch_up(std::function<void()> done) {
  if (is_denied_) return done();
  wire::GetInstances probe = request_;
  probe.wait = {};
  ask_leader_(std::move(probe), catch_up_timeout)
      .then(lifeline_.guard([this, done = std::move(done)](Result<wire::AdminBody> body) {
        if (!body || !is_behind(*body)) return done();
        catch_ups_.push_back(done);
        ask();  // The leader batches changes for an open poll, but responds to a new one at once.
      }));
}

bool InstanceFollower::is_behind(const wire::AdminBody& probed) const {
  if (const auto* update = probed.get_if<wire::DiscoveryUpdate>())
    return !cursor_.is_current() || update->digest != cursor_.digest();
  const auto* rows = probed.get_if<wire::InstanceRows>();
  return rows != nullptr && rows->cursor != request_.cursor && has_news(*rows);
}

void InstanceFollower::finish_catch_ups() {
  for (const auto& done : std::exchange(catch_ups_, {})) done();
}

void InstanceFollower::ask() {
  alarm_->set(time_never);
  is_denied_ = false;
  if (!request_.agent.empty()) {
    cursor_.describe(request_);
    request_.urgent = request_.urgent || !catch_ups_.empty();
  }
  ask_leader_(request_, admin::answer_time_max(request_))
      .then(lifeline_.guard([this, poll = ++last_poll_](Result<wire::AdminBody> body) {
        if (poll != last_poll_) return;
        const bool is_update = body && body->is<wire::DiscoveryUpdate>();
        if (const auto taken = take(std::move(body)); !taken) return on_failure(taken.error());
        if (std::exchange(is_cut_off_, false)) logger_.info("there is news of instances again");
        if (!is_update || cursor_.is_current()) finish_catch_ups();
        ask();
      }));
}

Result<void> InstanceFollower::take(Result<wire::AdminBody> body) {
  if (body && body->is<wire::DiscoveryUpdate>()) {
    auto taken = take_update(body->get<wire::DiscoveryUpdate>());
    if (!taken) forget_topics();
    return taken;
  }
  const auto rows = admin::expect<wire::InstanceRows>(std::move(body));
  if (!rows) return rows.error();
  forget_topics();
  const bool is_news = request_.cursor.empty() || rows->cursor != request_.cursor;
  request_.cursor = rows->cursor;
  has_instances_ =
      !rows->rows.empty() || !rows->exposed.empty() || (rows->is_change && has_instances_);
  if (is_news && observer_) observer_(*rows);
  return {};
}

Result<void> InstanceFollower::take_update(const wire::DiscoveryUpdate& update) {
  request_.cursor.clear();  // If rows come next, they must be the whole list.
  if (auto done = cursor_.on(update); !done) return done;
  if (cursor_.is_current()) request_.term = update.term;
  if (!cursor_.is_current() || !observer_) return {};
  const auto rows = view_.apply(update);
  if (!rows) return rows.error();
  has_instances_ = update.digest != 0;
  if (has_news(*rows)) observer_(*rows);
  return {};
}

void InstanceFollower::forget_topics() {
  cursor_ = {};
  view_ = {};
}

void InstanceFollower::on_failure(const Error& error) {
  // No master has answered for long, so they may return from a backup with an earlier term.
  if (error.code == Errc::no_leader) request_.term = 0;
  is_denied_ = error.code == Errc::permission;
  const bool is_new_denial = !std::exchange(was_denied_, is_denied_) && is_denied_;
  if (!std::exchange(is_cut_off_, true) || is_new_denial) {
    logger_.warning(has_instances_ ? "no news of instances; the last known ones are used"
                    : request_.exposed
                        ? "no news of instances, so the ingress has no current routes"
                        : "no news of instances",
                    "why", error.message());
  }
  alarm_->set(host_.now() + (is_denied_ ? refused_pause : retry_pause));
  finish_catch_ups();
}

}  // namespace cluster::dns
