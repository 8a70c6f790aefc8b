// The members' profiles as one member knows them. The leader collects and spreads them with its
// heartbeats, which carry only a digest while all agree. Pure. See docs/PROTOCOL.md, "Profiles".
#pragma once

#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "replog/protocol/configuration.hpp"
#include "replog/protocol/messages.hpp"

namespace cluster::replog {

class ProfileTable {
 public:
  ProfileTable(Sender self, MemberProfile own);

  const MemberProfile& own() const { return profiles_.at(self_); }
  void set_own_priority(std::uint32_t);
  const MemberProfile* find(const Member&) const;  // Null if it is not known.
  std::uint32_t digest() const { return digest_; }
  // Forgets the sender's profile if it runs on another directory.
  void on_sender(const Sender&);

  // The follower's side.
  void on_heartbeat(const Heartbeat&);
  bool agrees_with(std::uint32_t digest) const { return digest == digest_; }
  std::vector<MemberProfile> answer_to(const Heartbeat&) const;

  // The leader's side.
  void begin_term() { reports_.clear(); }
  void keep_only(const Configuration&);
  // Returns false, and ignores the response, if a later one has arrived.
  bool on_response(NodeId from, const HeartbeatResponse&);
  bool is_spread_to(NodeId) const;
  // Returns all profiles, once for each response that lacked some.
  std::vector<MemberProfile> take_news_for(NodeId);
  // Returns the profiles with an address that their members have confirmed in this term.
  std::vector<const MemberProfile*> announced_addresses() const;

 private:
  struct Report {
    std::uint64_t sequence = 0;
    std::uint32_t digest = 0;
    bool is_answered = false;
  };

  void update_digest();

  NodeId self_;
  std::map<NodeId, MemberProfile> profiles_;
  std::uint32_t digest_ = 0;
  std::pair<Ballot, std::uint64_t> copied_from_;  // The heartbeat that brought `profiles_`.
  std::map<NodeId, Report> reports_;
};

}  // namespace cluster::replog
