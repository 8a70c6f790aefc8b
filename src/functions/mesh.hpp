// The links to other copies. A link is one streaming call, which carries messages in order in both
// directions. All that a copy runs or holds for another is tied to a link, and ends with it on both
// sides, so no message is ever repeated. This copy also has a link to itself.
#pragma once

#include <chrono>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "cluster/calls.hpp"
#include "functions/messages.hpp"
#include "registry/work/model.hpp"

namespace cluster::functions {

struct Parts;

inline constexpr const char* link_handler = "cluster.functions";
inline constexpr Duration tick_interval = std::chrono::milliseconds(100);

class Mesh {
 public:
  static constexpr LinkId own_dialed{1};  // The two ends of the link to this copy.
  static constexpr LinkId own_accepted{2};
  static bool is_own(LinkId link) { return link <= own_accepted; }

  struct Peer {
    std::string name;
    bool is_dialed = false;
    std::optional<Offer> offer{};
  };

  explicit Mesh(Parts&);

  const Peer& peer(LinkId link) const { return links_.at(link).peer; }
  LinkId link_to(std::uint64_t copy) const;  // 0 if there is none.
  // Returns the dialed link to that member, which may still be opening. 0: try again after a tick.
  LinkId reach(const std::string& name);
  void reach_all();            // From now on it has links to all copies with slots.
  void send(LinkId, Message);  // Does nothing if the link is lost.
  void announce();             // Sends the present offer on all links.

  void accept(IncomingCall, Promise<Bytes> end);
  void on_rows();
  void on_tick();
  bool deliver_own();  // Returns false if there was nothing.
  void flush();

 private:
  struct Link {
    Peer peer;
    std::optional<OutgoingCall> dialed{};
    std::optional<IncomingCall> accepted{};
    Promise<Bytes> end = Promise<Bytes>::none();
    ValueWriter unsent{};
    std::string unread{};
  };

  Offer offer() const;
  LinkId add(Link);
  void read(LinkId);
  void on_read(LinkId, Result<std::optional<Bytes>>);
  void deliver(LinkId, Message);
  void lose(LinkId, const Error& why);
  void look_at_members();

  Parts& parts_;
  std::map<LinkId, Link> links_;
  std::uint64_t links_made_ = own_accepted.value();
  std::map<std::string, LinkId> dialed_;
  std::set<LinkId> unsent_;
  std::deque<std::pair<LinkId, Message>> own_;
  std::set<std::string> paused_;         // Their links were lost during this tick.
  std::map<std::string, bool> members_;  // True if it has slots.
  bool are_members_stale_ = true;
  bool reaches_all_ = false;
};

}  // namespace cluster::functions
