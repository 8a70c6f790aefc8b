"""Mutants of the connections that a host hands over. mutants.py explains the fields."""

HANDED = "src/runtime/net/sessions/handed_socket.cpp"
DIALS = "src/runtime/net/sessions/host_dials.cpp"
SESSION = "src/runtime/net/sessions/tcp_session_host.cpp"
TESTS = ("replog/host_port_test",)

MUTANTS = [
    ("a host's socket pair counts as local and skips TLS", HANDED,
     'if (unix_path(given.address)) given.address = {.host = "unknown"};', "", (), TESTS),
    ("a host's client may use the lanes of members", HANDED,
     "if (lane != runtime::Lane::log_client)", "if (false)", (), TESTS),
    ("a host's word overrides the certificate", HANDED, "if (!shown.may_be(*member))", "if (false)", (), TESTS),
    ("a host's dial may reach another member", HANDED, "|| *reached == member", "|| true", (), TESTS),
    ("the identity that a host authenticated is dropped", SESSION,
     "hosted_->identity = *std::move(identity);", "", (), TESTS),
    ("the bytes that a host has read are dropped", SESSION,
     "session->hosted_->received = std::move(handed.received);", "", (), TESTS),
    ("a host's dials have no limit", DIALS, "running_max = 32;", "running_max = 3200;", (), TESTS),
    ("a host's overdue dial is not cancelled", DIALS,
     "if (running == call) interrupt(call);", "if (!running) interrupt(call);", (), TESTS),
]
