"""Tests the transcoding farm: a film is compressed while the leading copy is killed.

Usage: test_reel.py REEL
"""
import collections
import json
import os
import queue
import shutil
import stat
import subprocess
import sys
import tempfile
import threading
import unittest

from copies import PROGRAMS
from harness import free_ports, kill_all, processes_of, until

[REEL] = PROGRAMS
DEADLINE = 90  # Seconds that anything may take on a busy machine.

# Replaces ffmpeg: reports which piece is made and then waits until the file `gate` exists.
WRAPPER = """#!/bin/sh
case "$*" in *libx264*)
  echo "$STEP" >> "{folder}/encodes"
  while [ ! -e "{folder}/gate" ]; do sleep 0.1; done;;
esac
exec {ffmpeg} "$@"
"""


def measure(film):
    """Frames and seconds of a film's pictures, and how many streams it has."""
    said = subprocess.run(["ffprobe", "-v", "error", "-count_frames", "-show_streams", "-show_format",
                           "-of", "json", film], check=True, capture_output=True, text=True).stdout
    found = json.loads(said)
    picture = next(s for s in found["streams"] if s["codec_type"] == "video")
    return int(picture["nb_read_frames"]), float(found["format"]["duration"]), len(found["streams"])


@unittest.skipUnless(shutil.which("ffmpeg") and shutil.which("ffprobe"), "ffmpeg is not installed")
class Reel(unittest.TestCase):
    def setUp(self):
        self.folder = tempfile.mkdtemp(prefix="cluster_reel_")
        self.addCleanup(shutil.rmtree, self.folder, ignore_errors=True)
        # Ends tasks that are left after a failed test.
        self.addCleanup(lambda: kill_all(processes_of(self.folder)))
        os.mkdir(f"{self.folder}/bin")
        with open(f"{self.folder}/bin/ffmpeg", "w", encoding="utf-8") as file:
            file.write(WRAPPER.format(folder=self.folder, ffmpeg=shutil.which("ffmpeg")))
        os.chmod(f"{self.folder}/bin/ffmpeg", stat.S_IRWXU)
        self.ports = free_ports(3)
        self.lines = queue.Queue()
        self.copies = [None] * 3
        self.leader = None  # The copy that last reported that it directs.
        for number in range(3):
            self.start(number)

    def start(self, number):
        copy = subprocess.Popen(
            [REEL, f"{self.folder}/{number}", f"127.0.0.1:{self.ports[number]}",
             ",".join(f"127.0.0.1:{port}" for port in self.ports)],
            env={**os.environ, "PATH": f"{self.folder}/bin:{os.environ['PATH']}"},
            text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        reader = threading.Thread(target=self.read, args=(number, copy.stdout))
        reader.start()
        self.copies[number] = copy

        def end():
            copy.kill()
            copy.wait(timeout=DEADLINE)
            reader.join()
            copy.stdin.close()
            copy.stdout.close()
        self.addCleanup(end)

    def read(self, number, output):
        for line in map(str.strip, output):
            self.lines.put((number, line))
            if line == "directs":
                self.leader = number

    def see(self, *beginnings):
        """Returns the next line of any copy with one of these beginnings."""
        seen = []
        while True:
            try:
                number, line = self.lines.get(timeout=DEADLINE)
            except queue.Empty:
                self.fail(f"not within {DEADLINE} s after {seen}")
            seen.append((number, line))
            if line.startswith(beginnings):
                return line

    def type(self, line):
        self.copies[0].stdin.write(line + "\n")
        self.copies[0].stdin.flush()

    def encodes(self):
        try:
            with open(f"{self.folder}/encodes", encoding="utf-8") as file:
                return file.read().split()
        except FileNotFoundError:
            return []

    def test_a_film_is_made_though_the_leader_is_killed_and_no_piece_is_made_twice(self):
        source, target = f"{self.folder}/film.mkv", f"{self.folder}/small.mkv"
        subprocess.run(["ffmpeg", "-v", "error", "-f", "lavfi", "-i", "testsrc2=size=160x90:rate=25:duration=75",
                        "-f", "lavfi", "-i", "sine=duration=75", "-c:v", "mpeg4", "-g", "50", source], check=True)
        self.see("directs")
        self.type(f"add none {self.folder}/none.mkv {target}")
        self.assertRegex(self.see("none: done", "none: failed"), "none: failed: split: .*1")
        self.type(f"add film {source} {target}")
        # All agents work now. With fewer processors than pieces, some pieces wait.
        until(lambda: len(self.encodes()) >= min(8, 3 * os.cpu_count()), DEADLINE, "pieces are being made")

        killed = self.leader
        self.copies[killed].kill()
        until(lambda: self.leader != killed, DEADLINE, "another copy directs")
        self.start(killed)
        open(f"{self.folder}/gate", "w", encoding="utf-8").close()
        self.assertEqual("film: done", self.see("film: done", "film: failed"))

        made = collections.Counter(self.encodes())
        self.assertEqual({f"{piece:05}": 1 for piece in range(8)}, made)
        frames, seconds, streams = measure(target)
        self.assertEqual((75 * 25, 2), (frames, streams))
        self.assertAlmostEqual(75, seconds, delta=0.2)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1], verbosity=2)  # Prints why tests were skipped.
