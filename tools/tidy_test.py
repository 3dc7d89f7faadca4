#!/usr/bin/env python3
"""Plants a violation of each rule of tools/tidy in a small tree, and a clean counterpart of each.

usage: tools/tidy_test.py       closes with `N passed, N failed, N skipped`
"""

import importlib.machinery
import importlib.util
import pathlib
import sys
import tempfile
from unittest import mock

sys.dont_write_bytecode = True
HERE = pathlib.Path(__file__).resolve().parent
LOADER = importlib.machinery.SourceFileLoader("tidy", str(HERE / "tidy"))
SPEC = importlib.util.spec_from_loader("tidy", LOADER)
tidy = importlib.util.module_from_spec(SPEC)
LOADER.exec_module(tidy)

TABLE = """# Modules
| module | folder | kind | may include | its tests also | one line |
|---|---|---|---|---|---|
| `base` | src/base | pure | | | vocabulary |
| `core` | src/core | pure | base | | decides |
| `rt` | src/rt | contract | base | | the seam |
| `shell` | src/shell | shell | base, rt, core | sim | does |
| `face` | src/face | shell | base, shell/door.h | | HTTP |
| `http` | src/http | shell | base, rt | | HTTP |
| `io` | src/io | adapter | base, rt | | the world |
| `sim` | sim | adapter | base, rt, core, shell | | another world |
| `cmd` | cmd | binary | base, rt, core, shell, io, sim | | the binary |
| `rules` | src/low/rules | pure | | | decides |
| `driver` | src/low/driver | shell | rules | | does |
| `plan` | src/high/plan | pure | | | decides |
| `feature` | src/high/feature | shell | | | does |
| `server` | src/network/server | shell | | | serves |
| `share` | src/features/queues/share | pure | | | decides |
| `leader` | src/features/queues/leader | shell | share | | does |
| `fork` | src/features/fork | shell | | | does |
| `gateway` | src/features/gateway | shell | share | | relays |

| [low](../src/low) | | first |
| [high](../src/high) | low | second |
"""
HEADER = "// What it is.\n#pragma once\n"
FOREIGN_PATH = "/" + "home/somebody/x"
OUTSIDE = ".." + "/shared/x"
PLURAL = 'auto a = b + " topic(s) differ";\n'
REMINDER = "TO" + "DO"


def function(lines, head="int f(int a)"):
    return f"{head} {{\n" + "  a += 1;\n" * (lines - 2) + "}\n"


