// A client's connection for calls that a member's state answers, and that may be repeated. It
// prefers the leader, and leaves a member that is silent or has no usable state. Node thread only.
#pragma once

#include <cstddef>
#include <map>
#include <memory>

#include "replog/client/member_link.hpp"

namespace cluster::replog {

class StateLinkUser {
 public:
  virtual ~StateLinkUser() = default;

  virtual std::size_t open_calls() const = 0;
  virtual void on_welcome() = 0;  // The link is usable, or else the leader has no state.
  virtual void on_response(std::uint64_t tag, ClientBody) = 0;
  virtual void on_left() = 0;  // Sent requests get no response.
};

class StateLink final : private MemberLinkUser {
 public:
  StateLink(runtime::Host&, ClientKnowledge&, StateLinkUser&);

  void send(const ClientMessage& message) { link_.send(message); }
  void lose(const Error& why) { link_.lose(why); }
  void on_calls_opened();
  void on_progress();  // The member's state has answered.

  bool is_usable() const { return link_.is_open() && welcome_.command_bytes_max != 0; }
  bool has_stateless_leader() const { return link_.is_open() && welcome_.command_bytes_max == 0; }
  const ClientWelcome& welcome() const { return welcome_; }
  const MemberLink& member_link() const { return link_; }
  Error timeout_error() const;

 private:
  void on_welcome(const ClientWelcome&) override;
  void on_response(std::uint64_t tag, ClientBody) override;
  void on_lost(const Error&) override;
  void expect_outcome();
  void on_silence();

  runtime::Host& host_;
  StateLinkUser& user_;
  MemberLink link_;
  ClientWelcome welcome_;
  // Until then, the client does not move to these members even if they lead.
  std::map<Endpoint, Time> avoided_;
  Duration silence_max_;
  bool expects_outcome_ = false;
  std::unique_ptr<runtime::Alarm> silence_alarm_;
};

}  // namespace cluster::replog
