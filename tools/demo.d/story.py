"""The demo's story: story.py PROGRAM DIRECTORY. Exits with 0 only if every check succeeded."""
import os
import signal
import subprocess
import sys
import time
import urllib.request

import shop_story
import team_story
import web_service
from checks import began, check, check_words, count_words, end_by_signal, failures, header_files, say
from full_disk import FullDiskAgent
from local_cluster import (BASE, DIRECTORY, PROGRAM, ask, cluster, daemons, free_ports, kill, name_of,
                           processes_below, until)

HERE = os.path.dirname(os.path.abspath(__file__))
WORK = BASE + "/work"
MAPS, PARTS, PACE = 200, 8, 1.0
AGENT_TIMEOUT = 5
# For an instance whose agent died: the agent's timeout, and a reserve for a busy machine.
OUTAGE_MAX = 30.0


def submit(name, text):
    path = f"{WORK}/{name}.toml"
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)
    return cluster("submit", path).strip()


def tasks_of(job):
    return ask("tasks", "--job", job, "--limit", "100000")


def headers():
    """Distributes all files under /usr/include over lists that take about the same time."""
    files = header_files()
    files.sort(reverse=True)
    lists = [[] for _ in range(MAPS)]
    for n, (_, path) in enumerate(files):
        lists[n % MAPS].append(path)
    return files, [part for part in lists if part]


def places_of(service):
    """Returns the name of each instance's agent, by the instance's index."""
    return {task["index"]: name_of(task["agent_endpoint"]) for task in tasks_of(service)}


def start_service(ports):
    job, lacks = web_service.describe(ask("agents", "--features"), f"{BASE}/image", ports[0])
    if lacks:
        say("the service runs without what this machine lacks: " +
            ", ".join(f"{setting} ({why})" for setting, why in lacks.items()))
    service = submit("web", job)
    prober = subprocess.Popen([sys.executable, f"{HERE}/prober.py", *map(str, ports)],
                              stdout=open(f"{WORK}/probes", "w", encoding="utf-8"))

    def is_up():
        failed = [task["why"] for task in tasks_of(service) if task["reason"] == "launch_failed"]
        if failed:
            raise RuntimeError(f"the service does not start: {failed[0]}")
        return all_answer()

    until(is_up, 60, "all instances of the service answer")
    kind = "as plain processes" if "image" in lacks else "in an image made of this machine's busybox"
    say(f"the service: 3 web servers {kind}")
    say("  " + ", ".join(f"{index} on {agent}" for index, agent in sorted(places_of(service).items())))
    if "limits" not in lacks:
        limit = cluster("exec", tasks_of(service)[0]["id"], "--", "sh", "-c", "ulimit -n").strip()
        check(limit == str(web_service.OPEN_FILES), f"an instance may open {limit} files")
    return service, prober


def probes():
    with open(f"{WORK}/probes", encoding="utf-8") as file:
        lines = [line.split() for line in file if line.endswith("\n")]
    return [(float(line[0]), [ok == "1" for ok in line[1:]]) for line in lines]


def all_answer():
    rounds = probes()
    return rounds and all(rounds[-1][1])


def hang_instance(service, port):
    """Stops the process of instance 0. It still accepts connections, but never answers."""
    def restarts():
        try:
            with urllib.request.urlopen(f"http://127.0.0.1:{port}", timeout=1) as page:
                return int(page.read().split()[1])
        except OSError:
            return 0

    before = {task["index"]: task["id"] for task in tasks_of(service)}
    say("SIGSTOP to instance 0 of the service: it hangs")
    at = time.monotonic()
    cluster("exec", before[0], "--", "sh", "-c", "read pid <pid; kill -STOP $pid")
    until(restarts, 60, "the health check restarts the instance")
    say(f"  its health check failed, and it was restarted after {time.monotonic() - at:.1f} s")
    check(before == {task["index"]: task["id"] for task in tasks_of(service)},
          "it is still the same task, restarted in place")


def start_batch():
    files, lists = headers()
    for folder in ("in", "map", "out", "scratch"):
        os.mkdir(f"{WORK}/{folder}")
    for n, part in enumerate(lists):
        with open(f"{WORK}/in/{n}", "wb") as file:
            file.write(b"\0".join(part))
    job = submit("words", f'''
name = "words"

[[stage]]
name = "map"
instances = {len(lists)}
attempts = 3
command = ["python3", "{HERE}/words.py", "map", "{WORK}"]
env = {{ PARTS = "{PARTS}", PACE = "{PACE}" }}
cpus = 1
mem = 64

[[stage]]
name = "reduce"
after = ["map"]
instances = {PARTS}
attempts = 3
command = ["python3", "{HERE}/words.py", "reduce", "{WORK}"]
env = {{ PARTS = "{PARTS}" }}
cpus = 1
mem = 256
''')
    say(f"the batch: words of {len(files)} headers ({sum(f[0] for f in files) >> 20} MiB) in "
        f"{len(lists)} map and {PARTS} reduce tasks")
    return job, [path for _, path in files], len(lists) + PARTS


