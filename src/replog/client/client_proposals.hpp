// The proposals of a `LogClient`. They have a connection of their own: it can leave a member at any
// time, which would fail the appends on it. Node thread only.
#pragma once

#include <vector>

#include "replog/client/state_link.hpp"
#include "replog/sessions/proposer.hpp"

namespace cluster::replog {

class ClientProposals final : private StateLinkUser, private ProposalRoute {
 public:
  ClientProposals(runtime::Host&, ClientKnowledge&);
  ~ClientProposals() override;

  void propose(std::vector<ProposeCall>);

  std::size_t open_calls() const override { return proposer_.open_calls(); }
  const MemberLink& link() const { return link_.member_link(); }

 private:
  void on_welcome() override;
  void on_response(std::uint64_t tag, ClientBody) override;
  void on_left() override;

  bool is_usable() const override { return link_.is_usable(); }
  std::size_t command_bytes_max() const override { return link_.welcome().command_bytes_max; }
  void submit(std::vector<Bytes> entries, std::uint64_t round) override;
  Error timeout_error() const override { return link_.timeout_error(); }

  void fail_if_unsupported();

  StateLink link_;
  Proposer proposer_;
};

}  // namespace cluster::replog
