#!/usr/bin/env python3
"""An mdBook preprocessor that makes the links which are written for GitHub work on the site.

A link that leaves docs/ goes to the same path under QUORATE_SOURCE_URL, such as https://github.com/OWNER/NAME/blob/COMMIT.
Without that variable, it goes to the file in this checkout.
"""

import json
import os
import posixpath
import re
import sys
from pathlib import Path

REPOSITORY = Path(__file__).resolve().parents[2]
SOURCE_URL = os.environ.get("QUORATE_SOURCE_URL", REPOSITORY.as_uri()).rstrip("/")
RELATIVE_PATH = re.compile(r"(?<=\]\()[\w./-]+(?=[#)])")


def on_site(link, page):
    target = posixpath.normpath(posixpath.join("docs", posixpath.dirname(page), link))
    if not target.startswith("docs/") or (REPOSITORY / target).is_dir():
        # The site has no listings of directories, so those go to the repository too.
        return f"{SOURCE_URL}/{target}"
    # mdBook renames a README, but not the links to it.
    return link.replace("README.md", "index.md")


def rewrite(item):
    if "Chapter" not in item:
        return
    chapter = item["Chapter"]
    chapter["content"] = RELATIVE_PATH.sub(lambda link: on_site(link[0], chapter["path"]), chapter["content"])
    for child in chapter["sub_items"]:
        rewrite(child)


def main():
    if sys.argv[1:2] == ["supports"]:
        return
    _context, book = json.load(sys.stdin)
    for item in book["items"]:
        rewrite(item)
    json.dump(book, sys.stdout)


main()
