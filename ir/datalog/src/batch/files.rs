//! The streams that read `.input` relations from files, and write `.output` relations.

use super::rust::tuple;
use crate::syntax::{Direction, Fault, Port, Program, Relation, Type, fault};

/// The parameters of a directive.
pub struct File {
    /// The path, or `None` for standard output.
    pub path: Option<String>,
    delimiter: String,
    has_header: bool,
    /// The column of the file for each column of the relation.
    columns: Vec<usize>,
}

impl File {
    /// Reads the parameters of a directive.
    ///
    /// # Errors
    /// Fails on a parameter or a value that is not supported.
    pub fn of(port: &Port, relation: &Relation) -> Result<Self, Fault> {
        let is_input = port.direction == Direction::Input;
        let path = format!("{}.{}", relation.name, if is_input { "facts" } else { "csv" });
        let columns = (0..relation.columns.len()).collect();
        let mut file = Self { path: Some(path), delimiter: "\t".into(), has_header: false, columns };
        let mut is_printed = port.direction == Direction::Size;
        for (name, value) in &port.parameters {
            match (name.as_str(), value.as_str()) {
                ("IO", "file") | ("headers" | "rfc4180" | "compress", "false") => {}
                ("IO", "stdout") if !is_input => is_printed = true,
                ("filename", path) if !path.trim().is_empty() => file.path = Some(path.into()),
                ("delimiter", delimiter) if !delimiter.is_empty() => file.delimiter = delimiter.replace("\\t", "\t"),
                ("headers", "true") => file.has_header = true,
                ("columns", list) if is_input => match list
                    .split(':')
                    .map(str::parse)
                    .collect::<Result<Vec<usize>, _>>()
                {
                    Ok(columns) if columns.len() == file.columns.len() => file.columns = columns,
                    _ => {
                        return fault(port.line, "`columns` needs one number for each column, as in `columns=\"2:0\"`");
                    }
                },
                _ => {
                    let known = "the parameters are IO=file, IO=stdout, filename, delimiter, headers and columns";
                    return fault(port.line, format!("`{name}={value:?}` is not supported here: {known}"));
                }
            }
        }
        let has_record = relation.columns.iter().any(|(_, ty)| matches!(ty, Type::Record(_)));
        if is_input && has_record && file.delimiter.contains(',') {
            return fault(
                port.line,
                "records cannot be read with a comma in the `delimiter`: separate the columns by tabs",
            );
        }
        file.path = file.path.filter(|_| !is_printed);
        Ok(file)
    }

    /// Returns the stream of a relation's rows, which have the type `row`, in this file.
    pub fn read(&self, program: &Program, relation: &Relation, row: &str) -> String {
        let (path, delimiter) = (self.path.as_deref().unwrap_or_default(), &self.delimiter);
        let mut stream = format!("solver.read_from::<String>(lines({path:?})).batch(job).enumerate()");
        if self.has_header {
            stream += ".filter(|(line, _)| *line > 0u64)";
        }
        // An empty line is a row only if it can be one.
        if !matches!(relation.columns[..], [] | [(_, Type::Symbol)]) {
            stream += ".filter(|(_, text)| text.as_str() != \"\")";
        }
        let column = |((_, ty), at): (&(String, Type), &usize)| {
            let schema =
                if matches!(ty, Type::Record(_)) { format!(", {:?}", schema(program, *ty)) } else { String::new() };
            format!("read_{}(text.as_str(), {delimiter:?}, {at}, {path:?}, line{schema})", ty.name())
        };
        format!(
            "{stream}.map(|(line, text)| -> {row} {{ {} }})",
            tuple(relation.columns.iter().zip(&self.columns).map(column))
        )
    }

    /// Returns the stream that writes `rows`, in ascending order.
    pub fn write(&self, relation: &Relation, rows: &str) -> String {
        let names = || (1..=relation.columns.len()).map(|at| format!("c{at}"));
        let column = |(name, (_, ty)): (String, &(String, Type))| match ty {
            Type::Symbol => name,
            Type::Record(_) => format!("record_column({name}.as_str())"),
            Type::Float => format!("float_column({name})"),
            Type::Number | Type::Unsigned => format!("{name}.to_string()"),
        };
        let line = match &names().zip(&relation.columns).map(column).collect::<Vec<_>>()[..] {
            [] => "String::from(\"()\")".to_string(),
            [only] => only.clone(),
            all => format!("[{}].join({:?})", all.join(", "), self.delimiter),
        };
        let lines = format!("{rows}.sort().map(|{}| -> String {{ {line} }})", tuple(names()));
        let header = relation.columns.iter().map(|(name, _)| name.as_str()).collect::<Vec<_>>().join(&self.delimiter);
        match &self.path {
            Some(path) if !self.has_header => format!("{lines}.write_to(lines({path:?}))"),
            Some(path) => {
                let table = format!("{lines}.fold(|| vec![String::from({header:?})], |all, line| all.push(line))");
                format!("{table}.flat_map(|all| all).write_to(lines({path:?}))")
            }
            None => {
                let append = "|text, line| *text += cat(\"\\n\", line.as_str()).as_str()";
                const RULE: &str = "\n===============";
                let header = if self.has_header { format!("\n{header}") } else { String::new() };
                let title = format!("---------------\n{}{header}{RULE}", relation.name);
                let table = format!("{lines}.fold(|| String::from({title:?}), {append})");
                format!("{table}.map(|text| cat(text.as_str(), {RULE:?})).write_to(stdout())")
            }
        }
    }
}

/// Returns the grammar of a record type for `parse_record`, such as `[ number , 0 ];0` for a list.
fn schema(program: &Program, ty: Type) -> String {
    let symbol = |ty: Type| if let Type::Record(Some(at)) = ty { at.to_string() } else { ty.name().to_string() };
    let productions = program
        .records
        .iter()
        .map(|(_, fields)| format!("[ {} ]", fields.iter().map(|(_, ty)| symbol(*ty)).collect::<Vec<_>>().join(" , ")));
    productions.chain([symbol(ty)]).collect::<Vec<_>>().join(";")
}

/// Returns the stream that prints the name of a relation and the number of its `rows`.
pub fn print_size(relation: &Relation, rows: &str) -> String {
    let prefix = format!("{}\t", relation.name);
    format!("{rows}.count().map(|size| cat({prefix:?}, size.to_string().as_str())).write_to(stdout())")
}