# name: (rule that must be reported, or None for a clean counterpart; path; text)
CASES = {
    "edge not in the table": ("layer", "src/core/a.cc", '#include "rt/loop.h"\n'),
    "edge in the table": (None, "src/core/a.cc", '#include "base/ids.h"\n'),
    "edge to an earlier layer": (None, "src/high/feature/a.cc", '#include "driver/a.h"\n'),
    "edge to a later layer": ("layer", "src/low/driver/a.cc", '#include "plan/a.h"\n'),
    "unnamed edge within a layer": ("layer", "src/high/feature/a.cc", '#include "plan/a.h"\n'),
    "core includes an earlier core": (None, "src/high/plan/a.cc", '#include "rules/a.h"\n'),
    "core includes an earlier shell": ("layer", "src/high/plan/a.cc", '#include "driver/a.h"\n'),
    "edge within a feature": (None, "src/features/queues/leader/a.cc", '#include "share/a.h"\n'),
    "edge between features": ("layer", "src/features/fork/a.cc", '#include "share/a.h"\n'),
    "feature without README": ("readme", "src/features/gateway/a.cc", '#include "share/a.h"\n'),
    "link's key in the core": ("link-setting", "src/network/server/a.cc", 'f("moldau.link.a");\n'),
    "link's state in the core": ("link-setting", "src/network/server/a.cc", "f(config_->link);\n"),
    "link's state in a feature": (None, "src/high/feature/a.cc", "f(config_->link);\n"),
    "needless exception": ("link-setting", "src/network/server/config_keys.cc", "int a;\n"),
    "edge upwards": ("layer", "src/base/a.cc", '#include "core/a.h"\n'),
    "product includes the simulator": ("layer", "src/shell/a.cc", '#include "sim/world.h"\n'),
    "its test may": (None, "src/shell/a_test.cc", '#include "sim/world.h"\n'),
    "test support may, too": (
        None, "src/shell/testing/a.h", HEADER + '#include "sim/world.h"\n'),
    "test support in a product": ("testing", "src/shell/a.cc", '#include "shell/testing/a.h"\n'),
    "test support in a test": (None, "src/shell/a_test.cc", '#include "shell/testing/a.h"\n'),
    "header outside any module": ("layer", "src/core/a.cc", '#include "a.h"\n'),
    "our header as a system's": ("layer", "src/core/a.cc", "#include <rt/loop.h>\n"),
    "folder without a row": ("layer", "src/other/a.cc", "int a;\n"),
    "C++ outside the modules": ("layer", "tools/a.cc", "int a;\n"),
    "what the build itself compiles": (None, "cmake/a.cc", "int a;\n"),
    "one header of a module": (None, "src/face/a.cc", '#include "shell/door.h"\n'),
    "another header of it": ("layer", "src/face/a.cc", '#include "shell/hall.h"\n'),
    "include in a comment": (None, "src/core/a.cc", '// #include "rt/loop.h"\n'),
    "somebody's internal header": ("internal", "src/shell/a.cc", '#include "core/internal/b.h"\n'),
    "one's own internal header": (None, "src/core/a.cc", '#include "core/internal/b.h"\n'),
    "coroutine header in a core": ("pure", "src/core/a.cc", "#include <coroutine>\n"),
    "atomic in a core": ("pure", "src/core/a.cc", "#include <atomic>\n"),
    "file system in a shell": ("ban", "src/shell/a.cc", "#include <fstream>\n"),
    "vector in a core": (None, "src/core/a.cc", "#include <vector>\n"),
    "coroutine in a core": ("ban", "src/core/a.cc", "void f() { co_return; }\n"),
    "coroutine in a shell": (None, "src/shell/a.cc", "Task<> f() { co_return; }\n"),
    "clock": ("ban", "src/shell/a.cc", "auto t = std::chrono::steady_clock::now();\n"),
    "clock in io": (None, "src/io/a.cc", "auto t = std::chrono::steady_clock::now();\n"),
    "clock in a benchmark": (None, "src/core/a_bench.cc", "auto t = steady_clock::now();\n"),
    "clock in a comment": (None, "src/shell/a.cc", "int a;  // not steady_clock::now()\n"),
    "clock in a string": (None, "src/shell/a.cc", 'auto s = "steady_clock::now()";\n'),
    "chance": ("ban", "src/core/a.cc", "std::random_device seed;\n"),
    "ISR compared": ("ban", "src/core/a.cc", "bool a = isr.size() < c.min_insync_replicas;\n"),
    "minimum compared": ("ban", "src/core/a.cc", "bool a = cmp_less(min_isr, p.isr.size());\n"),
    "ISR and minimum passed on": (None, "src/core/a.cc", "auto a = f(isr.size(), min_isr);\n"),
    "rand": ("ban", "src/core/a.cc", "int a = rand();\n"),
    "chance by Rng": (None, "src/core/a.cc", "auto a = rng.below(3);\n"),
    "thread": ("ban", "src/shell/a.cc", "std::jthread t;\n"),
    "thread in io": (None, "src/io/a.cc", "#include <thread>\nstd::jthread t;\n"),
    "lock": ("ban", "src/shell/a.cc", "std::mutex m;\n"),
    "lock header": ("ban", "src/shell/a.cc", "#include <mutex>\n"),
    "sleep": ("ban", "src/shell/a_test.cc", "std::this_thread::sleep_for(1s);\n"),
    "sleep on the loop": (None, "src/shell/a_test.cc", "co_await rt::sleep_for(loop, 1s);\n"),
    "throw": ("ban", "src/shell/a.cc", "void f() { throw 1; }\n"),
    "throw in io": ("ban", "src/io/a.cc", "void f() { throw 1; }\n"),
    "throw in cmd": (None, "cmd/tool/a.cc", "void f() { throw 1; }\n"),
    "catch": ("ban", "src/shell/a.cc", "void f() {\n  try {\n  } catch (...) {\n  }\n}\n"),
    "new": ("ban", "src/core/a.cc", "auto* a = new int(3);\n"),
    "new with an owner": (None, "src/core/a.cc", "std::unique_ptr<A> a(new A(3));\n"),
    "delete": ("ban", "src/core/a.cc", "void f(int* a) { delete a; }\n"),
    "deleted function": (None, "src/core/a.cc", "struct A {\n  A(const A&) = delete;\n};\n"),
    "getenv": ("ban", "src/shell/a.cc", 'auto a = std::getenv("A");\n'),
    "getenv in cmd": (None, "cmd/tool/a.cc", 'auto a = std::getenv("A");\n'),
    "assert": ("ban", "src/core/a.cc", "void f() { assert(1); }\n"),
    "ASSERT": (None, "src/core/a.cc", "void f() { ASSERT(1); }\n"),
    "hash of the library": ("ban", "src/core/a.cc", "std::hash<int> h;\n"),
    "Asio": ("ban", "src/shell/a.cc", "#include <boost/asio.hpp>\n"),
    "Asio in io": (None, "src/io/a.cc", "#include <boost/asio.hpp>\n"),
    "addresses": ("ban", "src/shell/a.cc", "#include <arpa/inet.h>\n"),
    "addresses in the seam": (None, "src/rt/net.cc", "#include <arpa/inet.h>\n"),
    "liburing": ("ban", "src/shell/a.cc", "#include <liburing.h>\n"),
    "the allocator": ("ban", "src/io/a.cc", "#include <malloc.h>\n"),
    "the allocator in its file": (None, "src/io/internal/heap.cc",
                                  "#include <gperftools/malloc_extension.h>\n"),
    "TLS": ("ban", "src/base/a.cc", "#include <openssl/ssl.h>\n"),
    "hashes in base": ("ban", "src/base/a.cc", "#include <openssl/evp.h>\n"),
    "hashes elsewhere": ("ban", "src/core/a.cc", "#include <openssl/evp.h>\n"),
    "command line": ("ban", "src/shell/a.cc", "#include <CLI/CLI.hpp>\n"),
    "command line in cmd": (None, "cmd/tool/a.cc", "#include <CLI/CLI.hpp>\n"),
    "heavy fmt": ("ban", "src/core/a.cc", "#include <fmt/format.h>\n"),
    "light fmt": (None, "src/core/a.cc", "#include <fmt/core.h>\n"),
    "Beast in a shell": ("ban", "src/shell/a.cc", "#include <boost/beast/http.hpp>\n"),
    "Beast's buffers in http": (
        None, "src/http/a.cc", "#include <boost/asio/buffer.hpp>\n"),
    "Asio in http": ("ban", "src/http/a.cc", "#include <boost/asio/ip/tcp.hpp>\n"),
    "Boost.URL in a shell": ("ban", "src/shell/a.cc", "#include <boost/url.hpp>\n"),
    "Beast in http": (None, "src/http/a.cc", "#include <boost/beast/http.hpp>\n"),
    "hash table iterated": (
        "unordered", "src/core/a.cc",
        "std::unordered_map<int, int> seen;\nvoid f() {\n  for (auto& a : seen) g(a);\n}\n"),
    "hash table looked up": (
        None, "src/core/a.cc",
        "std::unordered_map<int, int> seen;\nint f() { return seen.at(1); }\n"),
    "hash table iterated in a shell": (
        None, "src/shell/a.cc",
        "std::unordered_map<int, int> seen;\nvoid f() {\n  for (auto& a : seen) g(a);\n}\n"),
    "promise": ("ban", "src/shell/a.cc", "#include <future>\n"),
    "flush at each line": ("ban", "src/core/a.cc", "void f(S& s) { s << std::endl; }\n"),
    "a batch unpacked whole": (
        "ban", "src/core/a.cc", "void f() { RecordReader::open(batch, contexts); }\n"),
    "a pattern without limits": ("ban", "src/core/a.cc", "#include <re2/re2.h>\n"),
    "text without a bound": ("ban", "src/core/a.cc", 'void f(char* a) { strcpy(a, "b"); }\n'),
    "foreign logger": ("ban", "src/core/a.cc", "void f() { spdlog::info(1); }\n"),
    "header of streams": ("ban", "src/shell/a.cc", "#include <iostream>\n"),
    "header of streams in cmd": (None, "cmd/tool/a.cc", "#include <iostream>\n"),
    "sockets": ("ban", "src/shell/a.cc", "#include <sys/socket.h>\n"),
    "join by hand": ("ban", "src/core/a.cc", 'void f() { a += (a.empty() ? "" : ", ") + b; }\n'),
    "join by index": ("ban", "cmd/tool/a.cc", 'void f() { a += (i == 0 ? "" : ",") + b; }\n'),
    "join in two steps": ("ban", "src/core/a.cc", 'void f() {\n  if (!a.empty()) a += "; ";\n}\n'),
    "optional clause": (None, "src/core/a.cc", 'void f() { a += (b.empty() ? "" : " ") + b; }\n'),
    "plural in brackets": ("ban", "src/core/a.cc", PLURAL),
    "Kafka's plural in a test": (None, "src/core/a_test.cc", PLURAL),
    "call that looks like a plural": (None, "src/core/a.cc", 'auto a = "b" + f(s) + "c";\n'),
    "reminder": ("reminder", "src/core/a.cc", f"// {REMINDER}: later\n"),
    "long file": ("file-length", "src/core/a.cc", "int a;\n" * 801),
    "file at the limit": (None, "src/core/a.cc", "int a;\n" * 800),
    "long line": ("columns", "src/core/a.cc", "// " + "x" * 98 + "\n"),
    "line at the limit": (None, "src/core/a.cc", "// " + "x" * 97 + "\n"),
    "long function": ("function-length", "src/core/a.cc", function(71)),
    "function at the limit": (None, "src/core/a.cc", function(70)),
    "long member function": (
        "function-length", "src/core/a.cc",
        "namespace n {\nclass A {\n" + function(71) + "};\n}\n"),
    "long test": ("function-length", "src/core/a_test.cc", function(71, "TEST(A, B)")),
    "long function for C": (
        "function-length", "src/core/a_fuzz.cc", function(71, 'extern "C" int f(int a)')),
    "long function in a block for C": (
        "function-length", "src/core/a.cc", 'extern "C" {\n' + function(71) + "}\n"),
    "long constructor with braces": (
        "function-length", "src/core/a.cc", function(71, "A::A(int a) : b_{a}, c_{1}")),
    "long template": (
        "function-length", "src/core/a.cc",
        function(71, "template <class T>\nstd::map<T, int> A<T>::f(int a) const")),
    "long table": (None, "src/core/a.cc", "int kTable[] = {\n" + "  1,\n" * 100 + "};\n"),
    "long class": (
        None, "src/core/a.cc", "class A {\n" + "  int f() { return 1; }\n" * 100 + "};\n"),
    "many functions": (None, "src/core/a.cc", function(40) * 10),
    "long Python function": (
        "function-length", "tools/a.py", "def f(a):\n" + "    a += 1\n" * 71),
    "header without pragma": ("header", "src/core/a.h", "// What it is.\nint a;\n"),
    "header without a contract": ("header", "src/core/a.h", "#pragma once\nint a;\n"),
    "header with both": (None, "src/core/a.h", HEADER + "int a;\n"),
    "test outside the build": ("unlisted", "src/core/deep/a_test.cc", "int a;\n"),
    "private test": (None, "src/core/internal/a_test.cc", "int a;\n"),
    "test of a part": (None, "src/shell/part/a_test.cc", "int a;\n"),
    "test of a part without a name": ("unlisted", "src/shell/other/a_test.cc", "int a;\n"),
    "Python test outside the tiers": ("unlisted", "tools/a_test.py", "a = 1\n"),
    "module without README": ("readme", "sim/a.cc", "int a;\n"),
    "link to no file": ("reference", "docs/a.md", "[a\nb](gone.md)\n"),
    "link to no heading": ("reference", "docs/a.md", "[a](modules.md#gone)\n"),
    "link to a comment in a block": ("reference", "docs/a.md", "```\n# b\n```\n[a](#b)\n"),
    "defined link to no file": ("reference", "docs/a.md", "[a]: gone.md\n"),
    "links that lead somewhere": (
        None, "docs/a.md",
        "# It's `a_b`\n# B\n# B\n[a](#its-a_b) [b](#b-1) [c](../src/) [d](https://x.org/a)\n"),
    "code that looks like a link": (None, "docs/a.md", "`f[0](a)`\n```\n[&](b)\n```\n"),
    "message names no page": ("reference", "src/core/a.cc", 'auto a = "see docs/gone.md.";\n'),
    "message names no heading": ("reference", "src/core/a.cc", 'auto a = "docs/modules.md#a";\n'),
    "split message names no page": ("reference", "src/core/a.cc", 'auto a = "docs/"\n "a.md";\n'),
    "message names a page": (None, "src/core/a.cc", 'auto a = "see docs/modules.md#modules.";\n'),
    "page missing in the index": ("reference", "docs/README.md", "# Manual\n"),
    "complete index": (None, "docs/README.md", "[a](modules.md)\n"),
    "user's page links a contributor's": ("reader", "docs/using/a.md", "[a](../modules.md)\n"),
    "user's page links the code": ("reader", "docs/concepts.md", "[a](../src/core/README.md)\n"),
    "user's page links a user's": (None, "docs/reference/a.md", "[a](../reference/a.md)\n"),
    "contributor's page links the code": (None, "docs/internals/a.md", "[a](../../src/core)\n"),
    "long README": (None, "src/core/README.md", "line\n" * 200),
    "link not in the table": ("link", "src/core/CMakeLists.txt", "add_module(core DEPS rt)\n"),
    "linked by hand, not in the table": (
        "link", "src/core/CMakeLists.txt", "link_modules(core PRIVATE base rt)\n"),
    "link in the table": (None, "src/core/CMakeLists.txt", "add_module(core DEPS base)\n"),
    "link without a row": ("link", "src/core/CMakeLists.txt", "add_module(core DEPS bsae)\n"),
    "link on a later line": (
        "link", "src/core/CMakeLists.txt", "add_module(core\n  DEPS base\n  rt TIER unit)\n"),
    "file, not a link": (
        None, "src/core/CMakeLists.txt", "add_module(core DEPS base TEST_SOURCES rt)\n"),
    "link in a comment": (
        None, "src/core/CMakeLists.txt", "add_module(core DEPS base  # rt\n)\n"),
    "product links the simulator": (
        "link", "src/shell/CMakeLists.txt", "add_module(shell DEPS sim)\n"),
    "its test links it": (
        None, "src/shell/CMakeLists.txt", "add_module(shell DEPS base TEST_DEPS sim)\n"),
    "a fuzzer is a test": (
        None, "src/shell/CMakeLists.txt",
        "add_module(shell)\nadd_fuzzer(shell_fuzz SOURCES a.cc DEPS sim base)\n"),
    "test links what it may not": (
        "link", "src/core/CMakeLists.txt", "add_module(core TEST_DEPS sim)\n"),
    "library that is a part of the simulator": (
        None, "sim/runtime/CMakeLists.txt", "add_module(sim_world DEPS base rt sim)\n"),
    "part links what its module may not": (
        "link", "sim/runtime/CMakeLists.txt", "add_module(sim_world DEPS io)\n"),
    "library that is a part of one's own": (
        None, "src/core/CMakeLists.txt",
        "add_library(core_samples a.cc)\nadd_module(core TEST_DEPS core_samples)\n"),
    "module of which one header may be seen": (
        None, "src/face/CMakeLists.txt", "add_module(face DEPS base shell)\n"),
    "program links what it may not": (
        "link", "cmd/tool/CMakeLists.txt", "link_modules(tool DEPS base http)\n"),
    "link outside the modules": (
        "link", "src/other/CMakeLists.txt", "add_module(other DEPS base)\n"),
    "path of a machine": ("foreign", "docs/a.md", f"see {FOREIGN_PATH}\n"),
    "path outside": ("foreign", "tests/a.sh", f"cat {OUTSIDE}\n"),
    "path outside, two up": ("foreign", "tests/a.sh", f"cat ../{OUTSIDE}\n"),
    "path outside, from a variable": ("foreign", "tests/a.sh", f"cat $here/{OUTSIDE}\n"),
    "path with that word in it": (None, "docs/a.md", "see ../shared_bytes.h and .../shared\n"),
    "test left out anew": (
        "left-out", "tests/suites/some/left-out", "a groups\nb kafka so it is\nc groups\n"),
    "fewer left out, and not written down": (
        "left-out", "tests/suites/some/left-out", "# b passes\na groups\n"),
    "another left out in its place": (
        None, "tests/suites/some/left-out", "# why\n\na groups\nc groups\n"),
    "left-out list that is not counted": ("left-out", "tests/suites/new/left-out", "a groups\n"),
    "check beyond a client anew": (
        "left-out", "tests/clients/matrix.txt", "# a | b c | d\nx | time list | x\ny | time | y\n"),
    "left-out list that has gone": (
        "left-out", "tests/left-out.txt",
        "2 tests/suites/some/left-out\n2 tests/clients/matrix.txt\n1 tests/suites/a/left-out\n"),
    "path of the system": (None, "docs/a.md", "see /usr/include and https://x.org/home/a\n"),
}

