// Decides whether somebody may use this agent, by asking the leading master. Node thread only.
//
// The master tells the agent whether grants are stored. While there are none, the agent admits the
// owner by itself, also without a master, which only hears of changes and commands and records
// them. Everybody else needs a verdict, which is remembered for a few seconds. Masters are not
// asked about: the leader tells the agent which ones were removed.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "api/model/access.hpp"
#include "api/model/image_allowance.hpp"
#include "api/model/task_key.hpp"
#include "api/wire/agent_messages.hpp"
#include "runtime/host.hpp"

namespace cluster::agentlib {

class AccessGate {
 public:
  struct Master {
    // Sends a question. Returns false if there is no master now.
    std::function<bool(const wire::AccessQuery&)> ask;
    // Returns true if the agent serves no cluster, which leaves it without permissions.
    std::function<bool()> is_standalone;
    // Returns why there is no leading master, "the master at 10.0.0.1:5050 did not answer in time";
    // "" if there is one.
    std::function<std::string()> problem;
  };
  struct Verdict {
    std::string refusal;               // Empty: it is allowed.
    bool is_undecided = false;         // The caller is refused only because no master has answered.
    ImageAllowance image_allowance{};  // Only for `check_image_upload`.

    bool is_allowed() const { return refusal.empty(); }
  };
  using OnVerdict = std::function<void(const Verdict&)>;

  // With a directory, the output of a job's task is judged by the role that is stored there.
  AccessGate(runtime::Host&, Master, std::vector<NodeId> removed_members = {},
             std::string agent_directory = {});

  // Says whether the caller may do this with a task, or with the whole agent if `task` is empty.
  // Calls `on_verdict` once, perhaps inside this call, unless the gate is destroyed first.
  void check(const Caller&, Right, const TaskKey& task, OnVerdict on_verdict);
  void check(wire::AccessQuery, OnVerdict on_verdict);  // The gate sets the id.
  // Yields a verdict with a refusal or an image allowance. It is never a remembered one.
  void check_image_upload(const Caller&, OnVerdict);
  // Yields a refusal or "" for each query. Fails with `unreachable` if no master decides one.
  using Refusals = std::vector<std::string>;
  void check_all(std::vector<wire::AccessQuery>, std::function<void(const Result<Refusals>&)>);
  bool has_grants() const { return has_grants_.value_or(false); }
  // Sends the `change` of an admitted request to the audit trail, without waiting. It is repeated
  // after each registration until a leader confirms it, unless too many are unconfirmed.
  void report(wire::AccessQuery);

  // The agent has registered with a master, or lost it.
  void on_registration(bool is_registered);
  void on_verdict(const wire::AccessVerdict&);

 private:
  struct Open {
    wire::AccessQuery question;
    Time until{};
    OnVerdict on_verdict;
    bool must_verify = false;  // The caller is not known to be an owner.
  };
  struct Known {
    std::string refusal;
    Time until{};
  };

  void ask_with_stored_role(wire::AccessQuery, bool must_verify, OnVerdict);
  void ask(wire::AccessQuery, bool must_verify, OnVerdict);
  bool admits_owner() const { return is_told_ && has_grants_ == false; }
  bool waits_for_next_leader(bool must_verify) const;
  Verdict decide_alone(bool must_verify) const;
  void remember(const std::string& key, const std::string& refusal);
  void give_up(Time asked_until);
  void set_alarm();

  runtime::Host& host_;
  const Master master_;
  const std::string directory_;
  std::optional<bool> has_grants_;  // As the master said last.
  bool is_told_ = false;  // `has_grants_` is from the present master, which tells changes.
  bool is_registered_ = false;
  Time failover_until_ = Time::min();  // Until then, questions wait for the next leader.
  std::vector<NodeId> removed_members_;
  std::uint64_t last_id_ = 0;
  std::map<std::uint64_t, Open> open_;  // Questions without an answer.
  std::map<std::string, Known> known_;
  std::map<std::uint64_t, wire::AccessQuery> unconfirmed_reports_;
  std::unique_ptr<runtime::Alarm> alarm_;
  runtime::Lifeline lifeline_;
};

}  // namespace cluster::agentlib
