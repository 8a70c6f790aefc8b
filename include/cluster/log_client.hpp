// Appends to and reads from a log over the network, for processes that are not members.
//
// A client keeps one session, if possible to the leader, and follows it when it changes. Members
// serve clients if `LogOptions::serve_clients` is set.
//
// Threads: every method may be called from any thread and returns at once. Continuations run where
// the runtime delivers. Destroying the client completes open calls with `Errc::closed`.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cluster/log.hpp"
#include "cluster/log_host.hpp"
#include "cluster/metrics.hpp"
#include "cluster/op.hpp"
#include "cluster/result.hpp"
#include "cluster/runtime.hpp"
#include "cluster/types.hpp"

namespace cluster {

struct LogClientOptions {
  ClusterUid cluster{};
  std::vector<Endpoint> members{};         // Some of the members; the client discovers the others.
  std::size_t queue_bytes_max = 64 << 20;  // Calls beyond this limit fail with `overloaded`.
  Duration request_timeout = std::chrono::seconds(10);
  std::optional<LogId> log{};  // Names the log if the members are `LogHost`s.
};

class LogClient {
 public:
  // Returns at once and looks for a member; calls wait until one is found, or until their timeout.
  static Result<LogClient> open(Runtime&, LogClientOptions);

  LogClient(LogClient&&) noexcept;
  ~LogClient();

  // Appends like `Log::append`. Fails with `Outcome::maybe` if the session was lost or the timeout
  // passed after the entry was sent.
  Op<Position> append(Bytes data, const CallOptions& options = {});

  // Proposes like `Log::propose`, and also retries when the connected member is lost.
  Op<Bytes> propose(Bytes command, const CallOptions& options = {});
  Op<Bytes> propose_once(std::string key, Bytes command, const CallOptions& options = {});
  // Asks the state of the connected member like `Log::query`, and another member if that one is
  // lost, silent or not ready. An error of `answer_query` is final.
  Op<Bytes> query(Bytes request, const CallOptions& options = {});

  // Reads like `Log::read` from the connected member, at most 16 MiB at once. Other members may
  // have newer entries: call `catch_up` first if that matters.
  Op<std::vector<Entry>> read(Position from, Position to, std::size_t bytes_max = 1 << 20,
                              const CallOptions& options = {});

  // Like `Log::catch_up`: yields the range that a linearizable read must cover.
  Op<LogRange> catch_up(const CallOptions& options = {});

  Metrics metrics() const;

 private:
  struct Impl;
  explicit LogClient(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;
};

}  // namespace cluster