TABLES = {
    "cycle in the table": TABLE.replace("src/base | pure | |", "src/base | pure | core |"),
    "unknown module in the table": TABLE.replace("core | sim |", "nobody | sim |"),
    "unknown kind in the table": TABLE.replace("| contract |", "| magic |"),
    "named edge to a later layer": TABLE.replace("shell | rules |", "shell | plan |"),
    "named edge from a core to a shell": TABLE.replace("plan | pure | |", "plan | pure | rt |"),
    "named edge between features": TABLE.replace("fork | shell | |", "fork | shell | share/a.h |"),
    "the same for tests": TABLE.replace("fork | shell | | |", "fork | shell | | share |"),
    "unknown layer": TABLE.replace("high) | low |", "high) | nothing |"),
    "no table": "# Modules\n",
}


def clean_tree(root):
    """A small tree without a finding."""
    write(root, "docs/modules.md", TABLE)
    for module in ("base", "core", "rt", "shell", "face", "http", "io"):
        write(root, f"src/{module}/CMakeLists.txt", f"add_module({module})\n")
        write(root, f"src/{module}/README.md", "One screen.\n")
    for folder in ("low/rules", "low/driver", "high/plan", "high/feature", "features/queues",
                   "features/fork", "network/server"):
        write(root, f"src/{folder}/README.md", "One screen.\n")
    write(root, "src/shell/CMakeLists.txt", "add_module(shell DEPS base PARTS part TIER x)\n")
    write(root, "cmd/tool/CMakeLists.txt", "link_modules(tool)\n")
    write(root, "cmd/tool/README.md", "One screen.\n")
    write(root, "cmd/tool/main.cc", "int main() { return 0; }\n")
    write(root, "sim/CMakeLists.txt", "add_module(sim)\n")
    write(root, "tests/suites/some/left-out", "a groups\nb kafka so it is\n")
    write(root, "tests/clients/matrix.txt", "x | time list | x\ny | | y\n")
    write(root, "tests/left-out.txt",
          "2 tests/suites/some/left-out\n2 tests/clients/matrix.txt\n")


