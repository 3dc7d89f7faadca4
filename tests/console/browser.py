"""Chromium, driven by Playwright. A page that throws, breaks the security policy, opens a dialog or
asks another host fails its test."""

import contextlib
import os
import pathlib
import re
import shutil
import subprocess

from playwright import sync_api

from tests.lib.harness import MOLDAU, WAIT_SECONDS_MAX, expect

see = sync_api.expect
see.set_options(timeout=WAIT_SECONDS_MAX * 1000)
WIDE = {"width": 1360, "height": 850}
NARROW = {"width": 380, "height": 760}
AXE = pathlib.Path(os.environ["MOLDAU_BROWSER"], "axe.min.js")
# The browser's own words for a refusal of the API, and for a node that is down.
EXPECTED_ERRORS = re.compile("Failed to load resource")


class Tab:
    def __init__(self, page, origin, folder):
        self.page, self.origin, self.folder, self.faults = page, origin, folder, []
        page.set_default_timeout(WAIT_SECONDS_MAX * 1000)
        page.on("pageerror", lambda error: self.faults.append(f"thrown: {error}"))
        page.on("dialog", self.dismiss)
        page.on("console", lambda line: line.type != "error" or EXPECTED_ERRORS.match(line.text)
                or self.faults.append(line.text))
        page.on("request", lambda request: request.url.startswith(self.origin + "/")
                or self.faults.append(f"a request to {request.url}"))

    def dismiss(self, dialog):
        self.faults.append(f"a dialog: {dialog.message}")
        dialog.dismiss()

    def open(self, path, *texts):
        self.page.goto(self.origin + path)
        self.shows(*texts)

    def shows(self, *texts):
        for text in texts:
            see(self.page.locator("main")).to_contain_text(text)

    def button(self, name, within="main"):
        return self.page.locator(within).get_by_role("button", name=name, exact=True)

    def fill(self, **fields):
        for name, value in fields.items():
            self.page.locator(f":is(input, textarea)[name={name}]").first.fill(str(value))

    def rows(self, label):
        return self.page.get_by_role("region", name=label, exact=True).locator("tbody tr")

    def inspect(self, name, everywhere=False, impacts="serious|critical"):
        """axe finds no fault of these impacts, and nothing sticks out. With `everywhere` in both
        themes and on a narrow screen, with a picture of each."""
        looks = [("light", WIDE), ("dark", WIDE), ("light", NARROW)] if everywhere else [("", None)]
        if not self.page.evaluate("'axe' in window"):
            self.page.evaluate(AXE.read_text())
        for theme, size in looks:
            if everywhere:
                self.page.emulate_media(color_scheme=theme)
                self.page.set_viewport_size(size)
            found = self.page.evaluate("""async (impacts) => (await axe.run({preload: false,
                resultTypes: ["violations"]})).violations.filter((one) => one.impact.match(impacts))
                .map((one) => `${one.id}: ${one.nodes[0].html} ${one.nodes[0].failureSummary}`)""",
                                       impacts)
            if self.page.evaluate("document.documentElement.scrollWidth > innerWidth"):
                found.append("the page is wider than the window")
            self.faults += [f"{name} {theme}: {fault}" for fault in found]
            if everywhere:
                look = "narrow" if size is NARROW else theme
                self.page.screenshot(path=self.folder / f"{name}-{look}.png",
                                     full_page=not self.page.locator("dialog").count())
        if everywhere:
            self.page.set_viewport_size(WIDE)


def run_shown_command(tab, within):
    """As a user would, who has copied it."""
    for line in tab.page.locator(f"{within} .command code").all_text_contents():
        path = f"{pathlib.Path(MOLDAU).parent}:{os.environ['PATH']}"
        done = subprocess.run(["bash", "-c", line], env=os.environ | {"PATH": path}, text=True,
                              stdin=subprocess.DEVNULL, capture_output=True, check=False)
        expect(done.returncode == 0, f"{line}: {done.stderr}")


@contextlib.contextmanager
def tab_of(origin, folder):
    with sync_api.sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=shutil.which("chromium"),
                                             args=["--disable-gpu", "--disable-quic"])
        # The certificates of a test's nodes are of its own authority.
        page = browser.new_page(viewport=WIDE, ignore_https_errors=True, locale="en-US",
                                timezone_id="Europe/Prague", reduced_motion="reduce")
        tab = Tab(page, origin, folder)
        try:
            yield tab
        except Exception:
            print("\n".join(tab.faults))
            page.screenshot(path=folder / "failure.png", full_page=True)
            raise
        finally:
            browser.close()
        expect(not tab.faults, "\n".join(tab.faults))
