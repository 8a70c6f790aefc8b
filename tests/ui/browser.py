"""A headless Chromium that a test controls through ChromeDriver (https://www.w3.org/TR/webdriver2/)."""

import base64
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import urllib.error
import urllib.request
from typing import Any, Callable, TypeVar

Value = TypeVar("Value")
SLOWNESS = float(os.environ.get("CLUSTER_TEST_SLOWNESS", "1"))
ELEMENT = "element-6066-11e4-a52e-4f735466cecf"  # The standard's name for references to elements.
# Chromium would otherwise call its maker's servers.
QUIET = [
    "--headless=new",
    "--disable-gpu",
    "--disable-quic",
    "--no-first-run",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-sync",
    "--hide-scrollbars",
]
KEYS = {
    "Control": "\ue009",
    "Shift": "\ue008",
    "Enter": "\ue007",
    "Tab": "\ue004",
    "Escape": "\ue00c",
    "ArrowDown": "\ue015",
    "ArrowLeft": "\ue012",
    "ArrowRight": "\ue014",
}


def missing() -> str:
    """Returns why there can be no browser here, or ""."""
    absent = [name for name in ("chromium", "chromedriver") if not shutil.which(name)]
    return f"{' and '.join(absent)} not found: run tools/setup" if absent else ""


class Browser:
    """Finds elements by XPath or CSS selectors, and waits for them to appear."""

    def __init__(self, width: int = 1280, height: int = 900, scheme: str = "light") -> None:
        self.profile = tempfile.mkdtemp(prefix="cluster-browser-")
        self.driver = subprocess.Popen(
            ["chromedriver", "--port=0"],
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
            text=True,
            start_new_session=True,
        )
        try:
            self.start(width, height, scheme)
        except BaseException:
            self.end_processes()
            raise

    def start(self, width: int, height: int, scheme: str) -> None:
        assert self.driver.stdout
        port = next(
            line.split("port ")[1].strip(" .\n")
            for line in self.driver.stdout
            if "successfully on port" in line
        )
        self.root = f"http://127.0.0.1:{port}/session"
        arguments = [*QUIET, f"--user-data-dir={self.profile}", f"--window-size={width},{height}"]
        if os.geteuid() == 0:
            arguments.append("--no-sandbox")  # Chromium does not start as root otherwise.
        options = {"args": arguments, "binary": shutil.which("chromium")}
        wanted = {
            "alwaysMatch": {"goog:chromeOptions": options, "goog:loggingPrefs": {"browser": "ALL"}}
        }
        session = self.call("POST", "", {"capabilities": wanted})["sessionId"]
        self.root += f"/{session}"
        self.devtools(
            "Emulation.setEmulatedMedia",
            features=[{"name": "prefers-color-scheme", "value": scheme}],
        )

    def call(self, method: str, path: str, body: dict[str, Any] | None = None) -> Any:
        data = json.dumps(body or {}).encode() if method == "POST" else None
        request = urllib.request.Request(
            self.root + path, data, {"Content-Type": "application/json"}, method=method
        )
        try:
            with urllib.request.urlopen(request, timeout=60 * SLOWNESS) as response:
                return json.load(response)["value"]
        except urllib.error.HTTPError as error:
            raise LookupError(json.load(error)["value"]["message"].split("\n")[0]) from None

    def devtools(self, command: str, **parameters: Any) -> Any:
        return self.call("POST", "/goog/cdp/execute", {"cmd": command, "params": parameters})

    def add_headers(self, headers: dict[str, str]) -> None:
        """All further requests have them."""
        self.devtools("Network.enable")
        self.devtools("Network.setExtraHTTPHeaders", headers=headers)

    def resize(self, width: int, height: int) -> None:
        self.devtools(
            "Emulation.setDeviceMetricsOverride",
            width=width,
            height=height,
            deviceScaleFactor=1,
            mobile=False,
        )

    def open(self, url: str) -> None:
        self.call("POST", "/url", {"url": url})

    def run(self, script: str, *arguments: Any) -> Any:
        return self.call("POST", "/execute/sync", {"script": script, "args": list(arguments)})

    def until(self, condition: Callable[[], Value], what: str, seconds: float = 10) -> Value:
        deadline = time.monotonic() + seconds * SLOWNESS
        while True:
            try:
                if value := condition():
                    return value
            except LookupError:
                pass  # The page has just replaced the element.
            if time.monotonic() > deadline:
                raise AssertionError(f"no {what} on the page:\n{self.text()}\nconsole: {self.errors()}")
            time.sleep(0.03)  # poll

    def find(self, where: str) -> str:
        """Returns the element at an XPath, or with a CSS selector, once it is there."""
        using = "xpath" if where.startswith("/") else "css selector"

        def elements() -> list[dict[str, str]]:
            return list(self.call("POST", "/elements", {"using": using, "value": where}))

        return self.until(elements, where)[0][ELEMENT]

    def click(self, where: str) -> None:
        def clicked() -> bool:
            self.call(
                "POST", f"/element/{self.find(where)}/click"
            )  # Fails while something covers it.
            return True

        self.until(clicked, f"{where} that can be clicked")

    def click_text(self, text: str, tag: str = "*") -> None:
        """Clicks a link or a button with this text."""
        self.click(f"//{tag}[self::a or self::button][normalize-space()='{text}']")

    def type(self, where: str, text: str) -> None:
        self.call("POST", f"/element/{self.find(where)}/value", {"text": text})

    def press(self, *keys: str) -> None:
        """Presses keys wherever the focus is; "Control+k" is both at once."""
        actions = []
        for key in keys:
            together = [KEYS.get(one, one) for one in key.split("+")]
            actions += [{"type": "keyDown", "value": one} for one in together]
            actions += [{"type": "keyUp", "value": one} for one in reversed(together)]
        self.call(
            "POST", "/actions", {"actions": [{"type": "key", "id": "keyboard", "actions": actions}]}
        )

    def text(self) -> str:
        return str(self.run("return document.body.innerText"))

    def see(self, text: str, seconds: float = 10) -> None:
        self.until(lambda: text in self.text(), repr(text), seconds)

    def errors(self) -> list[str]:
        """Returns what the page complained about since the last call."""
        entries = self.call("POST", "/se/log", {"type": "browser"})
        return [entry["message"] for entry in entries if entry["level"] == "SEVERE"]

    def screenshot(self, path: str) -> None:
        with open(path, "wb") as file:
            file.write(base64.b64decode(self.call("GET", "/screenshot")))

    def close(self) -> None:
        try:
            self.call("DELETE", "")
        finally:
            self.end_processes()

    def end_processes(self) -> None:
        os.killpg(self.driver.pid, signal.SIGKILL)
        self.driver.wait()
        shutil.rmtree(self.profile, ignore_errors=True)


def enter_own_network() -> None:
    """Starts this program again in a network namespace, if the user may create one.

    Chromium aborts its requests whenever a network interface appears, as those of other tests do.
    """
    unshare = ["unshare", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "-"]
    if "CLUSTER_TEST_OWN_NETWORK" in os.environ:
        return
    if subprocess.run([*unshare, "true"], capture_output=True, check=False).returncode == 0:
        os.environ["CLUSTER_TEST_OWN_NETWORK"] = "1"
        os.execvp("unshare", [*unshare, sys.executable, *sys.argv])
