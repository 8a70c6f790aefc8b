// Lets empty directories that share a secret found one cluster together, and never two.
//
// When a node sees enough others that wait as it does, and has the first address of them all, it
// makes a plan: a random cluster id, and the founders with their member ids. It stores the plan
// before it announces it. Each founder named there stores it too and reports that. Once all
// founders have stored it, the plan is settled, and the log founds itself by it
// (replog/protocol/formation.hpp).
//
// A directory is bound to one plan at a time. It leaves a plan only if a founder named there can
// never store it any more, because that one is bound to a later plan or is a member elsewhere; such
// a plan can never be settled. So nobody ever leaves a settled plan, and no directory is on two
// settled plans: docs/PROTOCOL.md has the argument.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/random.hpp"
#include "cluster/formation.hpp"
#include "cluster/logger.hpp"
#include "replog/forming/messages.hpp"

namespace cluster::forming {

struct CoreOptions {
  // The address at which others reach this node. Without a host, the node learns it when it finds
  // itself among the addresses that it asks.
  Endpoint endpoint;
  std::size_t founders = 0;
  std::uint64_t life = 0;
  std::uint64_t seed = 0;
  Duration interval = std::chrono::milliseconds(100);
};

struct Ask {
  Endpoint to;
  Message request;
  friend bool operator==(const Ask&, const Ask&) = default;
};

struct Effects {
  std::vector<Ask> asks;
  // Must be stored durably; call `on_stored` then. There is one at a time.
  std::optional<Note> store;
};

// The members that the other end may be according to its certificate; empty without certificates.
struct Certified {
  bool is_certified = false;
  std::vector<NodeId> members;
};

class Core {
 public:
  // `note` is the one stored in the directory.
  Core(CoreOptions, Note note, Logger, Time now);

  void on_time(Time, Effects&);
  Time deadline() const { return ask_at_; }

  // Replaces the addresses of the discovery; each call passes all of them.
  void on_addresses(Time, const std::vector<Endpoint>&);
  // Handles a request from another node and returns our own state as the response.
  Here on_request(Time, const Here& from, Effects&);
  void on_response(Time, const Endpoint& asked, const Message&, const Certified&, Effects&);
  // `permission` means that a process is running there, but refuses us.
  void on_unreachable(const Endpoint& asked, const Error& why);
  void on_stored(Time, Effects&);

  // Returns the durable note. Once it is done, it never changes.
  const Note& note() const { return note_; }
  // True if all founders on the plan have reported that they know it to be settled.
  bool is_known_to_all() const;
  Here here(Time now) const;
  FormingStatus status(Time) const;

 private:
  // An address that this node has learned.
  struct Place {
    bool is_discovered = false;
    bool is_self = false;
    Time answered_at{};
    std::string problem;  // Why it does not respond, or can't be used.
    // A process is running there, so one of the two configurations is wrong.
    bool is_running = false;
    Endpoint leads_to;  // The address that the process there uses for itself.
  };
  // Another node that has sent its state; stored by the address that it uses for itself.
  struct Other {
    Here here;
    Time heard_at{};
    // When it last responded at that address, where the other founders will look for it.
    Time answered_at{};
    Certified certified;
  };

  void know(const Endpoint&, bool is_discovered);
  void hear(Time, const Here&);
  bool has_room_for_another(Time);
  void on_here(Time, const Endpoint& asked, const Here&, const Certified&);
  void consider(Time, Effects&);
  void consider_plan(Effects&);
  const Here* find_plan_for_us() const;
  bool has_formed(ClusterUid) const;
  bool is_given_up_by(const Here&) const;
  void propose(Time, Effects&);
  bool number(std::vector<std::pair<Endpoint, Certified>>, std::vector<Peer>&);
  void ask_to_be_let_in(Time, Effects&);
  void store(Note, const char* event, Effects&);
  bool is_fresh(Time now, Time at) const {
    return at != Time{} && now - at < options_.interval * 12;
  }
  std::vector<const Other*> present(Time now) const;
  void list_missing(Time, FormingStatus&) const;
  std::string advice_for(const FormingStatus&) const;
  bool misses_own_address() const;
  std::string problem_of(Time, const Endpoint&, const Place&) const;

  CoreOptions options_;
  Note note_;
  std::optional<Note> storing_;
  Random random_;
  Logger log_;
  Time ask_at_;
  std::map<Endpoint, Place> places_;
  std::map<Endpoint, Other> others_;
  Certified self_certified_;
  Time twin_heard_at_{};  // When another node last used our address for itself.
  // The other founders on the plan that have reported to be bound to it.
  std::set<Endpoint> agreed_;
  std::vector<Endpoint> seekers_;  // The seeking nodes at the last check.
  Time seekers_since_;             // Since when `seekers_` has not changed.
  std::size_t turn_ = 0;           // Selects the next member to ask for admission.
  std::string trouble_;            // A problem that a person must solve.
};

}  // namespace cluster::forming
