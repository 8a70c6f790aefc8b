// Decides when each command of a registry's client is sent, and how it ends. A pure core: its owner
// sends the requests, passes on the members' responses, and guards it with a mutex.
//
// Commands are applied once although they may be sent twice. Every command that changes something
// belongs to a session: the caller's, or one that this client opens with the first such command.
// The client's own session has at most as many open commands as the state keeps responses for; the
// others wait. Commands that only concern leases may safely be applied twice.
//
// A watch without a start revision begins by reading the newest revision, between `begin_mark` and
// `end_mark`. Commands that are submitted meanwhile wait. So a caller that starts a watch and then
// puts a key receives the change.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "registry/client/backend.hpp"
#include "registry/client/kept_leases.hpp"

namespace cluster::registry {

class ClientCore {
 public:
  struct Options {
    Duration session_ttl = std::chrono::seconds(30);
    std::size_t queue_bytes_max = 64 << 20;
    std::int64_t clock_drift_permille_max = 10;
  };

  struct Effects {
    // `on_answer` gets the response.
    struct Send {
      std::uint64_t number = 0;
      Bytes command;
      Duration timeout{};
    };
    std::vector<Send> sends;
    bool opens_session = false;   // Grant a lease of `session_ttl`; `on_session` gets the response.
    KeptLeases::Renewal renewal;  // `on_renewed` gets the response, if there are leases.

    // For the owner to pass on when it holds no mutex.
    std::vector<std::pair<std::unique_ptr<Waiter>, Result<KeyAnswer>>> answers;
    KeptLeases::Losses losses;
  };

  explicit ClientCore(Options options)
      : options_(options), kept_(options.clock_drift_permille_max) {}

  // `number` must be greater than that of earlier commands. The waiter always gets one result.
  void submit(Time now, std::uint64_t number, KeyCommand, Time deadline, std::unique_ptr<Waiter>,
              const std::shared_ptr<SessionBook>& session, Effects&);
  void cancel(Time now, std::uint64_t number, Effects&);
  void on_answer(Time now, std::uint64_t number, Result<KeyAnswer>, Effects&);
  void on_session(Time now, LeaseId, Time sent_at, const Result<KeyAnswer>&, Effects&);
  void on_renewed(std::vector<LeaseId>, Time sent_at, const Result<KeyAnswer>&, Effects&);

  void begin_mark() { ++marks_; }
  void end_mark(Time now, Effects&);

  void on_time(Time now, Effects&);
  Time deadline(Time now) const;  // When to call `on_time` again.

  KeptLeases& leases() { return kept_; }
  const KeptLeases& leases() const { return kept_; }
  std::shared_ptr<SessionBook> take_session() { return std::exchange(own_, nullptr); }
  void end_all(const Error& why, Effects&);

  Revision revision() const { return revision_; }           // The newest one in any response.
  std::size_t revocations() const { return revocations_; }  // Open commands that end a lease.

 private:
  struct Call {
    KeyCommand command;
    std::size_t bytes = 0;
    std::unique_ptr<Waiter> waiter;
    std::shared_ptr<SessionBook> session;
    Time deadline;
    bool is_sent = false;
    bool is_read = false;
    bool is_revocation = false;
  };

  void go(Time now, std::uint64_t number, Effects&);
  void send(Time now, std::uint64_t number, Effects&);
  void send_own(Time now, Effects&);
  void open_session(Effects&);
  void end(std::uint64_t number, Result<KeyAnswer>, Effects&);

  const Options options_;
  std::map<std::uint64_t, Call> calls_;
  std::size_t bytes_ = 0;                // Size of the commands in `calls_`.
  std::size_t revocations_ = 0;          // Revocations in `calls_`.
  std::uint64_t marks_ = 0;              // Watches that are reading the newest revision.
  std::deque<std::uint64_t> held_;       // Wait until `marks_` is 0; may include ended calls.
  std::deque<std::uint64_t> own_queue_;  // Wait for the own session; may include ended calls.
  std::shared_ptr<SessionBook> own_;
  bool is_opening_ = false;
  Revision revision_;
  KeptLeases kept_;
};

}  // namespace cluster::registry
