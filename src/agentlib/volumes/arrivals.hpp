// Takes in volumes that move here from other agents, as the leading master asks step by step
// (wire::ChangeVolume). The simulator runs this too, on a disk of its own.
//
// Requests may come twice, and late: also those of a leader that has been replaced, and of a move
// that is over. None of them may replace a volume that an instance has written to since. So a note
// on the disk says for each volume which move was the latest, and how far it has come.
//
// Node thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "agentlib/storage/arrival_files.hpp"
#include "api/admin/agent_target.hpp"
#include "api/wire/monitor_messages.hpp"
#include "runtime/host.hpp"

namespace cluster::agentlib {

// An agent answers with this when it is asked for a volume that none of its tasks has had yet.
inline constexpr Errc volume_is_unused = Errc::insufficient;

// The copies and notes of one agent. Each function but `cancel_copy` calls `done` once on the node
// thread, never inside the call, and what it has done is durable by then.
class ArrivalDisk {
 public:
  using Done = std::function<void(Result<void>)>;
  virtual ~ArrivalDisk() = default;

  virtual void read_note(const std::string& volume,
                         std::function<void(Result<ArrivalNote>)> done) = 0;
  virtual void write_note(const std::string& volume, ArrivalNote, Done done) = 0;
  // Brings the copy up to date. With `is_last`, this fails if a task uses the volume there.
  virtual void copy(const std::string& volume, const admin::AgentTarget& from, bool is_last,
                    Done done) = 0;
  virtual void cancel_copy(const std::string& volume) = 0;  // It then fails soon.
  // Fails with `not_found` if there is no copy.
  virtual void find_copy(const std::string& volume, Done done) = 0;
  // Makes the copy the volume. What was the volume before stays under another name. Without a copy,
  // this succeeds if there is a volume.
  virtual void take_copy(const std::string& volume, Done done) = 0;
  virtual void remove_copy(const std::string& volume, Done done) = 0;
};

class VolumeArrivals {
 public:
  using Answer = std::function<void(Result<wire::VolumeProgress>)>;

  // Both must outlive this object.
  VolumeArrivals(runtime::Host&, ArrivalDisk&);
  VolumeArrivals(const VolumeArrivals&) = delete;
  VolumeArrivals& operator=(const VolumeArrivals&) = delete;

  // Calls `answer` once, perhaps inside this call. The action is a step of a move.
  void serve(const wire::ChangeVolume&, Answer answer);

 private:
  struct Waiter {
    Answer answer;
    Time until{};
    bool is_next = false;  // It has asked for a later step, which can begin after this one.
  };
  // The step that is under way for a volume, or that has ended while nobody was waiting.
  struct Step {
    wire::ChangeVolume request;
    std::vector<Waiter> waiters{};
    bool is_cancelled = false;
    std::optional<Result<void>> result{};
  };

  void begin(const wire::ChangeVolume&, ArrivalNote);
  void fetch(const wire::ChangeVolume&);
  void adopt(const wire::ChangeVolume&, ArrivalNote::State);
  // Returns a function that goes on with `next` after a success, and otherwise ends the step.
  ArrivalDisk::Done then(const std::string& volume, std::function<void()> next);
  ArrivalDisk::Done last(const std::string& volume);
  void end(const std::string& volume, Result<void>);
  void answer_late_ones();

  runtime::Host& host_;
  ArrivalDisk& disk_;
  std::map<std::string, Step> steps_;  // By volume.
  std::unique_ptr<runtime::Alarm> alarm_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::agentlib
