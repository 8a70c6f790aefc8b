"""Mutants for fencing, and for other rules that keep writers and deletions away; mutants.py describes the fields."""

FENCING = ("sim/fencing_test",)
COMBINED = ("combined",)

MUTANTS = [
    ("a leader without a quorum grants leases", "src/master/driver.cpp",
     "message->template is<wire::LeaseRenewal>()", "message->template is<wire::AgentPing>()", (), FENCING),
    ("a new leader takes all leases for expired", "src/master/parts/agents.cpp",
     "started_at_ = at.now;", "started_at_ = Time();", (), FENCING),
    ("the leader forgets that it has granted a lease", "src/master/parts/agents_fencing.cpp",
     "leased_at_[id] = at.now;", "leased_at_.try_emplace(id, at.now);", (), FENCING),
    ("a restart of the agent extends its lease", "src/agentlib/fence.cpp",
     "std::min(stored.stop_at, longest.stop_at)", "longest.stop_at", (), FENCING),
    ("a lease counts from its grant", "src/agentlib/fence.cpp",
     "std::min(Time(renewal.asked_at), now)", "std::max(Time(renewal.asked_at), now)", (), FENCING),
    ("a late removal destroys the reserved volume of a new project", "src/master/operator/requests/agent_requests.cpp",
     "change.project_revision != 0", "change.project_revision == 1", (), COMBINED),
    ("a drain stops batches before its deadline", "src/master/controllers/drains/drain_deadlines.cpp",
     "turn.at.wall < deadline", "turn.at.wall == WallTime()", (), COMBINED),
    ("an upload is collected while it awaits its job", "src/master/jobs/upload_collector.cpp",
     "stored_at <= used[chunk->name] ||", "stored_at >= used[chunk->name] ||", (), COMBINED),
    ("an upload is collected while its job is in the log", "src/master/jobs/upload_collector.cpp",
     '? "listed" :', '? "confirmed" :', (), ("jobs/task_inputs_test",)),
    ("a size limit admits one more", "src/master/state/size_rules.cpp",
     "+ more) > limit)", "+ more) > limit + 1)", (), COMBINED),
    ("a project is released while its database runs", "src/master/controllers/migration/requests/transition.cpp",
     "!(is_fenced ? report->task : report->batch).empty()", "!report->batch.empty()", (), COMBINED),
    ("tasks use a volume whose identity is not switched yet", "src/agentlib/storage/staging.cpp",
     "holds.take(name.substr(0, name.find(',')))", "holds.take(name)", (), ("agentlib/volume_operation_test",)),
]
