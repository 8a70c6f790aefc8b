// Pulls a copy from the member that the core has chosen: orders its chunks, asks again for lost
// ones, and gives up a sender that fails, is silent or hangs. Node thread only.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include "replog/copy/copy_installer.hpp"
#include "replog/copy/transfer_budget.hpp"

namespace cluster::replog {

class CopyReceiver {
 public:
  explicit CopyReceiver(CopyContext);

  void on(NodeId, const CopyOffered&);
  void on(NodeId, std::uint64_t id, const CopyChunk&);
  void on(NodeId, std::uint64_t id, const CopyStatus&);
  void on(NodeId, std::uint64_t id, const CopyAborted&);
  void on_slow_message(NodeId);

  // These are also called for snapshot files. After a failure the core waits, and asks the next.
  void on_failure(NodeId sender, const Error&);
  void count_received(std::size_t bytes) { history_.received_bytes += bytes; }
  void on_needless();  // Forgets the failures, and removes the files of an interrupted copy.
  void stop();         // The state gets no more calls.

  const CopyHistory& history() const { return history_; }

 private:
  struct Incoming {
    NodeId from;
    Position end_min;
    std::unique_ptr<TransferBudget::Ticket> ticket{};
    std::unique_ptr<CopyInstaller> installer{};  // Null until the host has a place.
    std::map<std::uint64_t, CopyChunk> early{};
    std::uint64_t next = 0;
    CopyFetch told{.end = 1};
    CopyStatus status{};
    std::uint64_t own_work = 0;
    bool is_requested = false;
    bool is_answered = false;
    bool stays_with_sender = false;
    Time began_at{}, heard_at{}, moved_at{}, repeat_at{};
  };

  Incoming* hear(NodeId, std::uint64_t id);
  void advance();
  void request();
  void check();
  void check_sender();
  void finish(Result<void>);
  void explain();
  void send(CopyMessage::Body);

  const CopyContext context_;
  CoreRunner& runner_;
  CopyHistory history_;
  std::unique_ptr<Incoming> in_;
  std::uint64_t id_ = 0;
  int failures_ = 0;
  int hangs_ = 0;
  std::string failure_;  // Describes the last one.
  bool may_have_files_ = true;
  bool is_stopped_ = false;
  std::unique_ptr<runtime::Alarm> check_alarm_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::replog
