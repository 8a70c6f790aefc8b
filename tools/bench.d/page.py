"""Renders results into the marked regions of docs/reference/benchmarks.md and the README."""
import dataclasses
import json
import statistics
from collections.abc import Callable
from pathlib import Path

import function_tables
from figures import Pair, chart, comparison, number, table
from records import Failure, Record, find

RESULTS = "bench/results"
CALLERS = {1: "1 caller", 16: "16 callers", 256: "256 callers"}
NAMED_COMMANDS = ("cluster status", "cluster task NAME", "cluster tasks", "cluster instances")
# Each applies to the rows of the full cluster whose labels begin like this.
SHAPE_TARGETS = {"leader CPU": 25, "load the data": 200, "lose ": 25, "failover": 3, "longest pause under churn": 50}
# The README's readers know no other page: what was measured, and what it was compared with.
HEADLINES = {
    "log": ("entries of 128 bytes per second that 256 concurrent writers append to a log with three replicas, synced to disk",
            "the same network hops and syncs without consensus"),
    "keys": ("values of 128 bytes per second that 256 concurrent clients write to a key-value store with three members, "
             "synced to disk", "{peer}"),
    "launches": ("time to {label}: from the submission until all these shell commands run, on one agent, without containers",
                 "{peer}"),
    "kubernetes": ("{label}", "{peer} with its etcd, API server, scheduler and controller manager"),
}


@dataclasses.dataclass
class Section:
    peer: str
    plotted: list[Pair]
    others: list[Pair]
    headline: Pair | None = None
    details: str = ""
    is_single_run: bool = False
    introduction: str = ""  # A part with one appears on the page only once it has results.

    @property
    def text(self) -> str:
        if not self.peer:
            return self.details
        return f"{comparison(self.peer, self.plotted + self.others)}\n\n{self.details}".strip()


def pair(label: str, both: list[Record], key: str, scale: float = 1) -> Pair:
    return label, both[0][key] * scale, both[1][key] * scale


def loads(records: list[Record], names: tuple[str, str], peer: str, operations: str) -> Section:
    runs = {label: [find(records, name, callers=count, tls=None) for name in names] for count, label in CALLERS.items()}
    rates = [pair(f"{operations} per second, {label}", both, "ops_per_s") for label, both in runs.items()]
    latencies = [pair(f"{quantile} latency, {label} (ms)", runs[label], f"{quantile}_us", 1e-3)
                 for label in (CALLERS[1], CALLERS[256]) for quantile in ("p50", "p99")]
    return Section(peer, rates, latencies, rates[-1])


def with_range(record: Record, key: str) -> str:
    return f"{number(record[key])} ({number(record[f'{key}_min'])} to {number(record[f'{key}_max'])})"


def rate_ranges(records: list[Record], labels: dict[str, str]) -> str:
    return table(["per second: median (range)", *CALLERS.values()], [
        [label, *(with_range(find(records, name, callers=count, tls=None), "ops_per_s") for count in CALLERS)]
        for name, label in labels.items()])


def log(records: list[Record]) -> Section:
    section = loads(records, ("log", "bare"), "bare path", "log appends")
    busiest = [find(records, name, callers=256, tls=None) for name in ("log", "bare")]
    section.others.append(pair("leader CPU time per append, 256 callers (µs)", busiest, "leader_cpu_us_per_op"))
    kills = find(records, "failover")
    section.details = rate_ranges(records, {"log": "libcluster", "bare": "bare path"}) + "\n\n"
    section.details += table(["", "measured"], [
        *([f"appends per second with mTLS, {label}", find(records, "log", callers=count, tls=True)["ops_per_s"]]
          for count, label in CALLERS.items()),
        [f"SIGKILL of the leader to the next commit, median of {kills['trials']} (ms)", kills["median_ms"]],
        ["the longest of these (ms)", kills["max_ms"]],
        ["one sync of this disk (µs)", busiest[0]["limit"]["sync_p50_us"]],
        ["one round trip over loopback (µs)", busiest[0]["limit"]["round_trip_us"]]])
    return section