def write(root, path, text):
    (root / path).parent.mkdir(parents=True, exist_ok=True)
    (root / path).write_text(text, encoding="utf-8")


def findings(change):
    """Rules reported for the clean tree with one change made to it."""
    with tempfile.TemporaryDirectory() as folder:
        root = pathlib.Path(folder)
        clean_tree(root)
        change(root)
        return tidy.check_tree(root)[0]


def twice(what, module):
    def change(root):
        write(root, f"src/{module}/a.cc", f"#include <{what}>\n")
        write(root, f"src/{module}/b.cc", f"#include <{what}>\n")

    return change


ROW = "| `crash` | a | b |\n"
GUARD = '@guards("crash")\ndef test_a(folder): ...\n'
SHORT = "test sim scenario:a crash\n"
IN_CI = SHORT + "ci a tests/a/test_a.py:test_a crash\n"
SUITE = "// Guards: crash\nTEST(A, B) {}\nTEST(A, C) {}\n"
UNIT = SHORT + "ci a src/core/a_test.cc:A.B crash\n"
# name: (whether it is reported; rows of promises; what ./test ci --list says; path; text)
PROMISES = {
    "claimed promise": (False, ROW, IN_CI, "tests/a/test_a.py", GUARD),
    "row without a name": (True, ROW + "| a | b |\n", IN_CI, "tests/a/test_a.py", GUARD),
    "name of two rows": (True, ROW + ROW, IN_CI, "tests/a/test_a.py", GUARD),
    "promise without a test": (True, ROW + "| `other` | a |\n", IN_CI, "tests/a/test_a.py", GUARD),
    "promise without a short test": (True, ROW, IN_CI[len(SHORT):], "tests/a/test_a.py", GUARD),
    "claim of no promise": (True, ROW, SHORT + "ci a a typo\n", "tests/a/test_a.py", ""),
    "guard outside CI": (True, ROW, SHORT, "tests/a/test_a.py", GUARD),
    "guard among breadth": (True, ROW, IN_CI.replace("ci", "second"), "tests/a/test_a.py", GUARD),
    "claim by a variable": (True, ROW, IN_CI, "tests/a/test_a.py", GUARD.replace('"', "")),
    "generated test": (True, ROW, SHORT, "tests/a/test_a.py", "globals()['test_a'] = print\n"),
    "assigned test": (True, ROW, SHORT, "tests/a/test_a.py", "test_a = print\n"),
    "conditional test": (True, ROW, SHORT, "tests/a/test_a.py", "if a:\n  def test_a(f): ...\n"),
    "two tests of one name": (True, ROW, IN_CI, "tests/a/test_a.py", GUARD + GUARD),
    "claim by no test": (True, ROW, SHORT, "tests/a/test_a.py", GUARD.replace("test_", "")),
    "test of no tier": (True, ROW, SHORT, "tests/a/b/test_a.py", "def test_a(f): ...\n"),
    "breadth outside CI": (False, ROW, SHORT, "tests/a/test_a.py", "@thorough\ndef test_a(): a\n"),
    "suite in CI": (False, ROW, UNIT + "ci a src/core/a_test.cc:A.C\n", "src/core/a_test.cc",
                    SUITE),
    "part of a suite outside CI": (True, ROW, UNIT, "src/core/a_test.cc", SUITE),
    "disabled guard": (True, ROW, UNIT + "ci a src/core/a_test.cc:A.DISABLED_C\n",
                       "src/core/a_test.cc", SUITE.replace(" C", " DISABLED_C")),
    "claim above no test": (True, ROW, SHORT, "src/core/a_test.cc", "// Guards: crash\nint a;\n"),
}


