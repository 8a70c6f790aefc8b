"""Fits a linear model with DistributedDataParallel, and resumes from a checkpoint after a preemption.

Usage: train.py CHECKPOINT STEPS

The program knows nothing about the cluster: PyTorch reads RANK, WORLD_SIZE, MASTER_ADDR and MASTER_PORT.
"""
import pathlib
import sys

import torch
import torch.distributed as dist

CHECKPOINT_INTERVAL = 100


def train(checkpoint: pathlib.Path, steps: int) -> None:
    rank, size = dist.get_rank(), dist.get_world_size()
    torch.manual_seed(0)
    model = torch.nn.Linear(size, 1, bias=False)
    first = 0
    if checkpoint.exists():
        first, weights = torch.load(checkpoint)
        model.load_state_dict(weights)
    print(f"rank {rank} of {size} starts at step {first}", flush=True)

    parallel = torch.nn.parallel.DistributedDataParallel(model)
    optimizer = torch.optim.SGD(parallel.parameters(), lr=0.01)
    for step in range(first + 1, steps + 1):
        # Each rank has data about one weight only. The weights become 1, 2, 3 ... if all ranks take part.
        samples = torch.zeros(32, size)
        samples[:, rank] = torch.randn(32)
        optimizer.zero_grad()
        torch.nn.functional.mse_loss(parallel(samples)[:, 0], (rank + 1) * samples[:, rank]).backward()
        optimizer.step()
        if rank == 0 and step % CHECKPOINT_INTERVAL == 0:
            partial = checkpoint.with_suffix(".partial")
            torch.save((step, model.state_dict()), partial)
            partial.replace(checkpoint)
    print("weights", *(f"{weight:.2f}" for weight in model.weight[0].tolist()), flush=True)


if __name__ == "__main__":
    dist.init_process_group("gloo")
    train(pathlib.Path(sys.argv[1]), int(sys.argv[2]))
    dist.barrier()
    dist.destroy_process_group()