def propose(records: list[Record]) -> Section:
    native = {"libraft": "libraft"} if any(one["bench"] == "libraft" for one in records) else {}
    peer = "libraft" if native else "dragonboat"
    section = loads(records, ("propose", peer), peer, "proposals")
    labels = {"log": "`append`", "propose": "`propose`", "threads": "`propose` from blocking threads",
              "go": "`Propose` from Go", "python": "`propose` from Python", "hashicorp": "hashicorp/raft",
              "dragonboat": "dragonboat", **native}
    section.details = rate_ranges(records, labels) + "\n\n" + table(
        ["CPU time of all replicas for each (µs)", *CALLERS.values()],
        [[label, *(find(records, name, callers=count)["cpu_us_per_op"] for count in CALLERS)]
         for name, label in labels.items()])
    section.headline = None
    return section


def state(records: list[Record]) -> Section:
    both, loaded = [find(records, "large_restart"), find(records, "small_restart")], find(records, "snapshots")
    restart = pair(f"restart with {both[0]['mib']:,} MiB of state on disk (ms)", both, "ms")
    return Section("with 1 MiB", [restart], [], details=table(["", "measured"], [
        *([f"restart with {one['mib']:,} MiB: median (range) in ms", with_range(one, "ms")] for one in both),
        [f"snapshots while loading {loaded['mib']:,} MiB into memory (MiB)", loaded["snapshot_mib"]]]))


def copy(records: list[Record]) -> Section:
    runs = [find(records, "copy", kind=kind) for kind in ("stream", "staged", "files")]
    columns = [{
        "a new member (s)": run["copy_s"],
        "a plain copy with sync (s)": run["plain_s"],
        "speed relative to the plain copy": run["plain_s"] / run["copy_s"],
        "extra disk space at the sender (MiB)": run["sender_disk_mib"],
        "extra memory at the sender (MiB)": run["sender_memory_mib"],
        "peak memory of the receiver's process (MiB)": run["receiver_memory_mib"],
        "a new member under writes (s)": run["busy_copy_s"],
        "writes per second meanwhile": run["writes_meanwhile_per_s"],
        "relative to their rate before": run["writes_meanwhile_per_s"] / max(run["writes_alone_per_s"], 1),
        "the same beside a plain copy": run["writes_beside_plain_per_s"] / max(run["writes_alone_per_s"], 1),
        "the same after the copy": run["writes_afterwards_per_s"] / max(run["writes_alone_per_s"], 1),
        "a member that returns after 1 % of the files changed (s)": run["return_s"],
        "what it receives (% of the state)": 100 * run["return_received_mib"] / run["mib"]} for run in runs]
    return Section("", [], [], details=table([f"{runs[0]['mib']:,} MiB", "stream", "staged stream", "`StateFiles`"],
                                             [[label, *(one[label] for one in columns)] for label in columns[0]]))


def keys(records: list[Record]) -> Section:
    return loads(records, ("registry", "etcd"), f"etcd {find(records, 'etcd', callers=1)['version']}", "key-value puts")


def calls(records: list[Record]) -> Section:
    def beside_grpc(label: str, key: str, best: Callable[..., float], callers: int, style: str,
                    own: str = "cluster") -> Pair:
        ours, *theirs = (find(records, name, callers=callers, style=style)[key]
                         for name in (own, "grpc_queue", "grpc_callback"))
        return label, ours, best(theirs)

    small = [beside_grpc("calls per CPU second, 256 in flight", "ops_per_cpu_s", max, 256, "continuation"),
             beside_grpc("p50 round trip, continuation (µs)", "p50_us", min, 1, "continuation"),
             beside_grpc("p50 round trip, blocking caller (µs)", "p50_us", min, 1, "blocking")]
    others = [beside_grpc("p50 round trip, continuation, with `deliver_on_node_thread` (µs)", "p50_us", min, 1,
                          "continuation", "inline"),
              beside_grpc("p99 round trip, continuation (µs)", "p99_us", min, 1, "continuation"),
              beside_grpc("calls per second, 256 in flight", "ops_per_s", max, 256, "continuation")]
    both = [find(records, "body"), find(records, "plain")]
    body = [pair(f"a body of {both[0]['mib']:,} MiB (MiB/s)", both, "mib_per_s"), pair("its CPU time (s)", both, "cpu_s"),
            *(pair(f"peak memory of the {end}'s process (MiB)", both, f"{end}_memory_mib") for end in ("sender", "receiver"))]
    return Section(f"gRPC {find(records, 'grpc')['version']}", small, others, details=(
        f"{comparison('plain TLS', body)}\n\nThree new copies answer their first call "
        f"{number(find(records, 'start')['seconds'])} s after their start."))


