#!/usr/bin/env python3
"""Records `edgeraft demo` as docs/pictures/demo.svg, for the README. It first shows all lines, and then
each line at its real time, again and again. The status at the end is left out.

  scripts/record-demo.py          runs the demonstration (needs Go)
  scripts/record-demo.py FILE     draws the output that was kept in FILE
"""
import html
import pathlib
import re
import subprocess
import sys

WIDTH, LINE, TOP, LEFT = 860, 19, 48, 18
PAUSE = 8  # seconds for which all lines are shown

root = pathlib.Path(__file__).resolve().parent.parent
if len(sys.argv) > 1:
    text = pathlib.Path(sys.argv[1]).read_text()
else:
    text = subprocess.run(["go", "run", "./cmd/edgeraft", "demo"], cwd=root, check=True, capture_output=True, text=True).stdout

lines = re.split(r"\n.*`edgeraft status`", text)[0].rstrip("\n").split("\n")
at, now = [], 0.0
for line in lines:
    if time := re.match(r" *(\d+\.\d) s  ", line):
        now = float(time[1])
    at.append(now)
cycle = now + PAUSE


def colour(line):
    if "LOSES ITS POWER" in line:
        return "bad"
    if " without the program" in line:
        return "off"
    if re.search(r" counts \d|prints: |runs again|Everything is fine|Checked", line):
        return "good"
    return ""


height = TOP + LINE * len(lines) + 14
rows, frames = [], []
for i, line in enumerate(lines):
    if not line.strip():
        continue
    if at[i] > 0:
        hidden, shown = 100 * PAUSE / cycle, 100 * (PAUSE + at[i]) / cycle
        frames.append(f"@keyframes l{i}{{0%{{opacity:1}}{hidden:.2f}%{{opacity:0}}{shown:.2f}%{{opacity:1}}}}#l{i}{{animation-name:l{i}}}")
    rows.append(f'<text id="l{i}" class="{colour(line)}" x="{LEFT}" y="{TOP + LINE * i + 13}" xml:space="preserve">{html.escape(line)}</text>')

svg = f"""<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 {WIDTH} {height}" width="{WIDTH}" height="{height}" role="img" aria-label="Recording of edgeraft demo">
<!-- Made by scripts/record-demo.py from a real run. -->
<style>
text{{font:13px ui-monospace,SFMono-Regular,Menlo,Consolas,"DejaVu Sans Mono",monospace;fill:#d5d9e0;animation:{cycle:.1f}s step-end infinite}}
.title{{fill:#8b93a1;animation:none}} .good{{fill:#8fd18a}} .bad{{fill:#ff8a80;font-weight:bold}} .off{{fill:#e3c16f}}
{"".join(frames)}
@media (prefers-reduced-motion:reduce){{text{{animation:none!important}}}}
</style>
<rect width="100%" height="100%" rx="8" fill="#1b1f27"/>
<text class="title" x="{LEFT}" y="28">$ edgeraft demo</text>
{chr(10).join(rows)}
</svg>
"""
(root / "docs/pictures/demo.svg").write_text(svg)
print(f"docs/pictures/demo.svg: {len(lines)} lines, {now:.1f} s")
