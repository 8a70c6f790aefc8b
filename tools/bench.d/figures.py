"""Formats numbers, Markdown tables and SVG bar charts."""
from collections.abc import Sequence
from html import escape

Pair = tuple[str, float, float]  # A label, our figure, and that of the peer.
COLORS = ("#1f6feb", "#9aa4af")


def number(value: float) -> str:
    """Rounds to three significant digits, since runs differ by more than that."""
    return f"{float(f'{value:.3g}'):,f}".rstrip("0").rstrip(".")


def table(header: Sequence[str], rows: Sequence[Sequence[str | float]]) -> str:
    lines = [header, ["---", *["---:"] * (len(header) - 1)], *rows]
    return "\n".join(f"| {' | '.join(c if isinstance(c, str) else number(c) for c in line)} |" for line in lines)


def comparison(peer: str, pairs: Sequence[Pair]) -> str:
    return table(["", "libcluster", peer, "ratio"],
                 [[label, ours, theirs, float(f"{ours / theirs:.2g}") if theirs else ""]
                  for label, ours, theirs in pairs])


def chart(peer: str, pairs: Sequence[Pair]) -> str:
    """Draws two bars from zero for each pair. Units differ, so each pair has its own scale."""
    pair_height, left, bar_max = 68, 150, 400
    parts = [f'<svg xmlns="http://www.w3.org/2000/svg" width="640" height="{pair_height * len(pairs) + 8}" '
             'font-family="sans-serif" font-size="13">', '<rect width="100%" height="100%" fill="white"/>']
    for index, (label, *values) in enumerate(pairs):
        y = index * pair_height + 20
        parts.append(f'<text x="10" y="{y}" font-weight="bold">{escape(label)}</text>')
        for name, value, color in zip(("libcluster", peer), values, COLORS):
            y += 20
            width = bar_max * value / (max(values) or 1)
            parts += [f'<text x="{left - 8}" y="{y}" text-anchor="end">{escape(name)}</text>',
                      f'<rect x="{left}" y="{y - 13}" width="{width:.1f}" height="16" fill="{color}"/>',
                      f'<text x="{left + width + 6:.1f}" y="{y}">{number(value)}</text>']
    return "\n".join([*parts, "</svg>\n"])
