#!/usr/bin/python3
# examples.py: turn the examples of a runbook in the manual into shell scripts.
"""Usage:

    examples.py steps PAGE SECTION IDS ADDRESSES OUTPUT FOLDER...
    examples.py lint TEST FILE...

A runbook is a subsection of a page.  A comment before each example says what
the reader does with it:

    run [as USER] on PLACE...   run the commands, on one place after the other
    run on admin for N...       run them on the own computer, for each server
    edit FILE on PLACE...       replace these settings; "#name" disables one
    replace COMMAND in PAGE "SECTION"
                                follow that runbook, with this line in place of
                                the line that begins with COMMAND
    prints                      the previous commands print this
    not run: WHY                no runbook test runs this example

A place is `admin`, the administrator's computer, or the number of a machine.
An example for several machines shows the first one.  For each other machine,
the two IDs and the two addresses change places, except in a bootstrap list.
Each single digit counts as an ID, unless the page has \\& before it.

One more comment needs no example, and includes another runbook:

    follow PAGE "SECTION" [with N=MACHINE[:SERVER]...]

`steps` finds PAGE.7 with that section in the first FOLDER that has it.  IDS and
ADDRESSES are lists with commas, which replace the page's servers and machines
1, 2 and so on.  The address 10.1.0.N in a page means the machine's address in
the other network, and 10.0.0.$id is in the current network of machine 1.  The
command writes the scripts OUTPUT/1, OUTPUT/2 and so on, and their expected
output to OUTPUT/N.prints.  For each script, it prints its number, the machine,
the user, and its place in the page.

`lint` reports the examples without such a comment, and the runbooks that the
script TEST does not follow.
"""
import re
import sys
from dataclasses import dataclass, field
from pathlib import Path
from typing import Iterator, Optional

RUN = re.compile(r"run(?: as (?P<user>\w+))? on (?P<on>(?:admin|\d)(?: \d)*)"
                 r"(?: for (?P<for>\d(?: \d)*))?")
EDIT = re.compile(r"edit (?P<file>[\w.]+) on (?P<on>(?:admin|\d)(?: \d)*)")
FOLLOW = re.compile(r'follow (?P<page>[\w-]+) "(?P<section>[^"]+)"'
                    r"(?: with (?P<with>\d=\d(?::\d)?(?: \d=\d(?::\d)?)*))?")
REPLACE = re.compile(r'replace (?P<command>\w+) in (?P<page>[\w-]+) '
                     r'"(?P<section>[^"]+)"')
OTHER = re.compile(r"prints|not run: \S+ .+")
NUMBER = re.compile(r"10\.(?P<network>[01])\.0\.(?P<machine>\d)\b|"
                    r"(?<![\w.&$-])(?P<server>[1-9])(?![\w>]|\.\d)")


@dataclass
class Example:
    """An example or a `follow`, with its comment."""

    file: Path
    line: int
    section: str
    comment: str
    text: list[str] = field(default_factory=list)


@dataclass
class Cast:
    """The real ID and the real address for each number in a page."""

    ids: dict[str, str]
    addresses: dict[str, str]

    def renamed(self, changes: dict[str, tuple[str, str]]) -> "Cast":
        """Let each number stand for another machine and server."""
        cast = Cast(dict(self.ids), dict(self.addresses))
        for number, (machine, server) in changes.items():
            cast.addresses[number] = self.addresses[machine]
            cast.ids[number] = self.ids[server]
        return cast

    def swapped(self, a: str, b: str) -> "Cast":
        if "admin" in (a, b):
            return self
        return self.renamed({a: (b, b), b: (a, a)})

    def fill(self, line: str) -> str:
        """Put the real values into a line, and remove the escapes of mdoc."""
        def replace(match: re.Match[str]) -> str:
            if match["server"]:
                return self.ids[match["server"]]
            parts = self.addresses[match["machine"]].split(".")
            parts[1] = str(int(parts[1]) ^ int(match["network"]))
            return ".".join(parts)

        network = self.addresses["1"].rpartition(".")[0]
        line = NUMBER.sub(replace, line).replace("10.0.0.$", f"{network}.$")
        return line.replace("\\&", "").replace("\\e", "\\")


@dataclass
class Step:
    machine: str
    user: str
    example: Example
    script: list[str]
    prints: Optional[list[str]] = None


def read_examples(file: Path) -> list[Example]:
    examples: list[Example] = []
    section = comment = previous = ""
    is_inside = False
    for number, line in enumerate(file.read_text().splitlines(), 1):
        if is_inside:
            is_inside = line != ".Ed"
            if is_inside:
                examples[-1].text.append(line)
        elif line.startswith('.\\" follow'):
            examples.append(Example(file, number, section, line[4:]))
        elif line.startswith((".Bd ", ".Dl ", ".D1 ")):
            is_inside = line.startswith(".Bd")
            if is_inside or not previous.startswith(line[:4]):
                examples.append(Example(file, number, section, comment))
            if not is_inside:
                examples[-1].text.append(line[4:])
        elif line.startswith((".Sh ", ".Ss ")):
            section = line[4:]
        comment = line[4:] if re.match(r'\.\\" (?!follow)', line) else ""
        previous = line
    return examples


