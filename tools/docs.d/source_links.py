"""A MkDocs hook that turns links to source files into their paths.

Such links work in a checkout, but the site contains only docs/.
"""
import re
from pathlib import Path
from typing import Any


def on_page_markdown(markdown: str, page: Any, config: Any, **_: Any) -> str:
    docs = Path(config["docs_dir"]).resolve()

    def replace(link: re.Match[str]) -> str:
        target = (Path(page.file.abs_src_path).parent / link[2]).resolve()
        if target.is_relative_to(docs) or not target.exists():
            return link[0]  # MkDocs resolves it, or reports it as broken.
        path = str(target.relative_to(docs.parent))
        return f"`{path}`" if path.endswith(link[1]) else f"{link[1]} (`{path}`)"

    return re.sub(r"\[([^\[\]]+)\]\((\.\./[^)#]+)[^)]*\)", replace, markdown)
