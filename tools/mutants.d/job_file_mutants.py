"""Mutants for the move of outputs and failure logs; mutants.py describes the fields."""

MOVES = ("sim/job_file_move_test",)
POOLS = ("pools/job_files_test",)
STREAM = ("agentlib/job_file_stream_test",)

MUTANTS = [
    ("files move to an agent that was drained meanwhile", "src/master/state/apply_file_moves.cpp",
     " && !registry::takes_job_files(*target)", " && false", (), MOVES),
    ("a partial copy moves its whole batch", "src/master/controllers/drains/job_file_mover.cpp",
     "std::min<std::size_t>(asked, fetched.tasks)", "asked", (), MOVES),
    ("a pool deletes a machine before its files have moved", "src/master/controllers/pools/lifecycle.cpp",
     "return machine_.load.moving_files;", "return {};", (), POOLS),
    ("a broken stream passes for removed files", "src/agentlib/retention/job_file_arrival.cpp",
     "::read(in, &part, 1) != 1", "::read(in, &part, 1) < 0", (), STREAM),
]
