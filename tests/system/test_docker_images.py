"""Images that are committed, imported, saved, loaded and removed through Docker's API."""
import gzip
import shutil
import subprocess
import tempfile
import unittest
import urllib.parse

from docker_api import DockerApiTest
from harness import until
from namespaces import run_in_namespaces


class ImageTest(DockerApiTest):
    up = ("--masters", "1", "--agents", "1")

    def test_a_commit_has_the_changes_but_not_the_volumes_and_survives_save_and_load(self):
        path = self.create("echo new >/tmp/a; ln /tmp/a /tmp/b; chown 33 /tmp/a; rm /bin/vi; echo no >/www/index.html",
                           {"Tmpfs": {"/www": ""}}, Env=["A=a"])
        self.assertEqual(self.output_of(path), "")
        self.assertEqual({one["Path"]: one["Kind"] for one in self.call("GET", path + "/changes")},
                         {"/bin": 0, "/bin/vi": 2, "/tmp": 0, "/tmp/a": 1, "/tmp/b": 1})
        query = urllib.parse.urlencode({"container": path.split("/")[2], "repo": "mine",
                                        "changes": ['ENV B="$A b"', "WORKDIR /tmp"]}, doseq=True)
        image = self.call("POST", "/commit?" + query, status=201)["Id"]
        saved = self.transfer("GET", "/images/get?names=mine")
        self.assertEqual(self.call("DELETE", "/images/mine"), [{"Untagged": "mine:latest"}, {"Deleted": image}])
        self.assertIn(b"damaged layer", self.transfer("POST", "/images/load", saved.replace(b"new\n", b"old\n")))
        self.assertIn(b"Loaded image: mine:latest", self.transfer("POST", "/images/load", saved))
        again = self.create("echo $B $(cat b /www/index.html) $(stat -c %u,%h b) /bin/v[i]", Image="mine")
        self.assertEqual(self.output_of(again), "a b new one 33,2 /bin/v[i]\n")

    def test_a_running_container_goes_on_after_a_commit_and_all_tags_are_saved(self):
        path = self.start(self.create("exec sleep 600"))
        self.call("POST", f"/commit?container={path.split('/')[2]}&repo=live&tag=1", status=201)
        self.assertNotIn("\nT", self.execute(path, "ps -o stat"))
        self.call("POST", "/images/live:1/tag?repo=live&tag=2", status=201)
        self.assertTrue(b'"RepoTags":["live:1","live:2"]' in self.transfer("GET", "/images/live/get"))

    def test_an_export_can_be_imported(self):
        files = self.transfer("GET", self.create("true") + "/export")
        self.transfer("POST", "/images/create?fromSrc=-&repo=flat", gzip.compress(files, 1))
        self.assertEqual(self.output_of(self.create("cat /www/index.html", Image="flat")), "one\n")
        self.transfer("POST", "/images/create?fromSrc=-&repo=cut", files[:100_000], 500)
        self.call("GET", "/images/cut/json", status=404)

    def test_a_service_runs_and_keeps_an_imported_image(self):
        self.transfer("POST", "/images/create?fromSrc=-&repo=localhost:1/own", self.transfer(
            "GET", self.create("true") + "/export"))
        task = {"ContainerSpec": {"Image": "localhost:1/own", "Command": ["/bin/true"]}}
        self.call("POST", "/services/create", {"Name": "own", "TaskTemplate": task, "Mode": {"ReplicatedJob": {}}}, 201)
        until(lambda: [one["Status"]["State"] for one in self.call("GET", "/tasks")] == ["complete"], 30, "it ends")
        self.assertIn("service own", self.call("DELETE", "/images/localhost:1/own", status=409)["message"])

    def test_skopeo_reads_and_writes_the_same_archives(self):
        with tempfile.TemporaryDirectory() as folder:
            with open(folder + "/ours", "wb") as file:
                file.write(self.transfer("GET", f"/images/{self.pull('copied')}/get"))
            subprocess.run(["skopeo", "--insecure-policy", "copy", "-q", f"docker-archive:{folder}/ours",
                            f"docker-archive:{folder}/theirs:theirs:1"], check=True)
            self.call("DELETE", "/images/" + self.pull("copied"))
            with open(folder + "/theirs", "rb") as file:
                self.transfer("POST", "/images/load", file.read())
        self.assertEqual(self.output_of(self.create("cat /www/index.html", Image="theirs:1")), "copied\n")

    def test_the_newest_image_is_listed_first_and_one_with_two_names_needs_force(self):
        ids = []
        for number in range(5):
            self.transfer("POST", f"/images/create?fromSrc=-&repo=aged&tag={number}", bytes(1024))
            ids.insert(0, self.call("GET", f"/images/aged:{number}/json")["Id"])
        for rows in self.call("GET", "/images/json"), self.call("GET", "/system/df")["Images"]:
            self.assertEqual([one["Id"] for one in rows if one["Id"] in ids], ids)
        self.call("POST", "/images/aged:4/tag?repo=aged&tag=release", status=201)
        self.assertIn("must be forced", self.call("DELETE", "/images/" + ids[0], status=409)["message"])
        self.call("GET", "/images/aged:release/json")
        for path in ids[0] + "?force=1", *ids[1:]:
            self.assertIn("Deleted", self.call("DELETE", "/images/" + path)[-1])

    def test_an_image_that_loses_its_tag_stays(self):
        old = self.call("GET", f"/images/{self.pull('moved')}/json")["Id"]
        self.pull("moved", User="web")
        self.assertEqual(self.call("GET", f"/images/{old}/json")["RepoTags"], [])
        self.call("POST", f"/images/{old}/tag?repo=a&tag={old}", status=400)
        self.assertEqual(self.call("DELETE", "/images/" + old), [{"Deleted": old}])

    def test_a_pull_from_a_closed_port_has_an_error_status(self):
        message = self.call("POST", "/images/create?fromImage=127.0.0.1:1/app", status=500)["message"]
        self.assertRegex(message, "127.0.0.1:1.*refused")
        self.assertNotIn("no agent", message)

    @unittest.skipUnless(shutil.which("zstd"), "it needs zstd")
    def test_zstd_may_have_a_skippable_frame_and_a_large_window(self):
        data = b"\x5e\x2a\x4d\x18" + bytes(4) + subprocess.check_output(["zstd", "--long=28"], input=bytes(1024))
        self.transfer("POST", "/images/create?fromSrc=-&repo=wide", data)

    def test_images_are_stable_and_stay_while_containers_use_them(self):
        used, unused = (self.pull(tag, Labels={"old": ""}) for tag in ("used", "unused"))
        before = self.call("GET", f"/images/{used}/json")
        self.pull("used", Labels={"old": ""})
        self.assertEqual(self.call("GET", f"/images/{used}/json"), before)
        self.start(self.create("exec sleep 600", Image=used))
        self.call("DELETE", "/images/" + used, status=409)
        self.call("DELETE", f"/images/{before['Id']}?force=1", status=409)
        self.assertEqual(self.call("POST", "/images/prune")["ImagesDeleted"], [])
        filters = urllib.parse.quote('{"dangling":["false"],"label":["old"]}')
        report = self.call("POST", "/images/prune?filters=" + filters)["ImagesDeleted"]
        self.assertEqual([one.get("Untagged") for one in report], [unused, None])
        row, = (one for one in self.call("GET", "/system/df")["Images"] if one["Id"] == before["Id"])
        self.assertEqual((row["Containers"], row["Size"] > 500_000), (1, True))


if __name__ == "__main__":
    run_in_namespaces("--net")
