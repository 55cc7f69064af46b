#!/usr/bin/env python3
"""guides.py PAGE NAME: writes the examples of a page as files in the current directory, for guides.sh.

NAME.cs is its C# as one program, and NAME.prints has the lines that this must print. NAME.before and NAME.after have
its shell commands, one on each line. CONTRIBUTING.md explains the comments `<!-- example: … -->`.
"""
import re
import shlex
import sys
import textwrap
from pathlib import Path

BLOCK = re.compile(
    r'^<!-- example: hidden\n(?P<hidden>.*?)^-->'
    r'|^(?: *<!-- example: (?P<mark>\w+)[^\n]*-->\n+)? *```(?P<language>\w*)\n(?P<text>.*?)^ *```',
    re.S | re.M,
)
MARKS = {'csharp': ('compile', 'skip'), 'bash': ('before', 'skip')}
USING = re.compile(r'^using (?:static |\w+ = )?[\w.]+;.*$', re.M)
LAST = re.compile(r'^await host\.\w+\(\); // the later examples go before this line$', re.M)
DECLARATION = re.compile(
    r'^(?:\[\w|(?:(?:public|internal|static|sealed|abstract|partial|readonly) )*'
    r'(?:class|record|struct|interface|enum) )',
    re.M,
)


def blocks(page):
    """Yields the language, the mark, the number of the first line, and the text of each block."""
    text = page.read_text()
    for block in BLOCK.finditer(text):
        part = 'hidden' if block['hidden'] is not None else 'text'
        language = 'csharp' if part == 'hidden' else block['language']
        line = text.count('\n', 0, block.start(part)) + 1
        if block['mark'] and block['mark'] not in MARKS.get(language, ()):
            sys.exit(f'{page}:{line}: this block cannot be marked "{block["mark"]}"')
        yield language, block['mark'], line, textwrap.dedent(block[part])


def program(page, name, code):
    """The `#line` directives make the compiler and stack traces name the lines of the page."""
    usings, statements, last, declarations = {}, [], [], []
    for mark, line, text in code:
        usings.update(dict.fromkeys(using.split(';')[0] + ';' for using in USING.findall(text)))
        text, stops = LAST.subn('', USING.sub('', text))
        last += ['await host.StopAsync();'] * stops
        declaration = DECLARATION.search(text)
        end = declaration.start() if declaration else len(text)
        body = f'#line {line} "{page}"\n{text[:end]}'
        statements.append(f'if (args is ["never"]) {{\n{body}}}' if mark == 'compile' else body)
        line += text.count('\n', 0, end)
        declarations.append(f'#line {line} "{page}"\n{text[end:]}')
    head = f'namespace Pages.{name};\nstatic class Example {{ public static async Task RunAsync(string[] args) {{'
    return '\n'.join([*usings, head, *statements, *last, '} }', *declarations])


def commands(text):
    """Joins the lines of a command that has an open quote or ends with a backslash."""
    command = ''
    for line in filter(None, text.splitlines()):
        command += line
        if command.endswith('\\'):
            command = command[:-1]
            continue
        try:
            shlex.split(command, comments=True)
        except ValueError:
            command += ' '
            continue
        yield command
        command = ''
    if command:
        sys.exit(f'this command does not end: {command}')


def main(page, name):
    code, lines = [], {'prints': [], 'before': [], 'after': []}
    for language, mark, line, text in blocks(page):
        if language == 'csharp' and mark != 'skip':
            code.append((mark, line, text))
            if mark != 'compile':
                lines['prints'] += re.findall(r'// prints: (.*)', text)
        elif language == 'bash' and mark != 'skip' and not text.startswith('dotnet '):  # installed.sh runs those
            lines[mark or 'after'] += commands(text)
    if not code and not any(lines.values()):
        sys.exit(f'{page} has no examples')
    Path(f'{name}.cs').write_text(program(page, name, code))
    for kind, found in lines.items():
        Path(f'{name}.{kind}').write_text(''.join(f'{line}\n' for line in found))


main(Path(sys.argv[1]), sys.argv[2])
