#!/usr/bin/python3
# synopses.py: print each option of a command's help that its synopsis lacks.
"""Usage: synopses.py PROGRAM COMMANDS PAGE...

COMMANDS is a list with white space.  The synopsis of a command consists of its
forms in the sections SYNOPSIS.  If it has none, the headings of its entries
count, and the forms that stand for any command.  The word "options" in a form
means the options that the same page describes.

A help can list the command's own options apart from those of the program.  Only
the former then belong into the synopsis.
"""
import re
import subprocess
import sys
from pathlib import Path

FLAG = re.compile(r"\bFl ((?:\\?-)?\w[\w-]*)")
OPTION = re.compile(r"^ +(?:(-\w), )?(--[\w-]+|-\w)", re.MULTILINE)
NAMES = re.compile(r"\bCm (\w+(?:(?: \||,) \w+)*)")


def list_flags(mdoc: str) -> set[str]:
    return {"-" + flag.replace("\\", "") for flag in FLAG.findall(mdoc)}


def names_command(form: str, command: str) -> bool:
    names = NAMES.search(form)
    return names is not None and command in re.findall(r"\w+", names[1])


def list_forms(page: str) -> list[str]:
    synopsis = re.search(r"^\.Sh SYNOPSIS\n(.*?)^\.Sh ", page, re.M | re.S)
    return synopsis[1].split(".Nm")[1:] if synopsis else []


def find_synopsis(pages: list[str], command: str) -> list[tuple[str, str]]:
    """Return the forms of a command, each with its page."""
    forms = [(form, page) for page in pages for form in list_forms(page)]
    own = [pair for pair in forms if names_command(pair[0], command)]
    entries = [(line, page) for page in pages for line in page.splitlines()
               if line.startswith(".It Cm") and names_command(line, command)]
    return own or entries + [(form, page) for form, page in forms
                             if "Cm " not in form and "Ar " in form]


def list_offered(program: str, command: str) -> list[set[str]]:
    """Return the spellings of each option in the help of a command."""
    text = subprocess.run([program, command, "--help"], check=True, text=True,
                          stdin=subprocess.DEVNULL,
                          stdout=subprocess.PIPE).stdout
    if program == "raftctl":
        text = text.split("options of raftctl:")[0]
    return [set(names) - {""} for names in OPTION.findall(text)
            if names[1] not in ("--help", "--version")]


def main() -> None:
    program, commands, *files = sys.argv[1:]
    pages = [Path(file).read_text() for file in files]
    for command in commands.split():
        known: set[str] = set()
        for form, page in find_synopsis(pages, command):
            known |= list_flags(page if "Ar options" in form else form)
        for names in list_offered(program, command):
            if not names & known:
                print(program, command, min(names))


if __name__ == "__main__":
    main()