def functions(records: list[Record]) -> Section:
    build = find(records, "build")["text"]
    return Section("", [], [], details=f"{function_tables.tables(records)}\n\nlibcluster ran from {build}.")


def allocator(records: list[Record]) -> Section:
    large = find(records, "allocator", agents=10_000, frameworks=1000)
    quotas, filters = find(records, "allocator_quotas"), find(records, "allocator_filters", agents=1000)
    cycles = [(f"offer {one['agents']:,} agents to {one['frameworks']:,} frameworks (ms)", one["cycle_ms"],
               one["mesos_cycle_ms"]) for one in (find(records, "allocator", agents=1000, frameworks=50), large)]
    others = [("add 10,000 agents (ms)", large["add_ms"], large["mesos_add_ms"]),
              (f"a cycle with {filters['filters']:,} filters (ms)", filters["all_agents_ms"], filters["mesos_ms"]),
              (f"a cycle with {quotas['roles']:,} quotas (ms)", quotas["cycle_ms"], quotas["mesos_cycle_ms"])]
    return Section("Mesos, recorded", cycles, others)


def launch_pairs(records: list[Record], root: bool | None) -> list[Pair]:
    both = [find(records, name, root=root) for name in ("cluster", "nomad")]
    tasks = f"{both[0]['instances']} tasks"
    times = [pair("launch one task (ms)", both, "one_ms"), pair(f"launch {tasks} (ms)", both, "many_ms")]
    return times + [pair(f"idle {what} with {label} ({unit})", [one[state] for one in both], key)
                    for what, unit, key in (("memory", "MiB", "memory_mib"), ("CPU", "% of a core", "cpu_percent"))
                    for state, label in (("empty", "no tasks"), ("loaded", tasks))]


def launches(records: list[Record]) -> Section:
    nomad = find(records, "nomad", root=None)
    peer, pairs, details = f"Nomad {nomad['version']}", launch_pairs(records, None), "Both ran without root and cgroups."
    if any(one.get("root") for one in records):
        details = f"Both ran as root with cgroups, as Nomad usually does. Without either:\n\n{comparison(peer, pairs)}"
        pairs = launch_pairs(records, True)
    return Section(peer, pairs[:4], pairs[4:], pairs[1], details, is_single_run=nomad.get("repeats", 1) == 1)


def containers(records: list[Record]) -> Section:
    starts = [(f"{one['user']}, {one['network']} network (ms)", one["ms"], one["podman_ms"]) for one in records]
    return Section("podman", [], starts, introduction=(
        "## Container starts\n\n`cluster run` and `podman run --rm` run `true` in a cached image, in turns. "
        "The median of 15 runs counts."))


def dns(records: list[Record]) -> Section:
    run = find(records, "dns")
    times = [(f"{name} latency (µs)", run[f"dns_{name}_us"], run[f"echo_{name}_us"]) for name in ("median", "p99")]
    return Section("UDP echo", [], times, introduction=(
        f"## DNS\n\nA task's resolver answers for random names among {run['services']:,} services."))


def mixed(records: list[Record]) -> Section:
    runs = [find(records, "mixed", mode=mode) for mode in ("alone", "best-effort", "no classes")]
    labels = {"rate": "requests per second", "nginx_percent": "CPU used by nginx (%)", "busy_percent": "CPU busy (%)",
              "p50_ms": "p50 latency (ms)"}
    return Section("", [], [], details=table(["", "alone", "with best-effort work", "the same without classes"], [
        *([label, *(run[key] for run in runs)] for key, label in labels.items()),
        ["p99 latency: median (range) in ms", *(with_range(run, "p99_ms") for run in runs)],
        ["p99 relative to running alone", *(run["p99_ms"] / runs[0]["p99_ms"] for run in runs)]]))


def arrays(records: list[Record]) -> Section:
    run = find(records, "array")
    if not run["same_leader"]:
        raise Failure("the leader changed during the array; repeat this part on an idle machine")
    rate = pair(f"tasks per second in an array of {run['tasks']:,}", [run, run["target"]], "per_s")
    return Section("target", [], [rate], is_single_run=True)


def failover(records: list[Record]) -> Section:
    run, memory = find(records, "service_failover"), find(records, "service_memory")
    pairs = [pair("failover until the next commit (s)", [run, run["target"]], "seconds"),
             pair("leader memory (MiB)", [memory, memory["target"]], "leader_mb")]
    return Section("target", [], pairs, is_single_run=True, details=(
        f"All {run['agents']:,} agents with their {run['tasks']:,} tasks were back after {number(run['agents_back_s'])} s."))


