# shellcheck shell=bash
# Reads the table .ci/suites. The current directory is the repository.

suite_names() { awk '/^[a-z]/ { print $1 }' .ci/suites; }

lines_of() { # suite kind: what follows the kind in each of its lines
    awk -v suite="$1" -v kind="$2" '
        /^[a-z]/ { inside = $1 == suite }
        inside && /^ / && $1 == kind { $1 = ""; print substr($0, 2) }' .ci/suites
}

values_of() { lines_of "$@" | tr ' ' '\n'; } # suite kind: one value a line

# A class with one of these tries more cases in the long form, or other ones: Effort, and the properties of CsCheck.
varies='\bEffort\.|\.Sample(Async)?\('

# long_files PATH...: the files there with tests that .ci/run leaves out, shortens or holds to fixed cases.
long_files() {
    git grep --untracked -lE "$varies"'|\bLong(Fact|Theory)\b|\bExplicit *= *true' -- "$@" ':!test/Support' |
        grep '\.cs$' || true
}

# The files of a suite: those under its `tests` that no earlier suite has.
files_of() {
    local own others
    mapfile -t own < <(values_of "$1" tests)
    [ "${#own[@]}" -gt 0 ] || return 0
    mapfile -t others < <(awk -v suite="$1" '
        /^[a-z]/ && $1 == suite { exit }
        /^ / && $1 == "tests" { for (i = 2; i <= NF; i++) print ":!" $i }' .ci/suites)
    long_files "${own[@]}" "${others[@]}"
}

# queries_of FILE: xUnit's queries for what the short form leaves out. If cases vary, that is a whole class.
# The tests of an abstract class run in its nested subclasses, one for each host.
queries_of() {
    local trait='/[Form=long]'
    if grep -qE "$varies" "$1"; then trait=; fi
    awk -v trait="$trait" '
        $1 == "namespace" { space = substr($2, 1, length($2) - 1) }
        /^public / && match($0, /class [A-Za-z0-9]+(Tests|Properties)/) {
            outer = substr($0, RSTART + 6, RLENGTH - 6)
            if ($2 != "abstract") print "/*/" space "/" outer "/*" trait
        }
        /^    public sealed class / && $0 ~ ": " outer "[(]" && match($4, /^[A-Za-z0-9]+/) {
            print "/*/" space "/" outer "+" substr($4, 1, RLENGTH) "/*" trait
        }' "$1"
}
