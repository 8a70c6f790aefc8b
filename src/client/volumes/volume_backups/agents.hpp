// The client's side of operations on agents (api/wire/volume_messages.hpp). All calls block.
#pragma once

#include <atomic>
#include <functional>
#include <initializer_list>
#include <memory>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "api/admin/agent_target.hpp"
#include "api/admin/client.hpp"
#include "api/wire/volume_messages.hpp"
#include "client/backups/store/store.hpp"

namespace cluster::backups {

// Receives what is meant for the user.
struct Observer {
  std::function<void(ByteView output, ByteView error)> on_output = [](ByteView, ByteView) {};
  std::function<void(const std::string&)> on_notice = [](const std::string&) {};
  std::function<void(const std::string&)> on_warning = [](const std::string&) {};
};

// A volume, or an instance in which a command runs.
struct Part {
  std::string name;  // "db.0.data", or "db.0" for a command.
  admin::AgentTarget agent{};
  std::string hostname{};
  std::string instance{};  // The instance that has the volume; empty: none.
  std::string role{};
  std::uint64_t disk_bytes = 0;
  FrameworkId framework{};  // These two are only for commands.
  TaskId task{};
  std::string service{};
  std::string identity{};  // Not empty: a backup fails unless the volume has this id.

  std::string title() const { return (task.empty() ? "volume " : "instance ") + name; }
};

// Destroying an operation cancels it, unless it was allowed to finish.
class Operation : public Source {
 public:
  // True if the agent runs it. Otherwise it is a command that the client runs with exec requests:
  // it has no phases, and a restore applies its data at once.
  virtual bool is_staged() const = 0;
  virtual void allow(wire::VolumePhase) = 0;  // Does not wait.
  virtual Result<void> await() = 0;           // Waits for the phase that was allowed last.
  virtual Result<void> write(Bytes) = 0;      // Empty data ends a part.
  // Returns the space of the volume that was read last, if it is known; 0: it has no files.
  virtual std::optional<std::uint64_t> disk_bytes() const = 0;
  // From now on, reads ahead and writes behind by up to so many messages, if the agent supports it.
  // `read` then completes all earlier writes. No further phase may be allowed.
  virtual void set_window(std::size_t /*messages*/) {}
};

// An operation, and the indexes of its parts.
struct Group {
  std::vector<std::size_t> parts{};
  std::unique_ptr<Operation> operation{};
};
enum class GroupBy : std::uint8_t { agent, instance, part };
std::vector<Group> group_parts(const std::vector<Part>&, GroupBy);
// Brings all operations to each of these phases in turn.
Result<void> advance(const std::vector<Group>&, std::initializer_list<wire::VolumePhase>);
Result<void> advance(Operation&, std::initializer_list<wire::VolumePhase>);

// Waits for the response to a request that has been sent. It may be called once.
using PendingResponse = std::function<Result<wire::AdminBody>()>;
using SendRequest =
    std::function<PendingResponse(const admin::AgentTarget&, wire::AdminBody, Duration timeout)>;

// How requests reach agents. Any thread may call these.
struct AgentLink {
  SendRequest send{};         // Fails once the work is cancelled.
  SendRequest send_anyway{};  // Ignores cancellation.
  std::stop_token stop{};     // Is requested when the work is cancelled.
  // See `Agents::keep_alive`.
  std::function<std::shared_ptr<const void>(const admin::AgentTarget&, wire::AdminBody)>
      keep_alive{};
};

// It must outlive its operations.
class Agents {
 public:
  Agents(AgentLink, Observer);

  // Starts an operation on the agent of this part, and waits until it has `started`. A `backup`
  // with a command reads that command's output.
  Result<std::unique_ptr<Operation>> start(const Part&, wire::StartVolumeOperation);

  PendingResponse send(const admin::AgentTarget&, wire::AdminBody, Duration timeout) const;
  // Sends a request that undoes something, also after a cancellation, and waits for the response.
  Result<wire::AdminBody> clean_up(const admin::AgentTarget&, wire::AdminBody,
                                   Duration timeout) const;
  // Begins the last steps, which must not be done by halves: a later cancellation is ignored. Fails
  // if the work is cancelled already.
  Result<void> commit();
  // `commit` fails if this check does.
  void guard_commit(std::function<Result<void>()> check) { commit_guard_ = std::move(check); }

  Store store() const { return store_.value_or(is_committed_ ? Store() : Store(link_.stop)); }
  void use_store(Store store) { store_ = std::move(store); }  // Its stop applies to all steps.
  const Observer& observer() const { return observer_; }
  // Sends this request regularly while the result exists.
  std::shared_ptr<const void> keep_alive(const admin::AgentTarget&, wire::AdminBody);

 private:
  const AgentLink link_;
  std::atomic<bool> is_committed_{false};
  const Observer observer_;
  std::function<Result<void>()> commit_guard_;
  std::optional<Store> store_;
};

}  // namespace cluster::backups
