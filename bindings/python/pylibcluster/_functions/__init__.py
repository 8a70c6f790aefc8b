"""A program's own functions in worker processes. The library schedules them."""
