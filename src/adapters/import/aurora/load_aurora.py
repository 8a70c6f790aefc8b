"""Runs an .aurora file with Aurora's classes, and prints its jobs as JSON. Arguments: FILE [NAME=VALUE]..."""
import functools
import json
import os
import sys
import traceback
from typing import Any

try:
    import pystachio as p
except ImportError:
    sys.exit("python3 lacks pystachio: pip install pystachio")

NAMES: dict[str, Any] = {name: getattr(p, name) for name in dir(p) if not name.startswith("_")}
NAMES.update(BYTES=1, KB=1 << 10, MB=1 << 20, GB=1 << 30, TB=1 << 40)
TYPES = {bool: p.Boolean, int: p.Integer, float: p.Float, str: p.String}
TEXT, NEEDED, TEXTS = p.String, p.Required(p.String), p.Map(p.String, p.String)


def struct(title: str, **fields: Any) -> Any:
    """Defines a class. A field is given by its type, or by its default."""
    typed = {name: p.Default(TYPES[type(one)], one) if type(one) in TYPES else one for name, one in fields.items()}
    NAMES[title] = type(p.Struct)(title, (p.Struct,), typed)
    return NAMES[title]


def enum(title: str, values: str) -> Any:
    NAMES[title] = p.Enum(title, tuple(values.split()))
    return NAMES[title]


Resources = struct("Resources", cpu=p.Float, ram=p.Integer, disk=p.Integer, gpu=0)
Constraint = struct("Constraint", order=p.List(TEXT))
Logger = struct("Logger", destination=enum("LoggerDestination", "file console both none"),
                mode=enum("LoggerMode", "standard rotate"),
                rotate=struct("RotatePolicy", log_size=100 << 20, backups=5))
Process = struct("Process", name=NEEDED, cmdline=NEEDED, max_failures=1, daemon=False, ephemeral=False, final=False,
                 min_duration=5, logger=Logger, resources=Resources)
Task = struct("Task", name="{{processes[0].name}}", processes=p.List(Process), resources=Resources, user=TEXT,
              constraints=p.Default(p.List(Constraint), []), max_failures=1, max_concurrency=0, finalization_wait=30)
Strategy = p.Choice([struct("QueueUpdateStrategy", batch_size=1),
                     struct("BatchUpdateStrategy", batch_size=1, autopause_after_batch=False),
                     struct("VariableBatchUpdateStrategy", batch_sizes=p.List(p.Integer), autopause_after_batch=False)])
Update = struct("UpdateConfig", batch_size=1, watch_secs=45, max_per_shard_failures=0, max_total_failures=0,
                rollback_on_failure=True, wait_for_batch_completion=False, pulse_interval_secs=p.Integer,
                restart_threshold=p.Integer, sla_aware=False, update_strategy=Strategy)
HTTP_CHECK = {"endpoint": TEXT, "expected_response": TEXT, "expected_response_code": p.Integer}
Checker = struct("HealthCheckerConfig", http=struct("HttpHealthChecker", **HTTP_CHECK),
                 shell=struct("ShellHealthChecker", shell_command=NEEDED))
Health = struct("HealthCheckConfig", health_checker=Checker, initial_interval_secs=15.0, interval_secs=10.0,
                timeout_secs=1.0, max_consecutive_failures=0, min_consecutive_successes=1, **HTTP_CHECK)
HttpLifecycle = struct("HttpLifecycleConfig", port="health", graceful_shutdown_endpoint=TEXT, shutdown_endpoint=TEXT,
                       graceful_shutdown_wait_secs=5, shutdown_wait_secs=5)
Lifecycle = struct("LifecycleConfig", http=HttpLifecycle)
Docker = struct("Docker", image=NEEDED, parameters=p.List(struct("Parameter", name=NEEDED, value=NEEDED)))
Image = p.Choice([struct("DockerImage", name=NEEDED, tag=NEEDED), struct("AppcImage", name=NEEDED, image_id=NEEDED)])
Volume = struct("Volume", container_path=NEEDED, host_path=NEEDED, mode=enum("Mode", "RO RW"))
Mesos = struct("Mesos", image=Image, volumes=p.List(Volume))
Sla = p.Choice([struct("CountSlaPolicy", count=p.Integer, duration_secs=p.Integer),
                struct("PercentageSlaPolicy", percentage=p.Float, duration_secs=p.Integer),
                struct("CoordinatorSlaPolicy", coordinator_url=TEXT, status_key=TEXT)])
