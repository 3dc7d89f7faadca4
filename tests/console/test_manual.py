"""The manual in Chromium, held against the Markdown in docs/."""

import re

from tests.console import scene
from tests.console.api import Api
from tests.console.browser import see, tab_of
from tests.lib.harness import ROOT, expect, thorough
from tidylib.references import anchors

DOCS = ROOT / "docs"
FOLDER = "/assets/manual/"
ANY_IMPACT = "."
# Reads each page as the console does, without the time that showing it takes.
READ_ALL = """async (paths) => {
  const [{ render }, { readPage }] = await Promise.all(
    ["preact", "markdown"].map((name) => import(`/assets/${name}.js`)));
  return Promise.all(paths.map(async (path) => {
    const page = readPage(path, await (await fetch(`/assets/manual/${path}`)).text(), paths);
    const box = document.createElement("div");
    render(page.nodes(), box);
    const all = (selector, of) => [...box.querySelectorAll(selector)].map(of);
    return { anchors: all("h2, h3, h4, h5", (one) => one.id),
      text: page.title + box.textContent + all("td", (one) => one.dataset.label),
      links: all("a:not([target])", (one) => one.getAttribute("href")) };
  }));
}"""
ODD_PAGE = f"""# Odd
<!-- a comment -->

{scene.MARKUP}

See [code](../../src/README.md), [rules](../internals/cuts.md), [a script](javascript:alert(1)),
[disks](../operating/disks.md), [the second](#twice-1) and [a site](https://example.org/a).
![A picture](console.png)

## Twice
`a < b && c` and 1 < 2 & <topic>

## Twice
3. third
   - **inner**

| a | b |
|---|--:|
| `x\\|y` | 1 |
"""


def address_of(path):
    return "/manual" if path == "README.md" else "/manual/" + path.removesuffix(".md")


def title_of(path):
    return (DOCS / path).read_text().partition("\n")[0].removeprefix("# ")


def check_files(api):
    paths = api.raw("GET", FOLDER)[2].decode().split()
    expect({"README.md", "operating/disks.md", "reference/configuration.md"} <= set(paths), paths)
    for path in paths:
        expect(api.raw("GET", FOLDER + path)[2] == (DOCS / path).read_bytes(), f"{path} differs")
    tag = api.raw("GET", FOLDER + "README.md")[1]["ETag"]
    statuses = [api.raw("GET", FOLDER + path, If_None_Match=tag)[0]
                for path in ("README.md", "concepts.md", "architecture.md", "using")]
    expect(statuses == [304, 200, 404, 404], statuses)
    return paths


def check_loads_late(tab):
    asked = []
    tab.page.on("request", lambda request: asked.append(request.url.removeprefix(tab.origin)))
    tab.open("/", "Brokers")
    expect(not [url for url in asked if re.search("mark|/manual/", url)], asked)
    tab.page.get_by_role("navigation", name="Console").get_by_role("link", name="Manual").click()
    see(tab.page.locator("h1")).to_have_text(title_of("README.md"))
    pages = [url for url in asked if url.endswith(".md")]
    expect(pages == [FOLDER + "README.md"], pages)


def check_every_page(tab, paths):
    shown = dict(zip(paths, tab.page.evaluate(READ_ALL, paths), strict=True))
    places = {address_of(path) + end for path in paths
              for end in ["", *(f"#{name}" for name in anchors((DOCS / path).read_text()))]}
    for path, page in shown.items():
        text = (DOCS / path).read_text()
        expect(page["anchors"] == list(anchors(text))[1:], f"{path}: {page['anchors']}")
        expect(set(page["links"]) <= places, f"{path}: {set(page['links']) - places}")
        prose = re.sub(r"<!--.*?-->|!\[.*?\]\(.*?\)|\]\([^)\s]*\)|```\w+", " ", text, flags=re.S)
        lost = {word for word in re.findall(r"[A-Za-z]{3,}", prose) if word not in page["text"]}
        expect(not lost, f"{path} is shown without {lost}")


def check_anchors(tab):
    page, names = tab.page, list(anchors((DOCS / "operating/recovery.md").read_text()))
    last = page.locator(f"[id='{names[-1]}']")
    tab.open(f"/manual/operating/recovery#{names[-1]}")
    see(last).to_be_in_viewport()
    see(page.locator("h1")).not_to_be_in_viewport()
    page.get_by_role("navigation", name="On this page").get_by_role("link").first.click()
    see(page).to_have_url(f"{tab.origin}/manual/operating/recovery#{names[1]}")
    see(page.locator(f"[id='{names[1]}']")).to_be_focused()
    see(last).not_to_be_in_viewport()
    page.go_back()
    see(last).to_be_in_viewport()
    link = page.locator("article a[href*='#']:not([href^='/manual/operating/recovery'])").first
    anchor = link.get_attribute("href").partition("#")[2]
    link.click()
    see(page.locator(f"[id='{anchor}']")).to_be_in_viewport()
    tab.open("/manual/internals/cuts", "The manual has no such page")


