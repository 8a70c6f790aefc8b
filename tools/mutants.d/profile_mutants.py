"""Mutants of the rules for priorities, labels and addresses. mutants.py describes the fields."""

CORE = "src/replog/protocol/core/"
PROFILES = CORE + "core_profiles.cpp"
TABLE = "src/replog/protocol/members/profile_table.cpp"
SUCCESSORS = "src/replog/protocol/members/successors.cpp"
MOVES = "src/replog/protocol/members/member_addresses.cpp"
PRIORITY = ("shards/priority_test",)
LABELS = ("shards/labels_test",)
ADDRESSES = ("shards/addresses_test",)

MUTANTS = [
    ("a member of priority 0 stands", CORE + "core_members.cpp",
     "  if (priority() == 0) return false;\n", "", (), PRIORITY),
    ("a change leaves only voters of priority 0", PROFILES, "profile->priority > 0", "true", (), PRIORITY),
    ("a member of priority 0 keeps its entries to itself", CORE + "core_election.cpp",
     "  if (priority() == 0) offer_entries(effects);\n", "", (), PRIORITY),
    ("a leader of priority 0 stays", PROFILES, "now >= resign_at_", "false", (), PRIORITY),
    ("a member whose state is behind offers to lead", PROFILES, "!is_state_behind_ && ", "", (), PRIORITY),
    ("a member that is not ready is asked to lead", SUCCESSORS,
     "since = can_lead ?", "since = (can_lead || true) ?", (), PRIORITY),
    ("a preferred member leads as soon as it is ready", PROFILES,
     "!successors_.is_steady(now, best)", "false", (), PRIORITY),
    ("the pause between handovers does not grow", SUCCESSORS, "candidate.pause * 2", "candidate.pause", (), PRIORITY),
    ("a priority unseats a named leader", PROFILES,
     "  successors_.pass_over(configuration_.voters(), term);\n", "", (), PRIORITY),
    ("a named leader outlasts a preferred member's restart", SUCCESSORS,
     "  at->second.passed_over_in = 0;\n", "", (), PRIORITY),
    ("a log rests before its preferred member leads", CORE + "core_rest.cpp",
     " || is_preferred(member)", "", (), PRIORITY),
    ("a new priority does not wake the leader", PROFILES, "is_resting() && other_leader()", "false", (), PRIORITY),
    ("hosts balance across priorities", CORE + "core_handover.cpp",
     "priority_of(to) != priority() || ", "", (), PRIORITY),
    ("the leader does not spread profiles", TABLE, "if (is_spread_to(peer) ||", "if (true ||", (), LABELS),
    ("a stale address undoes a move", MOVES,
     "  former.push_back(endpoint_checksum(member.endpoint));\n", "", (), ADDRESSES),
    ("a member overrules a caller's endpoint", MOVES, "  member.has_moved_itself = false;\n", "", (), ADDRESSES),
    ("a member cannot move back", MOVES, "      member.has_moved_itself = true;\n", "", (), ADDRESSES),
    ("two members get one endpoint", MOVES, "&Member::endpoint) > 1", "&Member::endpoint) > 9", (), ADDRESSES),
    ("a member that has stayed announces another address", "src/replog/hosting/member_options.cpp",
     "has_stayed = listen == member->endpoint", "has_stayed = false", (), ADDRESSES),
]
