"""The places of a Rust file where a mechanical bug can be planted, and the edits that plant it behind a switch."""

import re
from collections.abc import Iterator
from dataclasses import dataclass

import tree_sitter
import tree_sitter_rust

PARSER = tree_sitter.Parser(tree_sitter.Language(tree_sitter_rust.language()))

MOVED = {"<": "<=", "<=": "<", ">": ">=", ">=": ">"}
STATEMENTS = {"call_expression", "assignment_expression", "compound_assignment_expr"}
# Counters, notes for observers and hints to caches cannot change a run, and the seeded bugs are off.
OBSERVES = re.compile(
    r"\.stats\b|\bstats\.|\.reach\(|\.note(_\w+)?\(|\.interest\.|\.hardware\.\w+ \+="
    r"|_gauges?\(|record_hint_age|record_queue_length|_marks\(|mutant::|prefetch|\.reserve"
)

RUNTIME = """
#[allow(missing_docs, dead_code)]
mod mutation {
    static ACTIVE: std::sync::LazyLock<u32> =
        std::sync::LazyLock::new(|| std::env::var("MUTATION").map_or(u32::MAX, |id| id.parse().unwrap()));

    #[inline]
    pub fn on(id: u32) -> bool {
        *ACTIVE == id
    }

    /// `a < b` or `a > b`; with `or_equal`, or under the mutation, also for equal values.
    pub fn compare<T: PartialOrd>(id: u32, less: bool, or_equal: bool, a: &T, b: &T) -> bool {
        if a == b { or_equal != on(id) } else if less { a < b } else { a > b }
    }
}
"""


@dataclass(frozen=True)
class Site:
    """One mutation. `span` is its place in the file in bytes; that of a comparison also has its operator's."""

    path: str
    line: int
    kind: str
    text: str
    span: tuple[int, ...]

    def __str__(self) -> str:
        return f"{self.path}:{self.line} {self.kind}: {self.text[:100]}"

    def edits(self, number: int) -> list[tuple[int, int, int, str]]:
        """Start, order among edits at that place, end, and the new text. No line moves."""
        start, end = self.span[:2]
        size = end - start
        if self.kind == "negated":
            before, after = "(", f") != crate::mutation::on({number})"
        elif self.kind == "dropped from &&":
            before, after = f"(crate::mutation::on({number}) || ", ")"
        elif self.kind == "dropped from ||":
            before, after = f"(!crate::mutation::on({number}) && ", ")"
        elif self.kind == "left out":
            before, after = f"if !crate::mutation::on({number}) {{ ", " }"
        else:
            operator = self.kind.split()[0]
            flags = f"{operator[0] == '<'}, {len(operator) == 2}".lower()
            before, after = f"crate::mutation::compare({number}, {flags}, &(", "))"
            size -= 1
        edits = [(start, (1 << 30) - size, start, before), (end, size, end, after)]
        return edits + ([(self.span[2], 1 << 30, self.span[3], "), &(")] if len(self.span) > 2 else [])


def text_of(node: tree_sitter.Node) -> str:
    return " ".join((node.text or b"").decode().split())


def is_skipped(node: tree_sitter.Node) -> bool:
    """Tests, constants, and branches of seeded bugs."""
    before = node.prev_named_sibling
    if before is not None and before.type == "attribute_item" and "cfg(test)" in text_of(before):
        return True
    if node.type == "if_expression" and (condition := node.child_by_field_name("condition")) is not None:
        return text_of(condition).startswith("mutant::is") and node.child_by_field_name("alternative") is None
    is_const_fn = node.type == "function_item" and "const fn" in text_of(node).split("(", 2)[0] + text_of(node)[:40]
    return is_const_fn or node.type in ("const_item", "macro_invocation")


def conditions(node: tree_sitter.Node) -> list[tree_sitter.Node]:
    """The conditions of an `if` or a match guard that bind no name."""
    condition = node.child_by_field_name("condition") if node.type in ("if_expression", "match_pattern") else None
    parts = [] if condition is None else condition.named_children if condition.type == "let_chain" else [condition]
    return [part for part in parts if part.type not in ("let_condition", "line_comment")]


def sites_below(path: str, node: tree_sitter.Node) -> Iterator[Site]:
    def site(of: tree_sitter.Node, kind: str, *more: int) -> Iterator[Site]:
        if not OBSERVES.search(text_of(of)):
            yield Site(path, of.start_point[0] + 1, kind, text_of(of), (of.start_byte, of.end_byte, *more))

    if is_skipped(node):
        return
    for condition in conditions(node):
        yield from site(condition, "negated")
    operator = node.child_by_field_name("operator") if node.type == "binary_expression" else None
    if operator is not None and operator.type in MOVED:
        yield from site(node, f"{operator.type} to {MOVED[operator.type]}", operator.start_byte, operator.end_byte)
    if operator is not None and operator.type in ("&&", "||"):
        for clause in node.named_children:
            inner = clause.child_by_field_name("operator")
            if clause.type != "line_comment" and (inner is None or inner.type != operator.type):
                yield from site(clause, f"dropped from {operator.type}")
    if node.type == "let_chain":
        for clause in node.named_children:
            if clause.type not in ("let_condition", "line_comment"):
                yield from site(clause, "dropped from &&")
    if node.type == "expression_statement" and node.children[0].type in STATEMENTS:
        yield from site(node, "left out")
    for child in node.named_children:
        yield from sites_below(path, child)


def sites_of(path: str, source: bytes) -> list[Site]:
    return list(sites_below(path, PARSER.parse(source).root_node))


def mutated(source: bytes, sites: dict[int, Site]) -> bytes:
    """The source with these mutations, each active when the variable MUTATION has its number."""
    parts, done = [], 0
    for start, _, end, text in sorted(edit for number, site in sites.items() for edit in site.edits(number)):
        parts += [source[done:start], text.encode()]
        done = end
    return b"".join([*parts, source[done:]])
