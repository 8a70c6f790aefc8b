"""Mutants of the seccomp filter, and of the keys of a single sign-on."""

FILTER = "src/agentlib/container/seccomp.cpp"
FILTER_TESTS = ("agentlib/container/seccomp_test",)
FLOW = "src/node/gateway/web/login/oidc_flow.cpp"

MUTANTS = [
    ("containers reach the hypervisor", FILTER, " && family != AF_VSOCK", "", (), FILTER_TESTS),
    ("socketcall creates sockets of any family", FILTER, "SYS_SOCKET, 0, 1", "SYS_SOCKET, 1, 1", (), FILTER_TESTS),
    ("a provider's withdrawn key stays valid", FLOW, "keys_.clear();", "keys_.shrink_to_fit();", (), ("gateway_web/oidc_test",)),
]
