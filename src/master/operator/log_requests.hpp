// Answers the requests about the masters' log: its members, and the snapshots and entries that a
// backup consists of. Any member can answer them, because the log forwards changes to its leader.
#pragma once

#include <functional>
#include <utility>

#include "api/wire/member_messages.hpp"
#include "cluster/log.hpp"
#include "cluster/result.hpp"
#include "master/operator/request.hpp"
#include "master/replica/driver.hpp"
#include "runtime/host.hpp"

namespace cluster::operators {

// Lives on the node thread. The log and the replica must outlive it.
class LogRequests {
 public:
  // `read_state` answers ReadSnapshot requests whose id is a `registry::compared_state_id`.
  using ReadState =
      std::function<void(const wire::ReadSnapshot&, std::function<void(Result<Bytes>)> done)>;
  LogRequests(Log& log, const registry::RegistryDriver& replica, ReadState read_state)
      : log_(log), replica_(replica), read_state_(std::move(read_state)) {}

  // Returns false, without a reply, if the request is about something else.
  bool on(const wire::AdminBody& request, const Reply&);

 private:
  void begin_backup(const Reply&);
  wire::BackupBegun describe_backup(LogRange, bool is_applied) const;
  void read(const wire::ReadSnapshot&, const Reply&);
  void read(const wire::ReadEntries&, const Reply&);

  Log& log_;
  const registry::RegistryDriver& replica_;
  ReadState read_state_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::operators
