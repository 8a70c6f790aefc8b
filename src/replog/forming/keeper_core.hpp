// Decides how the members of a log should change. Only the leader's instance is asked, repeatedly;
// a new leader observes the members afresh before it changes anything.
//
// Its decisions are only proposals: the log asks the voters and refuses every change that would
// leave less than a majority of them up (replog/protocol/core_members.cpp). This class does not
// even propose such changes.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "cluster/formation.hpp"
#include "cluster/logger.hpp"
#include "cluster/members.hpp"

namespace cluster::forming {

struct KeeperView {
  NodeId self;  // The leader.
  Members members;
  // The members to which each other voter is connected, from voters that reported recently.
  std::map<NodeId, std::set<NodeId>> up;
};

class KeeperCore {
 public:
  KeeperCore(MemberPolicy policy, Logger log) : policy_(policy), log_(std::move(log)) {}

  // Returns one change, or none. Call it while this member leads and no change is in progress.
  std::vector<MemberEdit> look(Time now, const KeeperView&);
  // Call it when this member no longer leads.
  void rest() { *this = KeeperCore(policy_, log_); }

  // Returns why the desired state is not reached yet; empty if it is.
  const std::string& waits_for() const { return waits_for_; }

 private:
  struct Record {
    Time well_since = time_never;    // For a learner: since when it could vote.
    Time silent_since = time_never;  // For any member.
  };

  void watch(Time now, const KeeperView&);
  std::string problem_of(const MemberInfo&, const KeeperView&) const;
  std::vector<MemberEdit> replace_dead(Time now, const KeeperView&);
  std::vector<MemberEdit> add_voters(const KeeperView&);

  MemberPolicy policy_;
  Logger log_;
  std::map<NodeId, Record> records_;
  std::vector<NodeId> ready_;  // Learners that have been well for long enough.
  std::string waits_for_;
};

}  // namespace cluster::forming
