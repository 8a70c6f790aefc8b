"""What the shop's programs share: requests to the database and to the cache."""
import os
import socket
import subprocess
import urllib.parse


def sql(text: str, **values: str) -> str:
    """Runs SQL in which :'name' stands for a value. Returns the rows as lines."""
    options = [f"--set={name}={value}" for name, value in values.items()]
    try:
        done = subprocess.run(["psql", "-XqAt", "-v", "ON_ERROR_STOP=1", *options, os.environ["DATABASE_URL"]],
                              input=text, capture_output=True, text=True, timeout=10, check=False)
    except subprocess.TimeoutExpired as error:
        raise OSError("database: no answer") from error
    if done.returncode != 0:
        raise OSError(f"database: {done.stderr.strip()}")
    return done.stdout.strip()


def cache(*words: str) -> str:
    """Sends a command to Redis. Returns the last line of its reply."""
    url = urllib.parse.urlsplit(os.environ["REDIS_URL"])
    with socket.create_connection((url.hostname or "", url.port or 6379), timeout=10) as connection:
        request = f"*{len(words)}\r\n" + "".join(f"${len(word.encode())}\r\n{word}\r\n" for word in words)
        connection.sendall(request.encode())
        reply = connection.makefile("rb").readline().decode().strip()
    if not reply or reply.startswith("-"):
        raise OSError(f"cache: {reply or 'no reply'}")
    return reply


def make_tables() -> None:
    sql("SET client_min_messages = error; CREATE TABLE IF NOT EXISTS orders "
        "(id text PRIMARY KEY, item text NOT NULL, packed boolean NOT NULL DEFAULT false)")
