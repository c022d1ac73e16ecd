#!/usr/bin/python3
# error_texts.py: change the texts of programs, and find code that reads them.
#
#	error_texts.py reword PROGRAM COPY
#		Copy a program, with other letters in all of its sentences.
#	error_texts.py search FOLDER...
#		Print "FILE FUNCTION" for each C function that compares the
#		text of an error, or compares anything with English words.

import os
import re
import struct
import sys

WORDS = r"[a-z]{2} [a-z]{2}"
# Protocols, log fields and markup are no sentences.  etcd's errors must stay.
KEPT = re.compile(rb"[\n\r=<]|etcdserver: ")
# The last word stays, because the linker lets a string share the end of a
# longer one.  So this word may also be a key of the protocol.
INNER_WORD = re.compile(rb"(?<![^ ])[a-z]+[,:;]?(?= )")


def find_constants(image):
    """Return the start and the end of the section .rodata of an ELF64 file."""
    table, = struct.unpack_from("=Q", image, 0x28)
    size, count, names = struct.unpack_from("=HHH", image, 0x3a)
    sections = [struct.unpack_from("=I20xQQ", image, table + i * size)
                for i in range(count)]
    for name, start, length in sections:
        if image.startswith(b".rodata\0", sections[names][1] + name):
            return start, start + length
    sys.exit("error_texts.py: the program has no section .rodata")


def shift_words(text, by):
    letters = bytes(range(ord("a"), ord("z") + 1))
    shifted = bytes.maketrans(letters, letters[by:] + letters[:by])
    return INNER_WORD.sub(lambda m: m[0].translate(shifted), text)


def reword(program, copy):
    with open(program, "rb") as f:
        original = f.read()
    image = bytearray(original)
    strings = re.compile(rb"[\t\n\r -~]+").finditer(
        original, *find_constants(original))
    for i, m in enumerate(strings):
        # Each sentence has its own shift, so that a text and a search for it
        # no longer agree.
        if re.search(WORDS.encode(), m[0]) and not KEPT.search(m[0]):
            image[m.start():m.end()] = shift_words(m[0], 1 + i % 25)
    with open(copy, "wb") as f:
        f.write(image)
    os.chmod(copy, 0o755)


STRING = r'"(?:\\.|[^"\\\n])*"'
COMMENT = re.compile(r"(%s|'(?:\\.|[^'\\])')|/\*.*?\*/" % STRING, re.S)
FUNCTION = re.compile(r"^(\w+)\([^;{]*\n\{\n(.*?)^\}", re.S | re.M)
COMPARISON = re.compile(
    r"\b(?:str(?:case)?str|strn?(?:case)?cmp|mem(?:cmp|mem)|fnmatch|regexec"
    r"|sscanf|mp_span_eq|doc_is|contains|\w*(?:has|is)_(?:pre|suf)fix"
    r"|\w*(?:starts|begins|ends)_with\w*)"
    r'\(((?:%s|[^()"]|\((?:[^()]|\([^()]*\))*\))*)\)' % STRING)
ERROR_TEXT = re.compile(
    r"(?:\.|->)message\b|\b(?:cause|link_error|why|error_reason)\b"
    r"|\bet(?:\.|->)text")
ALIAS = re.compile(r"\b(\w+)(?:\[\])? =\s([^;,]*)")


def is_text(code):
    return ERROR_TEXT.search(re.sub(STRING, "", code)) or any(
        re.search(WORDS, s) for s in re.findall(STRING, code))


def compares_text(body):
    if "wire_reason_of_text(" in body:
        return True
    calls = COMPARISON.findall(body)
    if not calls:
        return False
    aliases = {name for name, value in ALIAS.findall(body)
               if "(" not in value and is_text(value)}
    return any(is_text(args) or aliases & set(re.findall(r"\w+", args))
               for args in calls)


def search(folder):
    for parent, _, names in os.walk(folder):
        for name in names:
            if not name.endswith((".c", ".h")):
                continue
            with open(os.path.join(parent, name)) as f:
                code = COMMENT.sub(lambda m: m[1] or "", f.read())
            for function, body in FUNCTION.findall(code):
                if compares_text(body):
                    print(name, function)


if sys.argv[1] == "reword":
    reword(*sys.argv[2:])
else:
    for path in sys.argv[2:]:
        search(path)
