"""`cluster import` writes job files that `cluster submit --check` accepts, and names each loss."""
import os
import pathlib
import shutil
import tempfile
import unittest

from harness import program

MANIFESTS = {
    "k8s/web.yaml": """\
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
      - name: web
        image: nginx:1.25
        stdinOnce: true
        volumeMounts: [{name: pages, mountPath: /pages}]
      volumes: [{name: pages, configMap: {name: pages}}]
""",
    "k8s/base/more.yml": """\
kind: ConfigMap
metadata: {name: pages}
data: {index.html: "Hello"}
---
kind: Service
metadata: {name: web}
spec: {selector: {app: web}, ports: [{port: 80, targetPort: 8080}]}
""",
    "k8s/.hidden.yaml": "no: manifest\n",
    "k8s/chart.yaml": "name: no manifest\n",
    "queue.nomad": """\
variable "tag" {}
job queue {
  group queue {
    task queue {
      driver = "docker"
      config { image = "redis:${var.tag}" }
    }
  }
}
""",
    "simulation.sh": """\
#!/bin/bash
#SBATCH --job-name=simulation
#SBATCH --array=1-10
#SBATCH --mem=512M --time=1:00:00
srun ./simulate --seed "$SLURM_ARRAY_TASK_ID"
""",
    "compose.yaml": "services: {proxy: {image: 'haproxy:${VERSION:-3}', mem_limit: 64m}}\n",
    "shop.yaml": """\
services:
  api: {image: shop, depends_on: {migrate: {condition: service_completed_successfully}}}
  db: {image: postgres}
  migrate: {image: shop, restart: "no", depends_on: [db]}
""",
}