def with_promises(rows, listed, path, text):
    def change(root):
        write(root, "docs/guarantees.md",
              f"| name | a |\n|---|---|\n{rows}\n## Not promised\n| a |\n")
        write(root, "test", f"#!/bin/sh\ncat <<END\n{listed}END\n")
        (root / "test").chmod(0o755)
        write(root, path, text)

    return change


def with_unlisted_page(root):
    write(root, "docs/README.md", "[a](modules.md)\n")
    write(root, "docs/a.md", "# A\n\nSee [b](modules.md).\n")


METHOD = "void A::f() {}\n"
# name: (whether it is reported; files with a method of A; its exception; one more path; its text)
SPREADS = {
    "class in four files": (False, 3, None, "src/core/z.cc", METHOD + "void A::g() {}\n"),
    "class in five files": (True, 4, None, "src/core/z.cc", METHOD),
    "fifth file with a constructor": (True, 4, None, "src/core/z.cc", "A::A(int a) : a_(a) {}\n"),
    "fifth file with an operator": (True, 4, None, "src/core/z.cc", "A& A::operator=(A&&) {}\n"),
    "fifth file with a long type": (True, 4, None, "src/core/z.cc", "b::C<D::E, F*> A::f() {}\n"),
    "fifth file only calls": (False, 4, None, "src/core/z.cc",
                              "int a = A::f();\nA::B g() {\n  return A::f();\n}\n// A::f()\n"),
    "fifth file has a nested class": (False, 4, None, "src/core/z.cc", "void A::B::f() {}\n"),
    "fifth file is a test": (False, 4, None, "src/core/z_test.cc", METHOD),
    "namesake in another module": (False, 4, None, "src/base/z.cc", METHOD),
    "class within its exception": (False, 5, 6, "src/core/z.cc", METHOD),
    "class beyond its exception": (True, 6, 6, "src/core/z.cc", METHOD),
    "class below its exception": (True, 4, 6, "src/core/z.cc", METHOD),
}