def full_agent():
    """Returns the row of the agent with the full disk, or none while it is not registered."""
    rows = [row for row in ask("agents") if row["hostname"] == "full"]
    return rows[0] if rows and rows[0]["state"] == "registered" else None


def start_full_agent():
    """Starts the agent and breaks it before the batch begins. It would be the first choice for
    every task."""
    certificates = cluster_certificate("full")
    masters = ",".join(daemon["endpoint"] for name, daemon in daemons().items()
                       if name.startswith("master"))
    agent = FullDiskAgent(PROGRAM, BASE + "/full", masters, certificates)
    until(full_agent, 30, "the agent with the small disk is registered")
    agent.break_it()
    problem = until(lambda: full_agent()["problem"], 60, "the agent's problem is known")
    what = "whose disk is full" if agent.has_disk else (
        "without a supervisor (nothing here may mount a small disk to fill)")
    say(f"a fourth agent, of 100 cpus, {what}: {problem}")
    return agent


def cluster_certificate(name):
    """Creates an agent's certificate from the cluster's own authority and returns its folder."""
    subprocess.run([PROGRAM, "certs", "agent", DIRECTORY + "/certs", "--name", name, "--host",
                    "127.0.0.1"], check=True, capture_output=True)
    return f"{DIRECTORY}/certs/agent-{name}"


def check_full_agent(agent, batch):
    row = full_agent()
    on_it = [task for task in tasks_of(batch) if task["agent"] == row["id"]]
    check("no new tasks" in row["problem"], "the broken agent still says why it gets no tasks")
    check(not any(task["state"] == "finished" for task in on_it), "no task of the batch ended on it")
    agent.mend()


def mapped():
    return len(os.listdir(f"{WORK}/map"))


def wait_for_maps(share):
    until(lambda: mapped() >= share * MAPS or len(os.listdir(f"{WORK}/out")) > 0, 120,
          f"{share:.0%} of the map tasks are done")


def kill_leader():
    status = ask("status")
    leader = f"master-{status['leader']}"
    say(f"SIGKILL to {leader}, which leads term {status['term']}; {mapped()} map tasks are done")
    at = time.monotonic()
    kill([daemons()[leader]["pid"]])
    after = until(lambda: (s := ask("status", "--wait", "30s"))["leader"] != status["leader"] and s,
                  40, "another master leads")
    took = time.monotonic() - at
    say(f"  master-{after['leader']} leads term {after['term']} after {took:.2f} s")
    check(after["term"] > status["term"], "the new leader's term is higher")
    cluster("up")
    say(f"  {leader} is started again and follows")
    return took


def kill_agent_process(service, agent):
    before = {t["id"] for t in tasks_of(service) if t["state"] == "running"}
    pid = daemons()[agent]["pid"]
    on_it = [p for p in processes_below(f"{DIRECTORY}/{agent}") if p != pid]
    say(f"SIGKILL to the process of {agent}; its tasks are {len(on_it)} processes")
    kill([pid])
    cluster("up")
    after = {t["id"] for t in tasks_of(service) if t["state"] == "running"}
    check(before == after, "the service's instances are the same: the agent found its tasks again")


def kill_agent_with_tasks(service, agent):
    running = [t for t in ask("tasks", "--open") if t["state"] in ("running", "starting", "staging")
               and name_of(t["agent_endpoint"]) == agent]
    say(f"SIGKILL to {agent} with its {len(running)} tasks, and it stays away")
    kill([daemons()[agent]["pid"]])
    # A second pass finds processes that were just being started.
    for _ in range(2):
        kill(processes_below(f"{DIRECTORY}/{agent}"))
        time.sleep(0.1)
    at = time.monotonic()

    def moved():
        tasks = [t for t in tasks_of(service) if t["state"] == "running"]
        return len(tasks) == 3 and all(name_of(t["agent_endpoint"]) != agent for t in tasks)

    until(moved, 60, "three instances run on the other agents")
    until(all_answer, 30, "all instances of the service answer")
    say(f"  all three instances answer again after {time.monotonic() - at:.1f} s, without {agent}")


