"""The changes that tools/mutants makes. Each has a name, a file, the original text and its
replacement. If several rules prevent the same error, so that the loss of one of them goes
unnoticed, there is a list of such changes instead. The original text must occur exactly once.

The next field is for headers: it names the sources of src/replog that must be compiled again
because their behaviour changes. The last field names the judge if it is not the simulated log:
`keys` is the simulator of the registry's users, `tasks` that of whole clusters, `services` that of
clusters with services, `schedules` that of clusters with schedules, `harder` before
nothing or `tasks` selects the seeds with bad hardware, `script` stands for the dialogues in
tests/script, and other names are test files of tests/unit/replog (SUITE/NAME for another suite,
sim/NAME for tests/sim), one of which must fail.
"""

from advice_mutants import MUTANTS as ADVICE_MUTANTS
from application_mutants import MUTANTS as APPLICATION_MUTANTS
from backup_mutants import MUTANTS as BACKUP_MUTANTS
from batch_mutants import MUTANTS as BATCH_MUTANTS
from clock_mutants import MUTANTS as CLOCK_MUTANTS
from combined_mutants import MUTANTS as COMBINED_MUTANTS
from copy_mutants import MUTANTS as COPY_MUTANTS
from job_file_mutants import MUTANTS as JOB_FILE_MUTANTS
from receipt_mutants import MUTANTS as RECEIPT_MUTANTS
from discovery_mutants import MUTANTS as DISCOVERY_MUTANTS
from fence_mutants import MUTANTS as FENCE_MUTANTS
from flow_mutants import MUTANTS as FLOW_MUTANTS
from graph_mutants import MUTANTS as GRAPH_MUTANTS
from hardware_mutants import MUTANTS as HARDWARE_MUTANTS
from login_mutants import MUTANTS as LOGIN_MUTANTS
from migration_mutants import MUTANTS as MIGRATION_MUTANTS
from run_mutants import MUTANTS as RUN_MUTANTS
from port_mutants import MUTANTS as PORT_MUTANTS
from once_mutants import MUTANTS as ONCE_MUTANTS
from profile_mutants import MUTANTS as PROFILE_MUTANTS
from proposal_mutants import MUTANTS as PROPOSAL_MUTANTS
from reclaim_mutants import MUTANTS as RECLAIM_MUTANTS
from recovery_mutants import MUTANTS as RECOVERY_MUTANTS
from restore_mutants import MUTANTS as RESTORE_MUTANTS
from schedule_mutants import MUTANTS as SCHEDULE_MUTANTS
from service_mutants import MUTANTS as SERVICE_MUTANTS
from shard_mutants import MUTANTS as SHARD_MUTANTS
from state_mutants import MUTANTS as STATE_MUTANTS
from step_mutants import MUTANTS as STEP_MUTANTS
from task_mutants import MUTANTS as TASK_MUTANTS
from team_mutants import MUTANTS as TEAM_MUTANTS
from trouble_mutants import MUTANTS as TROUBLE_MUTANTS

JOURNAL = ("journal_crash_test", "journal_store_test", "journal_stamps_test", "store_test")
KEYS = ("keys",)