def spread_findings(files, exception, path, text):
    def change(root):
        for number in range(files):
            write(root, f"src/core/part{number}.cc", METHOD)
        write(root, path, text)

    with mock.patch.dict(tidy.spread.EXCEPTIONS, {("core", "A"): exception} if exception else {}):
        return findings(change)


def with_danger(cover, statement):
    def change(root):
        write(root, "src/apps/survey/rule_table.h",
              HEADER + 'Cover kByA{.alert = "A"};\nauto kRules = std::to_array<Rule>({\n'
              f'    {{.name = "a-b", {cover}.meaning = "", .section = ""}},\n}});\n')
        write(root, "src/apps/survey/a.cc", statement)

    return [each for each in findings(change) if each.rule == "danger"]


DANGER = 'f({.gravity = Gravity::kDanger, .why = "a; b", .rule = "a-b"});\n'
# name: (whether it is reported; the row's cover; a statement of a rule)
DANGERS = {
    "danger with an alert": (False, ".cover = kByA, ", DANGER),
    "danger without an alert": (True, "", DANGER),
    "warning without an alert": (False, "", DANGER.replace("kDanger", "kWarning")),
    "danger without a name": (True, ".cover = kByA, ", "found.gravity = Gravity::kDanger;\n"),
    "comparison with a danger": (False, "", "f(found.gravity == Gravity::kDanger);\n"),
}


