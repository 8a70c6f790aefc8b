// The queries of a `LogClient`. They have a connection of their own, because leaving a member can
// cost open proposals their results. Node thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "replog/client/state_link.hpp"
#include "runtime/open_calls.hpp"

namespace cluster::replog {

struct StateQueryCall {
  Bytes request;
  Promise<Bytes> promise;
  CallOptions options;
};

class ClientQueries final : private StateLinkUser {
 public:
  ClientQueries(runtime::Host&, ClientKnowledge&);

  void query(std::vector<StateQueryCall>);

  std::size_t open_calls() const override { return open_.size(); }
  const MemberLink& link() const { return link_.member_link(); }

 private:
  struct Open {
    Bytes request;
    Promise<Bytes> promise;
    Time deadline;
    runtime::OpenCall registration;
  };

  void on_welcome() override;
  void on_response(std::uint64_t tag, ClientBody) override;
  void on_left() override;

  void admit(StateQueryCall&&);
  void advance();
  void finish(std::uint64_t tag, Result<Bytes>);

  runtime::Host& host_;
  const LogClientOptions options_;
  runtime::OpenCalls calls_;
  std::map<std::uint64_t, Open> open_;  // By tag, which is the id of the registration.
  std::size_t bytes_ = 0;
  std::uint64_t sent_end_ = 0;  // The member has the open queries with lower tags.
  std::size_t sent_ = 0;
  std::size_t sent_bytes_ = 0;
  // Limits `sent_`. It shrinks with each lost connection, since large answers may be the cause.
  std::size_t window_ = 64;
  std::unique_ptr<runtime::Alarm> alarm_;
  StateLink link_;
};

}  // namespace cluster::replog