def growth(records: list[Record]) -> Section:
    few, many = sorted({one["count"] for one in records})
    pairs = [pair(f"{change} beside {many:,} {others} (ms)",
                  [find(records, "growth", kind=kind, count=count) for count in (many, few)], key)
             for change, key in (("a deployment", "deploy_cpu_ms"), ("a small job", "job_cpu_ms"))
             for kind, others in (("services", "services"), ("waiting", "waiting jobs"),
                                  ("groups", "co-location groups"))]
    return Section(f"beside {few:,}", pairs[:3], pairs[3:])


def shape_column(records: list[Record], agents: int) -> dict[str, float]:
    steps = {one["step"]: one for one in records if one["agents"] == agents}
    fill, churn, killed = steps["fill"], steps["churn"], steps["failover"]
    phases = {"under churn, with queries and the loss": ("churn", "deployment", "job", "metrics", "page", "loss"),
              "while filling": ("fill", "queue", "follow"), "in the failover": ("failover",)}
    commands = {step: 1000 * one["median_s"] for step, one in steps.items() if step.startswith("cluster ")}
    reading = {f"`{step}` (ms)": commands.pop(step) for step in NAMED_COMMANDS if step in commands}
    if commands:
        reading[f"the slowest of {len(commands)} other reading commands (ms)"] = max(commands.values())
    homes = {} if "handshakes" not in killed else {
        "TLS handshakes in the failover": killed["handshakes"],
        "CPU of the busier follower under churn (% of a core)": 100 * churn["follower_cpu_s"] / churn["total_s"]}
    return {
        "running instances": fill["tasks"],
        "instances placed per CPU second of the leader": fill["tasks"] / fill["leader_cpu_s"],
        "leader memory (MiB)": steps["loss"]["leader_mb"],
        "leader CPU under churn (% of a core)": 100 * churn["leader_cpu_s"] / churn["total_s"],
        **{f"{label} (ms)": 1000 * steps[step]["median_s"] for step, label in (
            ("deployment", "deploy 5 instances, until healthy"), ("job", "run a job of one task"),
            ("metrics", "scrape the metrics"), ("page", "load the data of the UI's first page"))},
        **reading,
        "lose 2% of the agents, until their instances are replaced (s)": steps["loss"]["total_s"],
        "failover, until discovery is current on all agents (s)": killed["total_s"],
        **homes,
        "discovery data for each agent, at its start (KiB)": steps["follow"]["discovery_bytes_per_agent"] / 1024,
        "discovery data for each agent, after the failover (KiB)": killed["discovery_bytes_per_agent"] / 1024,
        **{f"longest pause {phase} ({unit})": max(steps[name][key] for name in names)
           for phase, names in phases.items() for key, unit in (("pause_ms", "ms"), ("pause_cpu_ms", "ms of CPU"))}}


def shape(records: list[Record]) -> Section:
    for one in records:
        if not one["same_leader"] and one["step"] != "failover":
            raise Failure(f"the leader changed in the step {one['step']} with {one['agents']} agents")
    sizes = sorted({one["agents"] for one in records})
    columns = [shape_column(records, agents) for agents in sizes]
    return Section("", [], [], details=table(["", *(f"{agents:,} agents" for agents in sizes), "target"], [
        [label, *(one[label] for one in columns),
         next((str(target) for start, target in SHAPE_TARGETS.items() if label.startswith(start)), "")]
        for label in columns[0]]))


def kubernetes(records: list[Record]) -> Section:
    both = [one | {"rate": one["tasks"] / one["cpu_s"]} for one in (find(records, "fill"), find(records, "kubernetes"))]
    if both[0]["tasks"] != both[1]["tasks"]:
        raise Failure("the two systems ran different numbers of tasks")
    size = f"{both[0]['tasks']:,} tasks on {both[0]['agents']:,} simulated agents"
    rate = pair(f"tasks placed per CPU second of the control plane, {size}", both, "rate")
    return Section(f"Kubernetes {both[1]['version']}", [rate, pair("its memory (MiB)", both, "memory_mb")],
                   [pair("until all are ready (s)", both, "seconds")], rate,
                   is_single_run=both[0].get("repeats", 1) == 1)


