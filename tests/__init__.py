"""The tests of real processes. They import each other by full names, from the project's root."""

import os
import pathlib
import sys

ROOT = pathlib.Path(__file__).resolve().parents[1]
# Child processes then find this package with any Python, and from any working directory.
os.environ["PYTHONPATH"] = str(ROOT)
# Tests use modules of these folders, which are no packages: tidylib, generator, image, components.
sys.path += [str(ROOT / folder) for folder in ("tools", "schema", "packaging")]
# Some tests run as root, whose files a user could not remove.
sys.dont_write_bytecode = True
