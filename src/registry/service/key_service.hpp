// Answers clients' requests about users' keys (remote_keys.hpp) from a member's registry. Any
// member can answer: the log forwards commands to its leader, and reads wait until this member is
// up to date. A member that knows no leader refuses at once, so that the client asks another.
//
// A request for changes is held until there are some. If its time passes without any, this member
// first confirms that a majority still follows it, so that a disconnected member never reports
// "nothing". Between two requests no state of a watch is kept here, so a slow client delays nobody.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>

#include "api/wire/admin_body.hpp"
#include "api/wire/member_messages.hpp"
#include "registry/client/remote_keys.hpp"
#include "registry/key_registry_core.hpp"
#include "registry/service/bulk_gate.hpp"
#include "runtime/host.hpp"

namespace cluster::registry {

struct KeyServiceLimits {
  std::uint64_t questions = 20'000;  // Open requests, including those of watches.
  std::uint64_t watches = 20'000;
};

// True for requests that this class answers.
bool is_about_keys(const wire::AdminBody& question);

// Used on the node thread.
class KeyService {
 public:
  using Core = RegistryAccess::Core;
  using Done = std::function<void(Result<wire::AdminBody>)>;

  // The log must outlive this object.
  KeyService(runtime::Host&, const Log&, std::shared_ptr<Core>, KeyServiceLimits = {});
  KeyService(const KeyService&) = delete;
  KeyService& operator=(const KeyService&) = delete;
  ~KeyService();  // Open requests are not answered.

  // `done` is called on the node thread, immediately or later.
  void answer(const wire::AdminBody& question, Done done);
  // Fails with `no_leader` while this member would have to wait for one before it could answer.
  Result<void> check_has_leader() const;

  Metrics metrics() const;

 private:
  struct Poll {
    Time deadline;
    Done done;
    std::shared_ptr<std::optional<WatchEnd>> end = std::make_shared<std::optional<WatchEnd>>();
  };
  struct Change {
    KeyCommand command;
    Done done;
  };

  // Calls `read(const KeysState&)` once this member is up to date. The continuation runs on this
  // thread, not where users' continuations run.
  template <class T, class Read>
  Op<T> read_state(Read, const CallOptions&);
  void ask(const wire::AskKeys&, Done);
  void carry_out(const BulkGate::Decisions&);
  void read_keys(const std::string& space, const Transaction&, Done);
  void read_in_parts(std::unique_ptr<LongRead>, Done);
  void list(const Bytes& question, Done);
  void watch(const wire::WatchKeys&, Done);
  void watch(const KeyWatchRequest&, Duration wait, Done, bool has_all);
  void on_batch(WatchId, Result<WatchBatch>);
  void confirm(WatchBatch, const Done&);
  // Removes and returns the request of a watch; returns nothing if it has timed out.
  std::optional<Poll> take_poll(WatchId);
  void end_late_polls();
  void set_alarm();
  bool has_room(const Done&);
  // Counts the request as open until it is answered from any thread, and calls `done` on the node
  // thread.
  Done counted(Done);
  template <class F>
  auto on_node(F f);

  runtime::Host& host_;
  const Log& log_;
  const std::shared_ptr<Core> keys_;
  const KeyServiceLimits limits_;
  std::map<WatchId, Poll> polls_;
  std::set<std::pair<Time, WatchId>> deadlines_;  // Deadlines of `polls_`.
  BulkGate gate_;
  std::map<std::uint64_t, Change> changes_;  // They wait at the gate, by these numbers.
  std::uint64_t open_ = 0;
  std::uint64_t asked_ = 0;
  std::uint64_t refused_ = 0;
  std::unique_ptr<runtime::Alarm> alarm_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::registry
