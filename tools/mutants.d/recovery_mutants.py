"""Mutants of a replica's record, and of founding, backup and recovery. mutants.py describes the fields."""

CORE = "src/replog/protocol/core/core_founding.cpp"
BACKUP = "src/replog/log_backup.cpp"
FOUNDING = ("shards/founding_test",)
RECOVERY = ("shards/local_recovery_test",)

MUTANTS = [
    ("a client learns no members", "src/replog/client/member_link.cpp",
     "remember(*member);", "continue;", (), ("shards/local_recovery_test",)),
    ("a client returns to the old log", "src/replog/client/member_link.cpp",
     "welcome.generation < known_.generation", "false", (), ("shards/local_recovery_test",)),
    ("two restores have one term", "src/replog/replica_restore.cpp",
     "host.random_seed() % rounds_drawn", "0", (), ("shards/local_recovery_test",)),
    ("a newcomer without data is recovered", "src/replog/recovery/new_cluster.cpp",
     "if (lacks_own_admission(store, recovered))", "if (false)", (), ("shards/local_recovery_test",)),
    ("a recovery keeps entries after a gap", "src/replog/recovery/new_cluster.cpp",
     "settled.end >= missed", "!missed", (), ("shards/local_recovery_test",)),
    ("logs of two foundings mix", CORE,
     "if (theirs.founding && record_.founding) return true;",
     "if (theirs.founding && record_.founding) return false;", (), FOUNDING),
    ("the earlier of two logs stops", CORE,
     "theirs.founding < record_.founding", "theirs.founding != record_.founding", (), FOUNDING),
    ("an invitation stops a log", CORE, "is_later && theirs.addressee != 0", "is_later", (), FOUNDING),
    ("a stray member stops a log", CORE,
     "beat != nullptr && beat->lead_at;", "beat == nullptr || beat->lead_at;", (), FOUNDING),
    ("a second log with several voters goes on", CORE,
     "beat != nullptr && beat->lead_at;", "beat != nullptr && false;", (), FOUNDING),
    ("a second log forgets that it has stopped", CORE,
     "  record_.is_second_log = true;\n  store_members(effects);", "  record_.is_second_log = true;", (), FOUNDING),
    ("a second log does not tell its members", CORE, "0, record_.is_second_log};", "0, false};", (), FOUNDING),
    ("an emptied founder waits for the others", "src/replog/protocol/formation.cpp",
     "if (heard_.contains(from)) refused_by_", "if (!from) refused_by_", (), FOUNDING),
    ("an old replica ignores a new token", "src/replog/founding.cpp",
     "token->secret != stored.record().join_secret", "false", (), FOUNDING),
    ("a removed witness forgets its role", "src/replog/protocol/core/core_members.cpp",
     "record_.was_witness || acceptor_.is_witness()", "false", (), RECOVERY),
    ("a log is backed up without its state", BACKUP, "core.record().has_state()", "false", (), RECOVERY),
    ("a local backup lacks the latest entries", BACKUP,
     "if (reach_ == BackupReach::local) {", "if (false) {", (), RECOVERY),
    ("a recovered log keeps its founding", "src/replog/replica_recovery.cpp",
     "record.founding = founding;", "static_cast<void>(founding);", (), RECOVERY),
    ("a restore replaces another log's state", "src/replog/replica_restore.cpp",
     "return is_repeated_ ? Result<void>{} : is_new;", "return {};", (), RECOVERY),
    ("a log is founded over an unfinished restore", "src/replog/opened_log.cpp",
     "has_data && recovered->configuration.is_empty()", "has_data && false", (), RECOVERY),
    ("a lost snapshot is not fetched", "src/replog/state/state_recovery.cpp",
     "(!record.exists() || record.state == StateHome::snapshots)", "false", (), RECOVERY),
]
