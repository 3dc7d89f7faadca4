"""The clients of franz-go that make loads: the folders of tests/clients/go."""

import functools
import subprocess

from tests.bench import brokers


@functools.cache
def built(name, brief):
    """The path of a program. The other tests' flags build it sooner, and it then runs slower."""
    path = brokers.ROOT / f"build/clients/go-{name}{'-brief' if brief else ''}"
    flags = "" if brief else "GOFLAGS=-buildvcs=false"
    script = ('source tools/setup.sh && need go && cd tests/clients/go && '
              f'{flags} go build -mod=readonly -o "$0" "./$1"')
    subprocess.run(["bash", "-c", script, path, name], cwd=brokers.ROOT, check=True)
    return str(path)