def check_search(tab, pictures):
    page = tab.page
    results = page.get_by_role("list", name="Results").get_by_role("link")
    page.keyboard.press("/")
    page.keyboard.type("my disks are FULL")
    see(results.first).to_have_attribute("href", re.compile("^/manual/operating/disks#.*full"))
    see(page.locator("mark").first).to_have_text(re.compile("disk|full", re.IGNORECASE))
    tab.inspect("manual-search", pictures, ANY_IMPACT)
    page.get_by_role("searchbox").fill("log.retention.bytes")
    see(results.first).to_have_text(re.compile(r": log\.retention\.bytes$"))
    results.first.click()
    see(page.locator("tr:focus")).to_contain_text("log.retention.bytes")
    see(page.locator("tr:focus")).to_be_in_viewport()
    page.go_back()
    see(page.get_by_role("searchbox")).to_have_value("log.retention.bytes")
    for text, outcome in [("quorum zzyzx", "some of these words"), ("zzyzx", "Nothing matches"),
                          ("quorum (", "have these words"), ("[*\\", "Nothing matches"),
                          ("quorum " * 60, "more than 400 bytes")]:
        page.get_by_role("searchbox").fill(text)
        tab.shows(outcome)


def check_ranking(cluster, api):
    for text in ("my disks are FULL", "dead broker", "enable ssl"):
        printed = re.findall(r"^(.+)\n    moldau help ", cluster.run("help", text).stdout, re.M)
        found = api.get("/v1/manual", search=text)
        labels = [": ".join(filter(None, (one["title"], one["name"], one["heading"])))
                  for one in found["items"]]
        expect(found["complete"] and printed and labels[:len(printed)] == printed,
               f"{text}: the console has {labels}, and moldau help {printed}")
    expect(api.get("/v1/manual", search="x" * 400)["total"] == 0, "the longest search")
    api.call("GET", "/v1/manual", search="x" * 401, status=400)


def check_odd_page(tab):
    page, article = tab.page, tab.page.locator("article")
    page.route("**/using/console.md", lambda route: route.fulfill(status=503, body="Not now."))
    tab.open("/manual/using/console", "Not now.")
    page.route("**/using/console.md", lambda route: route.fulfill(body=ODD_PAGE))
    page.get_by_role("link", name="Manual").first.click()
    article.locator("a[href='/manual/using/console']").first.click()
    tab.shows(scene.MARKUP, "See code, rules, a script,", "a < b && c and 1 < 2 & <topic>")
    see(article).not_to_contain_text("comment")
    see(article.locator("img, script")).to_have_count(0)
    links = article.locator("p a").evaluate_all("(all) => all.map((a) => a.getAttribute('href'))")
    expect(links == ["/manual/operating/disks", "/manual/using/console#twice-1",
                     "https://example.org/a"], links)
    see(article.locator("#twice-1 + ol[start='3'] ul strong")).to_have_text("inner")
    see(article.locator("td")).to_have_text(["x|y", "1"])
    page.unroute_all()


def test_pages_anchors_and_search(folder):
    with scene.cluster_of(folder) as cluster:
        api = Api(cluster[1].http)
        paths = check_files(api)
        check_ranking(cluster, api)
        with tab_of(api.origin, folder) as tab:
            check_loads_late(tab)
            check_every_page(tab, paths)
            check_anchors(tab)
            check_search(tab, pictures=False)
            check_odd_page(tab)
            tab.open("/manual/operating/disks", "On this page")
            tab.inspect("manual", everywhere=True, impacts=ANY_IMPACT)


def test_a_finding_leads_to_its_section(folder):
    with scene.cluster_of(folder) as cluster:
        api = Api(cluster[1].http)
        cluster.create_topic("orders", 1, "-c", "min.insync.replicas=2",
                             "-c", "unclean.leader.election.enable=true")
        findings = [one for one in api.get("/v1/cluster")["findings"] if one["gravity"] != "note"]
        expect(findings, "the topic's settings cause no finding")
        path, _, anchor = findings[0]["manual"].removeprefix("docs/").partition("#")
        with tab_of(api.origin, folder) as tab:
            tab.open("/", "Fix:")
            see(tab.page.locator(".finding:not(:has(a[href^='/manual']))")).to_have_count(0)
            tab.page.locator(".finding").first.get_by_role("link").click()
            see(tab.page.locator("h1")).to_have_text(title_of(path))
            see(tab.page.locator(f"[id='{anchor}']" if anchor else "h1")).to_be_in_viewport()


@thorough
def test_every_page_in_both_themes_and_on_a_narrow_screen(folder):
    with scene.cluster_of(folder) as cluster:
        api = Api(cluster[1].http)
        with tab_of(api.origin, folder) as tab:
            for path in check_files(api):
                tab.open(address_of(path))
                see(tab.page.locator("article")).to_be_visible()
                tab.inspect(address_of(path)[1:].replace("/", "-"), True, ANY_IMPACT)
            check_search(tab, pictures=True)
