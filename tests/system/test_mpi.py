"""`cluster mpirun` with Open MPI: over three agents, and for a developer under a quota."""
import shutil
import unittest

import team_cluster
from harness import PROGRAM, ClusterTest, program

ALL_REDUCE = """
import ctypes, os
mpi = ctypes.CDLL("libmpi.so.40", ctypes.RTLD_GLOBAL)
world, integer, add = (ctypes.byref(ctypes.c_char.in_dll(mpi, "ompi_mpi_" + name)) for name in ("comm_world", "int", "op_sum"))
rank, total = ctypes.c_int(), ctypes.c_int()
mpi.MPI_Init(None, None)
mpi.MPI_Comm_rank(world, ctypes.byref(rank))
mpi.MPI_Allreduce(ctypes.byref(ctypes.c_int(10 ** rank.value)), ctypes.byref(total), 1, integer, add, world)
assert str(rank.value) == os.environ["RANK"] and os.path.samefile(".", os.environ["CLUSTER_SANDBOX"])
os.write(1, f"{total.value} {os.environ['CLUSTER_AGENT']}\\n".encode())
mpi.MPI_Finalize()
"""
GANG = ("run", "-n", "3", "--mem", "256", "--set", "gang=true", "--set", "ends_with_rank_0=true", "--set", "cpu_burst=true",
        "--identity", "--identity-right", "view")
WORLD = (*GANG, "--identity-right", "exec")
needs_mpi = unittest.skipUnless(shutil.which("ompi_info", path="/usr/bin"), "Open MPI is not installed")


class MpiTest(ClusterTest):
    up = ("--masters", "1", "--agents", "3", "--agent-cpus", "1", "--agent-mem", "256")

    @needs_mpi
    def test_a_gang_is_one_world(self) -> None:
        done = self.cluster(*WORLD, "--", PROGRAM, "mpirun", "--", "python3", "-c", ALL_REDUCE, check=True)
        rows = [line.split() for line in done.stdout.splitlines()]
        self.assertEqual([row[1] for row in rows], ["111"] * 3)
        self.assertEqual(len({row[2] for row in rows}), 3)

    @needs_mpi
    def test_a_script_runs_several_worlds_and_gets_the_exit_code_of_any_rank(self) -> None:
        script = '"$0" mpirun -- true && "$0" mpirun -- sh -c "exit $((RANK == 2 ? 7 : 0))"'
        done = self.cluster(*WORLD, "--", "sh", "-c", script, PROGRAM)
        self.assertEqual(done.returncode, 7, done.stderr)

    @needs_mpi
    def test_a_missing_permission_is_named(self) -> None:
        self.assertIn('lacks the right "exec"', self.cluster(*GANG, "--", PROGRAM, "mpirun", "true").stderr)

    def test_missing_parts_are_named(self) -> None:
        self.assertIn("gang = true and identity = true", program("mpirun", "true").stderr)
        done = self.cluster(*WORLD, "-e", "PATH=/nowhere", "--", PROGRAM, "mpirun", "true")
        self.assertIn("install Open MPI", done.stderr)
        self.assertEqual(done.returncode, 127)


@needs_mpi
class TeamMpiTest(team_cluster.TeamTest):
    def test_a_developer_runs_a_world_under_a_quota(self) -> None:
        self.admin("quota", "set", "team-a", "--limit", "cpus:1;mem:768")
        done = self.alice(*WORLD, "--", "cluster", "mpirun", "--", "python3", "-c", ALL_REDUCE)
        self.assertEqual([line.split()[1] for line in done.stdout.splitlines()], ["111"] * 3)


if __name__ == "__main__":
    team_cluster.main()
