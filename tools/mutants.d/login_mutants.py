"""Mutants of the ingress's slow password checks. mutants.py explains the fields."""

QUEUE = "src/agentlib/network/proxy/ingress/login_queue.cpp"
TESTS = ("proxy/login_queue_test",)

MUTANTS = [
    ("another password shares the verdict of a login", QUEUE,
     "if (check.attempt != attempt) continue;", "if (check.attempt.hash != attempt.hash) continue;", (), TESTS),
    ("a site keeps its turn at password checks", QUEUE,
     "sites_.splice(sites_.end(), sites_, site);", "sites_.splice(sites_.begin(), sites_, site);", (), TESTS),
]