Job = struct("Job", name="{{task.name}}", role=NEEDED, cluster=TEXT, environment="devel", contact=TEXT, instances=1,
             task=p.Required(Task), service=False, max_task_failures=1, cron_schedule=TEXT, cron_collision_policy=TEXT,
             constraints=TEXTS, tier=TEXT, production=False, priority=0, update_config=Update, sla_policy=Sla,
             health_check_config=Health, lifecycle=Lifecycle, task_links=TEXTS, enable_hooks=False,
             container=p.Choice([struct("Container", docker=Docker, mesos=Mesos), Docker, Mesos]),
             announce=struct("Announcer", primary_port="http", portmap=TEXTS, zk_path=TEXT),
             partition_policy=struct("PartitionPolicy", reschedule=True, delay_secs=0),
             metadata=p.List(struct("Metadata", key=NEEDED, value=NEEDED)),
             executor_config=struct("ExecutorConfig", name=TEXT, data=TEXT))


def order(*processes: Any) -> list[Any]:
    return [Constraint(order=[one if isinstance(one, str) else one.name() for one in processes])]


def sequential(task: Any) -> Any:
    return task(constraints=order(*task.processes()))


def simple(name: str, command: str) -> Any:
    return Task(name=name, processes=[Process(name=name, cmdline=command)],
                resources=Resources(cpu=1, ram=1 << 30, disk=1 << 30))


def merge(is_serial: bool, *tasks: Any, **fields: Any) -> Any:
    sizes = [task.resources().get() for task in tasks if task.has_resources()] or [{}]
    amounts = {name: [float(size.get(name, 0)) for size in sizes] for name in ("cpu", "ram", "disk", "gpu")}
    total = {name: max(values) if is_serial else sum(values) for name, values in amounts.items()}
    constraints = [one for task in tasks for one in task.constraints()]
    for first, second in zip(tasks, tasks[1:] if is_serial else (), strict=False):
        constraints += [order(a, b)[0] for a in first.processes() for b in second.processes() if a != b]
    processes = {str(one): one for task in tasks for one in task.processes()}
    return tasks[-1](processes=list(processes.values()), constraints=constraints, resources=total)(**fields)


def options(dashes: str, *given: Any, **named: Any) -> str:
    pairs = [pair for one in (*given, named) for pair in (one if isinstance(one, dict) else {one: ""}).items()]
    return " ".join(f"{dashes if len(name) > 1 else '-'}{name} {value or ''}".strip() for name, value in pairs)


def run_file(path: str) -> None:
    outer = NAMES.get("include")
    NAMES["include"] = lambda other: run_file(os.path.join(os.path.dirname(path), other))
    with open(path, "rb") as file:
        exec(compile(file.read(), path, "exec"), NAMES)
    NAMES["include"] = outer


def main() -> None:
    combine, concat = functools.partial(merge, False), functools.partial(merge, True)
    NAMES.update(MesosJob=Job, Service=Job(service=True), DisableLifecycle=Lifecycle(),
                 DefaultLifecycleConfig=Lifecycle(http=HttpLifecycle()), order=order, SimpleTask=simple,
                 SequentialTask=lambda *given, **named: sequential(Task(*given, **named)),
                 combine_tasks=combine, concat_tasks=concat, Processes=type("Processes", (), {"order": order}),
                 Tasks=type("Tasks", (), {"combine": combine, "concat": concat, "simple": simple,
                                          "sequential": sequential}),
                 java_options=functools.partial(options, "-"), python_options=functools.partial(options, "--"))
    # The files were written for Python 2.
    NAMES.update(xrange=range, reduce=functools.reduce, map=lambda *given: list(map(*given)),
                 filter=lambda *given: list(filter(*given)))
    result = os.fdopen(os.dup(1), "w")
    os.dup2(2, 1)
    path, *bindings = sys.argv[1:]
    try:
        run_file(path)
        if not NAMES.get("jobs"):
            sys.exit("the file does not set `jobs`")
        values = {p.Ref.from_address(name): value for name, value in (one.split("=", 1) for one in bindings)}
        json.dump([json.loads(job.bind(values).json_dumps()) for job in NAMES["jobs"]], result)
    except Exception as error:
        lines = [f"line {one.lineno}: " for one in traceback.extract_tb(error.__traceback__) if one.filename == path]
        sys.exit(f"{''.join(lines[-1:])}{type(error).__name__}: {error}")
    result.close()


main()