MUTANTS = [
    # The acceptor forgets something.
    ("a promise is not written", "src/replog/protocol/acceptor.cpp",
     "    promised_ = prepare.ballot;\n    effects.changes.push_back(SetPromise{promised_});",
     "    promised_ = prepare.ballot;"),
    ("the promise in an acceptance is not written", "src/replog/protocol/acceptor.cpp",
     "    promised_ = accept.ballot;\n    effects.changes.push_back(SetPromise{promised_});",
     "    promised_ = accept.ballot;"),
    ("a promise is forgotten at a restart", "src/replog/protocol/acceptor.cpp",
     "promised_(recovered.promised),", "promised_(),"),
    ("accepted entries are forgotten at a restart", "src/replog/protocol/acceptor.cpp",
     "for (const LogEntry& entry : recovered.entries) window_.put(entry);",
     "for (const LogEntry& entry : recovered.entries)\n"
     "    if (entry.position < recovered.chosen_end) window_.put(entry);"),
    ("an acceptance is not written", "src/replog/protocol/acceptor.cpp",
     "  effects.changes.emplace_back(std::in_place_type<PutGroup>, PutGroup{group});\n",
     "  static_cast<void>(effects);\n"),
    ("what was learned is not written", "src/replog/protocol/acceptor.cpp",
     "  effects.changes.push_back(PutEntry{chosen});\n  window_.put(chosen);",
     "  window_.put(chosen);"),
    # The acceptor answers too early.
    ("a promise is told before it is durable", "src/replog/protocol/acceptor.cpp",
     "effects.then.push_back(Send{from, std::move(response)});",
     "effects.now.push_back(Send{from, std::move(response)});"),
    ("an acceptance is told before it is durable", "src/replog/protocol/acceptor.cpp",
     "effects.then.push_back(Send{from, Accepted{.ballot = accept.ballot,",
     "effects.now.push_back(Send{from, Accepted{.ballot = accept.ballot,"),
    ("the committer acts before the disk has answered", "src/runtime/committer.hpp",
     "    append(gathered_then_, then);", "    for (Action& action : then) perform_(std::move(action));",
     ("own_ports", "shared_logs")),
    ("a leader counts itself before its own sync", "src/replog/protocol/core/core_leading.cpp",
     "    acceptor_.on(options_.self, accept, chosen_end_, effects);",
     "    acceptor_.on(options_.self, accept, chosen_end_, effects);\n"
     "    pipeline_->accepted(options_.self, accept.first, accept.first.plus(accept.values.size()),\n"
     "                        heard_leader_at_);"),
    ("a candidate leads before its own promise is durable", "src/replog/protocol/core/core_election.cpp",
     "bool is_remembered = preparation_->is_whole(options_.self);", "bool is_remembered = true;"),
    # The acceptor ignores ballots.
    ("an acceptor accepts lower ballots", "src/replog/protocol/acceptor.cpp",
     "if (accept.ballot < promised_) {", "if (false) {"),
    ("an acceptor promises lower ballots", "src/replog/protocol/acceptor.cpp",
     "if (prepare.ballot < promised_) {", "if (false) {"),
    ("an acceptor keeps its first value for ever", "src/replog/protocol/acceptor.cpp",
     "(held == nullptr || held->ballot < accept.ballot)", "(held == nullptr)"),
    ("a promise hides what was accepted", "src/replog/protocol/acceptor.cpp",
     "  response.entries = window_.range(",
     "  window_.range("),
    # The candidate chooses the wrong value.
    ("a candidate takes any value, not the highest ballot's", "src/replog/protocol/preparation.cpp",
     "if (!is_new && at->second.ballot < entry.ballot)", "if (false)"),
    ("a candidate proposes nothing again", "src/replog/protocol/preparation.cpp",
     "is_kept ? entry->value : Value{Kind::noop, {}}", "false ? entry->value : Value{Kind::noop, {}}"),
    ("what a deposed leader left comes back after a newer one's entries", "src/replog/protocol/preparation.cpp",
     "bool is_kept = entry != nullptr && !voided.contains(entry);", "bool is_kept = entry != nullptr;"),
    ("a candidate does not ask for the rest of a promise", "src/replog/protocol/preparation.cpp",
     "if (response.next == response.end) whole_.insert(member);", "whole_.insert(member);"),
    ("a candidate is content with one promise too few", "src/replog/protocol/preparation.cpp",
     "  return count >= configuration_.quorum();", "  return count + 1 >= configuration_.quorum();"),
    ("a candidate uses an old ballot again", "src/replog/protocol/core/core_election.cpp",
     "{.round = highest.round + 1,", "{.round = std::max<std::uint64_t>(highest.round, 1),"),
    ("a ballot is chosen without the terms of the log", "src/replog/protocol/core/core_election.cpp",
     ", ballot_of(settled_term_)}", "}", (), ("core_members_test",)),
    ("a candidate leads after entries of a later term", "src/replog/protocol/core/core_election.cpp",
     "if (last_term > term_of(ballot_)) {", "if (false) {", (), ("core_members_test",)),
    # The leader counts the wrong majority.
    ("a choice needs one less than a quorum", "src/replog/protocol/configuration.hpp",
     "static_cast<std::ptrdiff_t>(quorum() - 1)",
     "static_cast<std::ptrdiff_t>(quorum() - (voters_.size() > 1 ? 2 : 1))",
     ("pipeline", "core_reads")),
    ("quorums need not meet", "src/replog/protocol/configuration.hpp",
     "return voters_.size() / 2 + 1;",
     "return std::max<std::size_t>(1, voters_.size() / 2);",
     ("pipeline", "preparation", "core_election")),
    ("answers to an old ballot are counted", "src/replog/protocol/core/core_leading.cpp",
     "if (role_ != Role::leader || response.ballot != ballot_) return;\n"
     "  if (!response.granted) return on_refusal(now, response.promised, effects);\n"
     "  if (!(response.first < response.end)) return;",
     "if (role_ != Role::leader) return;\n"
     "  if (!response.granted) return on_refusal(now, response.promised, effects);\n"
     "  if (!(response.first < response.end)) return;"),
    ("refusals are counted as acceptances", "src/replog/protocol/core/core_leading.cpp",
     "  if (!response.granted) return on_refusal(now, response.promised, effects);\n"
     "  if (!(response.first < response.end)) return;",
     "  if (!(response.first < response.end)) return;"),
    ("an acknowledgement covers the gap before it", "src/replog/protocol/pipeline.cpp",
     "return progress.held.add(first, end);", "return progress.held.add(settled_, end);"),
    # Followers conclude too much.
    ("a follower believes a choice of another ballot than its entry's",
     "src/replog/protocol/core/core_learning.cpp",
     "if (held == nullptr || held->ballot != ballot) break;", "if (held == nullptr) break;"),
    # Damaged entries are handled wrongly.
    ("a damaged entry is taken as never accepted", "src/replog/protocol/repair.cpp",
     "if (!damage_.has_from(from)) return true;", "return true;"),
    ("a repair takes entries that are not known to be chosen", "src/replog/protocol/core/core_learning.cpp",
     "  Position end = request.end ? std::min(request.end, chosen_end_) : chosen_end_;",
     "  Position end = acceptor_.end();"),
    ("what was lost is void after any leader's first entry", "src/replog/protocol/core/core_learning.cpp",
     "if (beat.lead_at && beat.ballot > promised_at_start_) {", "if (beat.lead_at) {", (),
     ("script",)),
    # Leases.
    ("a lease is counted for longer than it was granted", "src/replog/protocol/lease.hpp",
     "until = std::max(until, at + length_);", "until = std::max(until, at + length_ * 4);", ("core_leading",)),
    ("a voter promises others although it granted a lease", "src/replog/protocol/lease.hpp",
     "(now < until_ && holder_.member != candidate)", "false", ("core_election",)),
    # Appends, writers, reads.
    ("a doubled Forward is proposed twice", "src/replog/protocol/core/core_leading.cpp",
     "is_from_before ? RequestTable::RequestState::forgotten : taken.state(item.tag)",
     "is_from_before ? RequestTable::RequestState::forgotten : RequestTable::RequestState::unseen"),
    ("a late Forward is carried out by another term's leader", "src/replog/protocol/core/core_leading.cpp",
     "role_ == Role::leader && request.ballot == ballot_;", "role_ == Role::leader;"),
    ("a restarted leader says that it did nothing in its earlier term", "src/replog/protocol/core/core_leading.cpp",
     "bool is_from_before = request.ballot <= promised_at_start_;", "bool is_from_before = false;"),
    ("what a leader had under way when it stepped down is called not applied",
     "src/replog/protocol/core/core_leading.cpp",
     "if (!is_ours) say(item.tag, Errc::no_leader, Outcome::maybe);",
     "if (!is_ours) say(item.tag, Errc::no_leader, Outcome::not_applied);"),
    ("an append that was refused is carried out when it comes again", "src/replog/protocol/core/core_leading.cpp",
     "          taken.refuse(item.tag);\n", ""),
    ("an answer of an earlier term is taken for the present one's", "src/replog/protocol/local_appends.cpp",
     "if (at == sent_.end() || at->second.ballot != response.ballot) continue;",
     "if (at == sent_.end()) continue;", (), ("core_forward_test",)),
    ("a lost Forward is not sent again", "src/replog/protocol/core/core.cpp",
     "    local_appends_.send_again(now, other_leader(), leader_ballot_, effects);\n", "", (),
     ("core_forward_test",)),
    ("a late refusal of a command sends it once more", "src/replog/protocol/local_commands.cpp",
     "at->second.ballot == response.ballot && response.ballot.member == from;",
     "response.ballot.member == from;", (), ("core_forward_test",)),
    ("a restarted member uses old tags again", "src/replog/driver/open_appends.cpp",
     "first_tag_((runner.host().random_seed() << 32) + 1)", "first_tag_(1)"),
    ("a writer goes on under a later term", "src/replog/protocol/core/core.cpp",
     "term_of(ballot_) != proposal.term", "false"),
    ("a read does not wait for a quorum", "src/replog/protocol/core/core_reads.cpp",
     "leader_reads_.answered(pipeline_->sequence_by_quorum(sequence_))",
     "leader_reads_.answered(sequence_)"),
    ("a new leader answers reads before its own first entry", "src/replog/protocol/core/core_reads.cpp",
     "if (role_ != Role::leader || !lead_at_) {", "if (role_ != Role::leader) {"),
    # The leader counts the wrong members, or counts too early.
    ("a leader keeps counting the members before the change", "src/replog/protocol/core/core_members.cpp",
     "  configuration_ = std::move(next);",
     "  if (role_ != Role::leader) configuration_ = std::move(next);"),
    ("a leader proposes on before the change of members is chosen", "src/replog/protocol/pipeline.cpp",
     "  if (value.kind == Kind::config) hold();\n", ""),
    ("a candidate counts learners' promises", "src/replog/protocol/preparation.cpp",
     "  return count >= configuration_.quorum();",
     "  return count >= 1 && whole_.size() >= configuration_.quorum();", (), ("preparation_test",)),
    ("learners are asked for promises, and theirs count", [
        ("src/replog/protocol/preparation.cpp", "  return count >= configuration_.quorum();",
         "  return count >= 1 && whole_.size() >= configuration_.quorum();"),
        ("src/replog/protocol/core/core_election.cpp",
         "for (NodeId voter : configuration_.voters()) send_prepare(now, voter, effects);",
         "for (NodeId voter : configuration_.ids()) send_prepare(now, voter, effects);")]),
    ("a directory that is not the member's counts", "src/replog/protocol/core/core_members.cpp",
     "member->incarnation == from.incarnation) {", "member->incarnation != 0) {", (),
     ("core_test",)),
    ("a directory that is not the member's takes its place, and counts", [
        ("src/replog/protocol/core/core_members.cpp",
         "member->incarnation == from.incarnation) {", "member->incarnation != 0) {"),
        ("src/replog/protocol/formation.cpp",
         "if (self != nullptr && self->incarnation == self_.incarnation) return configuration;",
         "if (self != nullptr && self->incarnation != 0) return configuration;")]),
    ("new members' promises are not asked for", "src/replog/protocol/core/core_members.cpp",
     "member->role == MemberRole::voter) return prepare(now, effects);",
     "member->role == MemberRole::voter) {\n      is_changing_ = false;\n"
     "      return pipeline_->go_on();\n    }"),
    ("a promise counts without what was chosen before", "src/replog/protocol/core/core_election.cpp",
     "  if (response.chosen_end <= configuration_.since()) {", "  if (false) {"),
    ("a newcomer stands before it has the log", "src/replog/protocol/core/core_members.cpp",
     "!is_removed() &&\n         configuration_.since() < chosen_end_;", "!is_removed();", (),
     ("core_members_test",)),
    ("a candidate makes up what a witness withholds", "src/replog/protocol/core/core_election.cpp",
     "preparation_->has_quorum() && preparation_->has_data();", "preparation_->has_quorum();", (),
     ("core_members_test",)),
    ("a removed member's id is used again", "src/replog/protocol/change.cpp",
     "ids_end_(present.ids_end())", "ids_end_(NodeId(present.ids().back().value() + 1))"),
    ("reads asked before a change are answered as they were", "src/replog/protocol/core/core_members.cpp",
     "    for (const LeaderReads::Request& read : leader_reads_.take_all()) {\n"
     "      leader_reads_.ask(read.member, read.tag);\n    }\n", "", (),
     ("core_members_test",)),
    ("reads are answered in the step in which the members change", "src/replog/protocol/core/core_reads.cpp",
     "  if (is_reconfigured_) return;\n", "", (), ("core_members_test",)),
    ("a change is proposed while another is open", "src/replog/protocol/core/core_members.cpp",
     "if (is_changing()) {\n    return refuse(", "if (false) {\n    return refuse("),
    ("those who are no members are counted", "src/replog/protocol/core/core_members.cpp",
     "return !is_vote(message) && !is_superseded_;", "return !is_superseded_;"),
    ("a learner is promoted before it has caught up", "src/replog/protocol/core/core_members.cpp",
     "if (has.plus(promotion_lag_max) < chosen_end_) {", "if (false) {", (),
     ("core_members_test",)),
    ("a learner is promoted before it has fetched its snapshot", "src/replog/protocol/core/core_members.cpp",
     "  if (!problem) problem = lack_of_snapshot(asked_change_->next);\n", "", (),
     ("core_members_test",)),
    ("a change of voters is proposed without asking who is up", "src/replog/protocol/core/core_members.cpp",
     "next->voters() == configuration_.voters() && !lack_of_snapshot(*next)",
     "true", (), ("core_members_test",)),
    ("who answered before a change was asked for counts as up", "src/replog/protocol/core/core_members.cpp",
     "return pipeline_->sequence_of(member) >= asked_change_->sequence;",
     "return pipeline_->sequence_of(member) > 0;", (), ("core_members_test",)),
    ("a leader that leaves calls the change done before it is", "src/replog/protocol/core/core_handover.cpp",
     "  if (change && is_known) {", "  if (change) {"),
    ("an only voter forgets that others may vote already", "src/replog/protocol/core/core_members.cpp",
     "if (entry && entry->value.kind == Kind::config) return false;", "", (),
     ("core_members_test",)),
    ("a witness is asked at once, like any other", "src/replog/protocol/core/core_leading.cpp",
     "if (!configuration_.is_witness(peer)) return pipeline_->next();",
     "if (true) return pipeline_->next();", (), ("script",)),
    ("one that was a witness teaches after a restart", "src/replog/protocol/core/core.cpp",
     "acceptor_.become_witness(configuration_.is_witness(options_.self) || was_witness);",
     "acceptor_.become_witness(configuration_.is_witness(options_.self) && !was_witness);", (),
     ("core_review_test",)),
    ("one that keeps data learns an entry without", "src/replog/protocol/core/core_learning.cpp",
     "if (entry.value.is_payload_omitted && !acceptor_.is_witness()) break;", "", (), ("core_review_test",)),
    ("one that was a witness teaches, and others learn entries without data", [
        ("src/replog/protocol/core/core.cpp",
         "acceptor_.become_witness(configuration_.is_witness(options_.self) || was_witness);",
         "acceptor_.become_witness(configuration_.is_witness(options_.self) && !was_witness);"),
        ("src/replog/protocol/core/core_members.cpp",
         "acceptor_.become_witness(configuration_.is_witness(options_.self) || was_witness);",
         "acceptor_.become_witness(configuration_.is_witness(options_.self) && !was_witness);"),
        ("src/replog/protocol/core/core_learning.cpp",
         "if (entry.value.is_payload_omitted && !acceptor_.is_witness()) break;", "")]),
    ("a witness stands for election", "src/replog/protocol/core/core_members.cpp",
     "member != nullptr && member->role == MemberRole::voter && !is_removed() &&",
     "member != nullptr && member->role != MemberRole::learner && !is_removed() &&", (),
     ("core_members_test",)),
    # Snapshots and truncation.
    ("an older snapshot takes the place of later entries", "src/replog/protocol/core/core_snapshot.cpp",
     "    if (offered.end > chosen_end_) {\n      if (role_", "    if (true) {\n      if (role_"),
    ("an entry after a snapshot is not applied", "src/replog/applier.cpp",
     "at_ = StatePlace{snapshot.end,", "at_ = StatePlace{snapshot.end.next(),"),
    ("a snapshot claims an entry that is not in it", "src/replog/state/compactor.cpp",
     "SnapshotOffered about{.end = place.end,", "SnapshotOffered about{.end = place.end.next(),"),
    ("entries are forgotten that the snapshot does not hold", "src/replog/state/compactor.cpp",
     "      core.on_base(first.end,", "      core.on_base(first.end.plus(2),",
     (), ("snapshot_test",)),
    ("what somebody who fetches a snapshot asks for next is forgotten",
     "src/replog/state/compaction_policy.cpp",
     "return (demand && is_kept_for", "return (false && is_kept_for",
     (), ("snapshot_test",)),
    ("a log begins later before the snapshot is durable", "src/replog/protocol/core/core_snapshot.cpp",
     "  if (download_.on(now, from, chunk, effects)) return;\n",
     "  if (download_.on(now, from, chunk, effects)) {\n"
     "    if (download_.is_whole()) begin_at(now, SnapshotOffered(download_.offered()), effects);\n"
     "    return;\n"
     "  }\n"),
    ("a truncation reaches beyond its own position", "src/replog/protocol/core/core_base.cpp",
     "std::min(decode_position(entry.value.data.view()), entry.position);",
     "decode_position(entry.value.data.view());", (),
     ("script",)),
    ("forgotten entries are not part of a promise, and nobody says so", "src/replog/protocol/core/core_election.cpp",
     "  if (request.from < kept_from_) return offer(from, effects);\n", "", (),
     ("script",)),
    # More errors with damaged entries.
    ("a damaged entry is passed on as it is", "src/replog/protocol/core/core_learning.cpp",
     "  end = damage().first_in(request.from, end);", "", (),
     ("scrub_test",)),
    ("a repair is believed before it is durable", "src/replog/protocol/core/core_repair.cpp",
     "effects.then.push_back(Repaired{", "effects.now.push_back(Repaired{"),
    ("one that lost an entry says that it has everything", "src/replog/protocol/core/core_repair.cpp",
     "return lost ? lost->first : chosen_end_;", "return lost ? chosen_end_ : chosen_end_;", (),
     ("core_members_test",)),
    ("what was forgotten is written again when it is found damaged", "src/replog/protocol/core/core_repair.cpp",
     "  if (at < kept_from_) return;\n  wake(now);\n", "  wake(now);\n", (),
     ("core_review_test",)),
    # Comparisons of stores.
    ("a copy is replaced where no majority says so", "src/replog/scrubber.cpp",
     "if (most->second * 2 <= all) {", "if (false) {", (), ("sim/log_scenario_test",)),
    ("the copy of the many is replaced, not that of the few", "src/replog/scrubber.cpp",
     "if (most->first != own && *answer.checksum == most->first) return narrow(range, answer.peer);",
     "if (*answer.checksum != own) return narrow(range, answer.peer);", (), ("sim/log_scenario_test",)),
    ("a wrong copy is written again from memory that is as wrong", "src/replog/protocol/core/core_scrub.cpp",
     "if (held && checksum_value(0, *held) == checksum) {", "if (held) {", (),
     ("scrub_test",)),
    ("what is not durable yet is held against others' copies", "src/replog/protocol/core/core_scrub.cpp",
     "effects.then.push_back(ScrubRange{", "effects.now.push_back(ScrubRange{", (),
     ("scrub_test",)),
    ("others' copies are held against what is not durable yet", "src/replog/protocol/core/core_scrub.cpp",
     "effects.then.push_back(SumRange{", "effects.now.push_back(SumRange{", (),
     ("scrub_test",)),
    ("what is not known to be chosen is compared", "src/replog/protocol/core/core_scrub.cpp",
     "request.end <= chosen_end_ &&", "request.end <= acceptor_.end() &&", (), ("scrub_test",)),
    # More errors with leases.
    ("a voter forgets at a restart that it granted a lease", "src/replog/protocol/core/core.cpp",
     "options.lease_reads ? now + options.election_timeout : Time::min()),", "Time::min()),", (),
     ("core_members_test",)),
    ("a lease is counted from the answer on", "src/replog/protocol/core/core_leading.cpp",
     "if (response.grants_lease && wants_lease_) lease_.granted(from, response.sequence);",
     "if (response.grants_lease && wants_lease_) {\n    lease_.sent(response.sequence, now);\n"
     "    lease_.granted(from, response.sequence);\n  }", (),
     ("script",)),
    ("a lease ignores that clocks drift", "src/replog/protocol/lease.hpp",
     ": length_(term * 1000 / (1000 + static_cast<std::int64_t>(drift_permille_max))) {}",
     ": length_(term) {\n    static_cast<void>(drift_permille_max);\n  }", ("core",), ("script",)),
    ("a leader that hands over keeps its lease", "src/replog/protocol/core/core_reads.cpp",
     "  wants_lease_ = false;\n  lease_.give_up();\n", "  wants_lease_ = false;\n", (),
     ("core_members_test",)),
    # The journal on a disk that loses power and flips bits.
    ("what cannot be read in the middle is taken for the end", "src/replog/journal/journal_scan.cpp",
     "      std::uint32_t next = next_header(block);\n      if (next == blocks_) break;",
     "      std::uint32_t next = blocks_;\n      if (next == blocks_) break;", (), JOURNAL),
    ("an end that may have been durable is taken for torn", "src/replog/journal/journal_scan.cpp",
     "scan_.ending = was_begun ? Ending::uncertain : Ending::torn;",
     "static_cast<void>(was_begun);\n      scan_.ending = Ending::torn;", (), JOURNAL),
    ("a last group that is damaged is cut although it was whole", "src/replog/journal/journal_scan.cpp",
     "           has_unwritten_sector(group.header, block_view(group.block, group.blocks));",
     "           true;", (), JOURNAL),
    ("a torn last group is taken for damaged", "src/replog/journal/journal_scan.cpp",
     "scan_.dirty_end == 0 && is_torn(scan_.groups.back())", "false", (), JOURNAL),
    ("a segment is used before its zeroes are synced", "src/replog/journal/journal_keeper.cpp",
     "  auto done = making.file->sync();\n", "  Result<void> done;\n", (), JOURNAL),
    ("a group is told durable without a sync", "src/replog/journal/journal_store.cpp",
     "  return active.file->write_durably(std::uint64_t{end_block_} * block_bytes,",
     "  return active.file->write(std::uint64_t{end_block_} * block_bytes,", (), JOURNAL),
    ("a journal reads ahead of what is durable", "src/replog/journal/journal_reader.cpp",
     "std::min(std::size_t{written_end_}, first_block + ahead_)",
     "std::min(std::size_t{blocks_}, first_block + ahead_)", (), ("journal_store_test",)),
    # The users' keys: leases, locks, sessions and watches.
    ("holders of a lock believe in it for twice as long as its lease lives",
     "src/registry/client/kept_leases.cpp",
     "return sent_at + ttl - ttl *", "return sent_at + ttl * 2 - ttl *", (), KEYS),
    ("a kept lease is counted from the answer on", "src/registry/key_registry_time.cpp",
     "core->on_renewed(renewed, now);", "core->on_renewed(renewed, core->host.now());",
     (), ("sim/lease_scenario_test",)),
    ("a lease ends although it was renewed meanwhile", "src/registry/keys/keys_lease.cpp",
     "  if (found->second.renewals != body.renewals) {", "  if (false) {", (), KEYS),
    ("a new leader does not time the leases that it finds", "src/registry/keys/lease_timer.cpp",
     "  for (const auto& [id, lease] : state.leases()) renew(now, lease);\n", "", (), KEYS),
    ("a leader ends leases half way", "src/registry/keys/lease_timer.cpp",
     "  entry.deadline = now + lease.ttl;", "  entry.deadline = now + lease.ttl / 2;", (), KEYS),
    ("a session's command is applied again when it comes again", "src/registry/keys/keys_lease.cpp",
     "answer != session.answers.end()) {", "false && answer != session.answers.end()) {", (), KEYS),
    ("a transaction is carried out whatever it compares", "src/registry/keys/keys_apply.cpp",
     "{ return holds(*space, one); }", "{ return holds(*space, one) || true; }", (), KEYS),
    ("a watcher that falls behind misses a change", "src/registry/keys/watch_hub.cpp",
     "  watcher.next_change = next_change;\n  behind_", "  watcher.next_change = ++next_change;\n  behind_",
     (), KEYS),
    ("a slow watcher resumes after what it was not told", "src/registry/keys/watch_hub.cpp",
     "      revision);\n}", "      revision.next());\n}", (), KEYS),
    ("a watch begins after what is forgotten, and nobody says so", "src/registry/keys/watch_hub.cpp",
     "  } else if (from <= state.compacted()) {\n    end_truncated(watcher, state);\n", "", (), KEYS),
    # The cluster's state: the effects of commands, its digest and snapshots, and the search for the
    # member that differs.
    ("a task in the history is not in the digest", "src/master/state/apply.cpp",
     "  registry::add(state_.digest_, registry::history_row_of(task));\n", "",
     (), ("registry/random_test",)),
    ("fields of later formats are never in the digest", "src/api/rules/row_digests.cpp",
     "        return count;\n", "        continue;\n", (), ("registry/state_snapshot_test",)),
    ("fields of later formats are in the digest although they are not set", "src/api/rules/row_digests.cpp",
     "    count = i;\n", "", (), ("registry/state_snapshot_test",)),
    ("an agent that comes back is still counted as unreachable", "src/master/state/apply_agents.cpp",
     "  if (agent.state == State::unreachable) "
     "state.unreachable_agents_.erase({agent.since, agent.id});\n", "",
     (), ("registry/random_test",)),
    ("a snapshot leaves out the history", "src/master/state/state_snapshot.cpp",
     "          if (written) written = frames.put_rows(rows, some, part);",
     "          if (!std::is_same_v<decltype(rows), const TaskHistory&>)\n"
     "            written = frames.put_rows(rows, some, part);",
     (), ("registry/state_snapshot_test",)),
    ("a restored state does not know which agents are unreachable", "src/master/state/state_snapshot.cpp",
     "    void index(const AgentRecord& row) { RegistryApply::index(state, row); }\n", "",
     (), ("registry/state_snapshot_test",)),
    ("a restored state does not count launched instances", "src/master/state/state_snapshot.cpp",
     "          RegistryApply::index(state, row);\n", "",
     (), ("registry/state_snapshot_test",)),
    ("a task that has ended goes on holding what it held", "src/master/state/apply.cpp",
     "  state_.tasks_of_agents_.release(state_.tasks_of_agents_.at(task.agent), task.key.framework,\n"
     "                                  task.resources, account);\n",
     "",
     (), ("registry/random_test",)),
    ("a cluster above a limit cannot shrink", "src/master/state/size_rules.cpp",
     "if (more <= 0) continue;", "", (), ("operator/size_limits_test",)),
    ("a full cluster refuses its former agents", "src/master/parts/agents_registration.cpp",
     "known == nullptr && !request.cluster", "known == nullptr", (), ("operator/size_limits_test",)),
    ("a new leader offers what tasks hold", "src/master/parts/tasks.cpp",
     "  if (const TasksOfAgent* its = parts_.state.tasks_of(id)) held = its->held;\n", "",
     (), ("master/agents_test",)),
    ("a new leader keeps ends of before its term to itself", "src/master/parts/frameworks.cpp",
     "if (!std::exchange(link.is_caught_up, true)) {", "if (std::exchange(link.is_caught_up, true)) {",
     (), ("master/tasks_test",)),
    ("a snapshot's digest is not looked at", "src/master/state/state_snapshot.cpp",
     "    if (is_comparable && head->digest != state.digest_)", "    if (false && is_comparable)",
     (), ("registry/state_snapshot_test",)),
    ("half of the masters are a majority", "src/registry/digests/digest_check.cpp",
     "    if (count * 2 > judges.size()) right_ = digest;",
     "    if (count * 2 >= judges.size()) right_ = digest;", (), ("registry/digest_check_test",)),
    ("a digest of another position is judged", "src/registry/digests/digest_check.cpp",
     "  if (!at_ || report.at != at_ || report.version != digest_version) return Verdict::open;",
     "  if (!at_ || report.version != digest_version) return Verdict::open;",
     (), ("registry/digest_check_test",)),
    ("what follows a format that is not read is applied", "src/master/replica/driver.cpp",
     "    unreadable = why;\n", "", (), ("registry/driver_test",)),
    ("a snapshot does not say of which format it is", "src/master/state/state_snapshot.cpp",
     "                     .format = state.format_,\n", "", (), ("registry/format_test",)),
    ("the end of a backup is not compared with what came before it", "src/replog/recovery/backup.cpp",
     "  if (end.entries != entries_ || end.checksum != checksum_before_) {", "  if (false) {",
     (), ("backup_test",)),
    ("a restored log leaves positions without an entry open", "src/replog/recovery/backup_restore.cpp",
     "      if (auto filled = fill(entry.position); !filled) return filled;\n",
     "      next_ = entry.position;\n", (), ("backup_test",)),
    # Idle logs, and logs that share a journal.
    ("a leader at rest gives its lease back when it is asked", "src/replog/protocol/core/core_rest.cpp",
     ".wants_lease = wants_lease_,", ".wants_lease = false,", (), ("core_rest_test",)),
    ("a follower at rest does not miss its leader's host", "src/replog/protocol/core/core_election.cpp",
     "  if (is_resting() && (role_ == Role::leader || member == leader_)) wake(now);",
     "  if (is_resting() && role_ == Role::leader) wake(now);", (), ("core_rest_test",)),
    ("a leader rests although a member in reach does not", "src/replog/protocol/core/core_rest.cpp",
     "quiescence_.is_accounted_for(peer);", "true;", (), ("core_rest_test",)),
    ("what was silent at rest is held against the others", "src/replog/protocol/core/core_rest.cpp",
     "    pipeline_->excuse(*rested, now);\n", "", (), ("core_rest_test",)),
    ("a log whose commits left no trace is taken for a new one", "src/replog/journal/shared_store.cpp",
     "    if (at == logs_.end() && unknown_end_ != 0) {", "    if (false) {", (),
     ("shared_store_test",)),
    ("what a log held long ago is not moved", "src/replog/journal/shared_space.cpp",
     "if (hurries || is_wasteful) choose_moves(oldest);", "(void)is_wasteful;", (), ("shared_store_test",)),
    ("an entry of a log is read after its journal forgot it", "src/replog/journal/shared_space.cpp",
     "    oldest = std::min(oldest, kept.index.oldest_start(kept.state_start));\n", "",
     (), ("shared_store_test",)),
    # The distribution of a program's work.
    ("a piece is given away before its owner has stopped", "src/registry/work/coordinator.cpp",
     "    if (row.owner && row.leaving && has_given_up(row, piece)) {",
     "    if (row.owner && row.leaving) {", (), ("work/laws_test",)),
    ("a piece keeps its token when it moves", "src/registry/work/coordinator.cpp",
     "      row.token = view_.upto();", "      row.token = std::max(row.token, Revision(1));",
     (), ("work/laws_test",)),
    ("a copy that lost its lease goes on with its pieces", "src/registry/work/keeper.cpp",
     "  stop_all(StopReason::lost);", "  ", (), ("work/laws_test",)),
    ("a copy does not say that it gave up what it never started", "src/registry/work/holder.cpp",
     "  if (must_tell_ && known.seen <= must_tell_) return false;", "", (), ("work/cores_test",)),
] + PROPOSAL_MUTANTS + STATE_MUTANTS + TASK_MUTANTS + SERVICE_MUTANTS + SCHEDULE_MUTANTS + RECEIPT_MUTANTS + TEAM_MUTANTS
MUTANTS += FLOW_MUTANTS
MUTANTS += GRAPH_MUTANTS
MUTANTS += CLOCK_MUTANTS
MUTANTS += FENCE_MUTANTS
MUTANTS += JOB_FILE_MUTANTS
MUTANTS += COMBINED_MUTANTS
MUTANTS += SHARD_MUTANTS
MUTANTS += MIGRATION_MUTANTS
MUTANTS += ADVICE_MUTANTS + BACKUP_MUTANTS
MUTANTS += RECLAIM_MUTANTS
MUTANTS += RECOVERY_MUTANTS
MUTANTS += RESTORE_MUTANTS
MUTANTS += HARDWARE_MUTANTS
MUTANTS += LOGIN_MUTANTS
MUTANTS += PROFILE_MUTANTS
MUTANTS += APPLICATION_MUTANTS
MUTANTS += PORT_MUTANTS
MUTANTS += STEP_MUTANTS
MUTANTS += DISCOVERY_MUTANTS
MUTANTS += BATCH_MUTANTS
MUTANTS += TROUBLE_MUTANTS
MUTANTS += ONCE_MUTANTS
MUTANTS += RUN_MUTANTS
MUTANTS += COPY_MUTANTS
