"""Checks that an installed program finds and runs the providers of node pools."""
import shlex

POOL = 'name = "{0}"\nprovider = "{0}"\ntypes = [{{ name = "a", resources = "cpus:1;mem:100" }}]\n{1}'


def check_providers(test, shell, program, directory):
    """`shell` returns the output of a command line. The EC2 provider rejects the setting before it calls anything."""
    command = shlex.join([program, "pools", "set", "--dir", directory, "--wait", "-"])
    for provider, line, expected in (("local", "machines_min = 1", "joined"),
                                     ("ec2", 'settings.colour = "red"', "there is no setting colour")):
        test.assertIn(expected, shell(f"echo {shlex.quote(POOL.format(provider, line))} | {command} 2>&1 || true"))
