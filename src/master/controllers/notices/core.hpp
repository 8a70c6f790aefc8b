// Decides which URLs to call because jobs have failed (`JobSettings::on_failure`). Pure.
//
// Each failure is reported at least once: a call that fails is tried again with growing pauses, for
// some hours. Failures are found among the jobs of the state. One document remembers up to which
// log position they are dealt with, and which calls are open, because the state may forget their
// jobs first. So the next leader continues.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "api/model/failure_notice.hpp"
#include "cluster/logger.hpp"
#include "cluster/metrics.hpp"
#include "master/control/http.hpp"
#include "master/control/key_queue.hpp"
#include "master/effects.hpp"
#include "master/state/cluster_state.hpp"
#include "master/state/share_ledger.hpp"

namespace cluster::notices {

struct NoticeTuning {
  std::size_t calls_max = 50;        // At the same time; the leader sends other requests, too.
  std::size_t notices_max = 10'000;  // Further failures are not reported.
  Duration pause_min = std::chrono::seconds(10);
  Duration pause_max = std::chrono::minutes(15);
  Duration failing_max = std::chrono::hours(6);  // Then a call is given up.
  Duration store_interval = std::chrono::seconds(1);
  std::size_t record_size_max = 512u << 10;
};

struct NoticeEffects {
  std::vector<FailureNotice> calls;       // Each is answered with `on_answer`.
  std::optional<ClusterCommand> command;  // Its result is for `on_result`.
};

class NoticeCore {
 public:
  // The first two must outlive this object.
  NoticeCore(const ClusterState& state, master::KeyQueue& keys, Time now, Logger logger,
             NoticeTuning tuning = {});

  // These only wake keys: the ids of notices, and `own_key` to store the document.
  void on(Time now, const std::vector<ClusterEvent>&);  // After each applied entry.
  void on_answer(master::Timestamp, const std::string& notice, const Result<services::HttpAnswer>&);
  void on_result(Time now, const Result<void>&);

  void reconcile(const std::string& key, master::Timestamp, NoticeEffects&);

  Metrics metrics() const;
  std::string broken_invariant() const;  // See `master::Controller`.

 private:
  struct Live {
    FailureNotice notice;
    std::uint64_t position = 0;  // In the log, where the job failed.
    Duration pause{};            // After the last call; 0: none has failed in this term.
    registry::ShareHold share{};
  };

  void note(Time now, const JobRecord&);
  Result<registry::ShareHold> take_share(const std::string& job);
  void store(master::Timestamp, NoticeEffects&);

  const ClusterState& state_;
  master::KeyQueue& keys_;
  const Logger logger_;
  const NoticeTuning tuning_;
  bool is_able_ = true;                  // False: a newer version manages the document.
  std::map<std::string, Live> notices_;  // By id.
  registry::ShareLedger shares_;
  std::uint64_t position_ = 0;  // See `NoticeRecord`.
  Time rest_until_{};           // The document is not stored again before.
  // In this term.
  std::uint64_t delivered_ = 0;
  std::uint64_t given_up_ = 0;
};

}  // namespace cluster::notices
