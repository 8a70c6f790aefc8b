#include "agentlib/volumes/volume_fetches.hpp"

#include <chrono>
#include <optional>
#include <thread>
#include <utility>

#include "agentlib/volumes/sync/sync_pull.hpp"
#include "base/check.hpp"
#include "base/files/volume_names.hpp"
#include "base/files/worker.hpp"

namespace cluster::agentlib {
namespace {

constexpr Duration fetch_heartbeat_interval = std::chrono::seconds(10);
// Each connected pull costs its source a thread and the hashes of a volume.
constexpr Duration fetch_idle_max = std::chrono::minutes(15);
constexpr std::size_t connected_fetches_max = 32;

}  // namespace

struct VolumeFetches::Fetch {
  VolumeHold hold;
  admin::AgentTarget from;
  bool is_last = false;
  bool is_cancelled = false;
  ArrivalDisk::Done done;  // Is set during a pass.
  Time ended_at{};
  std::optional<SyncPull> pull;
  std::jthread thread;  // The last member, because it uses the pull.
};

VolumeFetches::VolumeFetches(runtime::Host& host, VolumeHolds& holds, AskAgent ask,
                             std::string directory)
    : host_(host),
      holds_(holds),
      ask_(std::move(ask)),
      directory_(std::move(directory)),
      alarm_(host.make_alarm([this] { keep_alive(); })) {}

VolumeFetches::~VolumeFetches() {
  for (const auto& [volume, fetch] : fetches_) fetch->pull->cancel();
  fetches_.clear();
}

void VolumeFetches::pass(const std::string& volume, const admin::AgentTarget& from, bool is_last,
                         ArrivalDisk::Done done) {
  if (fetches_.empty()) alarm_->set(host_.now() + fetch_heartbeat_interval);
  std::unique_ptr<Fetch>& fetch = fetches_[volume];
  if (!fetch) {
    fetch = std::make_unique<Fetch>();
    fetch->hold = holds_.take(name_of_incoming(volume));
    fetch->from = from;
    fetch->pull.emplace(std::bind_front(ask_, from), volume,
                        name_of_incoming(directory_ + "/" + volume));
  }
  CLUSTER_CHECK(!fetch->done, "a volume has one pass at a time", volume);
  fetch->done = std::move(done);
  fetch->is_last = is_last;
  const auto end =
      lifeline_.guard([this, volume](const Result<void>& result) { end_pass(volume, result); });
  const auto report = [&host = host_, end](const Result<void>& result) {
    host.post([next = end, result]() mutable { next(result); });
  };
  if (!fetch->hold) {  // An earlier copy is still ending.
    return report(
        Error{Errc::already_exists, "another copy of the volume " + volume + " is under way"});
  }
  fetch->thread = start_worker([&pull = *fetch->pull, is_last, report] {
    const Result<void> connected = pull.connect();
    report(connected ? pull.pass(is_last) : connected);
  });
}

void VolumeFetches::cancel(const std::string& volume) {
  const auto found = fetches_.find(volume);
  if (found == fetches_.end()) return;
  Fetch& fetch = *found->second;
  if (fetch.done && !std::exchange(fetch.is_cancelled, true)) fetch.pull->cancel();
}

void VolumeFetches::close(const std::string& volume) {
  const auto found = fetches_.find(volume);
  if (found != fetches_.end() && !found->second->done) fetches_.erase(found);
}

void VolumeFetches::end_pass(const std::string& volume, Result<void> result) {
  Fetch& fetch = *fetches_.at(volume);
  fetch.thread = {};
  if (fetch.is_cancelled) result = Error{Errc::cancelled, "it was cancelled"};
  const ArrivalDisk::Done done = std::exchange(fetch.done, {});
  fetch.ended_at = host_.now();
  if (!result || fetch.is_last || fetches_.size() > connected_fetches_max) close(volume);
  done(std::move(result));
}

void VolumeFetches::keep_alive() {
  std::erase_if(fetches_, [this](const auto& one) {
    return !one.second->done && host_.now() > one.second->ended_at + fetch_idle_max;
  });
  for (const auto& [volume, fetch] : fetches_) {
    const auto lose = lifeline_.guard([this, name = volume] { close(name); });
    fetch->pull->keep_alive([&host = host_, lose](const Result<wire::AdminBody>& response) {
      if (!response) host.post(lose);
    });
  }
  if (!fetches_.empty()) alarm_->set(host_.now() + fetch_heartbeat_interval);
}

}  // namespace cluster::agentlib
