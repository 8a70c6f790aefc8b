"""Mutants of the rules for the logs of a LogHost. mutants.py describes the fields."""

MEMBERS = "src/replog/protocol/core/core_members.cpp"
REPLICA = "src/replog/hosting/stored_replica.cpp"
BALANCER = "src/replog/hosting/leader_balancer.cpp"
STORE = "src/replog/journal/shared_store.cpp"
RULES = ("hosted_rules_test",)
MOVES = ("shards/moves_test",)
RECOVERY = ("shards/recovery_test",)
BALANCE = ("shards/balance_test",)

MUTANTS = [
    ("a response to a host's earlier replica counts", MEMBERS,
     "return !is_for_leader || from.recognition != Sender::Recognition::no;",
     "return !is_for_leader || true;", (), RULES),
    ("a host's later replica votes for its earlier one", MEMBERS,
     "return !is_superseded_ && !is_vote(message);", "return true;", (), RULES),
    ("a member that lags ignores a host that has returned", MEMBERS,
     "from.members_since > configuration_.since();", "false;", (), MOVES),
    ("a successor follows an unknown leader", MEMBERS,
     "  if (options_.is_successor) return false;\n", "", (), RULES),
    ("a member follows another log of the same id", MEMBERS,
     "is_plausible && from.recognition == Sender::Recognition::unstated;", "is_plausible;", (),
     ("core_members_test",)),
    ("one change removes and adds a host", "src/replog/protocol/change.cpp",
     "if (present_.has(host))", "if (false)", (), MOVES),
    ("a deleted replica keeps its incarnation", REPLICA,
     ".incarnation = host_.random_seed() | 1,", ".incarnation = store_.identity().incarnation,", (), MOVES),
    ("a recovered replica keeps its incarnation, and foundings are not compared",
     [(REPLICA, "mark.incarnation = host_.random_seed() | 1;", "mark.incarnation = store_.identity().incarnation;"),
      ("src/replog/protocol/core/core_founding.cpp", "  if (has_other_founding(from)) {", "  if (false) {")],
     (), RECOVERY),
    ("a recovery ignores the state on disk", "src/replog/replica_recovery.cpp",
     "  if (applied.end > had.chosen_end) return applied;\n", "", (), RECOVERY),
    ("a removal forgets the promise", STORE,
     "LogState{.promised = record.state.promised}", "LogState{}", (), ("shared_store_test",)),
    ("a removal keeps the entries", STORE, "kept = Kept{};", "kept.lost.reset();", (), ("shared_store_test",)),
    ("a filling store asks for no snapshots", "src/replog/journal/shared_space.cpp",
     "if (!is_filling_) return needs;", "return needs;", (), ("host_space_test",)),
    ("writes wait for space neither at the host nor in their log",
     [("src/replog/shared_logs.cpp", "logs_.is_throttled_ && ", "false && "),
      ("src/replog/driver/flow_control.cpp", "bool FlowControl::must_wait_for_space() {",
       "bool FlowControl::must_wait_for_space() {\n  if (runner_.log_id()) return false;")],
     (), ("host_space_test",)),
    ("balancing ends a writer's term", "src/replog/protocol/core/core_handover.cpp",
     "  if (pinned_term_ == term_of(ballot_)) return false;\n", "", (), BALANCE),
    ("a difference of one leader is balanced", BALANCER,
     "(giver - taker) / 2", "(giver - taker + 1) / 2", (), RULES),
    ("a replica that is not ready accepts the leadership", BALANCER,
     " && log->second.replica->is_ready_to_lead()", "", (), RULES),
]