def in_exempt_file(root):
    write(root, "src/core/a.cc", PLURAL)
    write(root, tidy.bans.LINT_EXEMPT, "src/core/a.cc\n")


def run():
    for name, (is_reported, *case) in DANGERS.items():
        yield name, "danger" if is_reported else None, with_danger(*case)
    for name, (is_reported, *case) in SPREADS.items():
        yield name, "class-spread" if is_reported else None, spread_findings(*case)
    for name, (is_reported, *case) in PROMISES.items():
        yield name, "promise" if is_reported else None, findings(with_promises(*case))
    yield "page outside the index", "reference", findings(with_unlisted_page)
    yield "plural in an exempt file", None, findings(in_exempt_file)
    yield "clean tree", None, findings(lambda root: None)
    for name, (rule, path, text) in CASES.items():
        change = lambda root, path=path, text=text: write(root, path, text)  # noqa: E731
        yield name, rule, findings(change)
    for name, table in TABLES.items():
        change = lambda root, table=table: write(root, "docs/modules.md", table)  # noqa: E731
        yield name, "table", findings(change)
    yield "two parser files in http", "once", findings(twice("boost/beast/http.hpp", "http"))
    for header in tidy.bans.AT_MOST:
        yield f"{header} in two files", "once", findings(twice(header, "base"))


def never_planted(messages):
    """Bans that no case above reaches: such a ban could be broken and nobody would see."""
    for ban in [*tidy.bans.CALLS, *tidy.bans.INCLUDES, *tidy.bans.TEXTS]:
        if not any(message.endswith(ban.instead) for message in messages):
            yield ban


def main():
    passed = failed = 0
    messages = []
    for name, rule, found in run():
        messages += [finding.message for finding in found]
        rules = {finding.rule for finding in found}
        if rules == ({rule} if rule else set()):
            passed += 1
        else:
            failed += 1
            print(f"FAIL {name}: expected {rule or 'nothing'}, found {[str(one) for one in found]}")
    for ban in never_planted(messages):
        failed += 1
        print(f"FAIL no case plants the ban {ban.pattern}")
    print(f"{passed} passed, {failed} failed, 0 skipped")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
