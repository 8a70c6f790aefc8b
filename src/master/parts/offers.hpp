// Divides free resources: first the job scheduler of this process claims what its tasks need, then
// frameworks get offers of the rest. Handles offers that are accepted, declined or rescinded.
//
// Operations of an accepted offer change reservations and volumes in the state. Until they are
// committed, the rest of the offer stays with its framework: the offer is settling.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "master/parts/framework_network.hpp"
#include "master/parts/offer_book.hpp"
#include "master/parts/parts.hpp"

namespace cluster::master {

class Offers {
 public:
  explicit Offers(const Parts& parts) : parts_(parts), outstanding_(parts.term) {}

  // Schedules a round of offers because resources or frameworks have changed: immediately if there
  // was none recently, otherwise soon.
  void on_change(Timestamp);
  void make_due(Timestamp, Effects&);
  Time deadline() const;
  Time refusals_end() const;  // When the next one ends.

  // Called at the beginning of each round.
  using ClaimFirst = std::function<void(Timestamp, Effects&)>;
  void set_first(ClaimFirst claim_first) { claim_first_ = std::move(claim_first); }
  // These are for `ClaimFirst`. The first one begins the round again after the present input
  // and `wait`, instead of going on. The second one makes the next round wait so much longer.
  void postpone(Duration wait) { postponed_by_ = wait; }
  void delay_next(Duration time) { last_ += time; }
  // Launches a task whose resources its framework has claimed, or returns them. Offers of the
  // `reserved` ones among them are rescinded.
  void launch_claimed(Timestamp, const FrameworkId&, const AgentId&, const TaskSpec&,
                      const Account&, const std::vector<Reservation>& reserved, Effects&);

  void accept(Timestamp, const FrameworkId&, const wire::Accept&, Effects&);
  void decline(Timestamp, const FrameworkId&, const wire::Decline&);

  void rescind_of(Timestamp, const AgentId&, Effects&);
  void rescind_of(Timestamp, const FrameworkId&, Effects&);

  // These keep one team's framework from holding what others need (offers_sharing.cpp).
  void rescind_old(Timestamp, Effects&);
  // Returns the grants of the oldest offers that have to yield to waiting jobs.
  std::vector<Grant> overdue(Time now) const;
  void rescind_overdue(Timestamp, const AgentId&, Effects&);
  std::uint64_t offered_ports(const std::string& role,
                              const AgentId&) const;  // See `OfferedPorts`.

  std::size_t outstanding_count() const { return outstanding_.size(); }
  const OfferBook& outstanding() const { return outstanding_; }
  bool is_settling(const AgentId&) const;
  bool is_settling(const FrameworkId&) const;
  // Adds what settling offers hold on the agent.
  void add_settling(const AgentId&, std::vector<Allocator::Usage>& to) const;

 private:
  struct Accepted {
    FrameworkId framework;
    AgentId agent;
    Duration refuse{};
    AgentResources left{};       // After the operations and launches so far.
    Resources held{};            // The part of the grant that no task holds.
    std::size_t operations = 0;  // In progress.
    bool has_failed = false;     // One of them was refused, so `left` is wrong.
  };

  void make(Timestamp, Effects&);
  std::vector<OutstandingOffer> divide(Timestamp);
  // Returns the agent's revocable resources if the grant's framework leaves them to others. One
  // that has used them before, and still has tasks there, gets them with its grants until the end.
  Resources left_on(const Grant&) const;
  // Takes them out of the grant.
  void leave_revocable(Grant&, Timestamp);
  void recover(const OutstandingOffer&, Duration refuse, Timestamp);
  void rescind_reserved(Timestamp, const AgentId&, const std::vector<Reservation>&, Effects&);
  void rescind(std::vector<OutstandingOffer>, Timestamp, Effects&, Duration refuse = {});
  // Refuses the tasks and operations of a call whose offers are not valid.
  void refuse_all(Timestamp, const FrameworkId&, const wire::Accept&, const std::string& why,
                  Effects&);
  // `accept` is the number of an accepted offer in `settling_`.
  void perform(Timestamp, std::uint64_t accept, const wire::OfferOperation&, Effects&);
  std::string problem_of(const Accepted&, const OperationRecord&) const;
  // Returns why the framework's role may not take the ports among these resources; "" if it may.
  std::string refusal_of_ports(const FrameworkId&, const AgentId&, const Resources&) const;
  ClusterCommand audited_operation(const FrameworkId&, const OperationRecord&) const;
  std::vector<OfferId> unanswered(Time now, Duration patience) const;
  void rescind_unanswered(Timestamp, const std::vector<OfferId>&, Effects&);
  void settle(Timestamp, std::uint64_t accept);
  void launch(Timestamp, Accepted&, const Bytes& spec, const TaskDetails&, Effects&);
  // Returns false if the task may not be launched, after telling its framework why. `size` is that
  // of the encoded spec. `part` is what the task takes of `pool`.
  bool admit(Timestamp, const FrameworkId&, const AgentId&, const TaskSpec&, std::size_t size,
             const AgentResources& pool, const AgentResources& part, Effects&);
  void begin(Timestamp, const FrameworkId&, const AgentId&, const TaskSpec&, Bytes encoded,
             const Account&, TaskDetails, Effects&);

  const Parts& parts_;
  OfferBook outstanding_;
  FrameworkAddresses addresses_;
  std::map<std::uint64_t, Accepted> settling_;
  std::uint64_t last_accept_ = 0;
  ClaimFirst claim_first_;
  std::optional<Duration> postponed_by_;
  Time next_ = time_never;  // When the next round is due; `time_never` if nothing has changed.
  Time last_ = Time::min();
};

}  // namespace cluster::master
