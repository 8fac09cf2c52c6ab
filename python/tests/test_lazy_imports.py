"""Stored classes behind each form of Python's lazy imports. Each start is a new process, in which nothing is imported yet."""
import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import edgeraft

MODEL = "import dataclasses\n@dataclasses.dataclass\nclass Order:\n    number: int\n"
FILES = {
    "model.py": MODEL,
    "shop/__init__.py": "lazy from .model import Order",
    "shop/model.py": MODEL,
    "store/__init__.py": "",
    "store/parts/__init__.py": "",
    "store/parts/model.py": MODEL,
    "site-packages/library.py": MODEL,
    "site-packages/heavy.py": "raise SystemExit('a library was imported')",
    "broken.py": "raise RuntimeError('this is no Raspberry Pi')",
    "rival.py": "import other",
    "other.py": MODEL,
}
PROGRAM = """
import edgeraft
from edgeraft._machine import Machine
lazy import heavy
lazy import broken
lazy import missing
{imports}
import rival

class Shop:
    @edgeraft.command
    def order(self):
        self.last = {name}(1)

till = Shop()
stored = b'["edgeraft-typed-1",{{"last":["dataclass","Order",{{"number":1}}]}}]'
machine = Machine(till, ())
machine.put_back(stored)
assert (till.last, machine.encode()) == ({name}(1), stored), type(till.last)
"""


class TestLazyImports(unittest.TestCase):
    def test_a_start_finds_the_class_that_an_eager_import_gives(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        for name, text in FILES.items():
            Path(folder.name, name).parent.mkdir(parents=True, exist_ok=True)
            Path(folder.name, name).write_text(text)
        path = os.pathsep.join([str(Path(edgeraft.__file__).resolve().parent.parent), "site-packages"])
        for imports, name, mode in [
            ("lazy from model import Order", "Order", "normal"),
            ("lazy from model import Order as Purchase", "Purchase", "normal"),
            ("lazy import model", "model.Order", "normal"),
            ("lazy import shop", "shop.Order", "normal"),
            ("lazy import store.parts.model as parts", "parts.Order", "normal"),
            ("lazy from store.parts import model", "model.Order", "normal"),
            ("lazy import store.parts.model", "store.parts.model.Order", "normal"),
            ("lazy from library import Order", "Order", "normal"),
            ("__lazy_modules__ = ['model']\nfrom model import Order", "Order", "normal"),
            ("from model import Order", "Order", "all"),
            ("import store.parts.model", "store.parts.model.Order", "all"),
        ]:
            with self.subTest(imports=imports, mode=mode):
                program = PROGRAM.format(imports=imports, name=name)
                # The rival is nearer than a module that is two packages deep, so it would win with eager imports too.
                Path(folder.name, "main.py").write_text(program.replace("import rival", "") if name.startswith("store") else program)
                ran = subprocess.run([sys.executable, "-X", f"lazy_imports={mode}", "main.py"], cwd=folder.name, env={**os.environ, "PYTHONPATH": path},
                                     capture_output=True, text=True, check=False)
                self.assertEqual(ran.returncode, 0, ran.stderr)


if __name__ == "__main__":
    unittest.main()