def find_runbook(folders: list[Path], page: str, section: str) -> list[Example]:
    for file in (folder / f"{page}.7" for folder in folders):
        if file.exists():
            found = [e for e in read_examples(file) if e.section == section]
            if found:
                return found
    sys.exit(f'examples.py: {page}(7) has no runbook "{section}"')


def edit_script(path: str, lines: list[str]) -> list[str]:
    names = sorted({line.lstrip("#").split()[0] for line in lines})
    settings = [line for line in lines if not line.startswith("#")]
    return [f"sed -E -i '/^({'|'.join(names)}) *=/d' {path}",
            f"cat >>{path} <<'END'", *settings, "END"]


def example_steps(example: Example, match: re.Match[str],
                  cast: Cast) -> Iterator[Step]:
    """Yield one step for each place of a `run` or an `edit`."""
    words = match.groupdict()
    places = (words.get("for") or words["on"]).split()
    for place in places:
        own = cast.swapped(places[0], place)
        script = [(cast if line.startswith("bootstrap =") else own).fill(line)
                  for line in example.text]
        is_admin = place == "admin" or words.get("for") is not None
        if "file" in words:
            folder = "~/.config/raftkit" if is_admin else "/etc/raftkit"
            script = edit_script(f"{folder}/{own.fill(words['file'])}", script)
        yield Step("admin" if is_admin else cast.addresses[place],
                   words.get("user") or ("admin" if is_admin else "root"),
                   example, script)


def replace_line(steps: list[Step], command: str, line: str) -> None:
    places = [(step.script, n) for step in steps
              for n, old in enumerate(step.script)
              if old.split()[:1] == [command]]
    if len(places) != 1:
        sys.exit(f"examples.py: {len(places)} lines begin with '{command}'")
    script, n = places[0]
    script[n] = line


def runbook_steps(folders: list[Path], page: str, section: str,
                  cast: Cast) -> list[Step]:
    steps: list[Step] = []
    for example in find_runbook(folders, page, section):
        comment = example.comment
        if match := RUN.fullmatch(comment) or EDIT.fullmatch(comment):
            steps += example_steps(example, match, cast)
        elif match := FOLLOW.fullmatch(comment):
            changes = {word[0]: (word[2], word[-1])
                       for word in (match["with"] or "").split()}
            steps += runbook_steps(folders, match["page"], match["section"],
                                   cast.renamed(changes))
        elif match := REPLACE.fullmatch(comment):
            other = runbook_steps(folders, match["page"], match["section"],
                                  cast)
            replace_line(other, match["command"],
                         cast.fill("\n".join(example.text)))
            steps += other
        elif comment == "prints":
            steps[-1].prints = example.text
    return steps


def numbered(text: str) -> dict[str, str]:
    return {str(n): item for n, item in enumerate(text.split(","), 1)}


def write_steps(page: str, section: str, ids: str, addresses: str, output: str,
                *folders: str) -> None:
    steps = runbook_steps([Path(folder) for folder in folders], page, section,
                          Cast(numbered(ids), numbered(addresses)))
    for n, step in enumerate(steps, 1):
        Path(output, str(n)).write_text("\n".join(step.script) + "\n")
        if step.prints is not None:
            Path(output, f"{n}.prints").write_text(
                "\n".join(step.prints) + "\n")
        print(n, step.machine, step.user,
              f"{step.example.file.name}:{step.example.line}")


def lint(test: str, *files: str) -> None:
    examples = [e for file in files for e in read_examples(Path(file))]
    followed = set(re.findall(r'^\s*follow ([\w-]+) "([^"]+)"',
                              Path(test).read_text(), re.MULTILINE))
    includes = [(e, match) for e in examples
                if (match := FOLLOW.fullmatch(e.comment))]
    for _ in includes:
        followed |= {(match["page"], match["section"]) for e, match in includes
                     if (e.file.stem, e.section) in followed}
    for e in examples:
        if OTHER.fullmatch(e.comment):
            continue
        if not any(rule.fullmatch(e.comment)
                   for rule in (RUN, EDIT, FOLLOW, REPLACE)):
            print(f"{e.file}:{e.line}: no test runs this example; mark it as "
                  "tests/cluster/runbooks/examples.py describes")
        elif (e.file.stem, e.section) not in followed:
            print(f'{e.file}:{e.line}: {test} does not follow "{e.section}"')


def main() -> None:
    if sys.argv[1:2] == ["steps"] and len(sys.argv) >= 8:
        write_steps(*sys.argv[2:])
    elif sys.argv[1:2] == ["lint"] and len(sys.argv) >= 4:
        lint(*sys.argv[2:])
    else:
        sys.exit(__doc__)


if __name__ == "__main__":
    main()
