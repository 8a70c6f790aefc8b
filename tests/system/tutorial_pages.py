"""Runs the commands of a tutorial, and compares their output with the page.

A `text` block lists lines that the `sh` block before it must print, in this order; "..." matches anything.
"""
import re
import subprocess

SEPARATOR = "=== end of block ==="


def steps_of(test, text):
    """Returns the commands and the expected output of each block."""
    steps = re.findall(r"```sh\n(.*?)```(?:\s*```text\n(.*?)```)?", text, re.DOTALL)
    test.assertEqual(text.count("```") // 2, sum(bool(block) for step in steps for block in step),
                     "a block is neither run nor compared")
    return steps


def compare(test, commands, shown, output):
    remaining = iter(output.splitlines())
    for line in shown.splitlines():
        pattern = ".*".join(map(re.escape, line.split("...")))
        test.assertTrue(any(re.fullmatch(pattern, printed) for printed in remaining),
                        f"{commands}did not print {line!r}:\n{output}")


def follow(test, text, prefix, **how):
    """Runs all blocks in one shell, which the command `prefix` starts."""
    steps = steps_of(test, text)
    script = "".join(f"{commands}echo {SEPARATOR}\n" for commands, _ in steps)
    done = subprocess.run([*prefix, "bash", "-euo", "pipefail", "-c", script], stdin=subprocess.DEVNULL,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False, **how)
    print(done.stdout)
    test.assertEqual(0, done.returncode)
    for (commands, shown), output in zip(steps, done.stdout.split(SEPARATOR)[:-1], strict=True):
        compare(test, commands, shown, output)
