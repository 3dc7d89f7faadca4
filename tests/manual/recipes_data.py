"""The examples of the pages on schemas, records and the console, which bring their own input."""

import json

from tests.manual.hosts import expect_equal
from tests.manual.pages import block_with, section


def recipe_schemas_and_records(site):
    host = site.host("laptop")
    host.launch("moldau start --with-registry --override moldau.console.write=true")
    host.wait_until_started()
    host.run(section("using/schemas.md", "Schemas")[0])
    # The first line needs jq.
    printed = [host.run(line) for line in block_with("using/schemas.md", "players").lines()[1:]]
    expect_equal(printed[-1].strip(), "gold")
    host.run(section("using/schemas.md", "Demand valid records")[0])

    # The last line follows events until Ctrl-C.
    printed = [host.run(line) for line in block_with("using/console.md", "/v1/groups").lines()[:-1]]
    expect_equal([len(json.loads(page)["items"]) for page in printed[-2:]], [1, 1])
    host.run("moldau topic delete orders")

    for words in "--file-names", "--key-column", "orders.json":
        host.run(block_with("using/cli-data.md", words))
    host.run(block_with("using/topics.md", "topic trim"))
    host.run(block_with("using/transactions.md", "--commit-every"))
    expect_equal(len(host.values("copy")), 200)
    expect_equal([json.loads(value) for value in host.values("customers")],
                 [{"id": "007", "name": "Smith, Ann", "limit": "12,5"}])
