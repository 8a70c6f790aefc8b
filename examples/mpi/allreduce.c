// Sums a vector over all ranks, and checks the result on each of them.
#include <mpi.h>
#include <stdio.h>
#include <stdlib.h>

enum { length = 100000 };
static long numbers[length];

int main(int argc, char** argv) {
  int rank = 0;
  int size = 0;
  MPI_Init(&argc, &argv);
  MPI_Comm_rank(MPI_COMM_WORLD, &rank);
  MPI_Comm_size(MPI_COMM_WORLD, &size);
  for (long i = 0; i < length; ++i) numbers[i] = i * (rank + 1);
  MPI_Allreduce(MPI_IN_PLACE, numbers, length, MPI_LONG, MPI_SUM, MPI_COMM_WORLD);
  for (long i = 0; i < length; ++i) {
    if (numbers[i] != i * size * (size + 1) / 2) MPI_Abort(MPI_COMM_WORLD, 1);
  }
  const char* agent = getenv("CLUSTER_AGENT");
  printf("rank %d of %d on %s: sum %ld\n", rank, size, agent ? agent : "this machine", numbers[1]);
  return MPI_Finalize();
}
