// Keeps the replica's record, keeps logs of one name apart, and stops one that was founded by
// accident: docs/PROTOCOL.md, "A second log".
#include <string>
#include <utility>

#include "replog/protocol/core/core.hpp"

namespace cluster::replog {
namespace {

constexpr std::size_t refused_max = 256;

const char* remedy_for_founder(bool is_hosted) {
  return is_hosted
             ? "call remove_log here, remove this host from the members, and add it again "
               "with a join token"
             : "remove it, and add a new member with another empty directory and a join token";
}

// An empty directory sends these, which has no founding yet. They get the members as an answer.
bool asks_for_members(const Message& message) {
  return std::holds_alternative<Introduce>(message) || std::holds_alternative<Join>(message);
}

}  // namespace

void Core::record_admission(FoundingId founding) {
  record_ = {.founding = founding,
             .state = StateHome::none,
             .admission = Admission::founder,
             .join_secret = options_.founding.join_secret};
  if (options_.has_state_machine) record_.state = StateHome::snapshots;
  if (options_.has_durable_state) record_.state = StateHome::elsewhere;
  if (options_.founding.founders.empty()) record_.admission = Admission::token;
  if (options_.founding.founders.size() == 1) record_.admission = Admission::sole_founder;
}

void Core::store_members(Effects& effects) {
  effects.changes.push_back(SetConfiguration{configuration_.with_record(record_)});
}

Lineage Core::lineage_for(NodeId receiver) const {
  const Member* member = configuration_.find(receiver);
  return {record_.founding, member != nullptr ? member->incarnation : 0, record_.is_second_log};
}

// Returns false if the message must be dropped.
bool Core::is_of_this_log(const Sender& from, const Message& message, Effects& effects) {
  const Lineage& theirs = from.lineage;
  const bool is_stopped = record_.is_second_log || theirs.is_second_log;
  if (theirs.founding && theirs.founding == record_.founding && !is_stopped) return true;
  if (from.id == options_.self || asks_for_members(message)) return true;
  const bool is_for_this_directory = theirs.addressee == options_.incarnation;
  if (!record_.founding && theirs.founding && is_for_this_directory) {
    record_.founding = theirs.founding;
    store_members(effects);
  }
  if (has_other_founding(from)) {
    if (!is_stopped) meet_other_log(from, message, effects);
    return false;
  }
  if (!is_stopped) {
    if (!theirs.founding) look_for_first_log(from, message, effects);
    return !record_.is_second_log;
  }
  // The members of a second log tell each other.
  const Member* member = configuration_.find(from.id);
  if (!theirs.is_second_log && is_acquainted(from)) effects.now.push_back(Send{from.id, Resting{}});
  if (!record_.is_second_log && member != nullptr && member->incarnation == from.incarnation &&
      is_for_this_directory) {
    stop_as_second_log(from.id, effects);
  }
  return false;
}

bool Core::is_acquainted(const Sender& from) const {
  const Member* known = configuration_.find(from.id);
  return from.recognition == Sender::Recognition::yes ||
         (known != nullptr && known->incarnation == from.incarnation);
}

bool Core::has_other_founding(const Sender& from) const {
  const Lineage& theirs = from.lineage;
  if (theirs.founding == record_.founding) return false;
  if (theirs.founding && record_.founding) return true;
  // One side has no founding. A recovered log may look to its old members like their own.
  if (theirs.founding.is_successor()) return true;
  if (is_acquainted(from)) return false;
  return record_.founding.is_successor() ||
         (theirs.addressee != 0 && theirs.addressee != options_.incarnation);
}

// This log stops if it is the later one, and has taken the place of a member of the earlier one.
void Core::meet_other_log(const Sender& from, const Message& message, Effects& effects) {
  const Lineage& theirs = from.lineage;
  // To a newcomer, a sender without a founding may be an outdated member of its own log.
  const bool is_later =
      theirs.founding < record_.founding && (theirs.founding || record_.is_founder());
  // A stray member cannot lead, so it stops no log that has several voters.
  const auto* beat = std::get_if<Heartbeat>(&message);
  const bool has_quorum = beat != nullptr && beat->lead_at;
  const bool yields = may_be_second_log() && (has_quorum || (has_founded_alone() && is_alone()));
  if (is_later && theirs.addressee != 0 && yields) return stop_as_second_log(from.id, effects);
  if (!is_first_refusal(from)) return;
  log_.warning("ignores a member of another log of the same name", "member", from.id, "remedy",
               "delete the replicas of the log that is not wanted");
}

// A successor knows that an earlier log may live on.
bool Core::may_be_second_log() const {
  if (options_.is_successor || record_.founding.is_successor()) return false;
  return !record_.is_second_log && (is_superseded_ || !is_removed());
}

bool Core::has_founded_alone() const {
  if (record_.admission != Admission::unknown) return record_.admission == Admission::sole_founder;
  return options_.founding.founders.size() == 1 || !configuration_.since();
}

bool Core::ask_for_members(NodeId peer, Effects& effects) const {
  if (!may_be_second_log()) return false;
  const std::size_t founders = options_.founding.founders.size();
  // The peer may be another founder, so the question waits until the log is formed.
  if (formation_ && founders != 1) return founders != 0;
  const Member* member = configuration_.find(peer);
  const bool is_stranger = member == nullptr || member->incarnation == 0;
  if (!is_stranger && !is_only_voter()) return false;
  effects.now.push_back(Send{peer, Introduce{}});
  return true;
}

// Asks a stranger without a founding for its members. If they have this id with another directory,
// this founder has lost its disk since it belonged to them.
void Core::look_for_first_log(const Sender& from, const Message& message, Effects& effects) {
  if (is_acquainted(from) || from.incarnation == 0) return;
  if (!may_be_second_log() || !has_founded_alone() || !is_alone()) return;
  const auto* answer = std::get_if<Form>(&message);
  if (answer == nullptr) return static_cast<void>(ask_for_members(from.id, effects));
  const Member* earlier = answer->configuration.find(options_.self);
  if (earlier == nullptr || earlier->incarnation == 0) return;
  if (earlier->incarnation == options_.incarnation) return;
  // An older configuration may be this log's own, from before this directory joined it.
  if (!record_.is_founder() && answer->configuration.since() < configuration_.since()) return;
  stop_as_second_log(from.id, effects);
}

void Core::stop_as_second_log(NodeId from, Effects& effects) {
  record_.is_second_log = true;
  store_members(effects);
  for_each_peer([&](NodeId peer) { effects.now.push_back(Send{peer, Resting{}}); });
  note_other_log(from, effects);
}

void Core::note_other_log(NodeId from, Effects& effects) {
  if (std::exchange(is_superseded_, true)) return;
  log_.error("is not the cluster's log", "heard", from, "why", "this directory founded another",
             "remedy", remedy_for_founder(options_.is_hosted));
  effects.now.push_back(MembersChanged{configuration_});
  is_reconfigured_ = true;
}

bool Core::is_first_refusal(const Sender& from) {
  return refused_.size() < refused_max && refused_.insert({from.id, from.incarnation}).second;
}

Error Core::removal() const {
  if (is_superseded_ || is_too_late()) {
    const std::string what = is_superseded_
                                 ? "this directory founded a log of its own beside the cluster's; "
                                 : "this directory is new, and its log has other members already; ";
    return Error{Errc::wrong_cluster, what + remedy_for_founder(options_.is_hosted)};
  }
  const char* remedy = options_.is_hosted ? "; call remove_log before this host joins again" : "";
  return Error{Errc::closed, "this member was removed at position " +
                                 std::to_string(configuration_.since().value()) + remedy};
}

}  // namespace cluster::replog
