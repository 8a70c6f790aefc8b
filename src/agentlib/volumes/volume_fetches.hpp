// Fills the copies of volumes that move to this agent. A `SyncPull` stays connected between passes,
// so that the last one reads only changed files. Node thread only.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "agentlib/preparation/volume_holds.hpp"
#include "agentlib/volumes/arrivals.hpp"
#include "api/outputs/stage_copies.hpp"
#include "runtime/host.hpp"

namespace cluster::agentlib {

class VolumeFetches {
 public:
  // What is passed by reference must outlive this object. `directory` has the volumes.
  VolumeFetches(runtime::Host&, VolumeHolds&, AskAgent, std::string directory);
  VolumeFetches(const VolumeFetches&) = delete;
  ~VolumeFetches();  // Cancels all passes, and waits for their threads.

  // See `ArrivalDisk::copy` and `cancel_copy`. A volume has one pass at a time.
  void pass(const std::string& volume, const admin::AgentTarget& from, bool is_last,
            ArrivalDisk::Done);
  void cancel(const std::string& volume);
  // Disconnects and releases the copy, unless a pass is under way.
  void close(const std::string& volume);

 private:
  struct Fetch;

  void end_pass(const std::string& volume, Result<void>);
  void keep_alive();

  runtime::Host& host_;
  VolumeHolds& holds_;
  const AskAgent ask_;
  const std::string directory_;
  std::map<std::string, std::unique_ptr<Fetch>> fetches_;  // By volume.
  std::unique_ptr<runtime::Alarm> alarm_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::agentlib
