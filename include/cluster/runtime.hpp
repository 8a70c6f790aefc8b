// The environment of a process's nodes: threads, clock, network, and the sink of their log lines.
//
// `Runtime::threads()` starts three threads: the node thread (sockets, timers and all protocol
// logic), the disk thread (durable writes) and the delivery thread (the user's continuations and
// observers). Further threads exist only during long work and while host names are resolved. A host
// that provides `deliver_on` and `background_on` gets only the first two, and one more while a copy
// of a `DurableState` waits for another member.
// User code cannot stall the protocol: see docs/start/embedding.md. No signal handler is
// installed, and signals are blocked in these threads. Started programs inherit no descriptors, and
// a forked child closes its copies of sockets and locks, so that a restarted program finds its
// ports and directories free.
//
// A runtime and the objects that are opened on it may be destroyed in any order: the threads end
// with the last of them. A process may have several runtimes.
#pragma once

#include <cstddef>
#include <memory>

#include "cluster/logger.hpp"
#include "cluster/metrics.hpp"
#include "cluster/op.hpp"
#include "cluster/tls.hpp"

namespace cluster {

class Connections;  // See cluster/connections.hpp.
class RuntimeHost;  // Internal: the interface on which the library's parts are built.

// An event loop that knows when it has stopped, so that a runtime can end without waiting for it.
class StoppableExecutor : public Executor {
 public:
  virtual bool is_stopped() const = 0;  // May be called from any thread.
};

struct RuntimeOptions {
  Security security;            // For every connection: `Tls` or `Insecure`. There is no default.
  LogSink* log_sink = nullptr;  // Must outlive the runtime. Null: no log lines.
  LogLevel log_level = LogLevel::info;
  // Runs continuations; if empty, a thread of the runtime does. The runtime's destructor waits
  // until the executor has run all callbacks that it was given, and then releases it. It runs them
  // itself if the executor called the destructor or has stopped (docs/start/embedding.md,
  // "Shutdown").
  std::shared_ptr<Executor> deliver_on{};
  // For continuations that never block: avoids a thread switch.
  bool deliver_on_node_thread = false;
  // Runs long work that nobody waits for: writing snapshots, preparing and checking files. The
  // executor may run callbacks one after another or in parallel. It must not wait for objects that
  // are opened here; their destructors run the work that it has not started. If empty, the runtime
  // starts threads when there is such work.
  std::shared_ptr<Executor> background_on{};
  // Limits the threads that call `LogOptions::state`, and separately those for long work. They
  // start on demand and end when idle; 0 counts as 1. Threads in hung calls do not count.
  std::size_t workers_max = 16;
  // If set, the host accepts and dials this runtime's connections, and the runtime opens no port.
  std::shared_ptr<Connections> connections{};
};

class Runtime {
 public:
  static Runtime threads(RuntimeOptions options = {});

  explicit Runtime(std::unique_ptr<RuntimeHost> host);
  Runtime(Runtime&&) noexcept;
  // Joins the threads, unless objects are still open. On one of the threads it returns at once, and
  // they end soon after. In a forked child, this destructor and those of all objects opened here do
  // nothing, and calls of such objects fail with `unsupported`.
  ~Runtime();

  RuntimeHost& host() { return *host_; }
  Metrics metrics() const;

 private:
  std::unique_ptr<RuntimeHost> host_;
};

}  // namespace cluster
