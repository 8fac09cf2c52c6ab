"""Prints the packages that Home Assistant would download at its first start.

    requirements.py FOLDER_OF_THE_PACKAGE INTEGRATION...

It only reads the sources, because Home Assistant must not run where it has a route out.
"""

import json
import re
import sys
from pathlib import Path
from typing import Any

# Home Assistant loads all integrations of these types, or imports them.
ALWAYS_LOADED = {"system", "entity"}
# This one updates the firmware of radio sticks, and is loaded only with one.
UNUSED = "homeassistant_hardware"
IMPORT = re.compile(r"^from homeassistant\.components(?:\.(\w+)| import (\([^)]*\)|.*))", re.MULTILINE)


def imported_by(integration: Path) -> set[str]:
    """Returns the names that an integration imports from others. Its manifest lists only some."""
    names: set[str] = set()
    for source in integration.rglob("*.py"):
        for module, several in IMPORT.findall(source.read_text()):
            names.update(re.findall(r"\w+", module + several))
    return names


def requirements(components: Path, wanted: list[str]) -> set[str]:
    manifests: dict[str, Any] = {
        path.parent.name: json.loads(path.read_text()) for path in components.glob("*/manifest.json")
    }
    del manifests[UNUSED]
    waiting = {name for name, manifest in manifests.items() if manifest.get("integration_type") in ALWAYS_LOADED}
    waiting.update(wanted)
    packages: set[str] = set()
    while waiting:
        name = waiting.pop()
        if manifest := manifests.pop(name, None):
            packages.update(manifest.get("requirements", []))
            waiting.update(manifest.get("dependencies", []), imported_by(components / name))
    return packages


if __name__ == "__main__":
    print("\n".join(sorted(requirements(Path(sys.argv[1], "components"), sys.argv[2:]))))
