// Answers GetChanges: the rows of the cluster's state that have changed since the client's last
// request, sent as soon as there are any.
//
// A client has exactly the state at `ChangesAnswer::position` after each answer that is not
// partial. Like that of lists, this position does not count changes of users' keys. Rows are states
// and no events, so the same one may come twice.
//
// The client may continue at any master that leads later. Then two things keep their last known
// value until the new leader knows better: the states of living tasks, which only agents know, and
// whether agents and frameworks are connected. Launches that are being committed are not counted.
//
// Masters remember which rows have changed (change_log.hpp). Everything else happens only when a
// client asks, and costs as much as there are changes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "master/driver.hpp"
#include "master/operator/changes/change_log.hpp"
#include "master/operator/changes/change_reader.hpp"
#include "master/operator/queries/query_thread.hpp"
#include "master/operator/request.hpp"
#include "master/replica/driver.hpp"
#include "runtime/host.hpp"

namespace cluster::operators {

struct ChangesLimits {
  // A client that lacks more changes gets all rows again.
  std::size_t kept_max = 200'000;
  std::size_t waiting_max = 10'000;  // Requests that wait; more are refused.
  Duration wait_max = std::chrono::seconds(60);
  // Changes are collected for this long, so that a busy cluster causes few answers.
  Duration pause = std::chrono::milliseconds(100);
};

// Used only on the node thread. The drivers must outlive it.
class Changes {
 public:
  Changes(runtime::Host&, registry::RegistryDriver&, master::MasterDriver&, ClusterUid cluster,
          CountService count_service = {}, ChangesLimits limits = {});
  Changes(const Changes&) = delete;
  Changes& operator=(const Changes&) = delete;

  // Handles a GetChanges. The caller must have been identified.
  void on(Request, Reply);

  // Other numbers of the service's instances run or are ready.
  void on_counts(const std::string& service);

  // Calls `observer` with each change that is not in the log. It must not call the master.
  void observe_live(std::function<void(const master::LiveChange&)> observer) {
    live_observer_ = std::move(observer);
  }
  // The number of changes that are not in the log: reports of agents, connections. It only grows.
  std::uint64_t live_changes() const { return live_changes_; }
  std::size_t waiting() const { return waits_.size(); }

 private:
  struct Wait {
    wire::GetChanges request;
    Caller caller;
    Reply reply;
    std::stop_token cancel;
    Time until;
    std::optional<ChangeCursor> cursor;  // This leader made it. None: the request is new.
    bool is_partial = false;             // The client waits to hear that its state is complete.
  };
  // One answer for all clients that lack the same.
  struct Answer {
    std::shared_ptr<const ChangeBatch> batch;
    std::size_t size_max = 0;
    std::vector<Reply> replies;
  };

  struct Round {
    master::Timestamp at;
    const master::Core& core;
    bool is_due = false;  // The pause is over.
    bool has_read = false;
    std::vector<Answer> answers{};
  };

  void lead(bool leading);
  void on_live(const master::LiveChange&);
  void answer_due();
  std::vector<Answer> collect(master::Timestamp, const master::Core&);
  // Both return true if the request is settled.
  bool settle(Round&, Wait&);
  bool settle_new(Wait&, std::uint32_t rights);
  void wake_by(Time);
  Time deadline() const;

  runtime::Host& host_;
  registry::RegistryDriver& registry_;
  master::MasterDriver& master_;
  const ClusterUid cluster_;
  const CountService count_service_;
  const ChangesLimits limits_;
  ChangeLog log_;
  std::uint64_t restores_;
  std::unique_ptr<ChangeReader> reader_;  // Set while this master leads.
  std::vector<Wait> waits_;
  std::uint64_t live_changes_ = 0;
  std::function<void(const master::LiveChange&)> live_observer_;
  Time next_round_{};  // Requests that wait are not answered earlier.
  Time alarm_at_ = time_never;
  std::unique_ptr<runtime::Alarm> alarm_;
  bool is_answering_ = false;  // The thread is busy.
  runtime::Lifeline lifeline_;
  QueryThread thread_;  // Declared last: its work must end first.
};

}  // namespace cluster::operators
