"""Draws the real and the simulated course of a fault as an SVG figure."""

PANELS = {"failed": "Failed operations a second", "hints": "Hints that wait", "stale": "Stale reads a second"}
LINES = {"real": 'stroke="#8aa4bd" stroke-width="4.5"', "simulated": 'stroke="#a33b00" stroke-width="1.4"'}
LEFT, TOP, WIDTH, HEIGHT, GAP = 50, 56, 640, 100, 40


def text(x: float, y: float, words: object, anchor: str = "start", more: str = "") -> str:
    return f'<text x="{x:.0f}" y="{y:.0f}" text-anchor="{anchor}"{more}>{words}</text>'


def ceiling(value: int) -> int:
    """The first round number at or above a value whose half is round too."""
    return next(top for power in range(9) for step in (2, 4, 6, 8, 10) if (top := step * 10**power) >= value)


def draw(title: str, fault: tuple[float, float], courses: dict[str, dict[str, list[int]]]) -> str:
    """`courses` has the counts per second of "real" and of "simulated"."""
    seconds = len(courses["real"]["failed"])
    bottom = TOP + len(PANELS) * (HEIGHT + GAP) - GAP

    def x(second: float) -> float:
        return LEFT + WIDTH * second / seconds

    parts = ['<rect width="100%" height="100%" fill="#fff"/>', text(LEFT, 20, title, more=' font-weight="bold"')]
    for place, (name, style) in enumerate(LINES.items()):
        left = LEFT + WIDTH - 160 + 70 * place
        parts += [f'<path d="M{left} {TOP - 12}h22" {style}/>', text(left + 27, TOP - 8, name)]
    for place, (measure, label) in enumerate(PANELS.items()):
        top = TOP + place * (HEIGHT + GAP)
        most = ceiling(max(max(course[measure]) for course in courses.values()))
        parts.append(f'<path d="M{x(fault[0]):.0f} {top}H{x(fault[1]):.0f}v{HEIGHT}H{x(fault[0]):.0f}z" fill="#eee"/>')
        parts.append(text(LEFT, top - 8, label))
        for value in (0, most // 2, most):
            y = top + HEIGHT * (1 - value / most)
            parts += [f'<path d="M{LEFT} {y:.0f}h{WIDTH}" stroke="#ccc"/>', text(LEFT - 6, y + 4, f"{value:,}", "end")]
        for name, style in LINES.items():
            values = enumerate(courses[name][measure])
            points = " ".join(f"{x(at + 0.5):.0f},{top + HEIGHT * (1 - value / most):.0f}" for at, value in values)
            parts.append(f'<polyline points="{points}" fill="none" stroke-linejoin="round" {style}/>')
    parts += [text(x(second), bottom + 18, second, "middle") for second in range(0, seconds + 1, 10)]
    parts.append(text(LEFT + WIDTH / 2, bottom + 38, "Seconds of the run; the fault is shaded", "middle"))
    size = f'width="{LEFT + WIDTH + 20}" height="{bottom + 50}"'
    head = f'<svg xmlns="http://www.w3.org/2000/svg" {size} font-family="sans-serif" font-size="12" fill="#222">'
    return "\n".join([head, *parts, "</svg>", ""])
