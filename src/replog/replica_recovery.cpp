#include "replog/replica_recovery.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "cluster/text.hpp"
#include "replog/recovery/new_cluster.hpp"
#include "replog/recovery/successor_round.hpp"
#include "replog/state/guarded_call.hpp"
#include "replog/state/state_calls.hpp"

namespace cluster::replog {
namespace {

// Everything before `end` is known to be chosen.
struct ChosenPrefix {
  Position end;
  std::uint64_t term = 0;
};

// The state may be ahead of the journal, whose entries in between need not be the chosen ones.
Result<ChosenPrefix> chosen_prefix(const OpenedLog& opened, const LogOptions& options) {
  ChosenPrefix applied{Position(1)};
  if (const auto& checkpoint = opened.snapshots.checkpoint) {
    auto synced = guarded_call([&] { return durable_state(options)->sync(); });
    if (!synced) return state_error("sync", synced.error());
    applied = {checkpoint->place.end, checkpoint->place.term};
  }
  for (const SnapshotOffered& snapshot : opened.snapshots.sound) {
    if (snapshot.end > applied.end) applied = {snapshot.end, snapshot.term};
  }
  if (opened.snapshots.files && opened.snapshots.files->is_state_incomplete() &&
      opened.snapshots.sound.empty()) {
    return Error{Errc::corrupt,
                 options.directory +
                     ": the state is an unfinished copy; use another member, or, if its restore is "
                     "atomic and has left the old state whole, delete snapshots/state.incomplete"};
  }
  const Recovered& had = opened.recovered;
  if (has_state(options) && applied.end < had.kept_from) {
    return Error{
        Errc::corrupt,
        options.directory + ": the state ends before the first kept entry; use another member"};
  }
  if (applied.end > had.chosen_end) return applied;
  return ChosenPrefix{had.chosen_end, had.chosen_term};
}

bool has_host_name(const Endpoint& endpoint) {
  return endpoint.host.find(':') == std::string::npos &&
         endpoint.host.find_first_not_of("0123456789.") != std::string::npos;
}

}  // namespace

Result<Endpoint> advertised_endpoint(const LogOptions& options, const Endpoint& listen,
                                     const Endpoint& former) {
  // The founders' list may be older than the member's last move.
  if (!former.host.empty() && listen == former && options.members.size() > 1) return former;
  for (const std::vector<Peer>* peers : {&options.addresses, &options.members}) {
    const auto self = std::ranges::find(*peers, options.self, &Peer::id);
    if (self != peers->end()) return self->endpoint;
  }
  // A name follows its machine to a new address.
  const bool keeps_name = has_host_name(former) && !has_host_name(listen);
  const bool is_unsaid = listen.host.empty() || is_wildcard_host(listen.host);
  const Endpoint endpoint{keeps_name || is_unsaid ? former.host : listen.host,
                          listen.port != 0 && !is_unsaid ? listen.port : former.port};
  if (!endpoint.host.empty() && endpoint.port != 0) return endpoint;
  return Error{Errc::invalid_argument,
               "`listen` is no address that others can reach: name the endpoint of member " +
                   to_field(options.self) + " in LogOptions::members"};
}

Result<std::vector<Change>> changes_to_recover(const OpenedLog& opened, const LogOptions& options,
                                               const Endpoint& listen, std::uint64_t incarnation,
                                               FoundingId founding, WallTime now) {
  const Recovered& had = opened.recovered;
  auto sound = check_source(options.directory, *opened.store, had, has_state(options));
  if (!sound) return std::move(sound).error();
  ReplicaRecord record = had.configuration.record();
  if (record.has_state() && !has_state(options) && had.kept_from > Position(1)) {
    return Error{Errc::invalid_argument,
                 options.directory +
                     " belongs to a log with a state: give LogOptions::state or state_machine"};
  }
  const Member* former = had.configuration.find(options.self);
  auto endpoint =
      advertised_endpoint(options, listen, former != nullptr ? former->endpoint : Endpoint{});
  if (!endpoint) return std::move(endpoint).error();

  auto prefix = chosen_prefix(opened, options);
  if (!prefix) return std::move(prefix).error();
  const ChosenPrefix& chosen = *prefix;
  const Ballot known = std::max(had.promised, ballot_of(chosen.term));
  const std::uint64_t round = successor_round(known.round, options.content, now);
  const Ballot ballot{.round = round + founding.value % rounds_drawn, .member = options.self};
  auto open = settle_open({{options.self, had.entries}}, chosen.end, chosen.term, ballot);
  if (!open) return std::move(open).error();
  append_revision_floor(*open, options.content, now);

  record.founding = founding;
  record.is_second_log = false;
  const Member self{.id = options.self, .incarnation = incarnation, .endpoint = *endpoint};
  const Configuration members(open->end, {self}, had.configuration.ids_end());
  open->entries.push_back({open->end, ballot, {Kind::config, encode(members), term_of(ballot)}});
  std::vector<Change> changes{SetPromise{ballot}, SetConfiguration{members.with_record(record)}};
  if (chosen.end > had.chosen_end) changes.push_back(TruncatePrefix{chosen.end, chosen.term});
  for (LogEntry& entry : open->entries) changes.push_back(PutEntry{std::move(entry)});
  changes.push_back(SetChosenEnd{open->end.next(), term_of(ballot)});
  return changes;
}

}  // namespace cluster::replog
