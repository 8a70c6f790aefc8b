// Serves the log's clients on a member: passes their calls to the log's driver. Node thread only.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "replog/client_router.hpp"
#include "replog/driver.hpp"

namespace cluster::replog {

class ClientService final : private ClientHandler, private OutcomeObserver {
 public:
  // Serves clients until it is destroyed: at the place's router, or else on the listener. The
  // driver must outlive it.
  ClientService(runtime::Host&, runtime::ListenerId, const SharedPlace&, Driver&);
  ~ClientService() override;
  ClientService(const ClientService&) = delete;
  ClientService& operator=(const ClientService&) = delete;

 private:
  void on_message(runtime::SessionId, ClientMessage) override;
  void on_close(runtime::SessionId) override;
  bool awaits_outcomes() const override { return !subscribers_.empty(); }
  void on_outcomes(std::span<const ProposalOutcome>) override;
  void on_gap(const Error& why) override;
  void on_members_changed() override;

  bool is_removed_member(runtime::SessionId) const;
  void propose(runtime::SessionId, std::uint64_t round, std::vector<Bytes> entries);
  void subscribe(runtime::SessionId, std::optional<std::uint64_t> proposer);

  // Returns a promise whose result is sent to the client as the response to its call.
  template <class T>
  Promise<T> respond(runtime::SessionId, std::uint64_t tag);
  void append(AppendCall);
  void welcome(runtime::SessionId);
  void send(runtime::SessionId, std::uint64_t tag, ClientBody);

  runtime::Host& host_;
  const LogId log_;
  Driver& driver_;
  std::unique_ptr<ClientRouter> own_router_;
  ClientRouter& router_;
  // The welcomed clients, each with the proposal session whose outcomes it gets, and the reverse.
  std::map<runtime::SessionId, std::optional<std::uint64_t>> sessions_;
  std::set<std::pair<std::uint64_t, runtime::SessionId>> subscribers_;
  // Appends that arrive together are passed on together, so that they are written as one group.
  std::vector<AppendCall> appends_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::replog
