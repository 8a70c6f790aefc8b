// Makes an empty directory a member: founders find each other, and a newcomer shows its join token.
//
//   founder                        the lowest founder                 newcomer          the leader
//   Introduce ------------------>                                     Join  ----------->
//             <------------------  Introduce                                (an entry lets it in)
//   Introduce (to its incarnation)
//             <------------------  Form (durable with it)                   <-----------  Form
//
// The directory sends no other messages until it has stored a configuration that names its
// incarnation. So a member only votes if all other voters have recorded its incarnation.
// docs/PROTOCOL.md says why this matters.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cluster/log.hpp"
#include "cluster/logger.hpp"
#include "replog/protocol/core/effects.hpp"

namespace cluster::replog {

struct Founding {
  std::vector<Peer> founders;  // Includes this member; empty: this is a newcomer.
  std::uint64_t join_secret = 0;
  std::vector<NodeId> ask;  // Members to send the join token to.
  // A newcomer's own endpoint; without a host, the members keep the one that they have.
  Endpoint endpoint;
  // A single founder waits this much longer, for members that have yet to connect to its process.
  Duration connect_delay{};
  FoundingId id{};  // The log gets it if this founder makes the configuration.
};

class Formation {
 public:
  Formation(Sender self, Founding, Duration interval, Logger, Time now);

  // These functions return the configuration once this directory is one of its members.
  std::optional<Configuration> on(Time, Sender from, const Message&, Effects&);
  std::optional<Configuration> on_time(Time, Effects&);
  void on_reached(NodeId member, Effects&);  // The host is connected to `member`.
  Time deadline() const { return ask_at_; }
  // The log exists without this founder's directory.
  bool is_too_late() const { return is_too_late_ || !refused_by_.empty(); }
  std::string why_waiting() const;

 private:
  std::optional<Configuration> on_introduce(Time, Sender from, const Introduce&, Effects&);
  std::optional<Configuration> on_form(NodeId from, const Configuration&, Effects&);
  std::optional<Configuration> form(Time);
  void introduce_to(NodeId, Effects&);
  void tell_waiting(Time);
  std::string missing_founders() const;
  bool is_news(const std::string& trouble);

  Sender self_;
  Founding founding_;
  std::uint64_t list_;  // Checksum of the list of founders.
  Duration interval_;
  Logger log_;
  Time ask_at_;
  Time tell_at_;
  Time alone_at_;             // A single founder forms the log by itself at this time,
  bool is_too_late_ = false;  // unless it hears that the log already exists.
  struct Founder {
    std::uint64_t incarnation = 0;  // The latest that it sent.
    bool has_other_list = false;
    bool knows_us = false;  // It has answered our present incarnation.
  };
  std::map<NodeId, Founder> heard_;
  std::set<NodeId> refused_by_;  // Founders whose members lack this directory.
  bool is_token_refused_ = false;
  std::string told_;  // The last problem that was logged, so that it is logged once.
};

}  // namespace cluster::replog
