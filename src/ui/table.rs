//! Tables as every page has them: no lines, columns three apart.

use comfy_table::CellAlignment;
pub use comfy_table::Table;
use comfy_table::presets::NOTHING;
use std::fmt::Write;

/// What stands before each line.
pub const INDENT: &str = "  ";

/// An empty table without a header.
pub fn untitled() -> Table {
    let mut table = Table::new();
    table.load_style(NOTHING);
    table
}

/// An empty table with a header. The columns in `numbers` are aligned to the right.
pub fn table(header: &[&str], numbers: impl IntoIterator<Item = usize>) -> Table {
    let mut table = untitled();
    table.set_header(header);
    for column in numbers {
        table.column_mut(column).expect("the header has it").set_cell_alignment(CellAlignment::Right);
    }
    table
}

/// Returns the lines of a table, each after `indent`.
pub fn text(table: &Table, indent: &str) -> String {
    table.lines().map(|line| format!("{indent}{}\n", line.trim_end())).collect()
}

/// Puts a table into a page, flush on the left and after an empty line. `paint` colours a line of it.
pub fn section(page: &mut String, mut table: Table, paint: impl Fn(usize, &str) -> String) {
    for column in table.column_iter_mut() {
        column.set_padding((0, 3));
    }
    page.push('\n');
    for (row, line) in table.lines().enumerate() {
        let _ = writeln!(page, "{INDENT}{}", paint(row, line.trim_end()));
    }
}
