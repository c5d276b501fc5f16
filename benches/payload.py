#!/usr/bin/env python3
"""Prints Multi-Paxos with a body in each command. Its store keeps the last body of each key.

Usage: benches/payload.py examples/multipaxos.ir vec|string|bytes LENGTH
"""

import sys
from pathlib import Path

file, kind, length = sys.argv[1:]
ty, value, imports = {
    "vec": ("Vec<u8>", f"vec![b'x'; {length}]", ""),
    "string": ("String", f'"x".repeat({length})', ""),
    "bytes": ("bytes::Bytes", f"vec![b'x'; {length}].into()", '#[dependency("1", features = ["serde"])]\nextern crate bytes;\n'),
}[kind]
store_body = "let (Op::Get(key) | Op::Put(key, _)) = request.op;\n        self.bodies.insert(key, request.body);"
text = Path(file).read_text()
for old, new in [
    ("use suki_runtime::", f"{imports}use suki_runtime::"),
    ("    op: Op,\n", f"    op: Op,\n    body: {ty},\n"),
    ("struct Store { ", f"struct Store {{ bodies: HashMap<u64, {ty}>, "),
    ("request: &Request)", "request: Request)"),
    ("Some(Reply {", f"{store_body}\n        Some(Reply {{"),
    ("let Some(reply) = store.apply(client, &", "let is_retry = request.is_retry;\n    let Some(reply) = store.apply(client, "),
    ("if request.is_retry ||", "if is_retry ||"),
    ("attempt > 0, op }", f"attempt > 0, op, body: {value} }}"),
]:
    if text.count(old) != 1:
        sys.exit(f"cannot add a body: {file} must contain {old!r} exactly once")
    text = text.replace(old, new)
print(text, end="")