def backups(records: list[Record]) -> Section:
    return Section("", [], [], details=table(["", "changed (MiB)", "sent (MiB)", "sent (% of the volume)"], [
        [f"{one['megabytes']:,} MiB, pages of {one['page_kib']} KiB", one["changed_bytes"] / 2**20,
         one["sent_bytes"] / 2**20, 100 * one["sent_bytes"] / (one["megabytes"] << 20)] for one in records]),
        introduction="## Incremental backups\n\nAfter the first backup of a file of random bytes, 1 % of its pages change. "
                     "The next backup sends each changed block of 8 KiB, and a hash of every block.")


def migration(records: list[Record]) -> Section:
    link = find(records, "migration_link")
    copy = (f"copy {link['megabytes']:,} MiB (MiB/s)", link["copy_mib_s"], link["download_mib_s"])
    one, ten = (statistics.median(link[f"pauses_of_{volumes}_s"]) for volumes in ("one_volume", "ten_volumes"))
    return Section("download by curl", [copy], [], details=table(
        ["", "ten volumes", "one volume", "ratio"], [["pause of the service (s)", ten, one, ten / one]]),
        introduction="## Migration\n\nThe client is 80 ms from both clusters. `migrate --until copy` crosses the link twice "
                     "with mTLS, and syncs; the download crosses it once. TCP's send buffer limits both, and each runs once. "
                     "A pause is the median of three, with almost empty volumes.")


def hardware(records: list[Record]) -> Section:
    one = find(records, "hardware")
    puts = f"{one['values']} concurrent puts of 1 MB"
    pairs = [(f"{puts} (s)", one["puts_s"], one["plain_s"]),
             ("sent by all masters (MB)", one["puts_bytes"] / 1e6, one["plain_bytes"] / 1e6)]
    return Section("", [], [], details=comparison("plain TCP", pairs) + "\n\n" + table(["", "seconds"], [
        ["the slowest `kv put` of one byte meanwhile", one["slowest_small_put_s"]],
        ["from freezing an agent's disk until its staging task has run elsewhere", one["hung_disk_s"]]]),
        introduction="## A narrow link and a hung disk\n\nEach of three masters can send 100 Mbit/s, with mTLS. Each put is "
                     "a `cluster kv put` that has already started, and the first table has the medians of three bursts. "
                     "Plain TCP sends each value twice, as the leader must. The disk is frozen once.")


SECTIONS = {section.__name__: section
            for section in (log, propose, state, copy, keys, calls, functions, allocator, launches, arrays, failover,
                            growth, shape, kubernetes, backups, migration, hardware, mixed, containers, dns)}


def replace_region(text: str, name: str, content: str) -> str:
    opening, closing = f"<!-- bench:{name} -->", f"<!-- /bench:{name} -->"
    before, _, rest = text.partition(opening)
    _, found, after = rest.partition(closing)
    if not found:
        raise Failure(f"a page lacks the lines {opening} and {closing}")
    return f"{before}{opening}\n\n{content}\n\n{closing}{after}"


def render(root: Path) -> dict[Path, str]:
    """Returns the text of each file that shows results. A part without results stays as it is."""
    page, readme = root / "docs/reference/benchmarks.md", root / "README.md"
    files = {path: path.read_text(encoding="utf-8") for path in (page, readme)}
    headlines = []
    for name, section_of in SECTIONS.items():
        path = root / RESULTS / f"{name}.json"
        if not path.exists():
            continue
        result = json.loads(path.read_text(encoding="utf-8"))
        section = section_of(result["records"])
        caveat = " (a single run)" if section.is_single_run else ""
        plots = {f"../images/bench-{name}.svg": chart(section.peer, section.plotted)} if section.plotted else {}
        files |= {page.parent / image: text for image, text in plots.items()}
        # A note that was added to a file of results ends with the next measurement.
        blocks = [section.introduction, *(f"![The first rows of the table as bars]({image})" for image in plots),
                  section.text, result.get("note", ""),
                  f"`tools/bench --only {name}` took {result['seconds']} s{caveat} on {result['date']}: {result['machine']}."]
        files[page] = replace_region(files[page], name, "\n\n".join(filter(None, blocks)))
        if section.headline:
            label, ours, theirs = section.headline
            what, peer = (text.format(label=label, peer=section.peer) for text in HEADLINES[name])
            headlines.append([what + caveat, number(ours), f"{peer}: {number(theirs)}"])
    if headlines:
        files[readme] = replace_region(files[readme], "headlines", table(["", "libcluster", "compared with"], headlines))
    return files