def check_service(since):
    rounds = [(at, seen) for at, seen in probes() if at >= since]
    at_least_two = sum(1 for _, seen in rounds if sum(seen) >= 2)
    check(at_least_two == len(rounds),
          f"the service answered in all of {len(rounds)} rounds (at least 2 of 3 instances: "
          f"{at_least_two})")
    outage_max = 0.0
    for index in range(3):
        last = since
        for at, seen in rounds:
            if seen[index]:
                outage_max = max(outage_max, at - last)
                last = at
    check(outage_max <= OUTAGE_MAX,
          f"no instance was away for longer than {outage_max:.1f} s (allowed: {OUTAGE_MAX:.0f} s)")
    check(all(rounds[-1][1]), "all three instances answer at the end")


def check_tasks(service, batch, pieces):
    rows = [row for job in (service, batch) for row in tasks_of(job) if row["state"] != "waiting"]
    jobs = {row["id"]: row for row in ask("jobs")}
    launched = jobs[service]["launches"] + jobs[batch]["launches"]
    states = {}
    for row in rows:
        states[row["state"]] = states.get(row["state"], 0) + 1
    lost = [row for row in rows if row["state"] == "lost"]
    retried = launched - pieces - 3
    known = {"finished", "running", "failed", "killed", "lost"}
    unaccounted = launched - len({row["id"] for row in rows if row["state"] in known})
    say(f"tasks: {launched} launched ({', '.join(f'{n} {s}' for s, n in sorted(states.items()))}), "
        f"{retried} retried, {len(lost)} lost with their agent, {unaccounted} unaccounted")
    check(unaccounted == 0, "every launched task is accounted for")
    check(all(row["reason"] == "agent_lost" for row in lost), "none was lost but with its agent")
    check(jobs[batch]["state"] == "succeeded" and jobs[batch]["succeeded"] == pieces,
          f"all {pieces} tasks of the batch succeeded")
    check(states.get("finished", 0) == pieces, "each of them finished once")
    check(states.get("running", 0) == 3, "the service's three instances run")


def main():
    os.mkdir(WORK)
    say("three masters and three agents are started on this machine")
    up = cluster("up", "--masters", "3", "--agents", "3", "--agent-cpus", "4", "--agent-mem", "2048",
                 "--agent-timeout", f"{AGENT_TIMEOUT}s")
    for line in up.splitlines():
        if "leads" in line or "is up" in line:
            say("  " + line.strip())
    for agent in ask("agents")[:1]:
        say(f"  limits of tasks: {agent['isolation']}")

    ports = free_ports(3)
    service, prober = start_service(ports)
    full = counting = None
    try:
        places = places_of(service)
        full = start_full_agent()
        since = time.monotonic()
        batch, paths, pieces = start_batch()

        wait_for_maps(0.05)
        failover = kill_leader()
        hang_instance(service, ports[0])
        wait_for_maps(0.3)
        kill_agent_process(service, places[0])
        wait_for_maps(0.5)
        # Prefers an agent that runs a single instance, so that two instances continue to answer.
        shared = sorted(places.values())
        victim = min(shared, key=lambda agent: (shared.count(agent), agent == places[0]))
        kill_agent_with_tasks(service, victim)

        say(f"the batch goes on; {mapped()} map tasks are done")
        until(lambda: next(j for j in ask("jobs") if j["id"] == batch)["state"] != "active", 170,
              "the batch ends")
        say("the batch has ended")
        check_service(since)
        check_tasks(service, batch, pieces)
        check_full_agent(full, batch)
        counting = count_words(paths, WORK)  # This takes a while, and the shop needs little of the machine.
        until(lambda: "no new tasks" not in full_agent()["problem"], 60, "it takes tasks again")
        say("the broken agent was mended meanwhile, and takes tasks again by itself")
        shop_story.tell(say, check)
        team_story.command("agents", "deactivate", full_agent()["id"])  # It is too large to fill.
        team_story.tell(say, check, kill_leader)
        check_words(counting, WORK, f"{WORK}/out")
    finally:
        if full is not None:
            full.stop()
        if counting is not None and counting.poll() is None:
            os.killpg(counting.pid, signal.SIGKILL)
        prober.kill()
        prober.wait()

    say("stopping everything")
    cluster("down", "--yes")
    left = processes_below(DIRECTORY)
    check(not left, f"no process is left ({len(left)})")
    check(not os.path.exists(DIRECTORY), "the cluster's directory is gone")
    if failures:
        say(f"{len(failures)} checks FAILED: " + "; ".join(failures))
        return 1
    say(f"every check held; the failover took {failover:.2f} s, the whole "
        f"{time.monotonic() - began:.0f} s")
    return 0


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, end_by_signal)
    try:
        sys.exit(main())
    except (RuntimeError, subprocess.SubprocessError, OSError) as error:
        say(f"FAILED: {error}")
        sys.exit(1)
