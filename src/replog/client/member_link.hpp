// A client's connection to one member of a log at a time. Node thread only.
//
//   resting -> dialing -> greeting -> open -> (session lost) -> resting
#pragma once

#include <cstdint>
#include <memory>

#include "base/random.hpp"
#include "cluster/log_client.hpp"
#include "replog/client/client_messages.hpp"
#include "runtime/host.hpp"
#include "runtime/transport.hpp"

namespace cluster::replog {

// The links of one client share this, and add what they learn.
struct ClientKnowledge {
  LogClientOptions options;
  std::vector<Endpoint> members = options.members;
  std::uint64_t generation = 0;  // The highest of any `ClientWelcome`.
};

class MemberLinkUser {
 public:
  virtual ~MemberLinkUser() = default;

  virtual void on_welcome(const ClientWelcome&) = 0;  // Also when the leader changes.
  virtual void on_response(std::uint64_t tag, ClientBody) = 0;
  virtual void on_lost(const Error& why) = 0;
};

class MemberLink final : private runtime::SessionHandler {
 public:
  MemberLink(runtime::Host&, ClientKnowledge&, MemberLinkUser&);
  ~MemberLink() override { hang_up(); }
  MemberLink(const MemberLink&) = delete;
  MemberLink& operator=(const MemberLink&) = delete;

  void send(const ClientMessage&);
  void move_to_leader();        // `leader()` must be known.
  void lose(const Error& why);  // Leaves this member, and dials the next one after a pause.

  bool is_open() const { return is_open_; }
  bool is_resting() const { return !session_; }
  const Endpoint& member() const { return member_; }
  // The leader, if it is another member; empty if it is this one or unknown.
  const Endpoint& leader() const { return leader_; }
  const Error& last_failure() const { return last_failure_; }
  std::uint64_t dials() const { return dials_; }
  std::uint64_t moves() const { return moves_; }

 private:
  void remember(const Endpoint&);
  void dial();
  void hang_up();
  void on_open(runtime::SessionId, const Endpoint&) override;
  void on_message(runtime::SessionId, Bytes) override;
  void on_close(runtime::SessionId, const Error& why) override;
  void on_welcome(const ClientWelcome&);

  runtime::Host& host_;
  ClientKnowledge& known_;
  const LogClientOptions& options_;
  MemberLinkUser& user_;
  const Logger log_;
  Random random_;
  runtime::SessionId session_;
  bool is_open_ = false;
  std::size_t next_member_;
  Duration backoff_;
  Endpoint member_;
  Endpoint leader_;
  Error last_failure_{Errc::unreachable, "no member was reached yet"};
  std::uint64_t dials_ = 0;
  std::uint64_t moves_ = 0;
  std::unique_ptr<runtime::Alarm> alarm_;
};

}  // namespace cluster::replog