class ImportTest(unittest.TestCase):
    def setUp(self):
        self.folder = tempfile.mkdtemp(prefix="cluster-import-")
        self.addCleanup(shutil.rmtree, self.folder)
        for name, text in MANIFESTS.items():
            path = os.path.join(self.folder, name)
            os.makedirs(os.path.dirname(path), exist_ok=True)
            with open(path, "w", encoding="utf-8") as file:
                file.write(text)

    def run_import(self, *arguments, **options):
        return program("import", *arguments, cwd=self.folder, **options)

    def test_folders_and_files_become_job_files_that_are_right(self):
        done = self.run_import("--dir", "jobs", "--var", "tag=7", "k8s", "queue.nomad",
                               "compose.yaml", check=True)
        files = sorted(done.stdout.split())
        self.assertEqual(files, ["jobs/proxy.toml", "jobs/queue.toml", "jobs/web.toml"])
        for file in files:
            checked = program("submit", "--check", file, cwd=self.folder, check=True)
            self.assertIn("is right", checked.stdout)
        with open(self.folder + "/jobs/queue.toml", encoding="utf-8") as file:
            self.assertIn('"redis:7"', file.read())
        with open(self.folder + "/jobs/values/pages_index.html", encoding="utf-8") as file:
            self.assertEqual(file.read(), "Hello")
        self.assertIn("cluster secrets set pages/index.html --file jobs/values/pages_index.html",
                      done.stderr)
        self.assertIn("k8s/web.yaml:11: spec.template.spec.containers[0].stdinOnce", done.stderr)
        self.assertIn("k8s/chart.yaml:1: is of no format", done.stderr)
        self.assertNotIn("hidden", done.stderr)

        again = self.run_import("--dir", "jobs", "compose.yaml")
        self.assertEqual(again.returncode, 1)
        self.assertIn("jobs/proxy.toml exists", again.stderr)

    def test_commands_start_each_job_after_those_that_it_needs(self):
        done = self.run_import("--dir", "jobs", "shop.yaml", check=True)
        self.assertIn("  cluster deploy --wait jobs/db.toml\n"
                      "  cluster submit --wait jobs/migrate.toml\n"
                      "  cluster deploy jobs/api.toml\n", done.stderr)

    def test_a_kustomization_stands_for_the_files_that_it_lists(self):
        os.mkdir(self.folder + "/overlay")
        for name, text in (("k8s/Kustomization", "resources: [web.yaml, base/more.yml]"), ("k8s/reset.yaml", "{{ a }}"),
                           ("overlay/kustomization.yaml", "resources: [../k8s]")):
            with open(os.path.join(self.folder, name), "w", encoding="utf-8") as file:
                file.write(text)
        for paths in ["k8s"], ["overlay"], ["overlay/kustomization.yaml", self.folder + "/k8s/web.yaml"]:
            checked = program("deploy", "--check", "--project", "shop", *paths, cwd=self.folder, check=True,
                              env=os.environ | {"PATH": self.folder})
            self.assertEqual("project shop is valid: web\n", checked.stdout)

    def write(self, files):
        for name, text in files.items():
            path = pathlib.Path(self.folder, name)
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text)
            path.chmod(0o755)

    def test_an_overlay_needs_kustomize_or_kubectl_and_stands_for_their_output(self):
        def check(*arguments, **options):
            return program("deploy", "--check", "--project", "shop", *arguments, cwd=self.folder,
                           env=os.environ | {"PATH": self.folder + "/bin"}, **options)

        overlay = "kind: Kustomization\nresources: [../base]\npatches: [{path: patch.yaml}]"
        pod = "kind: Pod\nmetadata: {name: %s}\nspec: {containers: [{name: c, image: i}]}"
        self.write({"k/base/kustomization.yaml": "resources: [a.yaml]", "k/base/a.yaml": pod % "a",
                    "k/prod/kustomization.yaml": overlay, "k/prod/patch.yaml": pod % "a", "k/prod/reset.yaml": pod % "r"})
        refused = check("k/prod")
        self.assertEqual(2, refused.returncode)
        self.assertIn("install `kustomize` or `kubectl`", refused.stderr)
        for tool, verb in (("kubectl", "kustomize"), ("kustomize", "build")):
            self.write({f"bin/{tool}": '#!/bin/sh\necho "' + pod % "$1-${2##*/}" + '"'})
            for paths in ["k/prod"], ["k"], ["k/prod/kustomization.yaml", "k/prod/patch.yaml", "k/base/a.yaml"]:
                self.assertEqual(f"project shop is valid: {verb}-prod\n", check(*paths, check=True).stdout)
        self.assertIn("patches is not supported", check("-", input=overlay).stderr)
        self.write({"k/test/kustomization.yaml": overlay})
        self.assertIn("name the overlay", check("k").stderr)
        self.write({"bin/kustomize": f'#!/bin/sh\necho "{pod % "half"}"; echo no such base >&2; exit 1'})
        failed = check("--accept-losses", "k/prod", "k/prod/reset.yaml")
        self.assertEqual(2, failed.returncode)
        self.assertIn("no such base", failed.stderr)

    @unittest.skipUnless(shutil.which("kustomize"), "needs kustomize")
    def test_kustomize_applies_prefixes_images_and_files_of_variables(self):
        self.write({"k8s/pages.env": "title=Hello\n", "k8s/kustomization.yaml": (
            "resources: [web.yaml]\nnamePrefix: prod-\nimages: [{name: nginx, newTag: '2'}]\n"
            "configMapGenerator: [{name: pages, envs: [pages.env]}]")})
        job = self.run_import("k8s", check=True).stdout
        for text in ('name = "prod-web"', '"nginx:2"', '"/pages/title"'):
            self.assertIn(text, job)

    def test_a_script_of_slurm_becomes_a_batch(self):
        done = self.run_import("simulation.sh", check=True)
        self.assertIn('array = "1-10"', done.stdout)
        with open(self.folder + "/simulation.toml", "w", encoding="utf-8") as file:
            file.write(done.stdout)
        checked = program("submit", "--check", "simulation.toml", cwd=self.folder, check=True)
        self.assertIn("a batch of 10 tasks", checked.stdout)

    def test_a_crontab_keeps_the_time_zone_of_this_machine(self):
        for zone in ("Asia/Tokyo", ":/usr/share/zoneinfo/Asia/Tokyo"):
            done = program("import", "-", input="0 2 * * * /srv/backup\n", env=os.environ | {"TZ": zone}, check=True)

            self.assertIn('time_zone = "Asia/Tokyo"', done.stdout)

    def test_standard_input_is_a_file(self):
        done = self.run_import("-", input=MANIFESTS["compose.yaml"], check=True)
        self.assertIn('image = "haproxy:3"', done.stdout)

    def test_errors_name_the_line(self):
        for text, says in (("kind: Deployment\n\tspec: {}\n", ["2:1: ", "tab"]),
                           ("job a {\n  type = \n}\n", ["2:"]),
                           ("a: 1\n", ["1:1: ", "no manifest of Kubernetes"])):
            with self.subTest(text=text):
                done = self.run_import("-", input=text)
                self.assertEqual(done.returncode, 2)
                for words in says:
                    self.assertIn(words, done.stderr)


if __name__ == "__main__":
    unittest.main(verbosity=2)
