// The proposals of a `LogClient`. They have a connection of their own: it can leave a member at any
// time, which would fail the appends on it. Node thread only.
#pragma once

#include <map>
#include <memory>
#include <vector>

#include "replog/client/member_link.hpp"
#include "replog/sessions/proposer.hpp"

namespace cluster::replog {

class ClientProposals final : private MemberLinkUser, private ProposalRoute {
 public:
  ClientProposals(runtime::Host&, const LogClientOptions&);
  ~ClientProposals() override;

  void propose(std::vector<ProposeCall>);

  std::size_t open_calls() const { return proposer_.open_calls(); }
  const MemberLink& link() const { return link_; }

 private:
  void on_welcome(const ClientWelcome&) override;
  void on_response(std::uint64_t tag, ClientBody) override;
  void on_lost(const Error&) override;

  bool is_usable() const override { return link_.is_open() && command_bytes_max_ != 0; }
  std::size_t command_bytes_max() const override { return command_bytes_max_; }
  void submit(std::vector<Bytes> entries, std::uint64_t round) override;
  Error timeout_error() const override;

  void fail_if_unsupported();
  void expect_outcome();
  void on_silence();

  runtime::Host& host_;
  MemberLink link_;
  Proposer proposer_;
  std::size_t command_bytes_max_ = 0;
  // Until then, the client does not move to these members even if they lead.
  std::map<Endpoint, Time> avoided_;
  Duration silence_max_;
  bool expects_outcome_ = false;
  std::unique_ptr<runtime::Alarm> silence_alarm_;
};

}  // namespace cluster::replog
