"""Mutants of the rules by which scheduled backups expire, and count towards disk limits."""

RETENTION = "src/master/controllers/volume_backups/retention.cpp"
QUOTAS = "src/api/rules/stored_data.cpp"
TESTS = ("backups/retention_test",)
QUOTA_TESTS = ("master/disk_quotas_test",)
GENERATIONS = "src/master/volume_generations.cpp"
COPY_TESTS = ("services/volume_identity_test",)

MUTANTS = [
    ("a holder's newer generation stops no instance", GENERATIONS, "note(held->second.identity.generation)", "note(0)",
     (), COPY_TESTS),
    ("only a restore makes a copy stale", GENERATIONS, "note(history->identity.generation)", "note(0)", (), TESTS),
    ("a copy with writes of its own is left over", "src/master/controllers/services/volume_reconciliation.cpp",
     "!has_followed && !is_disputed(next)", "has_followed || !is_disputed(next)", (), COPY_TESTS),
    ("a pool deletes a conflicting copy", "src/master/controllers/pools/workload.cpp",
     " || master::is_forked_copy(state, name, stale)", "", (), ("pools/lifecycle_test",)),
    ("an unverified backup supersedes a sound one", RETENTION, " && found->state == VolumeBackupState::sound", "", (), TESTS),
    ("a backup beside its volume supersedes one elsewhere", RETENTION, "newer.holder == history.agent", "false", (), TESTS),
    ("a wrong clock orders the backups of two holders", RETENTION, "history.notes.is_unordered", "false", (), TESTS),
    ("a stale copy pushes out a newer generation", RETENTION, "newer.generation < older.generation", "false", (), TESTS),
    ("a bypassed backup expires", RETENTION, "newer.bypassed_by == older.bypassed_by", "true", (), TESTS),
    ("an expired backup is deleted although its successor is damaged", RETENTION,
     "if (!needed.contains(backup.number)) continue;", "if (backup.number != 0) continue;", (), TESTS),
    ("backups stop the tasks of their team", QUOTAS, " - data.backup_bytes)", ")", (), QUOTA_TESTS),
    ("a replaced copy stops the tasks of its team", QUOTAS,
     "set_aside_per_disk_limit = 2", "set_aside_per_disk_limit = 0", (), QUOTA_TESTS),
]
