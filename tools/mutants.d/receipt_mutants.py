"""Mutants of the receipts of changes, and of expected revisions. mutants.py explains the fields."""

STATE = ("registry/receipts_test",)
LEADER = ("operator/guards_test",)

MUTANTS = [
    ("a receipt is dropped before it expires", "src/master/state/receipt_index.cpp",
     " || std::get<WallTime>(*oldest_.begin()) >= now", "", (), STATE),
    ("one user's receipts displace those of another", "src/master/state/receipt_index.cpp",
     "owners_by_size_.rbegin()", "owners_by_size_.begin()", (), STATE),
    ("a receipt holds the value of a secret", "src/master/state/revisions.cpp",
     "secret.value.data = {};", "secret.set_by = {};", (), STATE),
    ("progress hides an earlier change of the settings", "src/master/state/revisions.cpp",
     " && since <= expected.revision", "", (), STATE),
    ("a leader looks for receipts only in the audit trail", "src/master/operator/requests/receipts.cpp",
     "  if (const ReceiptRecord* kept = state_.receipts().get(key)) return *kept;\n", "", (), LEADER),
    ("a change that became needless leaves no receipt", "src/master/operator/requests/document_change.cpp",
     "if (change->tries == 0)", "if (true)", (), LEADER),
    ("a receipt shows its row to everybody", "src/master/operator/requests/guard.cpp",
     "wish.wants_row && may_view_changed_row", "wish.wants_row || may_view_changed_row", (), LEADER),
    ("the leader ignores the format in a request's descriptor", "src/master/operator/requests/requests.cpp",
     "call.state.format() < descriptor.format", "false", (), ("operator/request_descriptors_test",)),
]
