"""Generated input. Braid may refuse any of it, but what both sides accept must have one meaning."""

import random

from cases import PLAIN, Case, jaas, jaas_file, kerberos_rules, properties, rules

_ATOMS = ["a", "a", "b", "b", "A", ",", ".", ".", r"\w", r"\W", r"\d", r"\s", "ä", "^", "$", r"\b", r"\B", r"\.", r"\Qa.\E", r"\p{Lower}", r"\P{Lu}", "(?i)",
          "(?s)", "(?m)"]
_CLASS_ITEMS = ["a", "b", "A", "a-b", "A-z", ",", "-", "^", "&", "&&", "&&", "]", r"\w", r"\D", r"\-", r"\p{Upper}", r"\p{Ll}", "ä", r"\Q-\E"]
_COUNTS = ["*", "+", "?", "*?", "+?", "??", "{2}", "{0,2}", "{1,2}?", "{2,}", "{0}", "{0,1}"]


def _text(rng: random.Random, pieces: list[str], count_max: int) -> str:
    return "".join(rng.choices(pieces, k=rng.randint(0, count_max)))


def _character_class(rng: random.Random, depth: int = 0) -> str:
    items = (_character_class(rng, depth + 1) if depth < 2 and rng.random() < 0.2 else rng.choice(_CLASS_ITEMS) for _ in range(rng.randint(1, 4)))
    return rng.choice(["[", "[", "[^"]) + "".join(items) + "]"


def _pattern(rng: random.Random, depth: int = 0) -> str:
    parts = []
    for _ in range(rng.randint(1, 3)):
        kind = rng.random()
        if kind < 0.35 and depth < 3:
            atom = rng.choice(["(", "(", "(", "(?:", "(?i:"]) + _pattern(rng, depth + 1) + ")"
        else:
            atom = _character_class(rng) if kind > 0.85 else rng.choice(_ATOMS)
        parts.append(atom + (rng.choice(_COUNTS) if rng.random() < 0.45 else "") + ("|" if rng.random() < 0.15 else ""))
    return "".join(parts)


def _rule(rng: random.Random) -> Case:
    pattern = _pattern(rng) + rng.choice(["", ".*", "(.*)"])
    groups = pattern.count("(") - pattern.count("(?")
    replacement = "<" + "|".join(f"${group}" for group in range(groups + 1)) + ">"
    subjects = [_text(rng, [*"aaaabbbAB,,1 .-&^]", "ä", "\n", "😀"], 6) for _ in range(24)]
    return rules(f"RULE:{pattern}/{replacement}/{rng.choice(['', '', 'U'])},DEFAULT", *subjects)


def _kerberos_rule(rng: random.Random) -> Case:
    pattern, condition = (_pattern(rng).replace(",", "1") for _ in range(2))
    replacement = "<" + "|".join(f"${group}" for group in range(pattern.count("(") - pattern.count("(?") + 1)) + ">"
    parts = [rng.choice(["[1:$1]", "[1:$1]", "[1:$1.$0]", "[2:$2$1]", "[1:$1@$0]"]), rng.choice(["", "", f"({condition}.*)"]),
             rng.choice(["", f"s/{pattern}/{replacement}/", f"s/{pattern}/{replacement}/g", f"s/{pattern}//"]), rng.choice(["", "", "/L", "U", "/"])]
    principals = [_text(rng, [*"aaaaabbbbAB1 .-&^/", "ä", "\n", "😀"], 6) + rng.choice(["@SHOP.TEST", "@b"]) for _ in range(24)]
    return kerberos_rules(f"RULE:{''.join(parts)},DEFAULT", *principals)


def _options(rng: random.Random) -> str:
    noise = [*"ab1-.$ \"\"'\\\\/*=;{}\n\r", "ä", "//", "/*", "*/", "${a}", r"\101"]
    return " ".join(f"user_{name}=" + rng.choice(['"{}"', '"{}"', "x{}"]).format(_text(rng, noise, 3)) for name in "ab")


def generate(rng: random.Random, count: int) -> dict[str, list[Case]]:
    syntax = [*r"ab()[]{}|*+?^$.-&,12:<>\\\\", "(?", "\\Q", "\\E", "\\x", "\\p", "\\0"]
    return {
        "rules": [_rule(rng) for _ in range(4 * count)],
        "rule_syntax": [rules(_text(rng, ["RULE:", "RULE:(.*)/", "RULE:.+/x/", "DEFAULT", *"///,, LU$$012\\\nx"], 7), "ab") for _ in range(count)],
        "pattern_syntax": [rules(f"RULE:{_text(rng, syntax, 6)}/<$0>/,DEFAULT", "", "a", "ab", "b", "-", "]", "1") for _ in range(count)],
        "client_matches": [Case({"kind": "client_match", "pattern": "a" + _text(rng, syntax, 6)}) for _ in range(count)],
        "properties": [properties(_text(rng, [*"ab=: \t#!\\\\\\\n\n\rn", "\r\n", r"\u0041"], 14)) for _ in range(count)],
        "jaas_strings": [jaas(f"{PLAIN} required {_options(rng)};") for _ in range(count // 2)],
        "jaas_files": [jaas_file(f"KafkaServer {{ {PLAIN} required {_options(rng)}; }};", "-Da=1") for _ in range(count // 2)],
        "kerberos_rules": [_kerberos_rule(rng) for _ in range(2 * count)],
        "kerberos_syntax": [kerberos_rules("RULE:[1:$1]" + _text(rng, ["(.*)", "s/a/b/", ",DEFAULT", *"()s//gLU$1 "], 3)) for _ in range(count)],
    }
