#include "master/controllers/notices/core.hpp"

#include <algorithm>

#include "api/calendar/times.hpp"
#include "api/model/host_privileges.hpp"
#include "base/check.hpp"
#include "base/text/parse.hpp"
#include "cluster/text.hpp"
#include "master/state/access_objects.hpp"

namespace cluster::notices {
namespace {

constexpr std::size_t message_size_max = 2'000;

FailureNotice notice_of(const JobRecord& job) {
  const JobSpec& spec = job.spec;
  const std::string& id = spec.id.value();
  const bool is_scheduled = schedules::time_of_run(spec.name, id).has_value();
  // A job that is retried may fail again, which is another failure.
  FailureReport report{.id = id + "-" + std::to_string(job.revision),
                       .job = id,
                       .name = spec.name,
                       .schedule = is_scheduled ? spec.name : "",
                       .state = std::string(to_string(job.state)),
                       .message = job.message.substr(0, message_size_max),
                       .submitted_at = utc_text(job.submitted_at),
                       .ended_at = utc_text(job.ended_at)};
  return {.id = report.id,
          .url = spec.settings.on_failure,
          .body = to_json(report),
          .is_confined = has_confined_stage(spec)};
}

// Returns the position with which `notice_of` ends the id.
std::uint64_t position_in(std::string_view id) {
  return to_number<std::uint64_t>(id.substr(id.rfind('-') + 1)).value_or(0);
}

}  // namespace

NoticeCore::NoticeCore(const ClusterState& state, master::KeyQueue& keys, Time now, Logger logger,
                       NoticeTuning tuning)
    : state_(state), keys_(keys), logger_(std::move(logger)), tuning_(tuning) {
  keys_.limit_held(tuning_.calls_max);
  if (const auto stored = documents::notices.find(state); stored.exists()) {
    if (stored.is_foreign()) {
      logger_.warning("URLs of failed jobs are not called", "why",
                      stored ? "a newer version manages them; start all masters with it"
                             : stored.result().error().context);
      is_able_ = false;
      return;
    }
    position_ = stored->position;
    for (const FailureNotice& notice : stored->open) {
      keys_.wake(notice.id, now);
      const auto share = take_share(notice.id.substr(0, notice.id.rfind('-')));
      notices_.emplace(notice.id, Live{.notice = notice,
                                       .position = position_in(notice.id),
                                       .share = share ? *share : nullptr});
    }
  }
  const std::uint64_t dealt_with = position_;
  for (const auto& [id, job] : state.jobs()) {
    if (job.revision > dealt_with) note(now, job);
  }
}

void NoticeCore::on(Time now, const std::vector<ClusterEvent>& events) {
  // Several jobs may fail with one entry of the log.
  const std::uint64_t dealt_with = position_;
  for (const ClusterEvent& event : events) {
    // A job may fail when it is submitted, because others have ended in another way.
    const bool is_of_job = event.kind == ClusterEvent::Kind::job_changed ||
                           event.kind == ClusterEvent::Kind::job_submitted;
    const JobRecord* job = is_of_job ? state_.find(event.job) : nullptr;
    if (job != nullptr && job->revision > dealt_with) note(now, *job);
  }
}

void NoticeCore::note(Time now, const JobRecord& job) {
  if (!is_able_ || !has_failed(job) || job.spec.settings.on_failure.empty()) return;
  position_ = std::max(position_, job.revision);
  const auto share = take_share(job.spec.id.value());
  if (!share || notices_.size() >= tuning_.notices_max) {
    ++given_up_;
    logger_.warning("a failed job's URL is not called: too many others wait", "job",
                    job.spec.id.value());
    return;
  }
  FailureNotice notice = notice_of(job);
  const std::string id = notice.id;
  const bool is_new =
      notices_
          .emplace(id, Live{.notice = std::move(notice), .position = job.revision, .share = *share})
          .second;
  if (is_new) keys_.wake(id, now);
}

Result<registry::ShareHold> NoticeCore::take_share(const std::string& job) {
  return shares_.take(
      state_, {.limit = registry::SharedLimit::webhooks,
               .owner = registry::share_owner(state_, registry::object_of(state_, JobId(job)))});
}

void NoticeCore::on_answer(master::Timestamp at, const std::string& notice,
                           const Result<services::HttpAnswer>& answer) {
  const auto found = notices_.find(notice);
  CLUSTER_CHECK(found != notices_.end(), "a call has one answer", notice);
  keys_.release(notice);
  keys_.wake(master::own_key, rest_until_);
  if (answer && answer->status / 100 == 2) {
    ++delivered_;
    notices_.erase(found);
    return;
  }
  FailureNotice& known = found->second.notice;
  if (known.failing_since == WallTime()) known.failing_since = at.wall;
  const auto host = services::host_of(known.url);
  const std::string why = answer ? "it responded with status " + std::to_string(answer->status)
                                 : answer.error().context;
  Duration& pause = found->second.pause;
  // The wall clock may have jumped, so this leader must also have tried for a while.
  if (at.wall - known.failing_since >= tuning_.failing_max && pause >= tuning_.pause_max) {
    logger_.warning("a failed job's URL is not called any more", "notice", notice, "host", host,
                    "why", why);
    ++given_up_;
    notices_.erase(found);
    return;
  }
  if (pause == Duration::zero()) {
    logger_.info("a failed job's URL will be called again", "notice", notice, "host", host, "why",
                 why);
  }
  pause = std::clamp(2 * pause, tuning_.pause_min, tuning_.pause_max);
  keys_.wake(notice, at.now + pause);
}

void NoticeCore::on_result(Time now, const Result<void>& result) {
  keys_.release(master::own_key);
  rest_until_ = now + tuning_.store_interval;
  if (result) return;
  keys_.wake(master::own_key, rest_until_);
  logger_.info("proposal refused", "why", result.error().context);
}

void NoticeCore::reconcile(const std::string& key, master::Timestamp at, NoticeEffects& effects) {
  if (key != master::own_key) {
    keys_.hold(key);
    effects.calls.push_back(notices_.at(key).notice);
  } else if (at.now < rest_until_) {
    keys_.wake(key, rest_until_);
  } else {
    store(at, effects);
  }
}

void NoticeCore::store(master::Timestamp at, NoticeEffects& effects) {
  std::vector<const Live*> oldest;  // They come first.
  for (const auto& [id, live] : notices_) oldest.push_back(&live);
  std::ranges::sort(oldest, {}, &Live::position);
  NoticeRecord record{.position = position_};
  std::size_t size = 0;
  for (const Live* live : oldest) {
    size += to_json(NoticeRecord{.open = {live->notice}}).size();
    if (size > tuning_.record_size_max) {
      // The next leader finds the rest among the jobs again.
      record.position = std::min(record.position, live->position - 1);
      break;
    }
    record.open.push_back(live->notice);
  }
  const auto stored = documents::notices.find(state_);
  if (stored && *stored == record) return;
  keys_.hold(master::own_key);
  effects.command = documents::notices.write({}, record, stored.revision(), at.wall);
}

Metrics NoticeCore::metrics() const {
  constexpr const char* help = "Calls to URLs because jobs have failed, by their end.";
  return {{.name = "cluster_failure_notices",
           .help = "Calls to URLs that are still to be made because jobs have failed.",
           .kind = Metric::Kind::gauge,
           .value = static_cast<double>(notices_.size())},
          {.name = "cluster_failure_notices_total{result=\"delivered\"}",
           .help = help,
           .kind = Metric::Kind::counter,
           .value = static_cast<double>(delivered_)},
          {.name = "cluster_failure_notices_total{result=\"given_up\"}",
           .help = help,
           .kind = Metric::Kind::counter,
           .value = static_cast<double>(given_up_)}};
}

std::string NoticeCore::broken_invariant() const {
  for (const auto& [id, live] : notices_) {
    if (!keys_.contains(id)) return "notice " + id + " is neither queued nor being sent";
  }
  return {};
}

}  // namespace cluster::notices
