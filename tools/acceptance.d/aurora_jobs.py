"""Imports an .aurora file with pystachio, and runs its service and its cron job, which have several processes."""
from __future__ import annotations

import pathlib
import signal
import sys
import urllib.request

import installation
import local_mesos
import machines
from local_mesos import until

SERVER = """
import http.server, os, sys
class Handler(http.server.SimpleHTTPRequestHandler):
    def do_POST(self):
        print("got", self.path, flush=True)
        os._exit(0)
http.server.HTTPServer(("127.0.0.1", int(sys.argv[1])), Handler).serve_forever()
"""
COMMON = """
class Profile(Struct):
  word = Required(String)
small = Resources(cpu=0.2, ram=64*MB, disk=8*MB)
farewell = Process(name='farewell', cmdline='echo finalized {{mesos.instance}}', final=True)
"""
JOBS = """
include('common.aurora')
pages = Process(name='pages', cmdline="echo ok > health; echo '{{profile.word}} {{mesos.instance}}' > index.html")
serve = Process(name='serve', cmdline='python3 {{folder}}/server.py {{thermos.ports[http]}}')
ticker = Process(name='ticker', cmdline='echo tick', daemon=True, ephemeral=True, min_duration=1)
web = Task(name='web', processes=[serve, pages, ticker, farewell], constraints=order(pages, serve), resources=small)

parts = Task(processes=map(lambda n: Process(name='part%d' % n, cmdline='echo %d > part%d' % (n, n)), xrange(3)))
total = SequentialTask(resources=small, processes=[Process(name='join', cmdline='cat part? > all'),
                                                   Process(name='show', cmdline='echo parts $(cat all)')])
jobs = [
  Service(cluster='west', role='www', environment='prod', task=web, instances=2, tier='preferred',
          constraints={'host': 'limit:1'}, announce=Announcer(portmap={'health': '{{primary_port}}'}),
          health_check_config=HealthCheckConfig(interval_secs=1, max_consecutive_failures=10),
          update_config=UpdateConfig(watch_secs=1)).bind(profile=Profile(word='{{version}}')),
  Job(cluster='west', role='www', environment='prod', name='report', cron_schedule='* * * * *',
      task=Tasks.combine(Tasks.concat(parts, total), Task(processes=[farewell]))),
]
"""


def use(operator: local_mesos.Operator) -> None:
    folder = operator.cluster.directory
    for name, text in {"server.py": SERVER, "common.aurora": COMMON, "jobs.aurora": JOBS}.items():
        pathlib.Path(folder, name).write_text(text)
    for version in ("one", "two"):
        operator.run("import", "--run-aurora", "--var", f"version={version}", "--var", f"folder={folder}",
                     "--dir", version, "jobs.aurora")
        operator.run("submit", f"{version}/www-prod-report.toml")
        operator.run("deploy", "--wait=2m", f"{version}/www-prod-web.toml")
        pages = sorted(urllib.request.urlopen(f"http://127.0.0.1:{one['ports'][0]['port']}").read().decode().strip()
                       for one in operator.ready("www-prod-web"))
        if pages != [f"{version} 0", f"{version} 1"]:
            raise local_mesos.Failure(f"version {version} serves {pages}")
        print(f"the instances serve {pages}", flush=True)
    output = "".join(operator.run("logs", f"www-prod-web.1.main.{index}.1") for index in range(2))
    if output.count("got /quitquitquit") != 2 or output.count("finalized") != 2 or output.count("tick") < 3:
        raise local_mesos.Failure(f"the replaced instances have printed:\n{output}")
    runs = until(lambda: [job for job in operator.rows("jobs") if job["state"] == "succeeded"], 90, "cron has run")
    if (output := operator.run("logs", runs[0]["id"])) != "parts 0 1 2\nfinalized 0\n":
        raise local_mesos.Failure(f"the cron job has printed:\n{output}")
    print("daemons, shutdown requests, finalizers and the cron job have run")


def run(build: pathlib.Path, cache: installation.Cache) -> None:
    machines.run_apart(__file__, str(build), str(cache.python("pystachio", "pystachio==0.8.10")))


def main() -> None:
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("ended by a signal"))
    machines.go_apart()
    with local_mesos.Cluster(pathlib.Path(sys.argv[1])) as cluster:
        cluster.environment["PATH"] = f"{sys.argv[2]}/bin:{cluster.environment['PATH']}"
        use(local_mesos.Operator(cluster))


if __name__ == "__main__":
    main()
