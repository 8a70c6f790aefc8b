// Connects proposers with this replica: appends their entries, and passes on the outcomes that its
// session table reports. Node thread only.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "replog/driver/open_appends.hpp"
#include "replog/driver/proposal_times.hpp"
#include "replog/sessions/proposer.hpp"

namespace cluster::replog {

// Receives the outcomes for proposers in other processes.
class OutcomeObserver {
 public:
  virtual ~OutcomeObserver() = default;

  virtual bool awaits_outcomes() const = 0;
  virtual void on_outcomes(std::span<const ProposalOutcome>) = 0;
  virtual void on_gap(const Error& why) = 0;  // Some outcomes will never be reported.
  virtual void on_members_changed() = 0;
};

class Proposals final : private ProposalRoute {
 public:
  Proposals(CoreRunner& runner, OpenAppends& appends) : runner_(runner), appends_(appends) {}

  // For this member's own callers.
  void propose(std::vector<ProposeCall>);
  void close();

  // For clients. `refusal` says why this replica reports no outcomes.
  std::optional<Error> refusal(std::string_view call = "propose") const;
  std::size_t command_bytes_max() const override { return runner_.options().entry_size_max; }
  void append(std::vector<Bytes> entries, std::function<void(const Error&)> on_failed);
  void observe(OutcomeObserver* observer) { observer_ = observer; }

  bool awaits_outcomes() const;
  void on_outcomes(std::span<const ProposalOutcome>);
  void on_restored();
  void on_envelope(const Envelope& envelope) { times_.on_envelope(envelope); }
  void on_step_end();
  void on_role_change();  // The leader or the members have changed.
  void fail(const Error&);

 private:
  bool is_usable() const override;
  void submit(std::vector<Bytes> entries, std::uint64_t round) override;
  Error timeout_error() const override;

  CoreRunner& runner_;
  OpenAppends& appends_;
  ProposalTimes times_{runner_};
  Position members_since_;              // The observer was last told of these members.
  std::unique_ptr<Proposer> proposer_;  // Null until the first call.
  OutcomeObserver* observer_ = nullptr;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::replog
