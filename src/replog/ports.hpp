// The interfaces through which a driver reaches the log's other members and its disk. A log that is
// alone has its own ports (own_ports.hpp); the logs of one host share theirs (shared_logs.hpp).
#pragma once

#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "base/metrics/metrics.hpp"
#include "cluster/log.hpp"
#include "replog/protocol/core/effects.hpp"
#include "replog/storage/store.hpp"
#include "runtime/host.hpp"
#include "runtime/transport.hpp"

namespace cluster::replog {

// Receives events from the ports on the node thread. Only `perform` may be called inside a call of
// a port.
class PortUser {
 public:
  virtual ~PortUser() = default;

  virtual void on_envelope(runtime::SessionId, Envelope) = 0;
  // The connection to a member's host was lost, or it works and will be watched.
  virtual void on_lost(NodeId) = 0;
  virtual void on_reached(NodeId) = 0;
  virtual void on_slow_message(NodeId /*from*/) {}  // See `Core::on_slow_message`.
  // An action is due that waited for the changes of a `submit`.
  virtual void perform(Action) = 0;
  virtual void on_disk_failed(const Error&) = 0;
};

// What a `LogHost` also asks of its replicas, to spread their leaders and to share its store.
class HostedReplica : public PortUser {
 public:
  virtual bool leads() const = 0;  // Also true for a candidate.
  virtual bool is_ready_to_lead() const = 0;
  virtual bool can_yield_to(NodeId) const = 0;
  virtual void yield_to(NodeId) = 0;
  virtual bool ask_for_members(NodeId) = 0;  // See `Core::ask_for_members`.

  virtual bool compacts() const = 0;  // It has a state, and so truncates its entries itself.
  // Starts to truncate the chosen entries, if `is_urgent` also those that a newcomer needs. Returns
  // false if there are none that it could drop.
  virtual bool release_space(bool is_urgent) = 0;
  virtual void on_space_freed() = 0;  // `Ports::waits_for_space` has become false.
};

class Ports {
 public:
  virtual ~Ports() = default;

  // Connections to the members: see `runtime::PeerLinks`.
  virtual void set_members(const std::vector<Peer>&) = 0;
  virtual void answer_on(runtime::SessionId, NodeId peer) = 0;
  virtual std::uint64_t send(NodeId to, SplitBytes message) = 0;
  virtual std::uint64_t departed_bytes(NodeId to) const = 0;
  virtual bool is_connected(NodeId) const = 0;
  virtual std::size_t queued_bytes(NodeId to) const = 0;

  // Writes to the disk: see `runtime::Committer`.
  virtual void submit(std::vector<Change> changes, std::vector<Action> then) = 0;
  virtual std::size_t open_bytes() const = 0;
  virtual std::size_t own_open_bytes() const { return open_bytes(); }  // Leaves out other logs.
  virtual Time writing_since() const = 0;
  virtual bool waits_for_space() const { return false; }  // A shared store takes no entries now.

  virtual Metrics metrics() const = 0;
  virtual std::uint64_t garbage() const = 0;             // Number of messages that were refused.
  virtual const std::set<NodeId>& outdated() const = 0;  // See `Authenticator`.
};

inline std::size_t bytes_of(const Change& change) {
  if (const auto* many = std::get_if<PutGroup>(&change)) return many->group.values.cost();
  const auto* put = std::get_if<PutEntry>(&change);
  return put != nullptr ? put->entry.value.cost() : 64;
}

inline std::size_t count_of(const Change& change) {
  const auto* many = std::get_if<PutGroup>(&change);
  return many != nullptr ? many->group.values.size() : 1;
}

// Adds a committer's metrics.
template <class C>
void list_commits(const C& committer, Metrics& metrics) {
  metrics.push_back(
      counter("cluster_log_groups_total", "Groups made durable.", committer.groups()));
  metrics.push_back(
      counter("cluster_log_changes_total", "Changes in those groups.", committer.changes()));
  metrics.push_back(
      gauge("cluster_log_unsynced_bytes", "What waits for the disk.", committer.open_bytes()));
  committer.write_times().list("cluster_log_sync_seconds", "How long groups took to be durable.",
                               metrics);
  committer.group_sizes().list("cluster_log_group_changes", "How many changes groups had.",
                               metrics);
}

// Decodes messages from peers, and refuses those that no member of the cluster can have sent.
class Authenticator {
 public:
  Authenticator(const Identity& identity, Logger log) : identity_(identity), log_(std::move(log)) {}

  std::optional<Envelope> admit(const runtime::PeerIdentity& sender, const Bytes&);
  std::uint64_t refused() const { return refused_; }

  // Returns false if an admitted message must be dropped because its sender's release is too old.
  // Its session stays open, or the sender would connect again many times a second.
  bool check_version(const Envelope&);
  const std::set<NodeId>& outdated() const { return outdated_; }  // Their last message was dropped.

 private:
  Identity identity_;
  Logger log_;
  std::uint64_t refused_ = 0;
  std::set<NodeId> outdated_;
};

}  // namespace cluster::replog
