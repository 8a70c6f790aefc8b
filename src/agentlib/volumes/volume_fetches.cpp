#include "agentlib/volumes/volume_fetches.hpp"

#include <chrono>
#include <optional>
#include <thread>
#include <utility>

#include "agentlib/volumes/sync/sync_pull.hpp"
#include "base/check.hpp"
#include "base/files/volume_names.hpp"
#include "base/files/worker.hpp"
#include "base/random.hpp"

namespace cluster::agentlib {
namespace {

constexpr Duration fetch_heartbeat_interval = std::chrono::seconds(10);
// Each connected pull costs its source a thread and the hashes of a volume.
constexpr Duration fetch_idle_max = std::chrono::minutes(15);
constexpr std::size_t connected_fetches_max = 32;

Error cancelled_fetch() { return {Errc::cancelled, "it was cancelled"}; }

}  // namespace

struct VolumeFetches::Fetch {
  VolumeHold hold;
  admin::AgentTarget from;
  bool is_last = false;
  bool is_cancelled = false;
  ArrivalDisk::Done done;  // Is set during a pass.
  Time ended_at{};
  std::unique_ptr<ExecBridge> rsync;
  std::optional<SyncPull> pull;
  std::jthread thread;  // The last member, because it uses the pull.
};

VolumeFetches::VolumeFetches(runtime::Host& host, TaskCommands& commands, VolumeHolds& holds,
                             AskAgent ask, std::string directory)
    : host_(host),
      commands_(commands),
      holds_(holds),
      ask_(std::move(ask)),
      directory_(std::move(directory)),
      alarm_(host.make_alarm([this] { keep_alive(); })) {}

VolumeFetches::~VolumeFetches() {
  for (const auto& [volume, fetch] : fetches_) {
    if (fetch->pull) fetch->pull->cancel();
  }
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
  const auto report = [&host = host_, take = lifeline_.guard([this,
                                                              volume](const Result<bool>& pulled) {
    on_pulled(volume, pulled);
  })](const Result<bool>& result) { host.post([next = take, result]() mutable { next(result); }); };
  if (!fetch->hold) {  // The command of an earlier copy is still ending.
    return report(
        Error{Errc::already_exists, "another copy of the volume " + volume + " is under way"});
  }
  fetch->thread = start_worker([&pull = *fetch->pull, is_last, report] {
    const Result<bool> connected = pull.connect();
    const Result<void> passed = connected && *connected ? pull.pass(is_last) : Result<void>();
    report(passed ? connected : passed.error());
  });
}

void VolumeFetches::on_pulled(const std::string& volume, const Result<bool>& pulled) {
  Fetch& fetch = *fetches_.at(volume);
  fetch.thread = {};
  if (fetch.is_cancelled) return end_pass(volume, cancelled_fetch());
  if (!pulled) return end_pass(volume, pulled.error());
  *pulled ? end_pass(volume, {}) : run_rsync(volume, fetch);
}

void VolumeFetches::run_rsync(const std::string& volume, Fetch& fetch) {
  host_.logger().with_part("volumes").info(
      "copying with rsync, because the source is an older agent", "volume", volume);
  fetch.pull.reset();
  TaskEntry own{.session = system_random(),
                .way = exec_fetch_volume,
                .arguments = {name_of_incoming(directory_ + "/" + volume)},
                .is_check = true,
                .hold = std::move(fetch.hold)};
  wire::StartExec other{.session = system_random(),
                        .kind = wire::ExecKind::serve_volume,
                        .arguments = {volume},
                        .wants_stamps = true};
  if (fetch.is_last) {
    own.arguments.emplace_back(last_copy_word);
    other.arguments.emplace_back("alone");
  }
  fetch.rsync = std::make_unique<ExecBridge>(
      host_, commands_, ask_, std::move(own), fetch.from, std::move(other),
      [this, volume](Result<void> result) { end_pass(volume, std::move(result)); });
}

void VolumeFetches::cancel(const std::string& volume) {
  const auto found = fetches_.find(volume);
  if (found == fetches_.end()) return;
  Fetch& fetch = *found->second;
  if (!fetch.done || std::exchange(fetch.is_cancelled, true)) return;
  if (fetch.pull) return fetch.pull->cancel();
  fetch.rsync.reset();
  host_.post(lifeline_.guard([this, volume] { end_pass(volume, cancelled_fetch()); }));
}

void VolumeFetches::close(const std::string& volume) {
  const auto found = fetches_.find(volume);
  if (found != fetches_.end() && !found->second->done) fetches_.erase(found);
}

void VolumeFetches::end_pass(const std::string& volume, Result<void> result) {
  Fetch& fetch = *fetches_.at(volume);
  const ArrivalDisk::Done done = std::exchange(fetch.done, {});
  fetch.ended_at = host_.now();
  if (!result || fetch.is_last || !fetch.pull || fetches_.size() > connected_fetches_max)
    close(volume);
  done(std::move(result));
}

void VolumeFetches::keep_alive() {
  std::erase_if(fetches_, [this](const auto& one) {
    return !one.second->done && host_.now() > one.second->ended_at + fetch_idle_max;
  });
  for (const auto& [volume, fetch] : fetches_) {
    if (!fetch->pull) continue;
    const auto lose = lifeline_.guard([this, name = volume] { close(name); });
    fetch->pull->keep_alive([&host = host_, lose](const Result<wire::AdminBody>& response) {
      if (!response) host.post(lose);
    });
  }
  if (!fetches_.empty()) alarm_->set(host_.now() + fetch_heartbeat_interval);
}

}  // namespace cluster::agentlib
