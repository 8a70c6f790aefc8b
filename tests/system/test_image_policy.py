"""An agent pulls only the images that /etc/containers/policy.json accepts."""
import json
import os
import pathlib
import shutil
import subprocess
import unittest

from harness import ClusterTest, free_ports, until
from namespaces import command, run_in_namespaces
from probe_image import write_probe_image

ACCEPT, REJECT = [{"type": "insecureAcceptAnything"}], [{"type": "reject"}]
NEEDED = ("skopeo", "busybox", "docker-registry", "gpg", "gpg-agent")


@unittest.skipUnless(all(map(shutil.which, NEEDED)), f"needs {', '.join(NEEDED)}")
class ImagePolicyTest(ClusterTest):
    up = (*ClusterTest.up, "--host-path", "/")

    def setUp(self):
        self.base = pathlib.Path(self.cluster.base, self.id()[-12:])
        self.settings = self.base / "containers"
        (self.settings / "registries.d").mkdir(parents=True)
        command("mount", "--bind", str(self.settings), "/etc/containers")
        self.addCleanup(command, "umount", "/etc/containers")
        self.image = write_probe_image(self.base / "image")

    def set_policy(self, default, **transports):
        (self.settings / "policy.json").write_text(json.dumps({"default": default, "transports": transports}))

    def assert_runs(self, image):
        self.assertEqual(self.cluster("run", "--image", image, "--", "echo", "ran", check=True).stdout, "ran\n")

    def assert_rejected(self, image):
        done = self.cluster("run", "--attempts", "1", "--image", image, "--", "echo", "ran")
        self.assertEqual(done.stdout, "")
        self.assertIn("policy", done.stderr)

    def test_the_scope_decides_about_a_local_image(self):
        self.set_policy(REJECT)
        self.assert_rejected(self.image)
        self.set_policy(ACCEPT, oci={str(self.base): REJECT})
        self.assert_rejected(self.image)
        (self.settings / "policy.json").write_text("{")
        self.assert_rejected(self.image)
        self.set_policy(REJECT, oci={str(self.base): ACCEPT})
        self.assert_runs(self.image)

    def test_an_image_of_a_registry_needs_its_signature(self):
        host = f"127.0.0.1:{free_ports(1)[0]}"
        (self.base / "registry.yml").write_text(
            f"version: 0.1\nstorage: {{filesystem: {{rootdirectory: {self.base}/data}}}}\nhttp: {{addr: '{host}'}}\n")
        registry = self.enterContext(subprocess.Popen(["docker-registry", "serve", self.base / "registry.yml"],
                                                      stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL))
        self.addCleanup(registry.kill)
        (self.settings / "registries.d/test.yaml").write_text(f"default-docker:\n  sigstore: file://{self.base}/signed\n")
        os.mkdir(self.base / "keys", 0o700)
        with_keys = ("env", f"GNUPGHOME={self.base}/keys")
        self.addCleanup(command, *with_keys, "gpgconf", "--kill", "gpg-agent")
        command(*with_keys, "gpg", "--batch", "--passphrase=", "--quick-generate-key", "a@example.com", "rsa2048")
        command(*with_keys, "gpg", "--output", f"{self.base}/key", "--export")
        push = (*with_keys, "skopeo", "--insecure-policy", "copy", "--dest-tls-verify=false", self.image)
        until(lambda: not subprocess.run([*push, f"docker://{host}/plain:1"], capture_output=True, check=False).returncode,
              30, "the registry has the image")
        command(*push, f"docker://{host}/signed:1", "--sign-by", "a@example.com")
        command(*push, f"docker://{host}/signed:2")
        self.set_policy(REJECT, docker={host: [{"type": "signedBy", "keyType": "GPGKeys", "keyPath": f"{self.base}/key"}]})

        self.assert_runs(f"{host}/signed:1")
        self.assert_rejected(f"{host}/plain:1")
        self.assert_rejected(f"{host}/signed:2")  # The signature names the other tag.


if __name__ == "__main__":
    run_in_namespaces()
